package checker

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"
)

// An entry is a change in the log, with the put or swap that has made it.
type entry struct {
	sighting
	write *Operation // nil for a delete
}

// knownAt returns the first time at which a client knew that the entry is in the log.
func (e entry) knownAt() time.Duration {
	if e.write != nil && e.write.Outcome == Done {
		return min(e.At, e.write.Return)
	}
	return e.At
}

// checkWrites compares the log with the writes of the history.
func (c *watchCheck) checkWrites(h History) {
	log := c.entries(h)
	slices.SortFunc(c.covered, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	known, called := timeBounds(log)
	places := map[*Operation]int{}
	for i, e := range log {
		if e.write != nil {
			places[e.write] = i
		}
	}

	if c.found[WriteOnce] == nil { // Otherwise a value may have returned.
		c.checkReads(h, log)
	}

	effects := effectsIn(h)
	for i := range h {
		op := &h[i]
		// The write belongs between log[before] and log[after].
		before := sort.Search(len(log), func(i int) bool { return known[i] >= op.Call }) - 1
		place, isLogged := places[op]
		if isLogged && place < before {
			claim := fmt.Sprintf("%s was called after another change had happened, "+
				"but precedes it in the log:\n  %v\n  %v", op.label(), log[place], log[before])
			c.report(LoggedWrites, max(log[place].At, log[before].At), claim, op, log[before].write)
		}

		by, hasEffect := effects[op]
		if isLogged || !hasEffect {
			continue
		}
		after := sort.Search(len(log), func(i int) bool { return called[i] > by.Return })
		if before < after && after < len(log) && c.isMissingFromLog(log[:after+1], before, op) {
			claim := fmt.Sprintf("%s: %s had taken effect, but the log lacks it\n  and has the later write %v",
				LostWrite, op.label(), log[after])
			c.report(LoggedWrites, log[after].At, claim, op, by, log[after].by).Anomaly = LostWrite
		}
	}
}

// timeBounds returns two ascending sequences, in which a binary search finds where a write belongs in the log. known[i]
// is the earliest time at which a client knew any entry of log[i:]. called[i] is the latest call of a write in
// log[:i+1].
func timeBounds(log []entry) (known, called []time.Duration) {
	known = make([]time.Duration, len(log))
	for i, e := range slices.Backward(log) {
		known[i] = e.knownAt()
		if i+1 < len(log) {
			known[i] = min(known[i], known[i+1])
		}
	}

	called = make([]time.Duration, len(log))
	var latestCall time.Duration
	for i, e := range log {
		if e.write != nil {
			latestCall = max(latestCall, e.write.Call)
		}
		called[i] = latestCall
	}
	return known, called
}

// checkReads finds a get whose value the log had replaced by an acknowledged write. Porcupine accepts that if both
// writes were concurrent.
func (c *watchCheck) checkReads(h History, log []entry) {
	// For each value, this is the later write of its key that was acknowledged first.
	successors, first := map[Change]entry{}, map[string]entry{}
	for _, e := range slices.Backward(log) {
		next, hasNext := first[e.Key]
		if e.write != nil && hasNext {
			successors[Change{Key: e.Key, Value: e.Value}] = next
		}
		if e.write != nil && e.write.Outcome == Done && (!hasNext || e.write.Return < next.write.Return) {
			first[e.Key] = e
		}
	}
	for i, op := range h {
		next, isReplaced := successors[Change{Key: op.Input.Key, Value: op.Output.Value}]
		if op.Input.Kind == Get && op.Outcome == Done && isReplaced && next.write.Return < op.Call {
			claim := fmt.Sprintf("%s returned %q, but the log had replaced this value with\n  %v",
				op.label(), op.Output.Value, next)
			c.report(LoggedWrites, max(op.Return, next.At), claim, next.write, next.by, &h[i]).Anomaly = StaleRead
		}
	}
}

// entries returns the log in its order. It reports the changes that no write explains, and leaves them out.
func (c *watchCheck) entries(h History) (log []entry) {
	writes, deletes := map[Change]*Operation{}, map[string][]time.Duration{}
	for i, op := range h {
		switch in := op.Input; {
		case in.Kind == Put || in.Kind == CompareAndSet:
			writes[Change{Key: in.Key, Value: in.Value}] = &h[i]
		case in.Kind == Delete && op.Outcome != NeverHappened:
			deletes[in.Key] = append(deletes[in.Key], op.Call)
		}
	}
	c.checkDisputed(writes)

	first, deleted := map[*Operation]sighting{}, map[string]int{}
	for _, position := range c.positions {
		if c.disputed[position] { // Nothing says what the log has there.
			continue
		}
		for _, s := range c.log[position] {
			write := writes[Change{Key: s.Key, Value: s.Value}]
			isLater := func(call time.Duration) bool { return call > s.At }
			calls := len(slices.DeleteFunc(slices.Clone(deletes[s.Key]), isLater))
			switch earlier, isRepeated := first[write]; {
			case s.Value == "" && deleted[s.Key] < calls:
				deleted[s.Key]++
				log = append(log, entry{sighting: s})
			case s.Value == "" && calls > 0:
				claim := fmt.Sprintf("the log has %v more often than clients called it (calls: %d):\n  %v",
					s.Change, calls, s)
				c.report(WriteOnce, s.At, claim, s.by)
				log = append(log, entry{sighting: s})
			case !isPossible(s, write):
				c.reportImpossible(s, write)
			case isRepeated:
				c.reportRepeated(write, earlier, s)
			default:
				first[write] = s
				log = append(log, entry{sighting: s, write: write})
			}
		}
	}
	return log
}

// checkDisputed checks the puts at disputed positions for what must hold whichever watch is right.
func (c *watchCheck) checkDisputed(writes map[Change]*Operation) {
	for _, watch := range c.watches {
		first := map[*Operation]sighting{}
		for _, s := range watch {
			write := writes[Change{Key: s.Key, Value: s.Value}]
			earlier, isRepeated := first[write]
			switch {
			case s.Value == "": // a mark or a delete
			case !isPossible(s, write):
				if c.disputed[s.Position] {
					c.reportImpossible(s, write)
				}
			case !isRepeated:
				first[write] = s
			case c.disputed[s.Position] || c.disputed[earlier.Position]:
				c.reportRepeated(write, earlier, s)
			}
		}
	}
}

// isPossible reports whether a write, which may be nil, can have made a change.
func isPossible(s sighting, write *Operation) bool {
	return write != nil && write.Call <= s.At && write.Outcome != NeverHappened && !write.isFailedSwap()
}

func (c *watchCheck) reportImpossible(s sighting, write *Operation) {
	if write == nil || write.Call > s.At {
		c.report(LoggedWrites, s.At, fmt.Sprint("no client made the write ", s), s.by)
		return
	}
	claim := fmt.Sprintf("%s was refused, but the log has %v", write.label(), s)
	c.report(LoggedWrites, s.At, claim, write, s.by)
}

func (c *watchCheck) reportRepeated(write *Operation, earlier, later sighting) {
	claim := fmt.Sprintf("%s has two positions:\n  %v\n  %v", write.label(), earlier, later)
	c.report(WriteOnce, max(earlier.At, later.At), claim, write, earlier.by, later.by)
}

// effectsIn returns the writes that have taken effect. For each, it has the first operation whose result shows that:
// the write itself, or a read of its value.
func effectsIn(h History) map[*Operation]*Operation {
	read := map[Change]*Operation{}
	for i, op := range h {
		value := Change{Key: op.Input.Key, Value: op.Output.Value}
		if op.Input.Kind == Get && op.Outcome == Done && (read[value] == nil || op.Return < read[value].Return) {
			read[value] = &h[i]
		}
	}
	effects := map[*Operation]*Operation{}
	for i, op := range h {
		isWrite := op.Input.Kind.overwrites() || op.Input.Kind == CompareAndSet
		if !isWrite || op.isFailedSwap() {
			continue
		}
		switch by := read[Change{Key: op.Input.Key, Value: op.Input.Value}]; {
		case op.Outcome == Done:
			effects[&h[i]] = &h[i]
		case op.Outcome == Unknown && op.Input.Kind != Delete && by != nil:
			effects[&h[i]] = by
		}
	}
	return effects
}

// isMissingFromLog reports whether a write is certainly absent between log[before] and the last entry. A before of -1
// stands for the start of the log. Deleting an absent key need not be logged, so a delete counts as missing only if its
// key existed throughout.
func (c *watchCheck) isMissingFromLog(log []entry, before int, write *Operation) bool {
	if write.Input.Kind == Delete {
		hasKey := func(e entry) bool { return e.Key == write.Input.Key }
		if slices.ContainsFunc(log[before+1:], func(e entry) bool { return hasKey(e) && e.write == nil }) {
			return false
		}
		for before >= 0 && !hasKey(log[before]) {
			before--
		}
		if before < 0 || log[before].write == nil {
			return false
		}
	}
	from := int64(1)
	if before >= 0 {
		from = log[before].Position
	}

	between := span{from, log[len(log)-1].Position}
	if c.isDisputed(between) && (write.Input.Kind == Delete || c.wasDelivered(write)) {
		return false
	}
	return c.isCovered(between)
}

// wasDelivered reports whether any watch has delivered the value of a write.
func (c *watchCheck) wasDelivered(write *Operation) bool {
	hasValue := func(s sighting) bool { return s.Key == write.Input.Key && s.Value == write.Input.Value }
	return slices.ContainsFunc(c.watches, func(w []sighting) bool { return slices.ContainsFunc(w, hasValue) })
}
