package snapshot

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A target is the target state of a scenario: the arrival of a message that a faulty Raft would mishandle.
type target int

const (
	// A voter has installed a snapshot in the term of its vote, and then receives a rival's request for that term. The
	// rival's log is up-to-date, so the vote is the only reason to refuse.
	rivalAfterInstall target = iota
	// A leader receives the reply to a snapshot that it sent in an earlier term, and that came too late to be accepted.
	staleInstallReply
)

// An installTracker recognizes the target states in the events of a run.
type installTracker struct {
	c *cluster.Cluster
	// minSilence is how long a voter must not have heard from its leader before a rival's request counts.
	minSilence time.Duration

	// The observer's lock guards the fields below.
	replicas    []replicaTerm
	outdated    map[link]int           // the term of a link's latest snapshot, if its receiver had a later one
	rejections  map[*trace.Message]int // the replies to such snapshots, with the same terms
	reached     map[target]bool
	sawSnapshot bool // an InstallSnapshot request was readable
	sawVote     bool // a granted vote was readable
}

type link struct{ from, to int }

// replicaTerm is what the events show about a replica in its current term.
type replicaTerm struct {
	term     int
	hasVoted bool
	votedFor int
	leads    bool
	heardAt  time.Duration // when the leader's latest request arrived

	gotSnapshot  bool              // a snapshot, or a chunk of one, has arrived after the vote
	hasInstalled bool              // the service has received a snapshot since
	last         raftiface.EntryID // the latest entry that has arrived in or after that snapshot
}

// enter moves the replica to a term if that is later, and reports whether it is now in that term.
func (r *replicaTerm) enter(term int) bool {
	if term > r.term {
		*r = replicaTerm{term: term}
	}
	return term == r.term
}

func (r *replicaTerm) vote(term, candidate int) {
	isCurrent := r.enter(term)
	if isCurrent && !r.hasVoted {
		r.hasVoted = true
		r.votedFor = candidate
	}
}

// hear records the arrival of AppendEntries or InstallSnapshot.
func (r *replicaTerm) hear(m *raftiface.Message, at time.Duration) {
	isCurrent := r.enter(m.Term)
	if !isCurrent {
		return
	}

	r.heardAt = at
	if m.Kind == raftiface.MessageInstallSnapshot && r.hasVoted {
		r.gotSnapshot = true
	}
	last := m.Last
	if len(m.Entries) > 0 {
		last = m.Entries[len(m.Entries)-1]
	}
	if r.gotSnapshot && isUpToDate(last, r.last) {
		r.last = last
	}
}

// isUpToDate reports whether a log that ends with a is at least as up-to-date as one that ends with b (§5.4.1).
func isUpToDate(a, b raftiface.EntryID) bool {
	return a.Term > b.Term || a.Term == b.Term && a.Index >= b.Index
}

func newInstallTracker(replicas int) *installTracker {
	return &installTracker{
		replicas:   make([]replicaTerm, replicas),
		outdated:   map[link]int{},
		rejections: map[*trace.Message]int{},
		reached:    map[target]bool{},
	}
}

func trackInstalls(c *cluster.Cluster) *installTracker {
	t := newInstallTracker(c.Size())
	t.c = c
	// A voter may ignore all candidates as long as it hears from a leader (thesis, section 4.2.3). Only with pre-votes
	// can it give up on that leader and still keep its term.
	if c.Features().PreVote {
		t.minSilence = c.ElectionTimeout() / 2
	}
	c.Observer().Subscribe(t.record)
	return t
}

// hasReached reports whether the messages have shown a target state. If those of this Raft are not readable, it returns
// the estimate that the scenario has made from GetState.
func (t *installTracker) hasReached(state target, estimate bool) bool {
	if !t.canRead() {
		return estimate
	}
	return rules.Ask(t.c.Observer(), func(*rules.Checker) bool { return t.reached[state] })
}

// canRead reports whether snapshots and votes of this Raft have been readable.
func (t *installTracker) canRead() bool {
	return rules.Ask(t.c.Observer(), func(*rules.Checker) bool { return t.sawSnapshot && t.sawVote })
}

func (t *installTracker) record(e trace.Event) {
	switch e.Kind {
	case trace.Sent:
		t.recordSent(e)
	case trace.Delivered:
		t.recordDelivered(e)
	case trace.Installed:
		t.replicas[e.From].hasInstalled = t.replicas[e.From].gotSnapshot
	case trace.Halted:
		t.replicas[e.From].leads = false
	case trace.Shown:
		isCurrent := t.replicas[e.From].enter(e.Term)
		if isCurrent {
			t.replicas[e.From].leads = e.Leader
		}
	}
}

func (t *installTracker) recordSent(e trace.Event) {
	m := e.Message
	sender := &t.replicas[e.From]
	switch {
	case isKind(m, raftiface.MessageRequestVote):
		sender.vote(m.Raft.Term, e.From)
	case isKind(m, raftiface.MessageRequestVoteReply) && m.Raft.Yes:
		t.sawVote = true
		if isKind(m.Request, raftiface.MessageRequestVote) {
			m = m.Request // Some Rafts reply with the term that they had before the request.
		}
		sender.vote(m.Raft.Term, e.To)
	case isKind(m, raftiface.MessageRequestVoteReply), isKind(m, raftiface.MessageAppendEntriesReply):
		sender.enter(m.Raft.Term)
	case isKind(m, raftiface.MessageAppendEntries) && m.Raft.Term == sender.term:
		sender.leads = true
	}

	if term, ok := t.outdated[link{e.To, e.From}]; ok && isSnapshotReply(e.Message) {
		t.rejections[e.Message] = term
	}
}

func (t *installTracker) recordDelivered(e trace.Event) {
	m := e.Message
	receiver := &t.replicas[e.To]
	switch {
	case isKind(m, raftiface.MessageInstallSnapshot):
		t.sawSnapshot = true
		receiver.hear(m.Raft, e.At)
		if m.Raft.Term < receiver.term {
			t.outdated[link{e.From, e.To}] = m.Raft.Term
		} else {
			delete(t.outdated, link{e.From, e.To})
		}
	case isKind(m, raftiface.MessageAppendEntries):
		receiver.hear(m.Raft, e.At)
	case isKind(m, raftiface.MessageAppendEntriesReply), isKind(m, raftiface.MessageInstallSnapshotReply):
		receiver.enter(m.Raft.Term) // A later term deposes a leader.
	case isKind(m, raftiface.MessageRequestVote):
		isRival := m.Raft.Term == receiver.term && e.From != receiver.votedFor
		isEligible := isUpToDate(m.Raft.Last, receiver.last) && e.At-receiver.heardAt >= t.minSilence
		if receiver.hasInstalled && isRival && isEligible {
			t.reached[rivalAfterInstall] = true
		}
	}

	if term, ok := t.rejections[m]; ok && receiver.leads && term < receiver.term {
		t.reached[staleInstallReply] = true
	}
}

func isSnapshotReply(m *trace.Message) bool {
	return isKind(m, raftiface.MessageInstallSnapshotReply) || isKind(m.Request, raftiface.MessageInstallSnapshot)
}
