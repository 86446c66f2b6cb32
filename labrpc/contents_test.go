package labrpc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// TestContents checks that the trace stays the same if it keeps the contents of messages.
func TestContents(t *testing.T) {
	run := func(contents bool) (events []trace.Event, hash uint64) {
		withNetwork(t, Config{Seed: 1, Conditions: steady, Contents: contents}, func(w *testNetwork) {
			_, ok, _ := w.ping(7)
			require.True(t, ok)
			w.note("hello")
			w.Sleep(callLimit)
			events, hash = w.events(), w.hash()
		})
		return events, hash
	}
	with, hash := run(true)
	without, sameHash := run(false)
	require.Equal(t, sameHash, hash)
	texts := map[string]int{}
	for i, e := range with {
		if e.Message != nil {
			texts[e.Message.Content]++
			require.Empty(t, without[i].Message.Content)
		}
		require.Equal(t, without[i].String(), e.String())
	}
	require.Equal(t, map[string]int{"{Number:7 List:[]}": 2, "{Doubled:14 List:[]}": 2, `{Text:"hello"}`: 2}, texts)
}
