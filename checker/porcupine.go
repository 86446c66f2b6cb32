package checker

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

// A budget limits a search of Porcupine.
type budget struct {
	steps  int           // of the model
	memory int           // bytes for the states that Porcupine has seen
	time   time.Duration // real time; 0 means no limit
}

// maxMemory limits, in bytes, the search for a history that only Porcupine can decide. The process may use twice as
// much, because of the garbage collector's headroom.
const maxMemory = 1 << 30

// timeBudget returns the budget for a history that only Porcupine can decide.
func timeBudget(limit time.Duration) budget {
	return budget{steps: math.MaxInt, memory: maxMemory, time: max(limit, 1)}
}

// stepBudget returns the budget that is enough for nearly all histories. It has no real time, so the
// result does not depend on the load of the machine.
func stepBudget(ops History) budget {
	b := budget{steps: 200_000, memory: 128 << 20}
	for _, op := range ops {
		b.steps += 50 * steps(len(op.Input.Value)+len(op.Output.Value))
	}
	return b
}

// canHold reports whether the memory suffices for a search that never backtracks, which keeps a state for each
// operation.
func (b budget) canHold(operations int) bool { return operations*(operations/8) <= b.memory }

// steps returns how much of a budget one model step uses if it handles the given number of bytes.
func steps(bytes int) int { return 1 + bytes/1024 }

// search checks the history of one key with Porcupine. It shares only [Apply] with the fast checker.
//
// Porcupine tries orders of concurrent operations. An operation with unknown outcome is concurrent with all
// that follow. So search leaves out what no client can have seen, which does not change the verdict.
func search(ops History, b budget) Verdict {
	verdict, _ := searchWithin(ops, b, nil)
	return verdict
}

// searchFromAnyState is like search for a history whose beginning is cut off.
func searchFromAnyState(ops History) Verdict {
	verdict, _ := searchWithin(ops, stepBudget(ops), allowUnknownState)
	return verdict
}

// searchWithin is like search, with a change to the model or nil. It also reports whether steps or memory ran out.
func searchWithin(ops History, b budget, change func(*porcupine.Model)) (verdict Verdict, ranOut bool) {
	if !b.canHold(len(ops)) {
		return Undecided, true
	}
	seen := visibleIn(ops)
	ops = slices.DeleteFunc(slices.Clone(ops), seen.isNeedless)
	history := operations(ops)
	normalizeTimes(history)

	m := seen.mergeStates(model())
	if change != nil {
		change(&m)
	}
	m, history = seen.pruner().wrap(m, history)
	m, isExhausted := b.limit(m, len(ops))
	switch result := porcupine.CheckOperationsTimeout(m, history, b.time); {
	case result == porcupine.Ok:
		return Ok, false
	case result == porcupine.Illegal && !isExhausted():
		return Illegal, false
	}
	return Undecided, isExhausted()
}

// linearize returns the IDs of operations in an order that is valid from a state, if Porcupine finds one. The order
// may omit operations that are still running at end. ops must be sorted by call time, and linearize modifies it.
func linearize(ops History, start State, end time.Duration, maxStreak int) (ids []int, ok bool) {
	seen := visibleIn(ops)
	ops = slices.DeleteFunc(ops, seen.isNeedless)
	history := operations(ops)
	normalizeTimes(history)
	for i := range history {
		if history[i].Return >= int64(end) {
			history[i].Return = never
		}
	}

	m := seen.mergeStates(model())
	m.Init = func() any { return start }
	p := seen.pruner()
	p.maxStreak = maxStreak
	m, history = p.wrap(m, history)
	m, _ = stepBudget(ops).limit(m, len(ops))
	result, info := porcupine.CheckOperationsVerbose(m, history, 0)
	if result != porcupine.Ok {
		return nil, false
	}
	order := info.PartialLinearizations()[0][0]
	for _, i := range order[:slices.Index(order, len(ops))] { // The last operation is endOfResults.
		ids = append(ids, ops[i].ID)
	}
	return ids, true
}

// allowUnknownState changes a model for a history whose beginning was cut off. The initial state is nil, for unknown,
// until an operation returns or overwrites the value.
func allowUnknownState(m *porcupine.Model) {
	step := m.Step
	m.Init = func() any { return nil }
	m.Step = func(state, input, output any) (bool, any) {
		in := input.(Input)
		switch {
		case state != nil:
		case output != nil && !output.(Output).Hidden:
			state = output.(Output).before(in)
		case in.Kind.overwrites():
			state = State{}
		default:
			return true, nil
		}
		return step(state, input, output)
	}
}

// visible has the values of a key that can make a difference to a result.
type visible struct {
	values  []string // that an operation returned or expected, sorted
	appends bool     // a value can grow into one of them
	// refusedUntil is the latest return of a compare-and-set that only says that it did not swap, or -1. Any write
	// before it may be the reason.
	refusedUntil time.Duration
	unknown      map[Input]int // the number of operations with an unknown outcome
}

