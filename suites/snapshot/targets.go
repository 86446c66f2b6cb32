package snapshot

import (
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A target is the target state of a scenario: the arrival of a message that a faulty Raft would mishandle.
type target int

const (
	// A voter has received a snapshot in the term of its vote, and then receives a rival's request for that term. It
	// has received no entry of the term since, so its vote is the only reason to refuse.
	rivalAfterInstall target = iota
	// A leader receives the reply to a snapshot that it sent in an earlier term.
	staleInstallReply
)

// An installTracker recognizes the target states in the messages of a run.
type installTracker struct {
	c *cluster.Cluster

	// The observer's lock guards the fields below.
	replicas    []replicaTerm
	reached     map[target]bool
	sawSnapshot bool // an InstallSnapshot request was readable
	sawVote     bool // a granted vote was readable
}

// replicaTerm is what the messages show about a replica in the highest term in which it has voted, campaigned or led.
type replicaTerm struct {
	term        int
	votedFor    int
	leads       bool
	hasSnapshot bool // a snapshot of this term has arrived, and no entry of this term after it
}

func trackInstalls(c *cluster.Cluster) *installTracker {
	t := &installTracker{c: c, replicas: make([]replicaTerm, c.Size()), reached: map[target]bool{}}
	c.Observer().Subscribe(func(e trace.Event) {
		switch e.Kind {
		case trace.Sent:
			t.recordSent(e)
		case trace.Delivered:
			t.recordDelivered(e)
		}
	})
	return t
}

// hasReached reports whether the messages have shown a target state. If those of this Raft are not readable, it returns
// the estimate that the scenario has made from GetState.
func (t *installTracker) hasReached(state target, estimate bool) bool {
	return rules.Ask(t.c.Observer(), func(*rules.Checker) bool {
		if t.sawSnapshot && t.sawVote {
			return t.reached[state]
		}
		return estimate
	})
}

func (t *installTracker) recordSent(e trace.Event) {
	m := e.Message
	sender := &t.replicas[e.From]
	vote := func(term, candidate int) {
		if term > sender.term {
			*sender = replicaTerm{term: term, votedFor: candidate}
		}
	}

	switch {
	case isKind(m, raftiface.MessageRequestVote):
		vote(m.Raft.Term, e.From)
	case isKind(m, raftiface.MessageRequestVoteReply) && m.Raft.Yes:
		t.sawVote = true
		if isKind(m.Request, raftiface.MessageRequestVote) {
			m = m.Request // Some Rafts reply with the term that they had before the request.
		}
		vote(m.Raft.Term, e.To)
	case isKind(m, raftiface.MessageAppendEntries) && m.Raft.Term == sender.term:
		sender.leads = true
	}
}

func (t *installTracker) recordDelivered(e trace.Event) {
	m := e.Message
	receiver := &t.replicas[e.To]
	if isKind(m.Request, raftiface.MessageInstallSnapshot) {
		t.recordReply(receiver, m.Request.Raft.Term)
		return
	}

	switch {
	case isKind(m, raftiface.MessageInstallSnapshotReply):
		t.recordReply(receiver, m.Raft.Term)
	case isKind(m, raftiface.MessageInstallSnapshot):
		t.sawSnapshot = true
		receiver.hasSnapshot = receiver.hasSnapshot || m.Raft.Term == receiver.term
	case isKind(m, raftiface.MessageAppendEntries) && len(m.Raft.Entries) > 0:
		last := m.Raft.Entries[len(m.Raft.Entries)-1]
		receiver.hasSnapshot = receiver.hasSnapshot && last.Term < receiver.term
	case isKind(m, raftiface.MessageRequestVote):
		if receiver.hasSnapshot && m.Raft.Term == receiver.term && e.From != receiver.votedFor {
			t.reached[rivalAfterInstall] = true
		}
	}
}

// recordReply records the arrival of a reply to a snapshot that was sent in a given term or before it.
func (t *installTracker) recordReply(receiver *replicaTerm, term int) {
	if receiver.leads && term < receiver.term {
		t.reached[staleInstallReply] = true
	}
}
