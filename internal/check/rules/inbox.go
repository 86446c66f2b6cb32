package rules

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/fields"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An inbox records the messages delivered to a replica. It is an upper bound on what the replica can know, because the
// replica may have rejected a message or crashed before handling it.
type inbox struct {
	leaderTerm     int                           // the latest term whose leader has reached the replica
	leaderRequests map[int]*raftiface.Message    // the requests of that leader, by the index of their last entry
	contacts       leaderContacts                // with that leader
	voteRequests   map[Ballot]*raftiface.Message // the first request for each vote
	candidateLogs  map[Ballot]Entry              // the most up-to-date log in any request for each vote
	votesFor       map[int][]int                 // by term, the voters whose votes have arrived
	installed      Entry                         // the last entry of the longest snapshot ever received

	// receivedSnapshot is the index of the last snapshot that reached the current instance without a stale term.
	receivedSnapshot int

	// savesAtReceipt has the latest save that the replica had begun when it first received each entry, from a leader or
	// through Start. The value is createdLocally for other entries that it has sent, such as no-op entries.
	savesAtReceipt map[Entry]int

	staleRequestAt time.Duration // when the last request from a leader with a stale term arrived
	validRequestAt time.Duration // when the last request from any other leader arrived
	requestTerm    int           // the highest term of a request to the current instance

	// transferTerm is the latest term whose leader may have sent TimeoutNow. The replica may ask for pre-votes before
	// it starts the election, and keep answering that leader meanwhile.
	transferTerm int
	// higherTermReply is the first reply with a higher term than the replica's. It is replaced only after the replica
	// has adopted that term.
	higherTermReply struct {
		term int
		at   time.Duration
	}
}

// leaderContacts has the times of the last two requests from its leader that a follower answered in the instant of
// their arrival, and that must restart its election timer. A time is 0 if there is no such request.
type leaderContacts struct {
	previous time.Duration
	last     time.Duration
	// heartbeatWasOverdue means that the last request only counts because the leader's dedicated heartbeat was late.
	heartbeatWasOverdue bool
}

// createdLocally is lower than every save count, so an entry with this value always counts as persisted.
const createdLocally = -1

// recordDelivered records what a replica learns from a message.
func (m *model) recordDelivered(e trace.Event, raft *raftiface.Message) {
	r := m.replicas[e.To]
	currentTerm := m.shown[e.To].Term
	isReply := e.Message.Request != nil
	hasHigherTerm := fields.IsInPaper(raft.Kind) && raft.Term > currentTerm
	if isReply && hasHigherTerm && r.higherTermReply.term <= currentTerm {
		r.higherTermReply.term = raft.Term
		r.higherTermReply.at = e.At
	}

	m.recordDeliveredAck(m.withRequest(e))

	switch raft.Kind {
	case raftiface.MessageRequestVote, raftiface.MessageAppendEntries, raftiface.MessageInstallSnapshot:
		m.recordDeliveredRequest(e, raft)
	case raftiface.MessageRequestVoteReply:
		term := raft.Term
		if isReply && e.Message.Request.Raft != nil {
			term = e.Message.Request.Raft.Term
		}
		r.countVote(e.From, term, raft.Yes)
	case raftiface.MessageAppendEntriesReply:
		m.recordHeartbeatReply(m.withRequest(e))
		if raft.Yes && raft.Term < r.LastElection.Term {
			r.LastElection.lateAck = raft.Term
		}
	case raftiface.MessagePreVote:
		r.receivePreVote(e.From, raft)
	case raftiface.MessagePreVoteReply:
		r.preVoteAnswers[e.From] = PreVoteAnswer{At: e.At, Granted: raft.Yes}
	case raftiface.MessageOther:
		// Any request from the leader that is not in Figure 2 may be a TimeoutNow.
		if l := m.leaders[r.leaderTerm]; !isReply && l != nil && l.Replica == e.From {
			r.transferTerm = r.leaderTerm
		}
	}
}

