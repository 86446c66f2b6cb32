package checker

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// All deletes lead to the same state, which is also the first one. So only the times can show the fast checker which
// version an operation found if the key was missing.

// existence is an index of the operations that prove that the key existed, sorted by return time.
type existence []struct {
	returned time.Duration
	called   time.Duration // the latest call of this operation and those before it
}

func existenceIn(ops History) existence {
	showing := slices.DeleteFunc(slices.Clone(ops), func(op Operation) bool {
		impliesKey := op.Output.Found || op.Input.Kind == Put || op.Input.Kind == Append
		return op.Outcome != Done || !impliesKey
	})
	slices.SortFunc(showing, func(a, b Operation) int { return cmp.Compare(a.Return, b.Return) })
	e := make(existence, len(showing))
	var called time.Duration
	for i, op := range showing {
		called = max(called, op.Call)
		e[i].returned = op.Return
		e[i].called = called
	}
	return e
}

// since returns the latest time such that the key certainly existed at a moment between it and the given time. It
// returns -1 if the key may never have existed.
func (e existence) since(until time.Duration) time.Duration {
	if n := sort.Search(len(e), func(i int) bool { return e[i].returned >= until }); n > 0 {
		return e[n-1].called
	}
	return -1
}

// missingFor returns the versions in which the key is absent and which op may have observed. It stops at two, because
// that is already ambiguous. If real time excludes all of them, it returns the initial version, for which the ordering
// check then reports a contradiction.
func (vs *versions) missingFor(op *Operation) (found []*version) {
	existed := vs.existence.since(op.Call)
	if existed < 0 {
		found = append(found, vs.first)
	}
	for _, v := range vs.writers[State{}] {
		isTooEarly := v.write.Outcome == Done && v.write.Return < existed
		isTooLate := op.Outcome == Done && op.Return < v.write.Call
		if !isTooEarly && !isTooLate {
			found = append(found, v)
			if len(found) == 2 {
				break
			}
		}
	}
	if found == nil {
		return []*version{vs.first}
	}
	return found
}
