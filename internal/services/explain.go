package services

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// explain implements [sim.System.Explain].
func (c *Services) explain(r *rules.Result) (bug, cause, context rules.Explanation) {
	cause = explainWrongAnswer(r)
	if c.Size() == 1 && !c.service.Single && r.Failure.Property.Class() == rules.Liveness {
		cause.Causes = append(cause.Causes, "this run has one server. If the service needs more, set Service.Sizes")
	}
	return c.explainIgnoredAnswer(r), cause, c.explainGroups()
}

// explainIgnoredAnswer names a client that goes on asking although a server has answered that a key is missing.
func (c *Services) explainIgnoredAnswer(r *rules.Result) (e rules.Explanation) {
	p := r.Failure.Property
	if cause := c.ignoredAnswer.Load(); cause != nil && (p == rules.ServiceLiveness || p == rules.ContractStuck) {
		e = rules.Explanation{Bug: "Ignored Answer", Causes: []string{*cause}, AnyOrder: true}
	}
	return e
}

// explainWrongAnswer has the facts about a wrong answer, if no message of the Raft was invalid.
func explainWrongAnswer(r *rules.Result) (e rules.Explanation) {
	allValid := r.Rules.Sent > 0 && r.Rules.First == nil && r.Rules.Tolerated == nil && len(r.Rules.Unread) == 0
	if r.Failure.Property != rules.Linearizability || r.Check.Contradiction == nil || !allValid {
		return e
	}
	if cause := cmp.Or(describeFirstAppend(r), describeReader(r)); cause != "" {
		e.Causes = []string{cause}
	}
	e.Context = []string{"no message between the servers broke a rule of Raft"}
	return e
}

// describeFirstAppend returns a cause if a key stays empty after an append, and no append has created any key.
func describeFirstAppend(r *rules.Result) string {
	key := r.Check.Contradiction.Operations[0].Input.Key
	isPut, isAppended, lost := map[string]bool{}, false, 0
	for _, op := range r.History { // in the order of their calls
		switch k := op.Input.Key; {
		case op.Input.Kind == checker.Append:
			isAppended = isAppended || k == key && op.Outcome == checker.Done
		case op.Input.Kind != checker.Get:
			isPut[k] = true
		case op.Outcome != checker.Done || isPut[k]:
		case op.Output.Value != "":
			return ""
		case k == key && isAppended:
			lost++
		}
	}
	if lost < 2 { // one such read can have many causes
		return ""
	}
	return "the key did not exist before the append, and no append has created a key in this run"
}

// describeReader says if a server has answered the wrong read without the other servers.
func describeReader(r *rules.Result) string {
	var read checker.Operation
	for _, op := range r.Check.Contradiction.Operations {
		if op.Input.Kind == checker.Get && op.Return > read.Return {
			read = op
		}
	}
	isHeard := func(e trace.Event) bool {
		return e.Kind == trace.Delivered && e.To == read.Replica && read.Call <= e.At && e.At <= read.Return
	}
	events := r.Trace.Events()
	if read.Return == 0 || read.Replica < 0 || len(events) < r.Trace.Len() || slices.ContainsFunc(events, isHeard) {
		return ""
	}
	return fmt.Sprintf("server %d answered %v from its own state: it received no message from another server during "+
		"this call", read.Replica, read.Input)
}

// explainGroups says which replicas belong to which group.
func (c *Services) explainGroups() (e rules.Explanation) {
	if c.Groups() > 0 {
		e.Context = []string{c.describeGroups()}
	}
	return e
}