// recordDeliveredAck records that an acknowledgement has reached the leader. It ignores other messages.
func (m *model) recordDeliveredAck(s sentMessage) {
	answersSnapshot := s.Kind == raftiface.MessageInstallSnapshotReply && s.request != nil
	if s.acceptsEntries() || answersSnapshot {
		peer := &m.replicas[s.from].Peers[s.to]
		peer.Acked = newerOf(peer.Acked, Entry{Index: LastOf(s.request).Index, Term: s.request.Term})
	}
}

// recordDeliveredRequest records the arrival of RequestVote, AppendEntries or InstallSnapshot.
func (m *model) recordDeliveredRequest(e trace.Event, request *raftiface.Message) {
	if _, isDuplicate := m.arrivals[request]; !isDuplicate {
		hasNewEntry := len(request.Entries) > 0 && !m.mayHave(e.To, LastOf(request))
		m.arrivals[request] = arrival{at: e.At, saves: e.Saves, hasNewEntry: hasNewEntry}
	}

	r := m.replicas[e.To]
	r.requestTerm = max(r.requestTerm, request.Term)
	isStale := request.Term < m.shown[e.To].Term
	if isStale {
		r.Peers[e.From].Ignored++
	} else {
		r.Peers[e.From].Ignored = 0
	}

	if request.Kind == raftiface.MessageRequestVote {
		b := Ballot{Term: request.Term, Candidate: e.From}
		if r.voteRequests[b] == nil {
			r.voteRequests[b] = request
		}
		if best, ok := r.candidateLogs[b]; !ok || IsMoreUpToDate(request.Last, best) {
			r.candidateLogs[b] = request.Last
		}
		return
	}

	if isStale {
		r.staleRequestAt = e.At
	} else {
		r.validRequestAt = e.At
	}
	r.receive(request, e.Saves, m.shown[e.To].Term)
}

// countVote records the reply of a voter.
func (r *replica) countVote(voter, term int, granted bool) {
	e := &r.LastElection
	switch {
	case granted:
		if term < e.Term {
			e.lateVote = term
		}
		if !slices.Contains(r.votesFor[term], voter) {
			r.votesFor[term] = append(r.votesFor[term], voter)
		} else if term == e.Term && !slices.Contains(e.repeaters, voter) {
			e.repeaters = append(e.repeaters, voter)
		}
	case term >= e.Term && !slices.Contains(r.votesFor[e.Term], voter) && !slices.Contains(e.Refused, voter):
		e.Refused = append(e.Refused, voter)
	}
}

// receive records AppendEntries or InstallSnapshot. saves and term are the receiver's latest save and current term.
func (r *replica) receive(raft *raftiface.Message, saves, term int) {
	if raft.Term > r.leaderTerm {
		r.leaderTerm = raft.Term
		r.contacts = leaderContacts{}
		clear(r.leaderRequests)
	}
	if raft.Term == r.leaderTerm {
		r.leaderRequests[LastOf(raft).Index] = raft
	}

	for _, entry := range raft.Entries {
		if _, again := r.savesAtReceipt[entry]; !again {
			r.savesAtReceipt[entry] = saves
		}
	}
	if raft.Kind != raftiface.MessageInstallSnapshot {
		return
	}
	if raft.Last.Index > r.installed.Index {
		r.installed = raft.Last
	}
	if raft.Term >= term {
		r.receivedSnapshot = raft.Last.Index
	}
}

// requestUpTo infers the request behind an acknowledgement that was sent as a datagram and has only a match index. It
// returns the last request that ended at that index, or else builds an equivalent one without entries.
func (m *model) requestUpTo(r *replica, reply *raftiface.Message) *raftiface.Message {
	if request := r.leaderRequests[reply.Match]; request != nil && reply.Term == r.leaderTerm {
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
	_, got := r.savesAtReceipt[entry]
	initial := m.leaders[entry.Term] == nil || entry.Term == m.bootstrapped.Term && entry.Index <= m.bootstrapped.Index
	return entry.Index <= 0 || initial || got || entry.Index <= r.installed.Index || m.mayHaveLed(entry.Term, replica)
}

// mayHaveLed reports whether a replica may have been leader of a term. A leader that was the only voter
// requested no votes.
func (m *model) mayHaveLed(term, number int) bool {
	l := m.leaders[term]
	given, voted := m.replicas[number].votes[term]
	return l != nil && l.Replica == number || voted && given.candidate == number
}
