package rules

import (
	"fmt"

	"github.com/raftcheck/raftcheck/raftiface"
)

// checkTerm checks that a replica does not act in a term that is over for it.
func checkTerm(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	if s.Kind == raftiface.MessageRequestVote || replicates(s.Message) {
		if before := r.beforeCrash; before.event != nil && before.term > s.Term {
			if r.led >= before.term { // so it has not lost its term
				return s.invalid(before.event, "replica %d, the leader of term %d, sends a request with term %d",
					s.from, r.led, s.Term).because("it must set the field Term of each request to its current term")
			}
			return s.invalid(before.event,
				"replica %d is in term %d after its restart, but at %.6fs, before the restart, it was in term %d",
				s.from, s.Term, before.event.At.Seconds(), before.term)
		}
		return nil
	}
	does := "accepts entries"
	if s.votes() {
		does = "votes"
	} else if sent := s.event.Message; !s.acceptsEntries() || sent.Decoded != nil && sent.Request == nil {
		return nil // An acknowledgement from a queue may answer an earlier request than the one that ends at its index.
	}
	arrived, known := m.arrived[s.request]
	later := r.highest
	wasLater := known && later.event != nil && later.term > s.request.Term && later.event.At < arrived.at
	if !wasLater {
		return nil
	}
	return s.invalid(later.event,
		"replica %d %s in term %d, but at %.6fs, before it received this request, it was in term %d",
		s.from, does, s.request.Term, later.event.At.Seconds(), later.term)
}

// checkTimeout checks that a follower does not request votes soon after two messages of the leader that it
// answered at once. Every election timeout is longer than the time between two heartbeats.
func checkTimeout(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	beat := min(m.heartbeat, raftiface.DefaultHeartbeat)
	since := s.event.At - r.contacts[1]
	leavesLeader := s.Kind == raftiface.MessageRequestVote && s.Term == r.leaderTerm+1 && r.summoned != r.leaderTerm
	answeredTwice := r.contacts[0] > 0 && s.event.At-r.contacts[0] < 2*beat
	if !leavesLeader || !answeredTwice || since == 0 || since >= beat {
		return nil
	}
	return s.invalid(nil,
		"replica %d requests votes in term %d, but answered messages of the leader of term %d at %.6fs and %.6fs. "+
			"Each of them must restart the election timer, also if the replica rejects its entries",
		s.from, s.Term, r.leaderTerm, r.contacts[0].Seconds(), r.contacts[1].Seconds())
}

func checkRestriction(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	if !s.votes() || !r.lacks(s.request.Term, s.request.Last) {
		return nil
	}
	return s.invalid(r.has.event, "replica %d votes for replica %d in term %d. But replica %[2]d has %[4]s, "+
		"and replica %[1]d had %[5]s at %.6[6]fs. No later leader has overwritten that entry",
		s.from, s.to, s.request.Term, logUpTo(s.request.Last), nameOf(r.has.entry), r.has.event.At.Seconds())
}

func checkOneVote(m *model, s sent) *InvalidMessage {
	b, votes := s.ballot()
	given, voted := m.replicas[s.from].votes[b.term]
	if !votes || !voted || given.candidate == b.candidate || m.lost(s.from, b.term) {
		return nil
	}
	// Events of one instant have no order, so the vote for the winner may have come after the lost one.
	if l := m.leaders[b.term]; given.event.At == s.event.At && l != nil && l.replica == given.candidate &&
		m.replicas[s.from].leaderTerm == b.term {
		return nil
	}
	if d := s.event.Message.Decoded; d != nil && d.HasDiskError && given.candidate == s.from {
		return nil // A candidate that cannot persist its vote gives up the election.
	}
	does := fmt.Sprintf("votes for replica %d", b.candidate)
	if b.candidate == s.from {
		does = "requests votes for itself"
	}
	first := fmt.Sprint("replica ", given.candidate)
	if given.candidate == s.from {
		first = "itself"
	}
	invalid := s.invalid(given.event, "replica %d %s in term %d, but voted for %s in the same term at %.6fs",
		s.from, does, b.term, first, given.event.At.Seconds())
	return m.addSecondVote(invalid, s, b, given)
}

func checkOneLeader(m *model, s sent) *InvalidMessage {
	l := m.leaders[s.Term]
	if s.Kind != raftiface.MessageAppendEntries || l == nil || l.replica == s.from {
		return nil
	}
	return s.invalid(l.event,
		"replica %d is leader of term %d, but replica %d has been leader of the same term since %.6fs",
		s.from, s.Term, l.replica, l.event.At.Seconds()).because(m.lateMessage(s.from, s.Term))
}

func checkElectionQuorum(m *model, s sent) *InvalidMessage {
	if s.Kind != raftiface.MessageAppendEntries || m.leaders[s.Term] != nil || !m.votesRead {
		return nil
	}
	fact := m.missingVotes(s.from, s.Term)
	if fact == "" {
		return nil
	}
	return s.invalid(nil, "%s", fact).because(m.lateMessage(s.from, s.Term))
}

// checkVotePersisted checks a new vote. A replica may have persisted the vote without a
// request from the candidate:
//   - Before a crash it persisted the vote, but did not send it.
//   - It recorded a vote for the leader whose entries it accepted. A delayed request for
//     votes of that leader arrived later.
func checkVotePersisted(m *model, s sent) *InvalidMessage {
	r, term := m.replicas[s.from], s.request.Term
	asked := r.asked[ballot{term, s.to}]
	given, voted := r.votes[term]
	found := r.haltedAt > 0 && (r.firstTerm == 0 || r.firstTerm == term)
	l := m.leaders[term]
	followed := l != nil && l.replica == s.to && r.leaderTerm == term
	if asked == nil || s.event.Saves > m.arrived[asked].saves || voted && given.candidate == s.to || found || followed {
		return nil
	}
	return s.invalid(nil, "replica %d votes for replica %d in term %d, but has persisted nothing %s",
		s.from, s.to, term, s.since(fmt.Sprintf("it received the vote request at %.6fs",
			m.arrived[asked].at.Seconds())))
}
