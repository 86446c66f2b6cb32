package rules

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An inbox has what a replica has received. Its messages must be based on that.
type inbox struct {
	leaderTerm int                           // the latest term of a leader from which it received a message
	sent       map[int]*raftiface.Message    // requests of that leader, by the index of their last entry
	asked      map[ballot]*raftiface.Message // the first request for each vote
	votesFor   map[int][]int                 // by term, the voters whose votes it received
	installed  Entry                         // the last entry of the snapshots that it received
	received   int                           // the index of the last snapshot that it received since its start
	// got says how often it had saved when it received an entry or a command. It is own for its other entries.
	got map[Entry]int
	// contacts are the times of the last two messages that it received from that leader and answered at once.
	contacts [2]time.Duration
	// oldRequest and validRequest are the times of the last requests of a leader with an older term, and with another.
	oldRequest, validRequest time.Duration
	// requestTerm is the highest term of the requests that it has received since its start.
	requestTerm int
	// summoned is the latest term whose leader may have asked the replica to start an election. The replica may ask for
	// pre-votes first, and answer that leader meanwhile.
	summoned int
	// later is the first reply with a later term than its own, since it last had the term of such a reply.
	later struct {
		term int
		at   time.Duration
	}
}

// own stands for a number of saves for entries that a replica created as leader.
const own = -1

// deliver records what a replica learns from a message.
func (m *model) deliver(e trace.Event, raft *raftiface.Message) {
	r := m.replicas[e.To]
	_, again := m.arrived[raft]
	if replicates(raft) || raft.Kind == raftiface.MessageRequestVote {
		r.requestTerm = max(r.requestTerm, raft.Term)
		if raft.Term < m.shown[e.To].Term {
			r.pairs[e.From].ignored++
		} else {
			r.pairs[e.From].ignored = 0
		}
	}
	isReply := e.Message.Request != nil && raft.Kind != raftiface.MessageOther
	if own := m.shown[e.To].Term; isReply && raft.Term > own && r.later.term <= own {
		r.later.term, r.later.at = raft.Term, e.At
	}
	if s := m.read(e); s.acceptsEntries() || raft.Kind == raftiface.MessageInstallSnapshotReply && s.request != nil {
		acked, got := &m.replicas[e.From].pairs[e.To].acked, Entry{Index: lastOf(s.request).Index, Term: s.request.Term}
		if isAfter(got, *acked) {
			*acked = got
		}
	}
	switch {
	case replicates(raft):
		if raft.Term < m.shown[e.To].Term {
			r.oldRequest = e.At
		} else {
			r.validRequest = e.At
		}
		r.receive(raft, e.Saves, m.shown[e.To].Term)
	case raft.Kind == raftiface.MessageRequestVote:
		if b := (ballot{raft.Term, e.From}); r.asked[b] == nil {
			r.asked[b] = raft
		}
	case raft.Kind == raftiface.MessageRequestVoteReply:
		term := raft.Term
		if request := e.Message.Request; request != nil && request.Raft != nil {
			term = request.Raft.Term
		}
		r.countVote(e.From, term, raft.Yes)
		return
	case raft.Kind == raftiface.MessageAppendEntriesReply && raft.Yes && raft.Term < r.elections[0].term:
		r.elections[0].lateAck = raft.Term
		return
	case raft.Kind == raftiface.MessageOther && e.Message.Request == nil && m.leaders[r.leaderTerm] != nil &&
		m.leaders[r.leaderTerm].replica == e.From:
		r.summoned = r.leaderTerm
		return
	default:
		return
	}
	if !again {
		m.arrived[raft] = arrival{e.At, e.Saves}
	}
}

// countVote records the reply of a voter.
func (r *replica) countVote(voter, term int, granted bool) {
	e := &r.elections[0]
	switch {
	case granted:
		if term < e.term {
			e.lateVote = term
		}
		if !slices.Contains(r.votesFor[term], voter) {
			r.votesFor[term] = append(r.votesFor[term], voter)
		}
	case term >= e.term && !slices.Contains(r.votesFor[e.term], voter) && !slices.Contains(e.refused, voter):
		e.refused = append(e.refused, voter)
	}
}

// receive records a message of a leader. saves is how often the replica had saved before, and term its present one.
func (r *replica) receive(raft *raftiface.Message, saves, term int) {
	if raft.Term > r.leaderTerm {
		r.leaderTerm, r.contacts = raft.Term, [2]time.Duration{}
		clear(r.sent)
	}
	if raft.Term == r.leaderTerm {
		r.sent[lastOf(raft).Index] = raft
	}
	for _, entry := range raft.Entries {
		if _, again := r.got[entry]; !again {
			r.got[entry] = saves
		}
	}
	if raft.Kind != raftiface.MessageInstallSnapshot {
		return
	}
	if raft.Last.Index > r.installed.Index {
		r.installed = raft.Last
	}
	if raft.Term >= term {
		r.received = raft.Last.Index
	}
}

// requestUpTo returns the request that a datagram answers which acknowledges entries up to an
// index: the last request that ended there, or a request that says the same.
func (m *model) requestUpTo(r *replica, reply *raftiface.Message) *raftiface.Message {
	if request := r.sent[reply.Match]; request != nil && reply.Term == r.leaderTerm {
		return request
	}
	term := reply.Term
	if l := m.leaders[term]; l != nil && l.log[reply.Match].term > 0 {
		term = l.log[reply.Match].term
	}
	return &raftiface.Message{
		Kind: raftiface.MessageAppendEntries, Term: reply.Term, Prev: Entry{Index: reply.Match, Term: term},
	}
}

// mayHave reports whether a replica's log may contain an entry. Entries of terms without a
// leader were there when the run began, such as the first configuration.
func (m *model) mayHave(replica int, entry Entry) bool {
	r := m.replicas[replica]
	_, got := r.got[entry]
	initial := m.leaders[entry.Term] == nil || entry.Term == m.bootstrapped.Term && entry.Index <= m.bootstrapped.Index
	return entry.Index <= 0 || initial || got || entry.Index <= r.installed.Index || m.mayHaveLed(entry.Term, replica)
}

// mayHaveLed reports whether a replica may have been leader of a term. A leader that was the only voter
// requested no votes.
func (m *model) mayHaveLed(term, number int) bool {
	l := m.leaders[term]
	given, voted := m.replicas[number].votes[term]
	return l != nil && l.replica == number || voted && given.candidate == number
}
