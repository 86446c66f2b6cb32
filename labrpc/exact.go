package labrpc

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

// Enter says that the goroutine runs code of a replica from now on.
// Goroutines that it starts then belong to the replica, too.
func Enter(replica int) {
	if hooks.Node != nil {
		hooks.Node(replica + 1)
	}
}

// Current returns the replica to which the caller's goroutine belongs, or -1 if it is not known. It needs the runtime
// of raftcheck exact.
func Current() int {
	if hooks.Node == nil {
		return -1
	}
	return hooks.Node(0) - 1
}

// usualLateness is how late timers fire, as on a real clock. The schedule gives each event its own instant within a
// millisecond. What follows from an event keeps that instant if all waits are whole milliseconds. With another
// lateness, two replicas could act at the same instant, in an order that depends on the Go scheduler.
const usualLateness = time.Millisecond

// resetOnTime resets a timer that is not late.
//
//go:norace
func resetOnTime(t *time.Timer, d time.Duration) {
	hooks.Lateness = 0
	t.Reset(d)
	hooks.Lateness = usualLateness
}
