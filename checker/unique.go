package checker

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// checkFast decides the history of one key without a search, or returns Undecided. See checkUnique.
func checkFast(ops History) (Verdict, *Contradiction) {
	if verdict, c := checkUnique(inferAppendResults(ops)); verdict != Undecided {
		return verdict, c
	}
	if c := findOverwritten(ops); c != nil {
		return Illegal, c
	}
	return Undecided, nil
}

// checkUnique decides whether the history of one key is linearizable. It returns Undecided if more
// than one write may have led to a state that an operation found, or if an append returned no value.
//
// If clients write each value once, a result shows which write came before it, so no search is needed
// (Gibbons and Korach, Testing Shared Memories, 1997). The result of an append or a compare-and-set
// also shows which version it replaced. So versions form sequences. For example, put(x, "a"),
// append(x, "b") and put(x, "c") lead to the sequence "a", "ab" and the sequence "c".
//
// The history is linearizable if the operations of each sequence can take effect in its order, and
// one sequence after the other.
//
// Two results do not show their version: a missing key that several deletes can explain, and a compare-and-set
// that only says that it did not swap. A contradiction among the other results is still certain, but Ok is not.
func checkUnique(ops History) (Verdict, *Contradiction) {
	vs := versions{first: &version{exists: true}, writers: map[State][]*version{}, existence: existenceIn(ops)}
	vs.all = []*version{vs.first}

	// Create a version for each write.
	written := make([]*version, len(ops)) // by operation
	for i := range ops {
		op := &ops[i]
		in := op.Input
		if op.Output.Hidden && in.Kind == Append {
			return Undecided, nil
		}
		if op.Outcome == Done && !op.Output.Hidden && !op.Output.isPossible(in) {
			return Illegal, newContradiction("this result is impossible for every value of the key", op)
		}
		if in.Kind == Get || op.isFailedSwap() {
			continue
		}
		written[i] = vs.add(op)
	}

	// Link each result to the version that it found.
	verdict := Ok
	for i := range ops {
		op := &ops[i]
		if op.Outcome != Done || op.Input.Kind.overwrites() {
			continue
		}
		if op.Output.Hidden || (!op.Output.Found && len(vs.missingFor(op)) > 1) {
			verdict = Undecided
			continue
		}
		v, c := vs.find(op.before(), op, op)
		switch {
		case c != nil:
			return Illegal, c
		case v == nil:
			return Undecided, nil
		case written[i] == nil:
			v.reads = append(v.reads, op)
		default:
			if c := v.replace(written[i]); c != nil {
				return Illegal, c
			}
		}
	}

	if c := vs.order(); c != nil {
		return Illegal, c
	}
	return verdict, nil
}

// inferAppendResults returns a history with the results of appends that returned no value, as far as reads show
// them. It needs values such as "<3>", which cannot overlap, and each must be written once. Then a value
// that was read shows which appends led to it, and in which order.
func inferAppendResults(ops History) History {
	if !slices.ContainsFunc(ops, func(op Operation) bool { return op.Output.Hidden && op.Input.Kind == Append }) {
		return ops
	}
	revealed := slices.Clone(ops)
	writes := bracketedWrites(revealed)
	for _, read := range ops {
		if read.Input.Kind != Get {
			continue
		}
		end := 0
		for part := range strings.SplitAfterSeq(read.Output.Value, ">") {
			end += len(part)
			if write := writes[part]; write != nil && write.Output.Hidden && write.Input.Kind == Append {
				write.Output = Output{Value: read.Output.Value[:end], Found: end > len(part)}
			}
		}
	}
	return revealed
}

// bracketedWrites returns the writes by their value. It returns nil unless all values differ and look
// like "<3>".
func bracketedWrites(ops History) map[string]*Operation {
	writes := map[string]*Operation{}
	for i, op := range ops {
		if !op.Input.Kind.hasValue() {
			continue
		}
		if !isBracketed(op.Input.Value) || writes[op.Input.Value] != nil {
			return nil
		}
		writes[op.Input.Value] = &ops[i]
	}
	return writes
}

