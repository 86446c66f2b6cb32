package rules

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/raftiface"
)

// checkAcknowledged checks that a replica still has the entries that it acknowledged. A
// request that arrived before the acknowledgement was sent may have been rejected earlier. A
// follower may need another snapshot if its own snapshot contains the entry.
func checkAcknowledged(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	if s.Kind == raftiface.MessageRequestVote && r.lacks(s.Term, s.Last) {
		invalid := s.invalid(r.has.event, "replica %d requests votes in term %d with %s. "+
			"But it had %s at %.6fs, and no later leader has overwritten that entry",
			s.from, s.Term, logUpTo(s.Last), nameOf(r.has.entry), r.has.event.At.Seconds())
		return m.addLoss(invalid, s.from, r.has, &s.Last)
	}
	last := r.acknowledged
	if s.Kind != raftiface.MessageAppendEntriesReply || s.accepts() || s.request == nil || last.event == nil ||
		last.entry != s.request.Prev || r.mayHaveCompacted(last.entry) {
		return nil
	}
	term := s.request.Term
	arrived, known := m.arrived[s.request]
	sameLeader := last.term == term && s.Term == term && r.leaderTerm == term
	isLater := known && arrived.at > last.event.At
	if !sameLeader || !isLater || len(s.request.Entries) == 0 {
		return nil
	}
	invalid := s.invalid(last.event,
		"replica %d rejects entries after %s, but acknowledged that entry to the same leader at %.6fs",
		s.from, nameOf(last.entry), last.event.At.Seconds())
	return m.addLoss(invalid, s.from, last, nil)
}

// checkAppendOnly checks that a leader does not replace entries of its log. If an entry has a
// later term, the replica is not leader anymore, and a goroutine that does not know it reads
// the new log. That is harmless.
func checkAppendOnly(m *model, s sent) *InvalidMessage {
	l := m.leaders[s.Term]
	if l == nil || l.replica != s.from {
		return nil
	}
	for _, entry := range placed(s.Message) {
		there, known := l.log[entry.Index]
		if known && entry.Term > 0 && entry.Term <= s.Term && there.term != entry.Term {
			does, cause := "has", ""
			if s.Kind == raftiface.MessageInstallSnapshot {
				does = "sends a snapshot up to"
				cause = "the term of a snapshot must be that of its last entry"
			}
			return s.invalid(there.event, "replica %d, the leader of term %d, %s %s, but at %.6fs, in the same term, "+
				"it had an entry of term %d at this index",
				s.from, s.Term, does, nameOf(entry), there.event.At.Seconds(), there.term).because(cause)
		}
	}
	return nil
}

func checkLogMatching(m *model, s sent) *InvalidMessage {
	prev := s.Prev
	for _, entry := range s.Entries {
		if there, known := m.before[entry]; known && prev.Term > 0 && there.term != prev.Term {
			return s.invalid(there.event, "%s follows an entry of term %d in the log of replica %d, "+
				"but at %.6fs it followed an entry of term %d in the log of replica %d",
				nameOf(entry), prev.Term, s.from, there.event.At.Seconds(), there.term, there.event.From).
				because(describeAlias(s))
		}
		prev = entry
	}
	return nil
}

// describeAlias says if a request has an entry of a later term than its own.
func describeAlias(s sent) string {
	for _, e := range placed(s.Message) {
		if e.Term > s.Term {
			return fmt.Sprintf("this request of term %d has %s, which is of a later term", s.Term, nameOf(e))
		}
	}
	return ""
}

func checkConsistency(m *model, s sent) *InvalidMessage {
	if !s.acceptsEntries() || len(s.request.Entries) == 0 || m.mayHave(s.from, s.request.Prev) {
		return nil
	}
	return s.invalid(nil, "replica %d accepts entries after %s, but its log does not contain that entry",
		s.from, nameOf(s.request.Prev))
}

func checkPersisted(m *model, s sent) *InvalidMessage {
	switch {
	case s.votes():
		return checkVotePersisted(m, s)
	case s.Kind == raftiface.MessageAppendEntries:
		return checkLeaderPersisted(m, s)
	case !s.acceptsEntries():
		return nil
	}
	r := m.replicas[s.from]
	for _, entry := range s.request.Entries {
		saves, got := r.got[entry]
		if !got || saves < s.event.Saves || entry.Index <= r.installed.Index || m.mayHaveLed(entry.Term, s.from) {
			continue
		}
		cause := r.replaced(s.from, entry)
		first, snapshot := s.request.Prev.Index+1, r.snapshot()
		if cause == "" && first <= snapshot {
			cause = fmt.Sprintf("the request starts at index %d, and replica %d has a snapshot up to index %d",
				first, s.from, snapshot)
		}
		return s.invalid(nil, "replica %d acknowledges %s, but has not stored it: the replica has persisted nothing %s",
			s.from, nameOf(entry), s.since("it received this entry")).because(cause)
	}
	return nil
}

// checkLeaderPersisted checks that a leader has persisted a committed command if the quorum needs the leader.
// Otherwise the leader may persist it later than its followers (thesis, §10.2.1).
func checkLeaderPersisted(m *model, s sent) *InvalidMessage {
	r, entry := m.replicas[s.from], Entry{Index: m.committed(s.Message), Term: s.Term}
	acks := m.acks[ackKind{s.Term, true}]
	saves, got := r.got[entry]
	if !got || saves < s.event.Saves || acks == nil || m.committable(s.from, entry.Index) < entry.Index {
		return nil
	}
	configurations := m.members.from(r.applied)
	if slices.ContainsFunc(configurations, func(members raftiface.Membership) bool {
		return members.Quorum(func(voter int) bool { return voter != s.from && acks[voter] >= entry.Index })
	}) {
		return nil
	}
	return s.invalid(nil, "replica %d, the leader of term %d, says that %s is committed, but has not stored it: "+
		"the replica has persisted nothing %s. The others that have stored it are not a quorum of %s",
		s.from, s.Term, nameOf(entry), s.since("the call of Start"), describe(configurations))
}

func checkCommitQuorum(m *model, s sent) *InvalidMessage {
	if !replicates(s.Message) {
		return nil
	}
	commit := m.committed(s.Message)
	known := m.committable(s.from, commit)
	if commit <= known {
		return nil
	}
	does := fmt.Sprintf("says that index %d is committed", commit)
	if s.Kind == raftiface.MessageInstallSnapshot {
		does = fmt.Sprintf("sends a snapshot up to index %d", commit)
	}
	return s.invalid(nil, "replica %d, in term %d, %s, but a quorum has acknowledged entries only up to index %d (%s)",
		s.from, s.Term, does, known, describe(m.members.from(m.appliedAt(s.from, commit)))).
		because(m.wrongCommit(s, commit))
}
