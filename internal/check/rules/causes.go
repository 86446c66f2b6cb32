package rules

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These functions return facts that bear on an invalid message, or "". A fact says what the events show. Different bugs
// can lead to the same events, so a fact has advice only if that is right for all of them.

// addCause adds a fact, unless it is "".
func (m *InvalidMessage) addCause(cause string) *InvalidMessage {
	if cause != "" {
		m.Facts = append(m.Facts, cause)
	}
	return m
}

// describeTruncation names the request that a replica accepted after its last acknowledgement, and that ends before
// that entry. It returns "" if the assignments of the replica show that its log did not become shorter.
func (m *model) describeTruncation(number int) string {
	r := m.replicas[number]
	if r.shorterAck.event == nil || m.witness.HasKeptLog(number, r.acknowledged.event.At) {
		return ""
	}
	what := "a request"
	if r.shorterAck.event.Message.Raft.Kind == raftiface.MessageInstallSnapshotReply {
		what = "a snapshot"
	}
	return fmt.Sprintf("in between, at %.6fs, replica %d accepted %s that ends at index %d",
		r.shorterAck.event.At.Seconds(), number, what, r.shorterAck.entry.Index)
}

// describeCrashSince names the last crash of a replica, if it came after a time.
func (m *model) describeCrashSince(number int, since time.Duration) string {
	if at := m.replicas[number].haltedAt; at > since {
		return fmt.Sprintf("in between, at %.6fs, replica %d crashed", at.Seconds(), number)
	}
	return ""
}

// addLoss adds what happened to a replica that has lost an entry. last is the end of its log, or nil if that is not
// known.
func (m *model) addLoss(invalid *InvalidMessage, number int, had claim, last *Entry) *InvalidMessage {
	r := m.replicas[number]
	if last != nil {
		isLongEnough := last.Index > 0 && last.Index >= had.entry.Index
		endsInSnapshot := last.Index == max(r.installed.Index, r.compacted)
		if isLongEnough && (last.Term <= 0 || endsInSnapshot) {
			return invalid.addCause(
				"LastLogTerm must be the term of the last entry, even if that is in the snapshot (§7)")
		}
		if restored := m.sinceBoot[number].restored; last.Index <= 0 && restored > 0 && restored >= had.entry.Index {
			return invalid.addCause(fmt.Sprintf("that entry is in its snapshot up to index %d. If the log has no "+
				"later entry, LastLogIndex and LastLogTerm must be those of the snapshot (§7)", restored))
		}
		if last.Index <= 0 && r.installed.Index > 0 && r.haltedAt == 0 {
			return invalid.addCause(fmt.Sprintf("it has received a snapshot up to index %d", r.installed.Index))
		}
	}

	if last == nil || last.Index == r.shorterAck.entry.Index {
		truncation := m.describeTruncation(number)
		endsWithRequest := last != nil && r.haltedAt <= had.event.At
		if truncation != "" && endsWithRequest {
			truncation += ", and now its log ends there. Requests can arrive late, so a follower may delete entries " +
				"only if they conflict with the request (Figure 2, AppendEntries, step 3; Figure 13, step 6)"
		} else if truncation != "" && r.haltedAt <= had.event.At {
			invalid.advise(adviceAfter(r.shorterAck))
		}
		invalid.addCause(truncation)
	}
	if r.staleAck.event != nil && r.staleAck.event.At > had.event.At {
		invalid.addCause(fmt.Sprintf("in between, at %.6fs, replica %d accepted a request of term %d, although it was "+
			"in a later term. It must reject such a request (Figure 2, AppendEntries, step 1)",
			r.staleAck.event.At.Seconds(), number, r.staleAck.term))
	}
	if crash := m.describeCrashSince(number, had.event.At); crash != "" {
		invalid.addCause(crash).advise(keepAcrossCrash)
	}
	return invalid
}

// adviceAfter returns the advice for a follower that has lost the entries after a request which it accepted.
func adviceAfter(ack claim) string {
	if ack.event.Message.Raft.Kind == raftiface.MessageInstallSnapshotReply {
		return keepAfterSnapshot
	}
	return keepAfterRequest
}

