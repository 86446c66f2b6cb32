package services

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// explain implements [sim.System.Explain].
func (c *Services) explain(r *rules.Result) (bug, cause, context rules.Explanation) {
	return c.explainIgnoredAnswer(r), c.explainValidMessages(r), c.explainGroups()
}

// explainIgnoredAnswer names a client that goes on asking although a server has answered that a key is missing.
func (c *Services) explainIgnoredAnswer(r *rules.Result) (e rules.Explanation) {
	p := r.Failure.Property
	if cause := c.ignoredAnswer.Load(); cause != nil && (p == rules.ServiceLiveness || p == rules.ContractStuck) {
		e = rules.Explanation{Bug: "Ignored Answer", Causes: []string{*cause}, AnyOrder: true}
	}
	return e
}

// explainValidMessages blames the service for a wrong answer, if nothing speaks against its Raft.
func (c *Services) explainValidMessages(r *rules.Result) rules.Explanation {
	allValid := r.Rules.Sent > 0 && r.Rules.First == nil && r.Rules.Tolerated == nil && len(r.Rules.Unread) == 0
	if r.Failure.Property != rules.Linearizability || !allValid || c.HasLostSnapshot() {
		return rules.Explanation{}
	}
	valid := "all messages between the servers are valid. " +
		"So the bug is in the service, or in what its Raft saves or applies"
	if cause := describeFirstAppend(r); cause != "" {
		return rules.Explanation{Causes: []string{cause}, Context: []string{valid}}
	}
	return rules.Explanation{Causes: c.describeReader(r), Context: []string{valid}}
}

// describeFirstAppend returns a cause if a key stays empty after an append, and no append has created any key.
func describeFirstAppend(r *rules.Result) string {
	if r.Check.Contradiction == nil {
		return ""
	}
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
	return "the key did not exist before the append, and no append has created a key in this run. " +
		"Append must treat a missing key as an empty value"
}

// describeReader returns facts about the server that has answered a read wrongly.
func (c *Services) describeReader(r *rules.Result) (facts []string) {
	wrong, events := r.Check.Contradiction, r.Trace.Events()
	if wrong == nil || len(events) < r.Trace.Len() {
		return nil
	}
	read, written := wrong.Operations[0], time.Duration(0)
	for _, op := range wrong.Operations {
		if op.Input.Kind != checker.Get {
			written = max(written, op.Call)
		} else if read.Input.Kind != checker.Get || op.Return > read.Return {
			read = op
		}
	}
	if read.Input.Kind != checker.Get || read.Replica < 0 {
		return nil
	}
	hasAsked, since := false, ""
	for _, e := range events {
		switch {
		case e.At > read.Return:
		case e.Kind == trace.Booted && e.From == read.Replica && e.At > written:
			if start := c.restarts.latest(e.From, e.At); start.at == e.At {
				since = start.String()
			}
		case e.Kind == trace.Delivered && e.To == read.Replica:
			hasAsked = hasAsked || e.At >= read.Call
			if m := e.Message.Raft; m != nil && m.Kind == raftiface.MessageInstallSnapshot && e.At > written {
				since = fmt.Sprintf("received a snapshot at %.6fs", e.At.Seconds())
			}
		}
	}
	if !hasAsked {
		facts = append(facts, fmt.Sprintf("server %d answered %v from its own state: it received no message from "+
			"another server during this call. Only a leader may answer, after a quorum has confirmed it (§8)",
			read.Replica, read.Input))
	}
	if since != "" {
		facts = append(facts, fmt.Sprintf("server %d %s, after the write began and before it answered %v",
			read.Replica, since, read.Input))
	}
	return facts
}

// explainGroups says which replicas belong to which group.
func (c *Services) explainGroups() (e rules.Explanation) {
	if c.Groups() > 0 {
		e.Context = []string{c.describeGroups()}
	}
	return e
}

// restarts has the restarts of the servers, in the order of time.
type restarts struct {
	mu  sync.Mutex
	all []restart
}

type restart struct {
	server       int
	at           time.Duration
	fromSnapshot bool
}

func (r restart) String() string {
	if r.fromSnapshot {
		return fmt.Sprintf("restarted from a snapshot at %.6fs", r.at.Seconds())
	}
	return fmt.Sprintf("restarted at %.6fs", r.at.Seconds())
}

func (r *restarts) add(one restart) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, one)
}

// latest returns the last restart of a server up to a time, or the zero value.
func (r *restarts) latest(server int, until time.Duration) restart {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, one := range slices.Backward(r.all) {
		if one.server == server && one.at <= until {
			return one
		}
	}
	return restart{}
}
