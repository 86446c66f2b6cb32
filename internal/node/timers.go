package node

import (
	"slices"
	"time"
)

// Timers are the timers of a node, in the order in which they expire. Timers that expire at the
// same instant are in the order in which they were set, so that a seed always gives the same run.
type timers []timer

type timer struct {
	id  string
	due time.Time
}

// set sets a timer. It replaces a timer with the same name.
func (ts *timers) set(id string, due time.Time) {
	ts.stop(id)
	i := slices.IndexFunc(*ts, func(t timer) bool { return t.due.After(due) })
	if i < 0 {
		i = len(*ts)
	}
	*ts = slices.Insert(*ts, i, timer{id, due})
}

func (ts *timers) stop(id string) {
	*ts = slices.DeleteFunc(*ts, func(t timer) bool { return t.id == id })
}

// take removes the first timer if it is due.
func (ts *timers) take(now time.Time) (id string, ok bool) {
	if len(*ts) == 0 || (*ts)[0].due.After(now) {
		return "", false
	}
	id = (*ts)[0].id
	*ts = (*ts)[1:]
	return id, true
}

// A timer may expire at most maxFirings within firingWindow of the cluster's time, which is once in
// ten microseconds. If it expires more often, the node probably uses another unit. Without
// this limit, a second of real time would advance such a run by only a millisecond.
const (
	firingWindow = 100 * time.Millisecond
	maxFirings   = 10_000
)

// firings counts how often each timer has expired recently.
type firings struct {
	began time.Time
	times map[string]int
}

// add counts one expiry. It reports whether there were too many.
func (f *firings) add(id string, now time.Time) (tooMany bool) {
	if f.times == nil || now.Sub(f.began) > firingWindow {
		*f = firings{began: now, times: map[string]int{}}
	}
	f.times[id]++
	return f.times[id] > maxFirings
}
