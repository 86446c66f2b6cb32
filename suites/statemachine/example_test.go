package statemachine_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/raftcheck/raftcheck/suites/statemachine"
)

// counters is a state machine that counts how often each command was applied.
type counters struct{ counts map[string]int }

func (c *counters) Apply(_ uint64, command []byte) any {
	c.counts[string(command)]++
	return c.counts[string(command)]
}

func (c *counters) Snapshot() (func(io.Writer) error, error) {
	data, err := json.Marshal(c.counts) // Apply may run before the snapshot is written.
	return func(w io.Writer) error { _, err := w.Write(data); return err }, err
}

func (c *counters) Restore(r io.Reader) error {
	counts := map[string]int{}
	if err := json.NewDecoder(r).Decode(&counts); err != nil {
		return err
	}
	c.counts = counts
	return nil
}

func (c *counters) State() any { return c.counts }

// Call this in a test. The type counters has the four methods of a Machine.
func ExampleTest() {
	statemachine.Test(t,
		func() statemachine.Machine { return &counters{counts: map[string]int{}} },
		func(r *rand.Rand) []byte { return fmt.Append(nil, "key", r.IntN(5)) },
	)
}

// t stands for the argument of the user's test.
var t *testing.T

// TestExamples runs the examples that need a test, which go test would only compile.
func TestExamples(test *testing.T) {
	test.Run("Test", func(test *testing.T) { t = test; ExampleTest() })
}
