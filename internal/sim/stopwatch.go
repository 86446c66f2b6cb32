package sim

import (
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A stopwatch finds the longest gap between two signs of progress during a recovery.
type stopwatch struct {
	absent   []int         // replicas whose steps do not count as progress
	last     time.Duration // the time of the latest progress, or the end of the faults if that is later
	gapStart time.Duration // the start of the longest gap so far
	gapEnd   time.Duration // the end of that gap
	goal     int           // the last index in the first series of commits since the start or the last election, or 0
	goalAt   time.Duration // when goal was committed
}

// longestGap returns the longest time without progress so far.
func (w *stopwatch) longestGap() time.Duration { return w.gapEnd - w.gapStart }

// progress ends the current gap at the given time.
func (w *stopwatch) progress(at time.Duration) {
	if at-w.last > w.longestGap() {
		w.gapStart = w.last
		w.gapEnd = at
	}
	w.last = max(w.last, at)
}

// observe counts a trigger as progress, unless it concerns entries beyond the goal. The test keeps submitting
// commands, and the up-to-date replicas that commit them would otherwise hide a stuck follower.
func (w *stopwatch) observe(trigger Trigger, e trace.Event) {
	switch {
	case trigger == Elected:
		w.goal = 0
	case trigger == Commits && (w.goal == 0 || e.At-w.goalAt < time.Second): // A backlog is committed in parts.
		w.goal = e.Index
		w.goalAt = e.At
	case trigger == Commits:
		return
	case trigger == Accepts && w.goal > 0:
		if request := e.Message.Request; request != nil && request.Raft != nil && request.Raft.Prev.Index >= w.goal {
			return
		}
	}

	w.progress(e.At)
}

// progressTriggers show that a recovery goes on. A rejection counts if it is for another index than the last one.
var progressTriggers = []Trigger{Campaigns, Elected, Accepts, Commits, Installs}
