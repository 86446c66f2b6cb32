package rules

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// checkTerm checks Term Monotonicity: a replica never acts in a term that it has left. That holds because currentTerm
// only increases, and is persisted before the replica responds to an RPC (Figure 2).
//
// A goroutine may send a message long after building it, so a lower term in a later message proves nothing by itself.
// The check needs an event that orders the two messages: a crash for requests, and the request's arrival for replies.
func checkTerm(m *model, s sentMessage) *InvalidMessage {
	if s.Kind == raftiface.MessageRequestVote || IsReplication(s.Message) {
		return checkRequestTerm(m, s)
	}
	return checkReplyTerm(m, s)
}

// checkRequestTerm checks that a request has at least the term that its sender had persisted before its last crash.
func checkRequestTerm(m *model, s sentMessage) *InvalidMessage {
	r := m.replicas[s.from]
	before := r.beforeCrash
	if before.event == nil || before.term <= s.Term {
		return nil
	}

	if r.LedTerm >= before.term { // The term has survived the crash, so only this request is wrong.
		return s.invalid(before.event, "replica %d, the leader of term %d, sends a request with term %d",
			s.from, r.LedTerm, s.Term).addCause("it must set the Term field of each request to its current term")
	}
	return s.invalid(before.event,
		"replica %d is in term %d after its restart, but at %.6fs, before the restart, it %s",
		s.from, s.Term, before.event.At.Seconds(), before.describeTerm())
}

// checkReplyTerm checks that a replica does not accept a request whose term was already stale on arrival (§5.1).
func checkReplyTerm(m *model, s sentMessage) *InvalidMessage {
	arrived, known := m.arrivals[s.request]
	// Programs and Rafts that save asynchronously queue their acknowledgements, so one may answer an earlier request
	// than the last one that ends at its index, provided that the entry had arrived before.
	mayBeQueued := s.event.Message.Decoded != nil || arrived.at < s.event.At && !arrived.hasNewEntry
	isRequestUncertain := mayBeQueued && s.event.Message.Request == nil
	var action string
	switch {
	case s.grantsVote():
		action = "votes"
	case s.acceptsEntries() && !isRequestUncertain:
		action = "accepts entries"
	default:
		return nil
	}

	highest := m.replicas[s.from].highest
	wasStale := known && highest.event != nil && highest.term > s.request.Term && highest.event.At < arrived.at
	if !wasStale {
		return nil
	}
	return s.invalid(highest.event,
		"replica %d %s in term %d, but at %.6fs, before it received this request, it %s",
		s.from, action, s.request.Term, highest.event.At.Seconds(), highest.describeTerm())
}

// checkTimeout checks Election Timeout: a follower does not start an election right after hearing from its leader. That
// holds because each AppendEntries from the current leader restarts the election timer (Figure 2, Followers), and the
// election timeout is longer than the heartbeat interval (§5.6).
//
// One request could race with a timer that has just expired, so the check requires two. A leadership transfer is
// exempt, because TimeoutNow bypasses the timer. Rejected entries do not count while the leader sends dedicated
// heartbeats; see dedicatedheartbeats.go.
func checkTimeout(m *model, s sentMessage) *InvalidMessage {
	r := m.replicas[s.from]
	leavesLeader := s.Kind == raftiface.MessageRequestVote && s.Term == r.leaderTerm+1
	mayBeTransfer := r.transferTerm == r.leaderTerm
	if !leavesLeader || mayBeTransfer {
		return nil
	}

	interval := min(m.heartbeat, raftiface.DefaultHeartbeat)
	sinceContact := s.event.At - r.contacts.last
	answeredTwice := r.contacts.previous > 0 && s.event.At-r.contacts.previous < 2*interval
	if !answeredTwice || sinceContact == 0 || sinceContact >= interval {
		return nil
	}

	invalid := s.invalid(nil,
		"replica %d requests votes in term %d, but answered messages from the leader of term %d at %.6fs and %.6fs. "+
			"Each of them must restart the election timer, even if the replica rejects its entries",
		s.from, s.Term, r.leaderTerm, r.contacts.previous.Seconds(), r.contacts.last.Seconds())
	if r.contacts.heartbeatWasOverdue {
		return invalid.addCause("the leader also sends heartbeats without a log position, but the next one to this " +
			"replica was overdue. A leader must keep sending heartbeats to a follower that is catching up")
	}
	return invalid
}

