package labrpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCounters(t *testing.T) {
	config := Config{Replicas: 3, Conditions: Conditions{Delay: time.Millisecond, Duplicate: 1}}
	withNetwork(t, config, func(w *testNetwork) {
		// Pings and pongs have two bytes: a varint and a nil list. A note with n letters has n+1
		// bytes.
		_, ok, _ := w.ping(1)
		require.True(t, ok)
		w.Sleep(time.Second)
		w.note("abc")
		w.note("")
		w.SetConditions(Conditions{Loss: 1})
		w.note("lost") // counts, because the replica has sent it
		w.Link(2, 0).Cut()
		w.peer(2, 0).Send("server.Note", &note{"cut"})
		w.node(1).Halt()
		w.Sleep(time.Second)
		w.peer(1, 0).Send("server.Note", &note{"never sent"})
		w.Sleep(time.Second)

		require.Equal(t, []int{4, 0, 1}, []int{w.Sent(0), w.Sent(1), w.Sent(2)}, "replies do not count")
		messages, bytes := w.Total()
		require.Equal(t, 5, messages)
		require.Equal(t, 10+2+4+4, bytes, "notes, the ping, replies to both copies, the cut note")
	})
}
