package labrpc

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (w *testNetwork) note(text string) { w.peer(0, 1).Send("server.Note", &note{text}) }

func TestSend(t *testing.T) {
	tests := []struct {
		name      string
		arrange   func(w *testNetwork)
		delivered int
		events    string
	}{
		{"arrives", func(w *testNetwork) {}, 1, "send deliver"},
		{"is duplicated", func(w *testNetwork) { w.SetConditions(Conditions{Delay: time.Millisecond, Duplicate: 1}) },
			2, "send deliver deliver"},
		{"is lost", func(w *testNetwork) { w.SetConditions(Conditions{Loss: 1}) }, 0, "send lost"},
		{"meets a cut link", func(w *testNetwork) { w.Link(0, 1).Cut() }, 0, "send cut"},
		{"ignores a cut in the other direction", func(w *testNetwork) { w.Link(1, 0).Cut() }, 1, "send deliver"},
		{"goes to a replica that is down", func(w *testNetwork) { w.node(1).Halt() }, 0, "send down"},
		{"reaches a new instance", func(w *testNetwork) { w.After(time.Millisecond/2, func() { w.restart(1) }) },
			1, "send deliver"},
		{"comes from a replica that is down",
			func(w *testNetwork) { w.node(0).Halt(); w.Sleep(time.Millisecond) }, 0, ""},
		{"arrives after its sender has crashed", func(w *testNetwork) { w.After(time.Millisecond/2, w.node(0).Halt) },
			1, "send deliver"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
				test.arrange(w)
				begin := w.Now()
				w.note("hello")
				require.Equal(t, begin, w.Now(), "Send waited")
				w.Sleep(time.Second)
				require.Len(t, w.server(1).noted(), test.delivered)
				require.Equal(t, test.events, w.eventKinds())
			})
		})
	}
}

// TestSendInTheInstantOfAHalt sends and halts at the same instant, in both orders.
func TestSendInTheInstantOfAHalt(t *testing.T) {
	halts := func(w *testNetwork) { w.node(0).Halt() }
	sends := func(w *testNetwork) { w.note("last message") }
	traces := []string{}
	for _, order := range [][]func(*testNetwork){{halts, sends}, {sends, halts}} {
		withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
			for _, act := range order {
				act(w)
			}
			w.Sleep(time.Second)
			require.Empty(t, w.server(1).noted())
			require.Equal(t, "send lost", w.eventKinds())
			messages, bytes := w.Total()
			traces = append(traces, fmt.Sprint(w.events(), messages, bytes))
		})
	}
	require.Equal(t, traces[0], traces[1])
}

// TestSendInTheInstantOfAStall sends and stalls at the same instant, in both orders.
func TestSendInTheInstantOfAStall(t *testing.T) {
	stalls := func(w *testNetwork) { w.Stall(0, time.Second) }
	sends := func(w *testNetwork) { w.note("hello") }
	traces := []string{}
	for _, order := range [][]func(*testNetwork){{stalls, sends}, {sends, stalls}} {
		withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
			w.DeferSends(0)
			for _, act := range order {
				act(w)
			}
			w.Sleep(999 * time.Millisecond)
			require.Empty(t, w.server(1).noted())
			w.Sleep(time.Second)
			require.Equal(t, []string{"hello"}, w.server(1).noted())
			traces = append(traces, fmt.Sprint(w.events()))
		})
	}
	require.Equal(t, traces[0], traces[1])
}

func TestSendCopiesItsArguments(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		n := note{"before"}
		w.peer(0, 1).Send("server.Note", &n)
		n.Text = "after"
		w.Sleep(time.Second)
		require.Equal(t, []string{"before"}, w.server(1).noted())
	})
}

func TestLateDatagramsAreOvertaken(t *testing.T) {
	const sent = 200
	late := Conditions{Delay: time.Millisecond, Late: 0.1, LateBy: time.Second}
	withNetwork(t, Config{Conditions: late}, func(w *testNetwork) {
		for i := range sent {
			w.note(fmt.Sprintf("%03d", i))
			w.Sleep(10 * time.Millisecond)
		}
		w.Sleep(2 * time.Second)
		got := w.server(1).noted()
		require.Len(t, got, sent)
		require.False(t, slices.IsSorted(got), "no datagram was overtaken")

		overtaken := 0
		for i := 1; i < sent; i++ {
			if got[i] < got[i-1] {
				overtaken++
			}
		}
		require.InDelta(t, sent/10, overtaken, sent/20)
	})
}

// TestSteadyLinkKeepsOrder checks that datagrams with the same delay keep their order.
func TestSteadyLinkKeepsOrder(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		var sent []string
		for i := range 50 {
			sent = append(sent, fmt.Sprint(i))
			w.note(sent[i])
			w.Sleep(time.Microsecond)
		}
		w.Sleep(time.Second)
		require.Equal(t, sent, w.server(1).noted())
	})
}

func TestLinksAreDirected(t *testing.T) {
	withNetwork(t, Config{Replicas: 3, Conditions: steady}, func(w *testNetwork) {
		w.Link(0, 1).Cut()
		require.True(t, w.Link(0, 1).cut)
		require.False(t, w.Link(1, 0).cut)
		for from := range 3 {
			for to := range 3 {
				w.peer(from, to).Send("server.Note", &note{fmt.Sprintf("%d→%d", from, to)})
				w.Sleep(time.Microsecond)
			}
		}
		w.Sleep(time.Second)
		require.Equal(t, []string{"0→0", "1→0", "2→0"}, w.server(0).noted())
		require.Equal(t, []string{"1→1", "2→1"}, w.server(1).noted())
		require.Equal(t, []string{"0→2", "1→2", "2→2"}, w.server(2).noted())
	})
}
