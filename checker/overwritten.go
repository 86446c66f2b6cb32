package checker

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"
)

// findOverwritten looks for a read of a value that was never written, or was certainly overwritten before the read.
// It returns nil if there is none. Unlike checkUnique, it allows many writes of one value, but no appends.
func findOverwritten(ops History) *Contradiction {
	writes := map[State][]*Operation{} // that may lead to a state
	var witnesses []*Operation         // the operations after which the state is known
	for i := range ops {
		op := &ops[i]
		if op.Input.Kind == Append {
			return nil
		}
		if op.Input.Kind != Get && !op.isFailedSwap() {
			writes[op.after()] = append(writes[op.after()], op)
		}
		if op.Outcome == Done && !op.Output.Hidden {
			witnesses = append(witnesses, op)
		}
	}
	lastWrites := map[State]records{}
	for state, all := range writes {
		lastWrites[state] = recordsOf(all, callTime, endTime)
	}
	lastWitnesses := recordsOf(witnesses, endTime, callTime)

	for i := range ops {
		op := &ops[i]
		if !op.showsValue() {
			continue
		}
		found := op.before()
		write := lastWrites[found].before(min(op.Return, never-1) + 1)
		if write == nil && found.Exists {
			claim := fmt.Sprintf("%s %s, but %v had not been written", op.Input, op.Answer(), found)
			return newContradiction(claim, op)
		}
		later := lastWitnesses.before(op.Call)
		if later != nil && later.after() != found && (write == nil || endTime(write) < later.Call) {
			const format = "%s %s, but the key had %v before that, and no later write leads back to %v"
			return newContradiction(fmt.Sprintf(format, op.Input, op.Answer(), later.after(), found), write, later, op)
		}
	}
	return nil
}

// after returns the state that an operation leaves if it takes effect. Its output must not be hidden.
func (op *Operation) after() State {
	state, _ := Apply(op.before(), op.Input)
	return state
}

func callTime(op *Operation) time.Duration { return op.Call }

// endTime returns the latest time at which an operation can take effect.
func endTime(op *Operation) time.Duration {
	if op.Outcome != Done {
		return never
	}
	return op.Return
}

// Records are operations in the order of a time, each of which has a higher rank than all before it.
type records struct {
	ops    []*Operation
	timeOf func(*Operation) time.Duration
}

// recordsOf reuses the array of ops.
func recordsOf(ops []*Operation, timeOf, rankOf func(*Operation) time.Duration) records {
	slices.SortFunc(ops, func(a, b *Operation) int { return cmp.Compare(timeOf(a), timeOf(b)) })
	r := records{ops: ops[:0], timeOf: timeOf}
	for _, op := range ops {
		if len(r.ops) == 0 || rankOf(op) > rankOf(r.ops[len(r.ops)-1]) {
			r.ops = append(r.ops, op)
		}
	}
	return r
}

// before returns the operation with the highest rank before a time, or nil.
func (r records) before(at time.Duration) *Operation {
	n := sort.Search(len(r.ops), func(i int) bool { return r.timeOf(r.ops[i]) >= at })
	if n == 0 {
		return nil
	}
	return r.ops[n-1]
}