// OneVoteAcrossCrash is the bug of a replica whose vote does not survive a crash. A Raft can have it beside a bug in
// its handlers, so it has its own name.
const OneVoteAcrossCrash = "One Vote across a crash"

// addSecondVote adds what happened to a replica between two votes of a term.
func (m *model) addSecondVote(invalid *InvalidMessage, s sentMessage, b Ballot, given vote) *InvalidMessage {
	term, isKnown := m.witness.TermAt(s.from, given.event.At)
	crash := m.describeCrashSince(s.from, given.event.At)
	switch {
	case crash != "":
		invalid.addCause(crash)
		invalid.bug = OneVoteAcrossCrash
	case given.event.Message.Request != nil && isKnown && term < b.Term:
		invalid.addCause(fmt.Sprintf("it stayed in term %d when it granted the first vote. "+
			"It must adopt the term of a request before it votes", term))
	case b.Candidate != s.from && m.replicas[s.from].leaderTerm == b.Term:
		invalid.addCause(fmt.Sprintf("before the second vote, replica %d received a message from the leader of term %d",
			s.from, b.Term)).advise(keepVote)
	}
	return invalid
}

// addLeadership adds what speaks against the leadership that a rule has inferred from AppendEntries.
func (c *Checker) addLeadership(invalid *InvalidMessage, s sentMessage) {
	if invalid.Rule != outcome.ElectionSafety && invalid.Rule != outcome.ElectionQuorum {
		return
	}
	m := c.models[s.from]
	senders := []int{s.from}
	if first := m.leaders[s.Term]; first != nil && m.replicas[first.Replica].replicatedTerm >= s.Term { // not wiped
		senders = append(senders, first.Replica)
	}

	for _, sender := range senders {
		r := m.replicas[sender]
		given, hasVoted := r.votes[s.Term]
		mayHaveCampaigned := s.Term > 0 && r.LastElection.Term >= s.Term || hasVoted && given.candidate == sender
		if mayHaveCampaigned || c.Read < c.Sent || c.config.Bytes || c.MayVoteAlone() {
			continue
		}

		invalid.advise(leadersOnly)
		if sender != s.from || m.describeLateVotes(sender, s.Term) == "" {
			invalid.addCause(fmt.Sprintf("replica %d never requested votes in term %d", sender, s.Term))
		}
		shown := m.sinceBoot[sender].shown
		hasGetState := c.safety != nil // The state of a service is inferred from its messages.
		if hasGetState && shown.Kind != 0 && (shown.Term > s.Term || shown.Term == s.Term && !shown.Leader) {
			invalid.addCause(fmt.Sprintf("at %.6fs, GetState of replica %d returned term %d and isLeader = %t",
				shown.At.Seconds(), sender, shown.Term, shown.Leader))
		}
	}
	if m.votesRead && m.missingVotes(s.from, s.Term) != "" {
		invalid.advise(countVotes)
	}
}

// candidateConfigurations returns the configurations that a candidate may have used in the election of a term.
func (m *model) candidateConfigurations(candidate, term int) []raftiface.Membership {
	e := m.replicas[candidate].LastElection
	switch {
	case e.Term != term: // It is not known what the candidate had applied by then.
		return m.members.possibleInElection(term, 0)
	case e.isLogSent:
		return m.members.observedFrom(e.applied)
	}
	return m.members.possibleInElection(term, e.applied)
}

// missingVotes describes the votes that a replica has received in a term if they are not a quorum, or else returns "".
func (m *model) missingVotes(replica, term int) string {
	r := m.replicas[replica]
	voters := slices.DeleteFunc(slices.Clone(r.votesFor[term]), func(voter int) bool { return voter == replica })
	hasVotedForAnother := r.votes[term].instead != nil
	if !hasVotedForAnother {
		voters = append(voters, replica)
	}

	configurations := m.candidateConfigurations(replica, term)
	hasVoted := func(voter int) bool { return slices.Contains(voters, voter) }
	if IsQuorumOfAny(configurations, hasVoted) {
		return ""
	}

	slices.Sort(voters)
	return fmt.Sprintf("votes from %v, which is not a quorum of %s", voters, describeConfigurations(configurations))
}

