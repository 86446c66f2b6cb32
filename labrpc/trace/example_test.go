package trace_test

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// Events of one instant have a fixed order, so two runs with the same events have the same hash.
func ExampleLog() {
	first := trace.Event{At: time.Second, Kind: trace.Halted, From: 0, To: -1}
	second := trace.Event{At: time.Second, Kind: trace.Halted, From: 1, To: -1}
	var a, b trace.Log
	a.Add(first)
	a.Add(second)
	b.Add(second)
	b.Add(first)
	fmt.Println(a.Len(), a.Hash() == b.Hash())
	// Output: 2 true
}
