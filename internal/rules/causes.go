package rules

import (
	"fmt"
	"strings"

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
// accepted no such request.
func (r *replica) truncation(number int) string {
	if r.shorter.event == nil {
		return ""
	}
	if r.shorter.event.Message.Raft.Kind == raftiface.MessageInstallSnapshotReply {
		return fmt.Sprintf("at %.6fs replica %d accepted a snapshot up to index %d, and probably removed the entries "+
			"after it. It must keep them if it has the last entry of the snapshot (Figure 13, step 6)",
			r.shorter.event.At.Seconds(), number, r.shorter.entry.Index)
	}
	return fmt.Sprintf("at %.6fs replica %d accepted a request that ends at index %d, and probably removed the "+
		"entries after it. It may remove only entries that conflict with new ones (Figure 2, AppendEntries, step 3)",
		r.shorter.event.At.Seconds(), number, r.shorter.entry.Index)
}

// lateMessage returns the likely cause if a replica is leader of a term that it did not win: it
// counted late votes, or it requested no votes in this term. It returns "" if the replica was
// neither leader nor candidate before.
func (m *model) lateMessage(replica, term int) string {
	candidate, late := m.replicas[replica].elections[0].term, m.replicas[replica].elections[0].lateVote
	if candidate == term && late > 0 {
		return fmt.Sprintf("replica %d also received a vote for term %d after it had started the election of term "+
			"%d, and probably counted it", replica, late, term)
	}
	led := 0
	for earlier, l := range m.leaders {
		if l.replica == replica && earlier < term {
			led = max(led, earlier)
		}
	}
	if !m.votesRead || candidate == term || candidate == 0 && led == 0 {
		return ""
	}
	if candidate > led {
		return fmt.Sprintf("replica %d requested votes in term %d, but not in term %d. Probably the term changed "+
			"before it became leader, or a signal of the earlier election was still in a channel",
			replica, candidate, term)
	}
	return fmt.Sprintf("replica %d requested no votes in term %d. It was leader of term %d: "+
		"a goroutine of that term probably read the current term too late", replica, term, led)
}

// lateVoteOf returns a fact if a replica received a vote of an earlier election during its last one,
// and otherwise "". The replica may have counted the vote.
func (c *Checker) lateVoteOf(replica int) string {
	m := c.models[replica]
	if e := m.replicas[replica].elections[0]; e.lateVote > 0 {
		return m.lateMessage(replica, e.term)
	}
	return ""
}

// wrongCommit returns the likely cause if a leader commits too much: it counted an acknowledgement
// of an earlier term, it committed an entry of an earlier term, or its matchIndex is wrong. It
// returns "" if the leader has received no acknowledgements.
func (m *model) wrongCommit(s sent, commit int) string {
	if c := m.replicas[s.from].elections[0]; c.term == s.Term && c.lateAck > 0 {
		return fmt.Sprintf("replica %d also received an acknowledgement of term %d after it had started the election "+
			"of term %d, and probably counted it", s.from, c.lateAck, s.Term)
	}
	acks := m.acks[ackKind{s.Term, false}]
	if acks == nil {
		return ""
	}
	stored := func(voter int) bool { return voter == s.from || acks[voter] >= commit }
	if m.members.from(m.replicas[s.from].applied)[0].Quorum(stored) {
		return fmt.Sprintf("a quorum has stored entry %d, but the entry has an earlier term. "+
			"It is committed together with the first entry of term %d (§5.4.2)", commit, s.Term)
	}
	var highest []string
	for follower, index := range acks {
		if follower != s.from {
			highest = append(highest, fmt.Sprintf("%d for replica %d", index, follower))
		}
	}
	return "matchIndex can be at most " + strings.Join(highest, ", ")
}
