package checker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
)

// A Change is a write that a watch has delivered. Several changes may have the same position.
type Change struct {
	Position int64
	// Key is "" for a progress mark, which says that the watch has delivered all changes up to its position.
	Key string
	// Value is "" for a delete.
	Value string
	At    time.Duration // of the delivery
}

// String returns the write as a call, such as put(x, "a").
func (c Change) String() string {
	switch {
	case c.Key == "":
		return "a progress mark"
	case c.Value == "":
		return Input{Kind: Delete, Key: c.Key}.String()
	}
	return Input{Kind: Put, Key: c.Key, Value: c.Value}.String()
}

// from returns the first position of a watch, or 0 if its value is not a number.
func (op Operation) from() int64 {
	from, _ := strconv.ParseInt(op.Input.Value, 10, 64)
	return from
}

func describeChanges(all []Change) string {
	if len(all) == 0 {
		return "delivered nothing"
	}
	return fmt.Sprintf("delivered positions %d to %d", all[0].Position, all[len(all)-1].Position)
}

// A WatchRule is a property that watches must satisfy.
type WatchRule string

// These are the rules of [CheckWatches].
const (
	// WatchStart says that a watch delivers nothing before its starting position.
	WatchStart WatchRule = "Watch Start"
	// WatchOrder says that a watch delivers changes in order, and each only once.
	WatchOrder WatchRule = "Watch Order"
	// WatchCompleteness says that a watch skips no change that another watch has delivered.
	WatchCompleteness WatchRule = "Watch Completeness"
	// WatchAgreement says that all watches have the same changes at a position.
	WatchAgreement WatchRule = "Watch Agreement"
	// WriteOnce says that a write has one position.
	WriteOnce WatchRule = "Write Once"
	// LoggedWrites says that the log has the acknowledged writes in the order that real time and the reads show,
	// and no writes that no client has made.
	LoggedWrites WatchRule = "Logged Writes"
)

// CheckWatches decides whether the watches of a history show parts of one log, and whether this log fits the writes.
// It returns the earliest contradiction for each rule that is broken. The history must be valid, and clients must write
// each value only once, so the check needs no search. It ignores the changes to keys that no operation uses.
func CheckWatches(h History) map[WatchRule]*Contradiction {
	c := &watchCheck{found: map[WatchRule]*Contradiction{}, log: map[int64][]sighting{}}
	c.disputed = map[int64]bool{}
	c.keys = map[string]bool{}
	for _, op := range h {
		c.keys[op.Input.Key] = true
	}
	for i := range h {
		if h[i].Input.Kind == Watch {
			c.add(&h[i])
		}
	}
	c.merge()
	for _, w := range c.watches {
		c.findSkipped(w)
	}
	c.checkWrites(h)
	return c.found
}

// A sighting is a change with the watch that has delivered it.
type sighting struct {
	Change
	by   *Operation
	rank int // index among the changes of this watch at this position
}

func (s sighting) String() string {
	return fmt.Sprintf("%v at position %d (#%d, replica %d, at %s)", s.Change, s.Position, s.by.ID, s.by.Replica,
		seconds(s.At))
}

func (s sighting) is(other sighting) bool { return s.Key == other.Key && s.Value == other.Value }

// repeats reports whether the sighting is among earlier ones of its position. A key can be deleted again after a put.
func (s sighting) repeats(earlier []sighting) bool {
	for _, other := range slices.Backward(earlier) {
		if other.Key == s.Key && (s.Value == "" || other.Value == s.Value) {
			return other.Value == s.Value
		}
	}
	return false
}

// A span is the half-open range of log positions [from, to).
type span struct{ from, to int64 }

// A watchCheck is the state of [CheckWatches].
type watchCheck struct {
	found     map[WatchRule]*Contradiction
	keys      map[string]bool      // of the history
	watches   [][]sighting         // for each watch, the events that satisfy WatchStart and WatchOrder
	log       map[int64][]sighting // by position, the first sighting of each change
	positions []int64              // of the log, in order
	disputed  map[int64]bool       // the positions at which watches differ; log has only one of their versions
	covered   []span               // for each watch, the range that it claims to have delivered in full
}