func isBracketed(value string) bool {
	return strings.HasPrefix(value, "<") && strings.Index(value, ">") == len(value)-1 && strings.Count(value, "<") == 1
}

// A version is a state of a key, from the write that led to it until the next write.
type version struct {
	state State
	write *Operation   // nil for the version before all writes
	reads []*Operation // that returned this version
	next  *version     // by an append or compare-and-set that found this version

	isNext  bool // The version is the next of another one, so it does not begin a sequence.
	exists  bool // the write certainly took effect
	visited bool // The version is part of a period.
}

// versions are the versions of a key.
type versions struct {
	first   *version             // before all writes
	all     []*version           // the versions whose write certainly took effect
	writers map[State][]*version // by the state that the write leads to
	appends []*version           // by appends with unknown outcome, whose state is not known yet

	existence existence
}

// add adds the version that a write leads to.
func (vs *versions) add(op *Operation) *version {
	v := &version{write: op, exists: op.Outcome == Done}
	if v.exists {
		vs.all = append(vs.all, v)
	} else if op.Input.Kind == Append {
		vs.appends = append(vs.appends, v)
		return v
	}
	v.state, _ = Apply(op.before(), op.Input)
	vs.writers[v.state] = append(vs.writers[v.state], v)
	return v
}

// before returns the state that the operation found. If the outcome of a compare-and-set is unknown,
// it is the state that lets it write.
func (op *Operation) before() State {
	if op.Outcome == Unknown && op.Input.Kind == CompareAndSet {
		return op.Input.expected()
	}
	return op.Output.before(op.Input)
}

// find returns the version with a state that an operation found. It returns nil if several writes may
// have led to this state, and a contradiction if none can. The result of reader shows that finder found the state.
func (vs *versions) find(state State, finder, reader *Operation) (*version, *Contradiction) {
	found := vs.writers[state]
	if !state.Exists {
		found = vs.missingFor(finder)
	}
	for _, v := range vs.appends {
		if state.Exists && strings.HasSuffix(state.Value, v.write.Input.Value) {
			found = append(slices.Clip(found), v)
		}
	}

	if len(found) == 0 {
		claim := fmt.Sprintf("%s %s, but %v had not been written", reader.Input, reader.Answer(), state)
		return nil, newContradiction(claim, reader)
	}
	if len(found) > 1 {
		return nil, nil
	}
	v := found[0]
	if v.exists {
		return v, nil
	}

	// The client did not know whether this write took effect, but it did.
	v.exists = true
	vs.all = append(vs.all, v)
	before := v.write.before()
	switch {
	case v.write.Input.resets():
		return v, nil
	case v.write.Input.Kind == Append:
		v.state = state
		vs.writers[state] = found
		vs.appends = slices.DeleteFunc(vs.appends, func(other *version) bool { return other == v })
		before.Value = strings.TrimSuffix(state.Value, v.write.Input.Value)
		before.Exists = before.Value != ""
		if !before.Exists && vs.writers[State{Exists: true}] != nil {
			return nil, nil // the key had an empty value or did not exist
		}
	}
	previous, c := vs.find(before, v.write, reader)
	if previous == nil || c != nil {
		return nil, c
	}
	return v, previous.replace(v)
}

// replace records that the write of next directly followed version v. It returns a contradiction if another write
// already does.
func (v *version) replace(next *version) *Contradiction {
	if v.next != nil {
		claim := fmt.Sprintf("two writes found %v, but the first of them replaced it", v.state)
		return newContradiction(claim, v.write, v.next.write, next.write)
	}
	v.next = next
	next.isNext = true
	return nil
}