// checkRestriction checks Election Restriction: a replica votes only for a candidate whose log is at least as
// up-to-date as its own. Every Raft needs that to keep committed entries in the logs of future leaders (§5.4.1).
//
// The voter's log is not visible, so the check uses a lower bound: an entry that the voter had in an earlier term and
// that no leader can have overwritten since. A candidate that is behind this entry is behind the voter.
func checkRestriction(m *model, s sentMessage) *InvalidMessage {
	r := m.replicas[s.from]
	if !s.grantsVote() || !r.isAheadOf(s.request.Term, s.request.Last) {
		return nil
	}

	// A candidate that crashes before it has saved its term may campaign in that term again, with a longer log. A
	// datagram does not say which of these requests it answers.
	isDatagram := s.event.Message.Request == nil
	if isDatagram && !r.isAheadOf(s.Term, r.candidateLogs[Ballot{Term: s.Term, Candidate: s.to}]) {
		return nil
	}
	had := r.lastEntry.event
	invalid := s.invalid(had, "replica %d votes for replica %d in term %d. But replica %[2]d has %[4]s, "+
		"and replica %[1]d had %[5]s at %.6[6]fs. No later leader has overwritten that entry",
		s.from, s.to, s.request.Term, DescribeLog(s.request.Last), DescribeEntry(r.lastEntry.entry), had.At.Seconds())
	if crash := m.describeCrashSince(s.from, had.At); crash != "" {
		return invalid.addCause(crash).advise(keepOrCompareLogs)
	}
	return invalid.advise(compareLogs)
}

// maxVoteRequestDelay is how long after a candidate's attempt to save its vote a delayed goroutine may send the first
// request.
const maxVoteRequestDelay = 5 * time.Second

// mayHaveWithdrawn reports whether the sender may have given up its own election in a term, because it could not
// persist its vote. Only the candidate counts that vote, so it is then free to vote for one other replica.
func (m *model) mayHaveWithdrawn(s sentMessage, term int) bool {
	if s.hasDiskError() {
		return true
	}

	r := m.replicas[s.from]
	l := m.leaders[term]
	hasWon := l != nil && l.Replica == s.from
	return !hasWon && r.hasFailedSave(r.votes[term].event.At-maxVoteRequestDelay, s.event.At)
}

// mayBeNonVoter reports whether a candidate whose log ends with an entry may not be a voter in its configuration, which
// is the latest one in that log (thesis, §4.1). Some Rafts keep an older one until they apply the next. If they are not
// a voter in it, they know that this is committed, and have no reason to campaign except a TimeoutNow.
func (m *model) mayBeNonVoter(candidate int, last Entry) bool {
	possible := m.members.possibleInLog(last)
	if r := m.replicas[candidate]; r.transferTerm > 0 && r.transferTerm == r.leaderTerm {
		possible = append(possible, m.members.observedFrom(m.appliedBy(candidate, last))...)
	}

	lacksCandidate := func(members raftiface.Membership) bool { return !members.Votes(candidate) }
	return slices.ContainsFunc(possible, lacksCandidate) || m.mayHaveRemovedItself(candidate, last)
}

// mayHaveKeptVote reports whether a candidate may not have used its own vote in a term, because it was not a voter
// (thesis, §4.2.2). It is then free to vote for one other replica, unless it has won without enough other votes.
func (m *model) mayHaveKeptVote(candidate, term int) bool {
	r := m.replicas[candidate]
	if !r.votes[term].byNonVoter {
		return false
	}

	l := m.leaders[term]
	hasWon := l != nil && l.Replica == candidate
	hasVoted := func(voter int) bool { return voter != candidate && slices.Contains(r.votesFor[term], voter) }
	return !hasWon || IsQuorumOfAny(m.candidateConfigurations(candidate, term), hasVoted)
}

