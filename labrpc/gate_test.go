package labrpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

func TestGate(t *testing.T) {
	withNetwork(t, Config{Conditions: Conditions{Delay: 100 * time.Millisecond}}, func(w *testNetwork) {
		toOne := func(_, to int, _ *trace.Message) bool { return to == 1 }
		fates := []Fate{Fate(time.Millisecond), Lose, Keep, 0}
		next := func() (f Fate) { f, fates = fates[0], fates[1:]; return f }

		w.noteEvery(time.Millisecond, 0, 4)
		w.SetGate(toOne, next)
		w.Sleep(time.Second)
		require.Empty(t, w.server(1).noted(), "the gate stops messages in flight")

		w.SetGate(toOne, next)
		require.Len(t, fates, 4, "a message that the new gate stops has no fate yet")

		w.SetGate(nil, next)
		w.Sleep(time.Second)
		require.Equal(t, []string{"3", "0"}, w.server(1).noted())

		w.SetGate(nil, func() Fate { return 0 })
		w.Sleep(time.Second)
		require.Equal(t, []string{"3", "0", "2"}, w.server(1).noted())
	})
}
