package programs

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// An operation with unknown outcome may take effect at any later time, or never. So n of them lead to 2^n states of
// a search. But if a history has a right order, it also has one that follows these rules:
//
//   - Such an operation only takes effect if it changes the state. All others come after the last result.
//   - Those with equal inputs take effect in the order of their calls.

// mostSteps limits a search. Unlike a time, it does not depend on the load of the machine.
const mostSteps = 2_000_000

// checkModel checks the user's own operations with Porcupine.
func (c *Programs) checkModel(r *rules.Result) (found []violation) {
	var all []porcupine.Operation
	for i, op := range r.History {
		if values, ok := c.model.values[op.ID]; ok && op.Outcome != checker.NeverHappened {
			values.ClientId, values.Call, values.Return = op.Client, int64(op.Call), int64(op.Return)
			if values.Metadata = &r.History[i]; op.Outcome != checker.Done {
				values.Output, values.Return = nil, math.MaxInt64
			}
			all = append(all, values)
		}
	}
	if len(all) == 0 {
		return nil
	}
	m, parts := c.program.Model, [][]porcupine.Operation{all}
	if m.Partition != nil {
		if f := catch("Model.Partition", func() { parts = m.Partition(all) }); f != nil {
			return []violation{{Failure: *f}}
		}
	}
	if n := len(slices.Concat(parts...)); n < len(all) {
		fact := fmt.Sprintf("Model.Partition has returned %d of %d operations, want all", n, len(all))
		return []violation{{Failure: rules.Failure{Property: rules.ContractProgram, What: []string{fact}}}}
	}
	isRebuilt := func(op porcupine.Operation) bool { _, ok := op.Metadata.(*checker.Operation); return !ok }
	if slices.ContainsFunc(slices.Concat(parts...), isRebuilt) {
		fact := "Model.Partition has changed the Metadata of an operation. Return the operations as they are"
		return []violation{{Failure: rules.Failure{Property: rules.ContractProgram, What: []string{fact}}}}
	}
	r.Check.Operations, r.Check.Kinds = r.Check.Operations+len(all), append(r.Check.Kinds, checker.Do)
	for _, part := range parts {
		r.Check.Histories++
		if v := checkPart(m, part, r.History); v != nil {
			found = append(found, *v)
		} else {
			r.Check.ByPorcupine++
		}
	}
	// Only a contradiction has a time, and it comes first.
	slices.SortStableFunc(found, func(a, b violation) int {
		return cmp.Compare(cmp.Or(a.At, math.MaxInt64), cmp.Or(b.At, math.MaxInt64))
	})
	return found[:min(1, len(found))]
}

