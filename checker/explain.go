package checker

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

// Contradiction explains why a history is not linearizable, or why its watches are wrong.
type Contradiction struct {
	// Anomaly is "" unless the history proves one.
	Anomaly Anomaly
	// Claim briefly says what is wrong. It begins with the anomaly, if there is one.
	Claim string
	// At is the earliest time at which the results were known to contradict each other.
	At time.Duration
	// Operations are those that contradict each other, in the order of their calls. If only
	// Porcupine found the contradiction, they are the one that returned At and the latest writes.
	Operations []Operation
	// Culprit is the ID of the write that took effect twice, or of the operation whose effect or result a later one
	// has missed. It is 0 if no single operation stands out.
	Culprit int
}

// newContradiction returns a contradiction between the given operations. It skips nil operations and duplicates.
func newContradiction(claim string, ops ...*Operation) *Contradiction {
	c := &Contradiction{Claim: claim}
	for _, op := range ops {
		if op != nil {
			c.Operations = append(c.Operations, *op)
		}
	}
	slices.SortFunc(c.Operations, func(a, b Operation) int {
		return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.ID, b.ID))
	})
	c.Operations = slices.CompactFunc(c.Operations, func(a, b Operation) bool { return a.ID == b.ID })
	return c
}

// about sets the culprit, and returns c.
func (c *Contradiction) about(culprit *Operation) *Contradiction {
	c.Culprit = culprit.ID
	return c
}

// maxListed is how many operations the text of a contradiction lists.
const maxListed = 20

// String returns the claim, then one line for each operation.
func (c *Contradiction) String() string {
	var b strings.Builder
	b.WriteString(c.Claim)
	for i, op := range c.Operations {
		if i == maxListed {
			fmt.Fprintf(&b, "\n  and %d more", len(c.Operations)-i)
			break
		}
		fmt.Fprintf(&b, "\n  #%d %s", op.ID, op)
	}
	return b.String()
}

// Explain returns the reason for the verdict in a few lines.
func (r Result) Explain() string {
	switch r.Verdict {
	case Ok:
		return fmt.Sprintf("linearizable (operations: %d), decided by %s", r.Operations, r.deciders()) + r.notes()
	case Illegal:
		if r.Contradiction.Anomaly != "" {
			return fmt.Sprintf("%v\n  key %s is not linearizable, decided by %s",
				r.Contradiction, name(r.Key), r.deciders())
		}
		claim := fmt.Sprintf("key %s is not linearizable: %v", name(r.Key), r.Contradiction)
		return claim + "\n  decided by " + r.deciders()
	}
	return r.reason
}

// notes returns the caveats of the verdict Ok, each on a new line.
func (r Result) notes() (text string) {
	if !slices.ContainsFunc(r.history, Operation.showsValue) {
		text += "\nnote: no operation returned a value, so a lost write would go unnoticed"
	}
	return text
}

// deciders names the procedures that the verdict Ok or Illegal rests on.
func (r Result) deciders() string {
	switch {
	case r.Verdict == Ok && r.ByPorcupine < r.Histories:
		return fmt.Sprintf("Porcupine for %d of %d keys, ", r.ByPorcupine, r.Histories) +
			"and by raftcheck's fast checker where Porcupine ran out of steps"
	case r.opinions.porcupine == Undecided:
		return "raftcheck's fast checker; Porcupine ran out of steps"
	case r.opinions.fast == Illegal:
		return "Porcupine, and confirmed by raftcheck's fast checker"
	}
	return "Porcupine"
}

// describeDispute returns both verdicts on a key.
func (o opinions) describeDispute(key string) string {
	says := map[Verdict]string{Ok: "linearizable", Illegal: "not linearizable"}
	text := fmt.Sprintf("the two checks of key %s disagree. This is a bug in raftcheck; please report it", name(key)) +
		fmt.Sprintf("\n  Porcupine: %s\n  raftcheck's fast checker: %s", says[o.porcupine], says[o.fast])
	if o.contradiction != nil {
		text += ": " + o.contradiction.String()
	}
	return text
}

