package rules

import (
	"fmt"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// ExplainWrongEntry names the request after which a follower applied an entry that its leader does not have.
func (r *Result) ExplainWrongEntry() (e Explanation) {
	v := r.Rules.Violation
	if v == nil || v.Property != StateMachineSafety || r.Failure.Property != v.Property || len(v.Facts) != 2 {
		return e
	}
	events := r.Trace.Events()
	stale, staleTerm := appliedAt(events, v.Facts[0])
	other, otherTerm := appliedAt(events, v.Facts[1])
	if staleTerm > otherTerm {
		stale, other, staleTerm, otherTerm = other, stale, otherTerm, staleTerm
	}
	if staleTerm == 0 || staleTerm == otherTerm || stale.Index != other.Index {
		return e
	}
	if cause := describeCommit(events, stale, staleTerm); cause != "" {
		e.Causes = []string{cause}
		if b := r.Rules.variables.memories[stale.From].blameCommitOf(stale.Index); b.fact != "" {
			e.Causes = append(e.Causes, b.fact)
		}
	}
	return e
}

// appliedAt returns the event of a fact about an applied command, and the term in which a leader accepted that command.
// The term is 0 if it is not known.
func appliedAt(events []trace.Event, f Fact) (applied trace.Event, term int) {
	for _, e := range events {
		if e.Kind == trace.Applied && e.At == f.At && e.From == f.Replica && e.Index == f.Index {
			applied = e
		}
	}
	for _, e := range events {
		if e.Kind == trace.Accepted && applied.Kind != 0 && e.Text == applied.Text && e.Index == applied.Index {
			term = e.Term
		}
	}
	return applied, term
}

// describeCommit describes the first request of a later leader that told a replica to commit an entry of a term.
// It returns "" without such a request, or if the replica may have handled it correctly.
func describeCommit(events []trace.Event, applied trace.Event, term int) string {
	var delivery trace.Event
	for _, e := range events {
		switch {
		case e.At > applied.At:
		case e.Kind == trace.Booted && e.From == applied.From:
			delivery = trace.Event{}
		case e.Kind == trace.Delivered && e.To == applied.From && delivery.Kind == 0:
			m := e.Message.Raft
			if m != nil && m.Kind == raftiface.MessageAppendEntries && m.Term > term && m.Commit >= applied.Index {
				delivery = e
			}
		}
	}
	if delivery.Kind == 0 {
		return ""
	}
	request, reply := delivery.Message.Raft, replyTo(events, delivery.Message)
	did := fmt.Sprintf("the entry of replica %d has term %d. At %.6fs it received the commit index %d of term %d",
		applied.From, term, delivery.At.Seconds(), request.Commit, request.Term)
	switch last := lastOf(request).Index; {
	case reply == nil:
		return ""
	case !reply.Yes && delivery.At == applied.At:
		return did + ", and rejected that request. It may only take the commit index of a request that it accepts"
	case !reply.Yes:
		return ""
	case last < applied.Index:
		return did + fmt.Sprintf(", in a request that ends at index %d. It may commit only up to the end of the "+
			"request, not up to the end of its own log (Figure 2, AppendEntries, step 5)", last)
	case request.Prev.Index < applied.Index:
		return did + ", and accepted another entry for this index. It must replace its own entry " +
			"(Figure 2, AppendEntries, step 3)"
	}
	return did + fmt.Sprintf(", and accepted that request, which follows %s. But its log differs from the leader's "+
		"at index %d. It must compare the previous entry of each request, also of a heartbeat (step 2 in Figure 2)",
		nameOf(request.Prev), applied.Index)
}

// replyTo returns the reply that was sent for a request, or nil.
func replyTo(events []trace.Event, request *trace.Message) *raftiface.Message {
	for _, e := range events {
		if e.Kind == trace.Sent && e.Message.Request == request {
			return e.Message.Raft
		}
	}
	return nil
}
