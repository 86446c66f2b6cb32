package checker

import (
	"sort"

	"github.com/anishathalye/porcupine"
)

// An operation with an unknown outcome stays a candidate until the end of the history, so Porcupine retries the subsets
// of all earlier ones whenever it backtracks. In practice, such an operation takes effect soon or never. This file
// wraps a model so that each one expires after a window, which lets Porcupine forget it.
//
// A linearization with windows is also one without them. The converse is false, so only the verdict Ok carries over.
//
// A window is a number of completed operations rather than a duration. That needs no unit of time, and the window lasts
// through an outage of any length.
const (
	firstWindow  = 8
	windowGrowth = 4
)

// expiringInput replaces the input of an operation with an unknown outcome.
type expiringInput struct {
	input  any
	expiry expiry
}

// An expiry is the input of an operation that ends some windows. Expiries are numbered from 1 in the order of their
// times.
type expiry int

// A windowState is a state of the wrapped model.
type windowState struct {
	state any // of the original model
	// expired is the highest expiry so far. Equal and Hash ignore it, because Porcupine compares states only if they
	// result from the same set of operations.
	expired expiry
}

// A window is the number of operations that may complete between the call of an unknown operation and its effect.
type window int

// wrap is like [pruner.wrap].
func (w window) wrap(m porcupine.Model, history []porcupine.Operation) (porcupine.Model, []porcupine.Operation) {
	wrapped := porcupine.Model{
		Init: func() any { return windowState{state: m.Init()} },
		Step: func(state, input, output any) (bool, any) {
			return stepInWindow(&m, state.(windowState), input, output)
		},
		Equal: func(a, b any) bool { return m.Equal(a.(windowState).state, b.(windowState).state) },
	}
	if m.Hash != nil {
		wrapped.Hash = func(state any) uint64 { return m.Hash(state.(windowState).state) }
	}
	return wrapped, w.wrapHistory(history)
}

// wrapHistory returns a history in which each operation that need not take effect returns at its expiry.
func (w window) wrapHistory(history []porcupine.Operation) (wrapped []porcupine.Operation) {
	done := completed(history)
	isAdded := map[expiry]bool{}
	for _, op := range history {
		if op.Return != never {
			wrapped = append(wrapped, op)
			continue
		}

		next := sort.Search(len(done), func(i int) bool { return done[i].Return >= op.Call })
		last := min(next+int(w), len(done))
		if last < len(done) && op.Output == nil {
			op.Return = done[last].Return
		} else {
			last = len(done)
		}
		e := expiry(last + 1)
		op.Input = expiringInput{input: op.Input, expiry: e}
		wrapped = append(wrapped, op)

		if !isAdded[e] {
			isAdded[e] = true
			wrapped = append(wrapped, porcupine.Operation{Input: e, Call: op.Return, Return: op.Return})
		}
	}
	return wrapped
}

// stepInWindow applies an operation. One that comes after its expiry has never taken effect.
func stepInWindow(m *porcupine.Model, s windowState, input, output any) (bool, windowState) {
	switch in := input.(type) {
	case expiry:
		return true, windowState{state: s.state, expired: max(s.expired, in)}

	case expiringInput:
		if in.expiry <= s.expired {
			return true, s
		}
		ok, state := m.Step(s.state, in.input, output)
		matters := ok && !m.Equal(s.state, state)
		return matters, windowState{state: state, expired: s.expired}

	default:
		ok, state := m.Step(s.state, input, output)
		return ok, windowState{state: state, expired: s.expired}
	}
}