// unelected returns facts if a replica is leader of a term without the votes of a quorum. It returns none if some
// votes may not have been read.
func (c *Checker) unelected(replica, term int) []string {
	m := c.models[replica]
	if !m.votesRead || c.Read < c.Sent || c.readability.unclear&voteReplies != 0 || c.MayVoteAlone() {
		return nil
	}
	votes := m.missingVotes(replica, term)
	if votes == "" {
		return nil
	}
	fact := fmt.Sprintf("replica %d is leader of term %d with %s", replica, term, votes)
	if cause := m.describeLateVotes(replica, term); cause != "" {
		return []string{fact, cause}
	}
	return []string{fact}
}

// describeLateVotes says what a replica has done or received in place of the votes of a term. It returns "" if the
// replica won that term.
func (m *model) describeLateVotes(replica, term int) string {
	if !m.votesRead || m.missingVotes(replica, term) == "" {
		return ""
	}

	e := m.replicas[replica].LastElection
	isEarlierElection := 0 < e.Term && e.Term < term
	switch {
	case e.Term == term && e.lateVote == 0 && len(e.repeaters) > 0:
		return fmt.Sprintf("replica %d received the vote of replica %d for term %d more than once",
			replica, e.repeaters[0], term)
	case e.Term == term && e.lateVote > 0:
		return fmt.Sprintf("replica %d also received a vote for term %d after it had started the election of term %d",
			replica, e.lateVote, term)
	case isEarlierElection && m.missingVotes(replica, e.Term) == "":
		return fmt.Sprintf("replica %d won term %d, and requested no votes in term %d. A leader must step down when "+
			"its term changes, and check its role in the same critical section that builds a request",
			replica, e.Term, term)
	case isEarlierElection:
		return fmt.Sprintf("replica %d requested votes in term %d, but not in term %d", replica, e.Term, term)
	}
	return ""
}

// ledBefore returns the last term before another one in which a replica was leader, or 0.
func (m *model) ledBefore(replica, term int) (led int) {
	for earlier, l := range m.leaders {
		if l.Replica == replica && earlier < term {
			led = max(led, earlier)
		}
	}
	return led
}

// describeWrongCommit names the acknowledgements that a leader has received for an index, but must not count.
func (m *model) describeWrongCommit(leader, term, commit int) string {
	r := m.replicas[leader]
	acks := m.acks[ackKind{term: term}]
	stored := func(voter int) bool { return voter == leader || acks != nil && acks[voter] >= commit }
	isQuorum := m.members.possibleFrom(r.configIndex)[0].Quorum
	led := m.ledBefore(leader, term)
	old := m.acks[ackKind{term: led}]
	e := r.LastElection
	switch {
	case acks != nil && isQuorum(stored):
		return fmt.Sprintf("a quorum has stored entry %d, but the entry has an earlier term. "+
			"It is committed together with the first entry of term %d (§5.4.2)", commit, term)
	case e.Term == term && e.lateAck > 0:
		return fmt.Sprintf("replica %d also received an acknowledgement from term %d after it had started the "+
			"election of term %d", leader, e.lateAck, term)
	case led > 0 && old != nil && r.haltedAt < m.leaders[led].Event.At &&
		isQuorum(func(voter int) bool { return stored(voter) || old[voter] >= commit }):
		return fmt.Sprintf("index %d has a quorum only with the acknowledgements that replica %d received as leader "+
			"of term %d", commit, leader, led)
	}
	return ""
}

// describeReplacedEntry says if a replica has received an entry of an earlier term for the index of an entry.
func (r *replica) describeReplacedEntry(number int, entry Entry) string {
	for other := range r.savesAtReceipt {
		if other.Index == entry.Index && other.Term < entry.Term {
			return fmt.Sprintf("replica %d had received an entry of an earlier term for this index", number)
		}
	}
	return ""
}
