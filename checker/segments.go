package checker

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// Porcupine's time and memory grow with the square of a history's length, so it gets a long history in segments.
//
// It orders one segment at a time, from the state that the previous one has left. The end of each order is only a
// lookahead, and goes into the next segment again. If all segments have an order, these form a linearization.
//
// A segment may have no order because an earlier choice was wrong. It is then tried together with more and more of its
// predecessors. It shows a violation only if it has no order from any state.
const (
	// minSegmented is the number of operations from which segments are faster than one search.
	minSegmented = 1000
	// maxRewind is the largest number of segments that are searched again.
	maxRewind = 64
	// firstStreak is [pruner.maxStreak] in the first attempt at a segment.
	firstStreak = 2
)

// A segmentation has the numbers of operations in a segment, and in the lookahead after it.
type segmentation struct{ length, lookahead int }

var usualSegments = segmentation{length: 192, lookahead: 32}

// A cut is the beginning of a segment.
type cut struct {
	next    int   // the first operation that no earlier segment has
	pending []int // the operations before next that have no place yet, except for old ones with unknown outcomes
	placed  int   // the number of operations in the order so far
	state   State // after these
}

// A segmenter searches the history of one key. It names operations by their indexes in ops.
type segmenter struct {
	segmentation
	ops      []*Operation // in the order of their calls
	cuts     []cut        // the last one is the current one
	order    []int        // the linearization so far
	isPlaced []bool       // by operation, whether order has it
}

// searchSegments checks a long history of one key. The contradiction is nil unless the verdict is Illegal.
func searchSegments(ops History) (Verdict, *Contradiction) {
	if len(ops) < minSegmented {
		return Undecided, nil
	}
	return usualSegments.search(inferAppendResults(ops))
}

func (sizes segmentation) search(ops History) (Verdict, *Contradiction) {
	s := &segmenter{
		segmentation: sizes, ops: make([]*Operation, len(ops)), cuts: []cut{{}}, isPlaced: make([]bool, len(ops)),
	}
	for i := range ops {
		s.ops[i] = &ops[i]
	}
	slices.SortStableFunc(s.ops, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })

	for s.current().next < len(ops) {
		end := s.current().next + s.length
		if s.advance(s.current().pending, end, firstStreak) {
			continue
		}
		if verdict, c := s.retry(end); verdict != Ok {
			return verdict, c
		}
	}
	return Ok, nil
}

func (s *segmenter) current() cut { return s.cuts[len(s.cuts)-1] }

// callOf returns the time of an operation's call, or never for an index beyond the history.
func (s *segmenter) callOf(i int) time.Duration {
	if i >= len(s.ops) {
		return never
	}
	return s.ops[i].Call
}

// advance adds a cut before the operation end, and reports whether it has found an order up to there. earlier has the
// operations before the current cut that may take effect.
func (s *segmenter) advance(earlier []int, end, maxStreak int) bool {
	from := s.current()
	beyond := min(end+s.lookahead, len(s.ops))
	if beyond == len(s.ops) {
		end = beyond
	}
	members := slices.Clone(earlier)
	for i := from.next; i < beyond; i++ {
		members = append(members, i)
	}
	segment := make(History, len(members))
	for i, member := range members {
		segment[i] = *s.ops[member]
		segment[i].ID = member
	}
	order, ok := linearize(segment, from.state, s.callOf(beyond), maxStreak)
	if !ok {
		return false
	}

	next := cut{next: end, state: from.state}
	for _, i := range order {
		if i >= end {
			break
		}
		next.state, _ = Apply(next.state, s.ops[i].Input)
		s.order = append(s.order, i)
		s.isPlaced[i] = true
	}
	next.placed = len(s.order)
	next.pending = slices.DeleteFunc(members, func(i int) bool {
		isOld := s.ops[i].Outcome != Done && i < end-s.lookahead
		return i >= end || s.isPlaced[i] || isOld
	})
	s.cuts = append(s.cuts, next)
	return true
}

// retry searches up to the operation end from earlier and earlier cuts. It returns Ok if it has added a cut there.
func (s *segmenter) retry(end int) (Verdict, *Contradiction) {
	for rewind := 1; rewind <= maxRewind; rewind *= 4 {
		s.cuts = s.cuts[:max(1, len(s.cuts)-rewind)]
		from := s.current()
		for _, i := range s.order[from.placed:] {
			s.isPlaced[i] = false
		}
		s.order = s.order[:from.placed]

		const anyStreak = 0
		if s.advance(from.pending, end, anyStreak) || s.advance(s.unplaced(), end, firstStreak) {
			return Ok, nil
		}
		if c := s.refute(from.next, end+s.lookahead); c != nil {
			return Illegal, c
		}
		if len(s.cuts) == 1 {
			break
		}
	}
	return Undecided, nil
}

// unplaced returns all operations before the current cut that have no place.
func (s *segmenter) unplaced() (all []int) {
	for i, isPlaced := range s.isPlaced[:s.current().next] {
		if !isPlaced {
			all = append(all, i)
		}
	}
	return all
}

// refute returns the earliest contradiction among the operations from first to end that holds for every state before
// them, or nil.
func (s *segmenter) refute(first, end int) *Contradiction {
	var segment History
	var returns []time.Duration
	for i, op := range s.ops[:min(end, len(s.ops))] {
		switch {
		case i >= first:
			segment = append(segment, *op)
			if op.Outcome == Done && op.Return < s.callOf(end) {
				returns = append(returns, op.Return)
			}
		case op.Input.Kind != Get && (op.Outcome != Done || op.Return >= s.callOf(first)):
			// It may take effect before the segment or in it.
			segment = append(segment, Operation{ID: op.ID, Input: op.Input, Call: op.Call, Outcome: Unknown})
		}
	}
	slices.Sort(returns)

	isIllegal := func(i int) bool { return searchFromAnyState(segment.until(returns[i])) == Illegal }
	if len(returns) == 0 || !isIllegal(len(returns)-1) {
		return nil
	}
	at := returns[sort.Search(len(returns)-1, isIllegal)]
	c := porcupineContradiction(segment.until(at))
	c.At = at
	return c
}