// checkPart returns nil if the operations are linearizable. Otherwise it finds the first result that no order explains.
func checkPart(m porcupine.Model, ops []porcupine.Operation, h checker.History) *violation {
	verdict, failure := search(m, ops, math.MaxInt64)
	if failure != nil {
		return &violation{Failure: *failure}
	} else if verdict == checker.Ok {
		return nil
	}
	done := slices.DeleteFunc(slices.Clone(ops), func(op porcupine.Operation) bool { return op.Output == nil })
	slices.SortStableFunc(done, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	wrong := len(done) - 1
	sort.Search(len(done), func(i int) bool {
		earlier, _ := search(m, ops, done[i].Return)
		if earlier == checker.Illegal {
			verdict, wrong = earlier, i
		}
		return earlier != checker.Ok
	})
	if verdict != checker.Illegal {
		fact := fmt.Sprintf("Porcupine has not decided within %d steps. Of %d operations, %d have an unknown outcome. "+
			"Return programiface.ErrRefused where that is true, or set Model.Partition and Model.Hash",
			mostSteps, len(ops), len(ops)-len(done))
		return &violation{Failure: rules.Failure{Property: rules.Undecided, What: []string{fact}}}
	}
	return new(violationOf(rules.Linearizability, contradictionOf(m, done[:wrong+1], ops, h)))
}

// contradictionOf describes the last of some results, which no order explains. The operations just before it are most
// likely to be the cause, also those without a result.
func contradictionOf(m porcupine.Model, done, part []porcupine.Operation, h checker.History) *checker.Contradiction {
	const shown = 5
	wrong := done[len(done)-1]
	c := &checker.Contradiction{At: time.Duration(wrong.Return)}
	for _, op := range slices.Backward(done[max(0, len(done)-shown):]) {
		c.Operations = append(c.Operations, *op.Metadata.(*checker.Operation))
	}
	last, since, failed := c.Operations[0], c.Operations[len(c.Operations)-1].Call, 0
	for i, op := range slices.Backward(h) {
		isInPart := func(o porcupine.Operation) bool { return o.Metadata == &h[i] }
		if op.Input.Kind == checker.Do && op.Outcome != checker.Done && since <= op.Call && op.Call < c.At &&
			failed < shown && (m.Partition == nil || slices.ContainsFunc(part, isInPart)) {
			c.Operations, failed = append(c.Operations, op), failed+1
		}
	}
	slices.SortStableFunc(c.Operations[1:], func(a, b checker.Operation) int { return cmp.Compare(b.Call, a.Call) })
	what := fmt.Sprint("that ", last.Input, " ", last.Answer())
	if m.DescribeOperation != nil {
		describe := func() { what = m.DescribeOperation(wrong.Input, wrong.Output) }
		if f := catch("Model.DescribeOperation", describe); f != nil {
			what += " (" + f.What[0] + ")"
		}
	}
	c.Claim = fmt.Sprintf("in the model, no order explains %s. These are the latest operations, #%d first",
		what, last.ID)
	return c
}

// A guess is the input of an operation with unknown outcome.
type guess struct {
	input        any
	queue, place int // among those with an equal input
}

// afterResults is the input of an operation that is called after all results, and the state after it.
type afterResults struct{}

// A node is a state of the user's model, and how many guesses of each queue have taken effect.
type node struct {
	state any
	taken []int
}

// search checks what was known at a time. It returns a failure if the model panics.
func search(m porcupine.Model, ops []porcupine.Operation, until int64) (v checker.Verdict, panicked *rules.Failure) {
	history, queues := withGuesses(ops, until)
	steps := 0 // Porcupine has one goroutine for the search.
	call := func(f func()) {
		if steps++; panicked == nil {
			panicked = catch("a function of Program.Model", f)
		}
	}
	isEqual := func(a, b any) (is bool) {
		call(func() { is = m.Equal != nil && m.Equal(a, b) || m.Equal == nil && a == b })
		return is
	}
	sparing := porcupine.Model{
		Init: func() any {
			p := node{taken: make([]int, queues)}
			call(func() { p.state = m.Init() })
			return p
		},
		Step: func(state, input, output any) (ok bool, _ any) {
			p, isNode := state.(node)
			if _, isOver := input.(afterResults); isOver || !isNode {
				return true, afterResults{}
			}
			g, isGuess := input.(guess)
			if steps > mostSteps || panicked != nil || isGuess && p.taken[g.queue] != g.place {
				return false, state
			}
			next := p
			if isGuess {
				input, next.taken = g.input, slices.Clone(p.taken)
				next.taken[g.queue]++
			}
			if call(func() { ok, next.state = m.Step(p.state, input, output) }); panicked != nil && isGuess {
				panicked.Causes = []string{fmt.Sprintf("the outcome of %+v is unknown, so its output is nil", input)}
			}
			return ok && !(isGuess && isEqual(p.state, next.state)), next
		},
		Equal: func(a, b any) bool {
			x, isX := a.(node)
			y, isY := b.(node)
			return isX == isY && (!isX || isEqual(x.state, y.state)) // Porcupine compares the operations so far.
		},
	}
	if m.Hash != nil {
		sparing.Hash = func(state any) (hash uint64) {
			if p, ok := state.(node); ok {
				call(func() { hash = m.Hash(p.state) })
			}
			return hash
		}
	}
	switch isOk := porcupine.CheckOperations(sparing, history); {
	case panicked != nil || !isOk && steps > mostSteps:
		return checker.Undecided, panicked
	case isOk:
		return checker.Ok, nil
	}
	return checker.Illegal, nil
}

// withGuesses returns the history until a time, with the inputs [guess] and [afterResults].
func withGuesses(ops []porcupine.Operation, until int64) (history []porcupine.Operation, queues int) {
	history = slices.DeleteFunc(slices.Clone(ops), func(op porcupine.Operation) bool { return op.Call > until })
	slices.SortStableFunc(history, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var next []guess // of each queue
	for i, op := range history {
		switch {
		case op.Output != nil && op.Return > until: // It may come after all earlier results, but it has its output.
			history[i].Return = math.MaxInt64
		case op.Output == nil:
			queue := slices.IndexFunc(next, func(g guess) bool { return reflect.DeepEqual(g.input, op.Input) })
			if queue < 0 {
				queue, next = len(next), append(next, guess{input: op.Input, queue: len(next)})
			}
			history[i].Input = next[queue]
			next[queue].place++
		}
	}
	end := porcupine.Operation{Input: afterResults{}, Call: math.MaxInt64, Return: math.MaxInt64}
	return append(history, end), len(next)
}