// report records a violation of a rule, unless an earlier one is known. It returns the new contradiction in either
// case, so that the caller can set its Anomaly.
func (c *watchCheck) report(rule WatchRule, at time.Duration, claim string, ops ...*Operation) *Contradiction {
	wrong := newContradiction(claim, ops...)
	wrong.At = at
	if c.found[rule] == nil || at < c.found[rule].At {
		c.found[rule] = wrong
	}
	return wrong
}

// add checks WatchStart and WatchOrder for one watch, and stores its events. Events that violate either rule are
// dropped, so that they do not also violate the other rules.
func (c *watchCheck) add(w *Operation) {
	var kept []sighting
	from := w.from()
	for _, change := range w.Changes {
		s, isMark := sighting{Change: change, by: w}, change.Key == ""
		if !isMark && !c.keys[s.Key] {
			continue
		}
		if s.Position < from && !(isMark && s.Position == from-1) {
			c.report(WatchStart, s.At, fmt.Sprintf("a watch from position %d delivered %v", from, s), w)
			continue
		}
		if len(kept) > 0 {
			last := kept[len(kept)-1]
			isRepeated := false
			if s.Position == last.Position && !isMark {
				s.rank = last.rank + 1
				isRepeated = last.Key == "" || s.repeats(kept[len(kept)-s.rank:])
			}
			if s.Position < last.Position || isRepeated {
				c.report(WatchOrder, s.At, fmt.Sprintf("a watch went backwards: %v\n  follows %v", s, last), w)
				continue
			}
		}
		kept = append(kept, s)
	}
	c.watches = append(c.watches, kept)
}

// merge reconstructs the log from all watches, and checks WatchAgreement.
func (c *watchCheck) merge() {
	all := slices.DeleteFunc(slices.Concat(c.watches...), func(s sighting) bool { return s.Key == "" })
	slices.SortStableFunc(all, func(a, b sighting) int { return cmp.Compare(a.At, b.At) })
	for _, s := range all {
		if known := c.log[s.Position]; s.rank >= len(known) {
			c.log[s.Position] = append(known, s)
		} else if first := known[s.rank]; !first.is(s) {
			claim := fmt.Sprintf("two watches differ: one has %v,\n  and the other %v", first, s)
			c.report(WatchAgreement, s.At, claim, first.by, s.by)
			c.disputed[s.Position] = true
		}
	}
	c.positions = slices.Sorted(maps.Keys(c.log))
}

// findSkipped compares a watch with the log. A change that the watch has delivered late is not missing.
func (c *watchCheck) findSkipped(w []sighting) {
	if len(w) == 0 {
		return
	}
	watch, seen := w[0].by, map[int64][]sighting{}
	for _, change := range watch.Changes {
		if s := (sighting{Change: change}); s.Key != "" && c.keys[s.Key] && !s.repeats(seen[s.Position]) {
			seen[s.Position] = append(seen[s.Position], s)
		}
	}
	next := watch.from()
	for _, s := range w {
		end := s.Position
		if s.Key == "" {
			end++
		}
		i, _ := slices.BinarySearch(c.positions, next)
		for ; i < len(c.positions) && c.positions[i] < end; i++ {
			known := c.log[c.positions[i]]
			if c.disputed[c.positions[i]] { // The versions only agree that there is a change.
				known = known[:1]
			}
			if len(seen[c.positions[i]]) < len(known) {
				missing := known[len(known)-1]
				claim := fmt.Sprintf("a watch skipped %v\n  and delivered %v", missing, s)
				c.report(WatchCompleteness, max(s.At, missing.At), claim, missing.by, watch)
			}
		}
		next = max(next, end)
	}
	c.covered = append(c.covered, span{watch.from(), next})
}

// isCovered reports whether the watches together have delivered every change in a span. c.covered must be sorted.
func (c *watchCheck) isCovered(s span) bool {
	if c.isDisputed(s) { // The parts of different logs do not add up to one.
		return slices.ContainsFunc(c.covered, func(by span) bool { return by.from <= s.from && s.to <= by.to })
	}
	for _, by := range c.covered {
		if by.from <= s.from {
			s.from = max(s.from, by.to)
		}
	}
	return s.from >= s.to
}

// isDisputed reports whether watches differ somewhere in a span.
func (c *watchCheck) isDisputed(s span) bool {
	for position := range c.disputed {
		if s.from <= position && position < s.to {
			return true
		}
	}
	return false
}
