package rules

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// because adds a likely cause, if there is one.
func (m *InvalidMessage) because(cause string) *InvalidMessage {
	if cause != "" {
		m.Facts = append(m.Facts, cause)
	}
	return m
}

// truncation returns the likely cause if a replica has lost entries that it acknowledged: it
// removed them when it accepted a request that ends before them. It returns "" if it
// accepted no such request, or if its assignments show that the log did not become shorter.
func (m *model) truncation(number int) string {
	r := m.replicas[number]
	if r.shorter.event == nil || m.memories[number].hasKeptLog(r.acknowledged.event.At) {
		return ""
	}
	isSnapshot := r.shorter.event.Message.Raft.Kind == raftiface.MessageInstallSnapshotReply
	if isSnapshot && r.shorter.entry.Index < r.committed {
		return fmt.Sprintf("at %.6fs replica %d accepted a snapshot up to index %d, "+
			"although it had committed index %d. It must ignore such an old snapshot, and keep its log",
			r.shorter.event.At.Seconds(), number, r.shorter.entry.Index, r.committed)
	}
	if isSnapshot {
		return fmt.Sprintf("at %.6fs replica %d accepted a snapshot up to index %d, and probably removed the entries "+
			"after it. It must keep them if it has the last entry of the snapshot (Figure 13, step 6)",
			r.shorter.event.At.Seconds(), number, r.shorter.entry.Index)
	}
	return fmt.Sprintf("at %.6fs replica %d accepted a request that ends at index %d, and probably removed the "+
		"entries after it. It may remove only entries that conflict with new ones (Figure 2, AppendEntries, step 3)",
		r.shorter.event.At.Seconds(), number, r.shorter.entry.Index)
}

// loss returns the likely cause if a replica has lost an entry that it had. last is the end of its log, or nil if that
// is not known.
func (m *model) loss(number int, had statement, last *Entry) string {
	switch r, truncation := m.replicas[number], m.truncation(number); {
	case last != nil && last.Index > 0 && last.Index >= had.entry.Index &&
		(last.Term <= 0 || last.Index == max(r.installed.Index, r.compacted)):
		return "the index is right, but the term is not. If the log is empty after a snapshot, " +
			"LastLogTerm must be the term of the snapshot's last entry (§7)"
	case last != nil && last.Index <= 0 && r.installed.Index > 0 && r.haltedAt == 0:
		return fmt.Sprintf("it has received a snapshot up to index %d. LastLogIndex and LastLogTerm must include "+
			"the entries in the snapshot (§7)", r.installed.Index)
	case had.beganInSnapshot && r.haltedAt < had.event.At && truncation == "":
		return describeSkip(number)
	case truncation != "" && (last == nil || last.Index == r.shorter.entry.Index):
		return truncation
	case r.haltedAt > had.event.At:
		return fmt.Sprintf("replica %d crashed at %.6fs, and probably had not persisted that entry, "+
			"or did not read it again", number, r.haltedAt.Seconds())
	case r.obeyed.event != nil && r.obeyed.event.At > had.event.At:
		return fmt.Sprintf("at %.6fs replica %d accepted a request of term %d, although it was in a later term. "+
			"It must reject such a request (Figure 2, AppendEntries, step 1)",
			r.obeyed.event.At.Seconds(), number, r.obeyed.term)
	case last != nil && last.Index > had.entry.Index:
		return "its log has an entry of an earlier term after that entry. If an entry conflicts with a new one, " +
			"it must also remove all entries after it (Figure 2, AppendEntries, step 3)"
	}
	return ""
}

// describeSkip returns the likely cause if a replica lacks entries that it acknowledged in a request which began in its
// snapshot.
func describeSkip(number int) string {
	return fmt.Sprintf("replica %d had acknowledged that entry for a request that began inside its snapshot, and "+
		"probably did not store it. It may skip only the entries in the snapshot", number)
}

