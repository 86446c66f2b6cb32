package checker

import (
	"cmp"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

// An operation with unknown outcome may take effect at any time after its call. So n of them lead to 2^n positions of
// a search. But if a history has a right order, it also has one that follows these rules:
//
//   - Such an operation only takes effect if it changes the state, and if the next one does not overwrite the key.
//     All others come after the last result.
//   - Those with the same effect take effect in the order of their calls. These are the deletes, and the puts of
//     values that are not visible.

// A guess is the input of an operation with unknown outcome.
type guess struct {
	input Input
	queue int // of the operations with the same effect, or noQueue
	place int // in the queue, from 0
}

const (
	noQueue = iota - 1
	deleteQueue
	putQueue
	queues
)

// afterResults is the input of an operation that is called after all results.
type afterResults struct{}

// A position is a state of a model, and what the rules need to know about the way to it.
type position struct {
	state     any
	taken     [queues]int
	isGuessed bool // the last operation has an unknown outcome
	isOver    bool // after the last result
}

// guessSparingly returns a model that follows the rules above, and the history for it.
func (v visible) guessSparingly(m porcupine.Model, ops History) (porcupine.Model, []porcupine.Operation) {
	init, step := m.Init, m.Step
	m.Init = func() any { return position{state: init()} }
	m.Step = func(state, input, output any) (bool, any) {
		p := state.(position)
		if p.isOver || input == (afterResults{}) {
			return true, position{isOver: true}
		}
		g, isGuess := input.(guess)
		if isGuess {
			input = g.input
		}
		if p.isGuessed && input.(Input).Kind.overwrites() {
			return false, state
		}
		if isGuess && g.queue != noQueue {
			if g.place != p.taken[g.queue] {
				return false, state
			}
			p.taken[g.queue]++
		}
		ok, next := step(p.state, input, output)
		if !ok || isGuess && next == p.state {
			return false, state
		}
		p.state, p.isGuessed = next, isGuess
		return true, p
	}
	return m, v.withGuesses(ops)
}

// withGuesses returns a history for Porcupine with the inputs [guess] and [afterResults].
func (v visible) withGuesses(ops History) []porcupine.Operation {
	all := operations(ops)
	slices.SortStableFunc(all, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var lengths [queues]int
	for i, op := range all {
		if op.Output != nil {
			continue
		}
		g := guess{input: op.Input.(Input), queue: noQueue}
		switch {
		case g.input.Kind == Delete:
			g.queue = deleteQueue
		case g.input.Kind == Put && !v.has(g.input.Value):
			g.queue = putQueue
		}
		if g.queue != noQueue {
			g.place = lengths[g.queue]
			lengths[g.queue]++
		}
		all[i].Input = g
	}
	for i := range all { // No result is as late as the call of afterResults.
		if all[i].Output != nil {
			all[i].Call, all[i].Return = min(all[i].Call, math.MaxInt64-1), min(all[i].Return, math.MaxInt64-1)
		}
	}
	return append(all, porcupine.Operation{Input: afterResults{}, Call: math.MaxInt64, Return: math.MaxInt64})
}
