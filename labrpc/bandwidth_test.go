package labrpc

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// arrivals sends packets of some sizes from replica 0 to 1, a microsecond apart, on a link with a megabyte per second.
// It returns when each has arrived, in milliseconds, or 0.
func arrivals(t *testing.T, isStream bool, meanwhile func(w *testNetwork), sizes ...int) []int64 {
	at := make([]int64, len(sizes))
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		w.SetBandwidth(1e6)
		var mu sync.Mutex
		stream := w.node(0).Stream(1, func() {})
		for i, size := range sizes {
			m, arrive := &trace.Message{Size: size}, func() {
				mu.Lock()
				defer mu.Unlock()
				at[i] = w.Now().Milliseconds()
			}
			w.Sleep(time.Microsecond)
			if isStream {
				stream.Send(m, arrive)
			} else {
				w.node(0).Transmit(1, m, arrive)
			}
		}
		meanwhile(w)
		w.Sleep(time.Minute)
	})
	return at
}

func TestLargeMessagesShareTheirLink(t *testing.T) {
	nothing := func(*testNetwork) {}
	require.Equal(t, []int64{501, 1, 601}, arrivals(t, false, nothing, 5e5, 100, 1e5), "a small one passes")
	require.Equal(t, []int64{501, 501, 601}, arrivals(t, true, nothing, 5e5, 100, 1e5), "but not on a stream")
	require.Equal(t, []int64{1501, 3001, 0}, arrivals(t, false, nothing, 15e5, 15e5, 1e4), "the queue is full")
	require.Equal(t, []int64{1501, 3001, 3011}, arrivals(t, true, nothing, 15e5, 15e5, 1e4), "a stream loses nothing")
}

func TestCrashOfTheSenderEndsATransfer(t *testing.T) {
	crash := func(w *testNetwork) {
		w.Sleep(200 * time.Millisecond)
		require.Equal(t, int64(600), w.BusyUntil().Milliseconds())
		w.node(0).Halt()
	}
	require.Equal(t, []int64{101, 0}, arrivals(t, false, crash, 1e5, 5e5))
}

type repeater struct{}

func (repeater) Repeat(args *struct{ Text, Times string }, reply *string) {
	*reply = strings.Repeat(args.Text, len(args.Times))
}

func TestTooLargeMessagesAreRefused(t *testing.T) {
	withNetwork(t, Config{Conditions: steady, MaxMessage: 1000}, func(w *testNetwork) {
		w.node(1).Halt()
		require.NoError(t, w.Boot(1).Serve(repeater{}))
		call := func(bytes int, times string) bool {
			args := struct{ Text, Times string }{strings.Repeat("x", bytes), times}
			return w.peer(0, 1).Call("repeater.Repeat", &args, new(string))
		}
		require.True(t, call(900, "x"))
		require.False(t, call(1100, ""), "the request is too large")
		require.False(t, call(900, "xx"), "the reply is too large")
		require.Less(t, w.Now(), time.Second)
		var refused []int
		for _, e := range w.events() {
			if e.Kind == trace.Lost && e.Message.IsTooLarge {
				refused = append(refused, e.From)
			}
		}
		require.Equal(t, []int{0, 1}, refused)
	})
}