// order returns nil if the sequences of versions can be ordered consistently with real time, or else a contradiction.
func (vs *versions) order() *Contradiction {
	var periods []*period
	for _, v := range vs.all {
		if v.isNext {
			continue
		}
		p, c := v.period()
		if c != nil {
			return c
		}
		periods = append(periods, p)
	}
	for _, v := range vs.all {
		if !v.visited { // No sequence leads to v, so it is part of a cycle.
			writes := []*Operation{v.write}
			for next := v.next; next != v; next = next.next {
				writes = append(writes, next.write)
			}
			return newContradiction("these writes saw only each other's values", writes...)
		}
	}
	slices.SortStableFunc(periods, func(a, b *period) int {
		return cmp.Compare(min(a.minReturn, a.maxCall), min(b.minReturn, b.maxCall))
	})
	// Forward zones must not overlap, and a backward zone must not lie within a forward zone.
	var latest *period // the latest forward zone
	for _, p := range periods {
		if latest != nil && p.minReturn < latest.maxCall && latest.minReturn < p.maxCall {
			return latest.overlaps(p)
		}
		if p.isForward() {
			latest = p
		}
	}
	return nil
}

// A period is the time during which a key held one sequence of versions. Gibbons and Korach call it a zone. It must
// have begun by minReturn, the earliest return of its operations, and cannot have ended before maxCall, their latest
// call. The operations with these times are first and last.
type period struct {
	first, last        *Operation // first is nil if the period begins with the run
	firstOf, lastOf    *version   // that the operations found or wrote
	minReturn, maxCall time.Duration
}

// isForward reports whether the period is a forward zone: the key held its versions during all of [minReturn, maxCall].
// In a backward zone all operations overlap, so one moment in [maxCall, minReturn] suffices.
func (p *period) isForward() bool { return p.minReturn < p.maxCall }

// period returns the period of a sequence that begins with this version.
func (v *version) period() (p *period, c *Contradiction) {
	p = &period{firstOf: v, lastOf: v, minReturn: math.MaxInt64, maxCall: -1}
	if v.write == nil {
		p.minReturn = -1
	}
	for ; v != nil && c == nil; v = v.next {
		v.visited = true
		if v.write != nil {
			c = p.add(v, v.write)
		}
		if c == nil {
			c = p.add(v, v.reads...)
		}
	}
	return p, c
}

// add adds operations that found or wrote a version. They take effect after all others of the period,
// in any order.
func (p *period) add(v *version, ops ...*Operation) *Contradiction {
	for _, op := range ops {
		if op.Outcome != Done {
			continue
		}
		if op.Return < p.maxCall {
			return p.returnedTooEarly(v, op)
		}
		if op.Return < p.minReturn {
			p.first = op
			p.firstOf = v
			p.minReturn = op.Return
		}
	}
	for _, op := range ops {
		if op.Call > p.maxCall {
			p.last = op
			p.lastOf = v
			p.maxCall = op.Call
		}
	}
	return nil
}

// returnedTooEarly describes an operation on version v that must follow p.last, but returned before p.last was called.
func (p *period) returnedTooEarly(v *version, op *Operation) *Contradiction {
	switch {
	case p.lastOf == v:
		return newContradiction(v.state.String()+" was read before it was written", op, p.last)
	case p.lastOf.write == nil:
		return newContradiction(disappeared, op, p.last)
	default:
		return newContradiction(fmt.Sprintf("the key had %v by %s, but the older value %v after %s",
			v.state, op.returned(), p.lastOf.state, p.last.called()), p.lastOf.write, v.write, op, p.last)
	}
}

const disappeared = "the key disappeared, but no delete explains this"

// overlaps returns the contradiction between the forward zone p and another period that must overlap it.
func (p *period) overlaps(other *period) *Contradiction {
	claim := disappeared
	if p.lastOf.write != nil {
		claim = fmt.Sprintf("the key must have held %v, but %v", p, other)
	}
	return newContradiction(claim, p.firstOf.write, p.first, p.lastOf.write, p.last,
		other.firstOf.write, other.first, other.lastOf.write, other.last)
}

func (p *period) String() string {
	values := p.firstOf.state.String()
	if p.firstOf != p.lastOf {
		values = fmt.Sprintf("values from %v to %v", p.firstOf.state, p.lastOf.state)
	}
	begun := theStart
	if p.first != nil {
		begun = p.first.returned()
	}
	if p.isForward() {
		return fmt.Sprintf("%s from %s to %s", values, begun, p.last.called())
	}
	return fmt.Sprintf("%s at some point between %s and %s", values, p.last.called(), begun)
}