func visibleIn(ops History) visible {
	v := visible{refusedUntil: -1, unknown: map[Input]int{}}
	values := map[string]bool{}
	for i := range ops {
		op := &ops[i]
		if op.Outcome != Done {
			v.unknown[op.Input]++
		}
		v.appends = v.appends || op.Input.Kind == Append
		if op.Input.Kind == CompareAndSet {
			values[op.Input.Expect] = true
		}
		if op.isFailedSwap() && op.Output.Hidden {
			v.refusedUntil = max(v.refusedUntil, op.Return)
		}
		if op.showsValue() {
			values[op.Output.Value] = true
		}
	}
	v.values = slices.Sorted(maps.Keys(values))
	return v
}

// has reports whether a value is visible, or can become visible by appends.
func (v visible) has(value string) bool {
	i, found := slices.BinarySearch(v.values, value)
	return found || v.appends && i < len(v.values) && strings.HasPrefix(v.values[i], value)
}

// isNeedless reports whether an operation can be dropped without changing the verdict, because its outcome is unknown
// and it cannot produce a visible value. If it took effect, its value was overwritten unobserved.
func (v visible) isNeedless(op Operation) bool {
	switch {
	case op.Outcome == Done || op.Input.Kind == Delete || op.Call <= v.refusedUntil:
		return false
	case op.Input.Kind == Append:
		shows := func(value string) bool { return strings.Contains(value, op.Input.Value) }
		return !slices.ContainsFunc(v.values, shows)
	}
	return !v.has(op.Input.Value)
}

// pruner returns the pruner for the key-value model. Equal requests have the same effect, and after mergeStates, so do
// all puts of values that are not visible.
func (v visible) pruner() pruner {
	const invisiblePuts = 0
	classes := map[Input]int{}
	return pruner{
		classOf: func(input any) int {
			switch in := input.(Input); {
			case in.Kind == Put && !v.has(in.Value):
				return invisiblePuts
			case v.unknown[in] > 1:
				classes[in] = cmp.Or(classes[in], len(classes)+1)
				return classes[in]
			default:
				return noClass
			}
		},
		overwrites: func(input any) bool { return input.(Input).Kind.overwrites() },
	}
}

// invisible is the state of a key whose value is not visible.
type invisible struct{}

// mergeStates returns a model with one state for all values that are not visible. They allow the same
// operations: those that show no value. Otherwise n concurrent appends would lead to n! states.
func (v visible) mergeStates(m porcupine.Model) porcupine.Model {
	step := m.Step
	m.Step = func(state, input, output any) (bool, any) {
		if state == (invisible{}) {
			in := input.(Input)
			showsNothing := output == nil || output.(Output).Hidden || in.Kind.overwrites()
			if !showsNothing || !in.resets() {
				return showsNothing, state
			}
			state = State{}
		}
		ok, next := step(state, input, output)
		if ok && next.(State).Exists && !v.has(next.(State).Value) {
			next = invisible{}
		}
		return ok, next
	}
	return m
}

// limit returns a model that refuses each step after the steps or the memory are used up. Porcupine keeps
// each state that it has seen, with one bit for each operation. Without a limit, a long history takes
// gigabytes within seconds.
func (b budget) limit(m porcupine.Model, operations int) (limited porcupine.Model, isExhausted func() bool) {
	const overhead = 200 // the bytes of a kept state besides the bits and the value
	size := func(state any) int {
		if p, ok := state.(*prunedState); ok {
			state = p.state
		}
		s, _ := state.(State)
		return overhead + operations/8 + len(s.Value)
	}
	var stepsLeft, memoryLeft atomic.Int64 // Porcupine has a goroutine for each key
	var exhausted atomic.Bool
	stepsLeft.Store(int64(b.steps))
	memoryLeft.Store(int64(b.memory))
	step, equal := m.Step, m.Equal
	m.Step = func(state, input, output any) (bool, any) {
		if stepsLeft.Load() <= 0 || memoryLeft.Load() <= 0 {
			exhausted.Store(true)
			return false, state
		}
		ok, next := step(state, input, output)
		stepsLeft.Add(-int64(steps(size(next))))
		if ok {
			memoryLeft.Add(-int64(size(next)))
		}
		return ok, next
	}
	m.Equal = func(x, y any) bool {
		same := equal(x, y)
		if same {
			memoryLeft.Add(int64(size(x))) // Porcupine has seen the state before and does not keep it again
		}
		return same
	}
	return m, exhausted.Load
}

// operations returns a history for Porcupine.
func operations(h History) []porcupine.Operation {
	ops := make([]porcupine.Operation, len(h))
	for i, op := range h {
		ops[i] = porcupine.Operation{ClientId: op.Client, Input: op.Input, Call: int64(op.Call), Return: never}
		if op.Outcome == Done {
			ops[i].Return = int64(op.Return)
			ops[i].Output = op.Output
		}
	}
	return ops
}