// secondVote returns the likely cause if a replica votes again in a term, or "".
func (m *model) secondVote(s sent, b ballot, given vote) string {
	r := m.replicas[s.from]
	term, isKnown := m.memories[s.from].termAt(given.event.At)
	switch l := m.leaders[b.term]; {
	case r.haltedAt > given.event.At:
		return fmt.Sprintf("replica %d crashed at %.6fs, and probably had not persisted its vote",
			s.from, r.haltedAt.Seconds())
	case given.event.Message.Request != nil && isKnown && term < b.term:
		return fmt.Sprintf("it stayed in term %d when it gave the first vote. "+
			"It must adopt the term of a request before it votes", term)
	case b.candidate == s.from:
		return fmt.Sprintf("it did not adopt term %d when it voted, or did not increase its term for this election, "+
			"or had not recorded its own vote, or a goroutine of an earlier election read the term too late", b.term)
	case l != nil && l.replica == s.from:
		return fmt.Sprintf("replica %d became leader in between. It must keep its vote until its term increases",
			s.from)
	case r.leaderTerm == b.term:
		return fmt.Sprintf("replica %d has also received a message of the leader of term %d. "+
			"It must keep its vote until its term increases, also when it becomes a follower", s.from, b.term)
	case given.candidate == s.from:
		return fmt.Sprintf("replica %d is a candidate of term %d. It must record its own vote, "+
			"and keep it until its term increases", s.from, b.term)
	}
	return ""
}

// missingVotes returns a fact if a replica has not received the votes of a quorum in a term, and otherwise "".
func (m *model) missingVotes(replica, term int) string {
	r := m.replicas[replica]
	voters := slices.Clone(r.votesFor[term])
	if !slices.Contains(voters, replica) {
		voters = append(voters, replica)
	}
	applied := 0
	if r.elections[0].term == term {
		applied = r.elections[0].applied
	}
	configurations := m.members.electing(term, applied)
	if slices.ContainsFunc(configurations, func(members raftiface.Membership) bool {
		return members.Quorum(func(voter int) bool { return slices.Contains(voters, voter) })
	}) {
		return ""
	}
	slices.Sort(voters)
	return fmt.Sprintf("replica %d is leader of term %d with votes from %v, which is not a quorum of %s",
		replica, term, voters, describe(configurations))
}

// unelected returns facts if a replica is leader of a term without the votes of a quorum. It returns none if some
// votes may not have been read.
func (c *Checker) unelected(replica, term int) []string {
	m := c.models[replica]
	if !m.votesRead || c.Read < c.Sent || c.reading.unclear&voteReplies != 0 || c.MayVoteAlone() {
		return nil
	}
	fact := m.missingVotes(replica, term)
	if fact == "" {
		return nil
	}
	return (&InvalidMessage{Facts: []string{fact}}).because(m.lateMessage(replica, term)).Facts
}

// lateMessage returns the likely cause if a replica is leader of a term that it did not win: it
// counted late votes, or it requested no votes in this term. It returns "" if the replica did
// win, or was neither leader nor candidate before.
func (m *model) lateMessage(replica, term int) string {
	if !m.votesRead || m.missingVotes(replica, term) == "" {
		return ""
	}
	candidate, late := m.replicas[replica].elections[0].term, m.replicas[replica].elections[0].lateVote
	if candidate == term && late > 0 {
		return fmt.Sprintf("replica %d also received a vote for term %d after it had started the election of term "+
			"%d, and probably counted it", replica, late, term)
	}
	if candidate == term {
		return m.replicas[replica].describeCount(replica)
	}
	led := m.ledBefore(replica, term)
	if candidate == 0 && led == 0 {
		return ""
	}
	if candidate > led && m.missingVotes(replica, candidate) == "" {
		return fmt.Sprintf("replica %d won term %d, and requested no votes in term %d. "+
			"So it has not checked its role again after its term changed: "+
			"before it became leader, or before it sent this request",
			replica, candidate, term)
	}
	if candidate > led {
		return fmt.Sprintf("replica %d requested votes in term %d, but not in term %d. Probably the term changed "+
			"before it became leader, or a signal of the earlier election was still in a channel",
			replica, candidate, term)
	}
	return fmt.Sprintf("replica %d requested no votes in term %d. It was leader of term %d: either it adopted the "+
		"later term and did not step down, or a goroutine read the term and did not check the role again",
		replica, term, led)
}