// checkOneVote checks One Vote: a replica votes for at most one candidate per term, and a voter that requests votes has
// voted for itself. That holds because votedFor is persistent and is reset only by a later term (§5.2).
//
// A vote that can no longer elect anyone may safely be forgotten; see [model.votedForLoser] and [model.recordCrash].
func checkOneVote(m *model, s sentMessage) *InvalidMessage {
	b, votes := s.ballot()
	given, voted := m.replicas[s.from].votes[b.Term]
	if !votes || !voted || given.candidate == b.Candidate || m.votedForLoser(s.from, b.Term) {
		return nil
	}

	// Events of one instant have no order, so the vote for the winner may have come after the lost one.
	l := m.leaders[b.Term]
	binding := given.effective(s.from)
	votedForWinner := l != nil && l.Replica == binding.candidate && m.replicas[s.from].leaderTerm == b.Term
	if votedForWinner && binding.event.At == s.event.At {
		return nil
	}
	if given.candidate == s.from && (m.mayHaveWithdrawn(s, b.Term) || m.mayHaveKeptVote(s.from, b.Term)) {
		if given.instead == nil || given.instead.candidate == b.Candidate {
			return nil
		}
		given = *given.instead
	}
	// The vote can also overtake the requests of a candidate that has withdrawn or is not a voter.
	hasFailedSave := m.replicas[s.from].hasFailedSave(s.event.At-maxVoteRequestDelay, given.event.At)
	if b.Candidate == s.from && (hasFailedSave || m.mayBeNonVoter(s.from, s.Last)) {
		return nil
	}

	does := fmt.Sprintf("votes for replica %d", b.Candidate)
	if b.Candidate == s.from {
		does = "requests votes for itself"
	}

	first := fmt.Sprint("replica ", given.candidate)
	if given.candidate == s.from {
		first = "itself"
	}

	invalid := s.invalid(given.event, "replica %d %s in term %d, but voted for %s in the same term at %.6fs",
		s.from, does, b.Term, first, given.event.At.Seconds())
	return m.addSecondVote(invalid, s, b, given)
}

// checkOneLeader checks Election Safety: only one replica sends AppendEntries in a term. That holds because a leader
// needs the votes of a quorum, any two quorums share a voter, and that voter has only one vote (§5.2). InstallSnapshot
// does not count, because a follower may send a snapshot on the leader's behalf.
func checkOneLeader(m *model, s sentMessage) *InvalidMessage {
	l := m.leaders[s.Term]
	if s.Kind != raftiface.MessageAppendEntries || l == nil || l.Replica == s.from {
		return nil
	}
	return s.invalid(l.Event,
		"replica %d sends AppendEntries as if it were leader of term %d, but replica %d has done so since %.6fs",
		s.from, s.Term, l.Replica, l.Event.At.Seconds()).addCause(m.describeLateVotes(s.from, s.Term))
}

// checkElectionQuorum checks Election Quorum: the sender of a term's first AppendEntries has received the votes of a
// quorum in that term. That holds because winning an election is the only way to become leader (§5.2), and a candidate
// can count only its own vote and those delivered to it. A quorum of any configuration that it may have used suffices.
func checkElectionQuorum(m *model, s sentMessage) *InvalidMessage {
	if s.Kind != raftiface.MessageAppendEntries || m.leaders[s.Term] != nil || !m.votesRead {
		return nil
	}
	votes := m.missingVotes(s.from, s.Term)
	if votes == "" {
		return nil
	}
	return s.invalid(nil, "replica %d sends AppendEntries in term %d with %s", s.from, s.Term, votes).
		addCause(m.describeLateVotes(s.from, s.Term))
}

// checkVotePersisted checks that a replica saves between receiving a vote request and granting a new vote. Otherwise
// it could crash, forget the vote, and vote for a second candidate.
func checkVotePersisted(m *model, s sentMessage) *InvalidMessage {
	r := m.replicas[s.from]
	term := s.request.Term
	request := r.voteRequests[Ballot{Term: term, Candidate: s.to}]
	if request == nil || s.event.Saves > m.arrivals[request].saves {
		return nil
	}

	given, voted := r.votes[term]
	isRepeated := voted && given.candidate == s.to
	// The replica may have persisted the vote and crashed before sending it.
	mayBeRestored := r.haltedAt > 0 && (r.firstTerm == 0 || r.firstTerm == term)
	// Some Rafts record a vote for the leader whose entries they accept, and its vote request may arrive after those.
	l := m.leaders[term]
	followsCandidate := l != nil && l.Replica == s.to && r.leaderTerm == term
	if isRepeated || mayBeRestored || followsCandidate {
		return nil
	}

	received := fmt.Sprintf("it received the vote request at %.6fs", m.arrivals[request].at.Seconds())
	return s.invalid(nil, "replica %d votes for replica %d in term %d, but has persisted nothing %s",
		s.from, s.to, term, s.since(received))
}
