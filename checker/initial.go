package checker

import (
	"slices"
	"strings"
	"time"
)

// writes returns the operations that write each value, on all keys and with any outcome.
func (h History) writes() map[string]History {
	all := map[string]History{}
	for _, op := range h {
		if op.Input.Kind.hasValue() {
			all[op.Input.Value] = append(all[op.Input.Value], op)
		}
	}
	return all
}

// maxInitialValues is how many initial values Check tries for a key.
const maxInitialValues = 4

// initialValues returns the values that a key of a Jepsen history may have had at the start. Those that an
// operation returned come first.
//
// A value that an operation writes is not among them, because that would excuse a failed write that took
// effect, or a read from another key. The exceptions are 0 and "": tests start with them, and also write them.
func initialValues(ops History, writes map[string]History) (values []string) {
	key := ops[0].Input.Key
	add := func(value string, seenAt time.Duration) {
		if len(values) == maxInitialValues || slices.Contains(values, value) {
			return
		}
		failedBefore := func(op Operation) bool {
			return op.Input.Key == key && op.Outcome == NeverHappened && op.Call < seenAt
		}
		isAppended := func(op Operation) bool {
			return op.Input.Kind == Append && op.Input.Value != "" && strings.Contains(value, op.Input.Value)
		}
		isUsual := value == "" || value == "0" && !slices.ContainsFunc(writes[value], failedBefore)
		if (isUsual || writes[value] == nil) && !slices.ContainsFunc(ops, isAppended) {
			values = append(values, value)
		}
	}
	// No operation finds the initial value after a write has replaced it.
	replaced := time.Duration(maxTime)
	for _, op := range ops {
		if op.Outcome == Done && op.Input.Kind != Get && op.Input.Kind != Append {
			replaced = min(replaced, op.Return)
		}
	}
	for _, op := range ops {
		if op.Call < replaced && op.showsValue() && op.Output.Found {
			add(op.Output.Value, op.Return)
		}
	}
	for _, op := range ops {
		if op.Call < replaced && op.Input.Kind == CompareAndSet {
			add(op.Input.Expect, op.Call)
		}
	}
	return values
}

// inferInitial retries the illegal history of a key with each candidate initial value, which it prepends as a put. It
// returns the first such history that is not illegal, with its verdicts. If all are illegal, it still assumes the first
// value if that explains the first read of it, so that the report shows the real contradiction. Otherwise it returns
// ops and o unchanged.
func inferInitial(ops History, o opinions, values []string, decide func(History) opinions) (History, opinions) {
	best, ofBest := ops, o
	for i, value := range values {
		initial := Operation{Replica: -1, Outcome: Done, source: source{initial: true}}
		initial.Input = Input{Kind: Put, Key: ops[0].Input.Key, Value: value}
		with := slices.Concat(History{initial}, ops)
		switch ofWith := decide(with); {
		case ofWith.verdict() != Illegal:
			return with, ofWith
		case i == 0 && explainsRead(with, decide):
			best, ofBest = with, ofWith
		}
	}
	return best, ofBest
}

// explainsRead reports whether the history up to the first read of the initial value, which with[0] writes, is
// linearizable with that value and illegal without it.
func explainsRead(with History, decide func(History) opinions) bool {
	i := slices.IndexFunc(with, func(op Operation) bool {
		return op.showsValue() && op.Output.Found && op.Output.Value == with[0].Input.Value
	})
	if i < 0 {
		return false
	}
	known := with.until(with[i].Return)
	return decide(known).verdict() == Ok && decide(known[1:]).verdict() == Illegal
}