// describeCount returns what a candidate may have counted beside the votes of its last election.
func (r *replica) describeCount(number int) string {
	e, earlier := r.elections[0], r.elections[1]
	var counted []string
	if voters := r.votesFor[earlier.term]; len(voters) > 0 && earlier.at > r.haltedAt {
		counted = append(counted, fmt.Sprintf("the votes of %v in term %d, because it did not reset its counter",
			slices.Sorted(slices.Values(voters)), earlier.term))
	}
	if len(e.refused) > 0 {
		counted = append(counted, fmt.Sprintf("the replies of %v, which refused their vote",
			slices.Sorted(slices.Values(e.refused))))
	}
	counted = append(counted, "a vote twice, or it needs too few votes")
	return fmt.Sprintf("replica %d may have counted %s", number, strings.Join(counted, "; or "))
}

// ledBefore returns the last term before another one in which a replica was leader, or 0.
func (m *model) ledBefore(replica, term int) (led int) {
	for earlier, l := range m.leaders {
		if l.replica == replica && earlier < term {
			led = max(led, earlier)
		}
	}
	return led
}

// wrongCommit returns the likely cause if a leader commits too much: it committed an entry of an earlier term, it
// counted an acknowledgement of an earlier term, or its matchIndex is wrong. It returns "" if that is not known.
func (m *model) wrongCommit(s sent, commit int) string {
	acks := m.acks[ackKind{s.Term, false}]
	stored := func(voter int) bool { return voter == s.from || acks != nil && acks[voter] >= commit }
	isQuorum := m.members.from(m.replicas[s.from].applied)[0].Quorum
	if acks != nil && isQuorum(stored) {
		return fmt.Sprintf("a quorum has stored entry %d, but the entry has an earlier term. "+
			"It is committed together with the first entry of term %d (§5.4.2)", commit, s.Term)
	}
	if c := m.replicas[s.from].elections[0]; c.term == s.Term && c.lateAck > 0 {
		return fmt.Sprintf("replica %d also received an acknowledgement of term %d after it had started the election "+
			"of term %d, and probably counted it", s.from, c.lateAck, s.Term)
	}
	if acks == nil {
		return ""
	}
	var highest []string
	for follower, index := range acks {
		if follower != s.from {
			highest = append(highest, fmt.Sprintf("%d for replica %d", index, follower))
		}
	}
	cause := "matchIndex can be at most " + strings.Join(highest, ", ")
	led := m.ledBefore(s.from, s.Term)
	if old := m.acks[ackKind{led, false}]; old != nil && m.replicas[s.from].haltedAt < m.leaders[led].at() &&
		isQuorum(func(voter int) bool { return stored(voter) || old[voter] >= commit }) {
		cause += fmt.Sprintf(". Its values from term %d would make a quorum. "+
			"A new leader must reset matchIndex, and ignore replies of earlier terms", led)
	}
	return cause
}

// at returns the time of the first message of a leader. l may be nil.
func (l *leader) at() time.Duration {
	if l == nil {
		return 0
	}
	return l.event.At
}

// replaced returns the likely cause if a replica has not stored an entry, and had another one at its index.
func (r *replica) replaced(number int, entry Entry) string {
	term := 0
	for other := range r.got {
		if other.Index == entry.Index && other.Term < entry.Term {
			term = max(term, other.Term)
		}
	}
	if term == 0 {
		return ""
	}
	return fmt.Sprintf("replica %d had received an entry of term %d for this index. Either it did not replace that "+
		"entry (Figure 2, AppendEntries, step 3), or it did not persist the change", number, term)
}
