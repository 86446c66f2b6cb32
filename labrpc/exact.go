package labrpc

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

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
