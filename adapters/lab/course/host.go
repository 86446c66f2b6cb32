package course

import (
	"os"
	"time"
)

// latest is the latest result of [Now].
var latest time.Time

// Now is time.Now, but never returns the same time twice. Virtual time stands still while code runs, and labs take
// seeds and unique IDs from the clock.
//
// Goroutines take turns, so it needs no mutex, which would hide races from the race detector.
//
//go:norace
func Now() time.Time {
	now := time.Now()
	if current == nil {
		return now
	}
	if !now.After(latest) {
		now = latest.Add(time.Nanosecond)
	}
	latest = now
	return now
}

// GOMAXPROCS ignores the request, because a run is deterministic only on one processor.
func GOMAXPROCS(int) int { return 1 }

// Notify ignores the request, because the driver handles signals.
func Notify(chan<- os.Signal, ...os.Signal) {}