// explain returns the earliest contradiction in the illegal history ops of one key. c is the fast checker's
// contradiction for the whole history, or nil if only Porcupine has decided. all is ops plus the operations without
// effect.
//
// Every extension of an illegal history is illegal, so a binary search finds the shortest illegal prefix, which is the
// easiest to understand.
func explain(ops, all History, c *Contradiction, limit time.Duration) *Contradiction {
	deadline := time.Now().Add(limit)
	var returns []time.Duration
	for _, op := range ops {
		if op.Outcome == Done {
			returns = append(returns, op.Return)
		}
	}
	slices.Sort(returns)
	last := len(returns) - 1
	if c == nil {
		c = porcupineContradiction(ops)
	}
	guess, _ := slices.BinarySearch(returns, c.lastReturn())
	c.At = cmp.Or(c.At, returns[last])

	isIllegal := func(i int) bool {
		if len(ops) >= minSegmented && time.Now().After(deadline) {
			return false
		}
		earlier := contradictionIn(ops.until(returns[i]), time.Until(deadline)/2)
		if earlier != nil {
			c = earlier
			c.At = returns[i]
		}
		return earlier != nil
	}
	if !isIllegal(guess) {
		sort.Search(last-guess, func(i int) bool { return isIllegal(guess + 1 + i) })
	} else if guess > 0 && isIllegal(guess-1) {
		sort.Search(guess-1, isIllegal)
	}

	// Prefer a named anomaly, if the result that made the history illegal shows one.
	known := slices.DeleteFunc(all.until(c.At), func(op Operation) bool { return op.Outcome == NeverHappened })
	for _, op := range known {
		if op.Return != c.At || !op.showsValue() || !op.Output.isPossible(op.Input) {
			continue
		}
		if simple := wrongResult(&op, known, all); simple != nil {
			simple.At, c = c.At, simple
			break
		}
	}
	for i, op := range c.Operations { // Restore the outcomes that until has hidden.
		c.Operations[i] = ops[slices.IndexFunc(ops, func(whole Operation) bool { return whole.ID == op.ID })]
	}
	return c
}

// lastReturn returns the time of the latest result among the operations, which is usually when they contradict each
// other.
func (c *Contradiction) lastReturn() (at time.Duration) {
	for _, op := range c.Operations {
		if op.Outcome == Done {
			at = max(at, op.Return)
		}
	}
	return at
}

// contradictionIn returns a contradiction in the history of one key, or nil if it finds none in time.
func contradictionIn(ops History, limit time.Duration) *Contradiction {
	verdict, c := checkFast(ops)
	if verdict == Undecided {
		verdict, c = searchSegments(ops)
	}
	if verdict == Undecided && search(inferAppendResults(ops), timeBudget(limit)) == Illegal {
		return porcupineContradiction(ops)
	}
	return c
}

// until returns what was known at a time. Operations that had not returned have an unknown outcome.
func (h History) until(at time.Duration) History {
	known := make(History, 0, len(h))
	for _, op := range h {
		if op.Call > at {
			continue
		}
		if op.Outcome == Done && op.Return > at {
			op.Outcome, op.Output = Unknown, Output{}
		}
		if op.Outcome == Done || op.Input.Kind != Get {
			known = append(known, op)
		}
	}
	return known
}

// maxWrites is how many of the latest writes are listed for a contradiction that only Porcupine has found.
const maxWrites = 8

// porcupineContradiction returns the contradiction in a history for which Porcupine found no order. Porcupine
// does not say which operations contradict each other.
func porcupineContradiction(ops History) *Contradiction {
	var last *Operation
	var shown []*Operation
	for i := range slices.Backward(ops) {
		op := &ops[i]
		if op.Outcome == Done && (last == nil || op.Return > last.Return) {
			last = op
		}
		if op.Input.Kind != Get && !op.isFailedSwap() && len(shown) < maxWrites {
			shown = append(shown, op)
		}
	}
	claim := fmt.Sprintf("no order of the operations explains that %s %s", last.Input, last.Answer())
	return newContradiction(claim, append(shown, last)...)
}
