package rules

import (
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// activity is what a replica does to make progress: its elections, heartbeats and commits.
type activity struct {
	elections [2]election // the last one that it started, and the one before
	preVotes  bool        // it has sent a request that is not in Figure 2
	// requestedAt is when it last sent a message that is not the reply to a call.
	requestedAt time.Duration
	// longestLog is the highest index at which it may ever have stored an entry. Snapshots do not count.
	longestLog int
	// pendingChanges counts the membership changes that it has accepted and not applied. One of them may be in its log
	// beyond longestLog, because its index is not known until it is sent.
	pendingChanges int
	// unanswered is the last index of the latest entries that it has received, or 0 once it has answered them.
	unanswered int
	end        logEnd
	compaction compaction

	leadership leadership
	led        int          // the latest term in which it sent a message as leader since its start
	replicated int          // the latest term in which it sent entries, a heartbeat or a snapshot
	beats      map[int]sent // by follower, the last message that it sent as leader
	// hasSentData means that it has sent a snapshot with data since its start. The last chunk of one may be empty.
	hasSentData bool

	committed  int           // a lower bound of its commit index since its start
	commitTime time.Duration // when it showed this index for the first time
	pairs      []pair        // by the other replica
}

// An election is an election that a replica started.
type election struct {
	at      time.Duration
	term    int
	applied int   // the index of the configuration that the replica had applied
	last    int   // the index of its last entry
	refused []int // the replicas that did not vote for it
	// lateVote and lateAck are the terms of the last vote and acknowledgement for an earlier term that the replica
	// has received since then.
	lateVote, lateAck int
}

// A pair is what one replica does to another.
type pair struct {
	ignored  int       // messages in a row with an older term, without any message in return
	rejected rejection // by a follower, of a leader
	acked    Entry     // the highest index and the latest term of the acknowledgements that have reached the leader
	skipped  silence   // by a leader, of a follower
}

// A rejection counts what happened since a follower last accepted entries of a leader, in its present
// term. The last rejected entries were after the entry prev, up to the index last, and the last snapshot
// ended at the index snapshot. The same number of requests in a row had the same prev, with no snapshot
// between them. Heartbeats only matter for this until the follower rejects a request that is filled with entries.
type rejection struct {
	entries, snapshots, last, same, snapshot int
	prev                                     raftiface.EntryID
	filled                                   bool
	// installed is the index of the last snapshot that the follower has accepted meanwhile, or 0.
	installed int
	// laterTerm is the term of the last rejection if the request had an earlier one, otherwise 0.
	laterTerm int
	reply     string // see [trace.Message.Content]
}

// A silence counts the messages that a leader sent to others since its last one to a follower.
type silence struct {
	since    time.Duration
	messages int
}

// count counts the messages of a replica that show why a cluster makes no progress.
func (m *model) count(s sent) {
	sender := m.replicas[s.from]
	switch s.Kind {
	case raftiface.MessageAppendEntries, raftiface.MessageInstallSnapshot:
		sender.replicated = max(sender.replicated, s.Term)
		if s.Kind == raftiface.MessageAppendEntries && s.Term > sender.led {
			sender.led = s.Term
			for _, r := range m.replicas {
				r.pairs[s.from].rejected = rejection{}
			}
		}
		for i := range sender.pairs {
			sender.pairs[i].skipped.messages++
		}
		sender.pairs[s.to].skipped = silence{since: s.event.At}
		sender.showCommit(s.event.At, s.Commit)
		m.commitsShown = m.commitsShown || s.Kind == raftiface.MessageAppendEntries && s.Commit >= 0
		if s.Kind == raftiface.MessageInstallSnapshot {
			r := &m.replicas[s.to].pairs[s.from].rejected
			r.snapshots, r.snapshot, r.same = r.snapshots+1, s.Last.Index, 0
			isEmpty := s.event.Message.IsEmptySnapshot
			if isEmpty && !sender.hasSentData && s.Last.Index > 0 && m.emptySnapshot == nil {
				m.emptySnapshot = s.event
			}
			sender.hasSentData = sender.hasSentData || !isEmpty
		}
	case raftiface.MessageAppendEntriesReply:
		m.countReply(s)
	case raftiface.MessageInstallSnapshotReply:
		if s.request != nil && s.Term <= s.request.Term {
			sender.pairs[s.to].rejected.installed = s.request.Last.Index
		}
	}
}

// followLog updates longestLog. A follower may store entries and crash before it acknowledges them, so the entries of
// a request count unless the follower rejects them.
func (m *model) followLog(e trace.Event) {
	m.followLogEnd(e)
	m.followCompaction(e)

	r := m.replicas[e.From]
	switch {
	case e.Kind == trace.Accepted:
		r.longestLog = max(r.longestLog, e.Index)
	case e.Kind == trace.Asked:
		r.pendingChanges++
	case e.Kind == trace.Refused:
		r.pendingChanges = max(0, r.pendingChanges-1)
	case e.Kind == trace.Configured:
		r.pendingChanges = 0
	case e.Kind == trace.Halted:
		r.longestLog = max(r.longestLog, r.unanswered)
	case e.Message == nil || e.Message.Raft == nil:
	case e.Kind == trace.Delivered && len(e.Message.Raft.Entries) > 0:
		follower := m.replicas[e.To]
		follower.unanswered = lastOf(e.Message.Raft).Index
		if follower.halted { // A request in the instant of a crash comes after Halted.
			follower.longestLog = max(follower.longestLog, follower.unanswered)
		}
	case e.Kind == trace.Sent && len(e.Message.Raft.Entries) > 0:
		r.longestLog = max(r.longestLog, lastOf(e.Message.Raft).Index)
	}
}

// countReply counts the reply of a follower to a leader.
func (m *model) countReply(s sent) {
	request := s.request
	if request == nil {
		request = &raftiface.Message{Term: s.Term}
	}
	last := request.Prev.Index + len(request.Entries)
	follower := m.replicas[s.from]
	if last == follower.unanswered {
		follower.unanswered = 0
	}
	if s.Yes && len(request.Entries) > 0 {
		follower.longestLog = max(follower.longestLog, last)
	}
	if s.Yes {
		follower.showCommit(s.event.At, min(last, request.Commit))
	}
	if request.Term < m.replicas[s.to].led {
		return
	}
	r := &m.replicas[s.from].pairs[s.to].rejected
	switch {
	case !s.Yes:
		r.entries++
		if r.laterTerm = 0; s.Term > request.Term {
			r.laterTerm = s.Term
		}
		if request.Prev.Index == last && r.filled {
			return
		}
		if r.prev != request.Prev {
			r.same = 0
		}
		r.prev, r.last, r.same, r.filled = request.Prev, last, r.same+1, request.Prev.Index < last
		r.reply = s.event.Message.Content
	case s.request == nil || last > 0: // not the answer to a request without any entry
		*r = rejection{}
	}
}

// showCommit records that a replica shows that it has committed entries up to an index.
func (r *replica) showCommit(at time.Duration, index int) {
	if index > r.committed {
		r.committed, r.commitTime = index, at
	}
}

// measure measures the time since the last message to a follower, if both are the same heartbeat.
func (m *model) measure(s sent) {
	beats := m.replicas[s.from].beats
	last := beats[s.to]
	beats[s.to] = s
	if last.event != nil && last.event.At < s.event.At && len(last.Entries)+len(s.Entries) == 0 &&
		last.Kind == s.Kind && last.Term == s.Term && last.Prev == s.Prev && last.Commit == s.Commit {
		if d := s.event.At - last.event.At; m.heartbeat == 0 || d < m.heartbeat {
			m.heartbeat = d
		}
	}
}

// Heartbeat returns the shortest time between two equal heartbeats to a follower, or 0 if it is not known.
func (c *Checker) Heartbeat() time.Duration { return c.models[0].heartbeat }
