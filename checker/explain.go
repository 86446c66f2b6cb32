package checker

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

// Contradiction explains why a history is not linearizable.
type Contradiction struct {
	// Claim says in half a sentence what is wrong.
	Claim string
	// At is the earliest time at which the results were known to contradict each other.
	At time.Duration
	// Operations are those that contradict each other, in the order of their calls. If only
	// Porcupine found the contradiction, they are the one that returned At and the latest writes.
	Operations []Operation
}

// newContradiction returns a contradiction between operations, which may be nil or equal.
func newContradiction(claim string, ops ...*Operation) *Contradiction {
	c := &Contradiction{Claim: claim}
	for _, op := range ops {
		if op != nil && !slices.ContainsFunc(c.Operations, func(other Operation) bool { return other.ID == op.ID }) {
			c.Operations = append(c.Operations, *op)
		}
	}
	slices.SortFunc(c.Operations, func(a, b Operation) int { return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.ID, b.ID)) })
	return c
}

// String returns the claim, then one line for each operation.
func (c *Contradiction) String() string {
	var b strings.Builder
	b.WriteString(c.Claim)
	for _, op := range c.Operations {
		fmt.Fprintf(&b, "\n  #%d %s", op.ID, op)
	}
	return b.String()
}

// Explain returns the reason for the verdict in a few lines.
func (r Result) Explain() string {
	switch r.Verdict {
	case Ok:
		return fmt.Sprintf("linearizable (operations: %d)", r.Operations)
	case Illegal:
		return fmt.Sprintf("key %s is not linearizable: %v", name(r.Key), r.Contradiction)
	}
	return r.reason
}

// explain returns the earliest contradiction in an illegal history of one key. c is one in the whole
// history.
//
// A history stays illegal when operations are added. So a binary search finds the first return after
// which it is illegal. Without the later operations there is less to understand.
func explain(ops History, c *Contradiction, limit time.Duration) *Contradiction {
	deadline := time.Now().Add(limit)
	var returns []time.Duration
	for _, op := range ops {
		if op.Outcome == Done {
			returns = append(returns, op.Return)
		}
	}
	slices.Sort(returns)
	c.At = returns[len(returns)-1]
	sort.Search(len(returns), func(i int) bool {
		verdict, earlier, _ := checkKey(ops.until(returns[i]), time.Until(deadline)/2)
		if verdict == Illegal {
			c = earlier
			c.At = returns[i]
		}
		return verdict == Illegal
	})
	if i := slices.IndexFunc(ops, func(op Operation) bool { return op.Outcome == Done && op.Return == c.At }); i >= 0 {
		if simple := wrongRead(ops.until(c.At), &ops[i]); simple != nil {
			simple.At, c = c.At, simple
		}
	}
	for i, op := range c.Operations { // as they ended later
		c.Operations[i] = ops[slices.IndexFunc(ops, func(full Operation) bool { return full.ID == op.ID })]
	}
	return c
}

// until returns what was known at a time. Operations that had not returned have an unknown outcome.
func (h History) until(at time.Duration) History {
	var known History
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

// wrongRead explains why a read cannot have returned its value, if values such as "<3>" show all writes
// that led to it. It returns nil if the reason is not simple.
func wrongRead(ops History, read *Operation) *Contradiction {
	if read.Input.Kind != Get {
		return nil
	}
	writes := map[string]*Operation{}
	for i := range ops {
		if op := &ops[i]; op.Input.Kind != Get {
			if op.Input.Kind == CompareAndSet || !isBracketed(op.Input.Value) || writes[op.Input.Value] != nil {
				return nil
			}
			writes[op.Input.Value] = op
		}
	}
	seen := map[string]bool{}
	var base *Operation // the write that the appends in the value follow
	for part := range strings.SplitAfterSeq(read.Output.Value, ">") {
		write := writes[part]
		switch {
		case part == "":
			continue
		case write == nil:
			return nil
		case seen[part]:
			return newContradiction(fmt.Sprintf("%s took effect twice", write.Input), write, read)
		}
		seen[part] = true
		if base == nil {
			base = write
			continue
		}
		for i := range ops {
			if earlier := &ops[i]; earlier.Outcome == Done && earlier.Input.Kind == Get && earlier.Return < base.Call && strings.Contains(earlier.Output.Value, part) {
				return newContradiction(fmt.Sprintf("%s took effect twice: before and after %s", write.Input, base.Input), write, earlier, base, read)
			}
		}
	}
	for i := range ops {
		earlier, value := &ops[i], read.Output.Value
		if earlier.Input.Kind == Get && earlier.Return < read.Call && earlier.Output.Value != value && strings.HasPrefix(earlier.Output.Value, value) {
			return newContradiction(fmt.Sprintf("%s %s, which is older than the value that an earlier read returned", read.Input, read.Answer()), base, earlier, read)
		}
	}
	for i := range ops {
		write := &ops[i]
		if write.Input.Kind == Get || write.Outcome != Done || write.Return >= read.Call || seen[write.Input.Value] {
			continue
		}
		after := base == nil || base.Outcome == Done && write.Call > base.Return
		if after || base.Input.Kind == Append && write.Return < base.Call { // the appends follow no other write
			return newContradiction(fmt.Sprintf("%s %s, but %s had taken effect", read.Input, read.Answer(), write.Input), base, write, read)
		}
	}
	return nil
}

// maxWrites is how many writes a contradiction shows that Porcupine found.
const maxWrites = 8

// unexplained returns the contradiction in a history for which Porcupine found no order. Porcupine
// does not say which operations contradict each other.
func unexplained(ops History) *Contradiction {
	var last *Operation
	var shown []*Operation
	for i := range slices.Backward(ops) {
		op := &ops[i]
		if op.Outcome == Done && (last == nil || op.Return > last.Return) {
			last = op
		}
		if op.Input.Kind != Get && len(shown) < maxWrites {
			shown = append(shown, op)
		}
	}
	return newContradiction(fmt.Sprintf("no order of the operations explains that %s %s", last.Input, last.Answer()), append(shown, last)...)
}
