package replicas

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/linux/library"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// messages are those that the servers have reported. See [libraryiface.Node.Report].
type messages struct {
	sent       map[string]*trace.Message // the latest one, by its servers and its content
	count      uint64
	hasArrived bool // a receiver has reported a message
	// lastKinds has, by server, the kind of the latest request about the log that its instance has got.
	lastKinds map[int]raftiface.MessageKind
	// areIgnored is set when the reports no longer show all that the protocol invariants need: at a membership change,
	// whose configuration they lack, and when a snapshot arrives without a report.
	areIgnored bool
}

// noteRestore is called when the state machine of a server is restored.
func (m *messages) noteRestore(server int) {
	if m.lastKinds[server] == raftiface.MessageAppendEntries {
		m.areIgnored = true
	}
	delete(m.lastKinds, server)
}

// noteArrival keeps a snapshot in lastKinds until it is restored, because heartbeats may arrive meanwhile.
func (m *messages) noteArrival(server int, kind raftiface.MessageKind) {
	m.hasArrived = true
	isAboutLog := kind == raftiface.MessageAppendEntries || kind == raftiface.MessageInstallSnapshot
	if isAboutLog && m.lastKinds[server] != raftiface.MessageInstallSnapshot {
		m.lastKinds[server] = kind
	}
}

// recordMessage adds a reported message to the trace, in which the protocol invariants see it.
func (r *Replicas) recordMessage(server int, m library.Message) {
	e, err := r.eventOf(server, m)
	if err != nil {
		r.sim.Report(r.sim.Failure(outcome.ContractProgram, fmt.Sprintf("on server %d, %v", server, err)))
	} else if e.Message != nil {
		r.sim.RecordMessage(e)
	}
}

// eventOf returns an event without a message if the report is ignored.
func (r *Replicas) eventOf(server int, m library.Message) (trace.Event, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m.Raft.Kind == raftiface.MessageInstallSnapshot && m.Raft.Term == 0 {
		r.messages.areIgnored = true
	}
	if r.messages.areIgnored || r.cluster.Program.Decode != nil || m.From == m.To {
		return trace.Event{}, nil
	}

	e := trace.Event{From: slices.Index(r.ids, int(m.From)), To: slices.Index(r.ids, int(m.To))}
	key := fmt.Sprint(m)
	switch {
	case e.From < 0 || e.To < 0 || e.From != server && e.To != server:
		return e, fmt.Errorf("Report got a message from %d to %d. Want the IDs of two nodes, one of which is %d",
			m.From, m.To, r.ids[server])
	case e.From == server:
		r.messages.count++
		e.Kind = trace.Sent
		e.Message = r.cluster.Servers[server].Machine.DescribeReported(m.Raft)
		e.Message.ID = r.messages.count
		r.messages.sent[key] = e.Message
	case r.messages.sent[key] == nil:
		return e, fmt.Errorf("Report got a message from %d that its sender has not reported: %+v. "+
			"Want equal messages at both ends", m.From, m.Raft)
	default:
		r.messages.noteArrival(server, m.Raft.Kind)
		e.Kind = trace.Delivered
		e.Message = r.messages.sent[key]
	}

	if isReply(m.Raft.Kind) && !r.messages.hasArrived {
		return e, fmt.Errorf("Report got a reply, but no request that has arrived. Want a call at both ends")
	}
	return e, nil
}

func isReply(kind raftiface.MessageKind) bool {
	return slices.Contains([]raftiface.MessageKind{
		raftiface.MessageRequestVoteReply, raftiface.MessageAppendEntriesReply,
		raftiface.MessageInstallSnapshotReply, raftiface.MessagePreVoteReply,
	}, kind)
}
