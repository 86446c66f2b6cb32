package election

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A target is the target state of a scenario: the arrival of a message that a faulty Raft would mishandle.
type target int

const (
	// A voter has restarted, and receives another candidate's request for the term of its vote.
	rivalAfterRestart target = iota
	// A replica receives a vote request for its current term, which another candidate has already won.
	requestAfterElection
	// A candidate receives a vote from one of its earlier elections.
	staleVote
	// A candidate receives a vote, and a request of a later term within raceWindow.
	laterTermAfterVote
	// A candidate has lost an election despite a vote, and receives another replica's vote in a later one.
	votesInTwoTerms
	// A voter receives a request of a new term from a candidate whose log is longer, but ends in an older term.
	longerOlderCandidate
	// A leader receives a message of a later term.
	laterTermAtLeader
)

// raceWindow is how soon a message must follow another one to count as arriving right after it.
const raceWindow = 5 * time.Millisecond

// noTerm is lower than every term, including the term 0 in which some Rafts hold their first election.
const noTerm = -1

// A voteTracker follows the elections in the messages of a run, and recognizes the target states.
type voteTracker struct {
	c *cluster.Cluster
	// lacksPreVote is set once a staged round has shown that the messages before the first election were something
	// else, such as greetings. Only the scenario's goroutine uses it.
	lacksPreVote bool

	// The observer's lock guards the fields below. The scenario reads them through holds.
	replicas    []replicaVotes
	leaders     map[int]int // by term
	reached     map[target]bool
	sawRequest  bool // a vote request was readable
	readPreVote bool // a message was recognized as a pre-vote
	sawLog      bool // the end of a candidate's log was readable
	sawAppend   bool // an AppendEntries request was readable
	sawVote     bool // a granted vote was readable
	sawPreVotes bool // a message that is not in Figure 2 came before the first vote request
}

// replicaVotes is what the messages show about one replica.
type replicaVotes struct {
	term         int           // the highest term that it has sent, or noTerm
	campaignTerm int           // the term of its latest vote request, or noTerm
	campaignAt   time.Duration // when it last sent a vote request, or 0
	granted      vote          // the latest vote that it has granted
	received     vote          // the latest vote that has reached it during the election of the vote's term
	bootedAt     time.Duration // when it last restarted, or 0
	preVoteAt    time.Duration // when it last sent a pre-vote message, or 0
	ledAt        time.Duration // when it last sent AppendEntries, or 0

	offered raftiface.EntryID // the last entry of the latest AppendEntries with entries that has reached it
	last    raftiface.EntryID // the end of its log, according to its latest acknowledgement or vote request
}

// A vote is a granted vote, as one of its two ends sees it.
type vote struct {
	term int // noTerm if there is no such vote
	peer int // the other end
	at   time.Duration
}

// trackVotes starts a tracker. A scenario calls it before the first election.
func trackVotes(c *cluster.Cluster) *voteTracker {
	t := &voteTracker{c: c, leaders: map[int]int{}, reached: map[target]bool{}}
	none := vote{term: noTerm}
	for range c.Size() {
		t.replicas = append(t.replicas, replicaVotes{term: noTerm, campaignTerm: noTerm, granted: none, received: none})
	}
	c.Observer().Subscribe(t.observe)
	return t
}

// holds evaluates a condition on the tracker's fields, after all events before the current instant.
func (t *voteTracker) holds(condition func() bool) bool {
	return rules.Ask(t.c.Observer(), func(*rules.Checker) bool { return condition() })
}

// usesPreVote reports whether the first election began with pre-votes, and its real votes could be told from them. The
// Raft need not declare the feature.
func (t *voteTracker) usesPreVote() bool {
	if t.lacksPreVote {
		return false
	}
	return t.holds(func() bool { return t.sawPreVotes && t.sawRequest && t.sawVote })
}

// campaignedWithoutPreVotes reports whether there were vote requests since a time, but no pre-vote messages at all.
func (t *voteTracker) campaignedWithoutPreVotes(since time.Duration) bool {
	sentRequest := func(r replicaVotes) bool { return r.campaignAt >= since }
	sentPreVote := func(r replicaVotes) bool { return r.preVoteAt >= since }
	return t.holds(func() bool {
		return slices.ContainsFunc(t.replicas, sentRequest) && !slices.ContainsFunc(t.replicas, sentPreVote)
	})
}

// hasReached reports whether the messages have shown a target state. If those of this Raft are not readable, it
// returns the estimate that the scenario has made from GetState.
func (t *voteTracker) hasReached(state target, estimate bool) bool {
	return t.holds(func() bool {
		if t.canRecognize(state) {
			return t.reached[state]
		}
		return estimate
	})
}

// canRecognize reports whether the kinds of messages that make up a target state have been readable.
func (t *voteTracker) canRecognize(state target) bool {
	switch state {
	case longerOlderCandidate:
		return t.sawLog
	case laterTermAtLeader:
		return t.sawAppend
	}
	return t.sawRequest && t.sawVote
}

func (t *voteTracker) observe(e trace.Event) {
	if e.Kind == trace.Delivered && !preVotes.Contains(e.Message) {
		t.recordDelivered(e)
	}

	switch {
	case e.Kind == trace.Booted:
		t.replicas[e.From].bootedAt = e.At
	case e.Kind == trace.Shown && e.Leader: // Its AppendEntries may be unreadable.
		t.leaders[e.Term] = e.From
	case e.Kind == trace.Sent:
		t.recordSent(e)
	case e.Kind == trace.Delivered && voteRequests.Contains(e.Message):
		t.recordDeliveredRequest(e)
	case e.Kind == trace.Delivered && grantsVote(e.Message):
		t.recordDeliveredVote(e)
	}
}

func (t *voteTracker) recordSent(e trace.Event) {
	sender := &t.replicas[e.From]
	if preVotes.Contains(e.Message) {
		sender.preVoteAt = e.At
		t.readPreVote = t.readPreVote || kindOf(e.Message) == raftiface.MessagePreVote
		t.sawPreVotes = t.sawPreVotes || !t.sawRequest
		return
	}

	term := e.Message.Raft.Term
	sender.term = max(sender.term, term)
	switch {
	case voteRequests.Contains(e.Message):
		t.sawRequest = true
		sender.last = e.Message.Raft.Last
		t.sawLog = t.sawLog || sender.last.Term > 0
		sender.campaignAt = e.At
		sender.campaignTerm = max(sender.campaignTerm, term)
	case grantsVote(e.Message):
		t.sawVote = true
		sender.granted = vote{term: termOfVote(e.Message), peer: e.To, at: e.At}
	case appends.Contains(e.Message):
		t.sawAppend = true
		t.leaders[term] = e.From
		sender.ledAt = e.At
	case appendReplies.Contains(e.Message) && e.Message.Raft.Yes:
		sender.last = sender.offered
	}
}

// recordDelivered records the arrival of any message of the paper.
func (t *voteTracker) recordDelivered(e trace.Event) {
	receiver := &t.replicas[e.To]
	if entries := e.Message.Raft.Entries; len(entries) > 0 {
		receiver.offered = entries[len(entries)-1]
	}

	stillLeads := t.hasWon(e.To, receiver.term) && receiver.ledAt > max(receiver.preVoteAt, receiver.bootedAt)
	if stillLeads && e.Message.Raft.Term > receiver.term {
		t.reached[laterTermAtLeader] = true
	}
}

func (t *voteTracker) recordDeliveredRequest(e trace.Event) {
	receiver := t.replicas[e.To]
	term := e.Message.Raft.Term
	if term < receiver.term {
		return // The term alone is a reason to refuse.
	}

	votedForRival := receiver.granted.term == term && receiver.granted.peer != e.From
	if votedForRival && receiver.granted.at < receiver.bootedAt {
		t.reached[rivalAfterRestart] = true
	}

	leader, hasLeader := t.leaders[term]
	if hasLeader && leader != e.From && term == receiver.term {
		t.reached[requestAfterElection] = true
	}

	last := e.Message.Raft.Last
	if term > receiver.term && last.Index > receiver.last.Index && last.Term < receiver.last.Term {
		t.reached[longerOlderCandidate] = true
	}

	justGotVote := receiver.received.term != noTerm && e.At-receiver.received.at <= raceWindow
	if justGotVote && term > receiver.term {
		t.reached[laterTermAfterVote] = true
	}
}

func (t *voteTracker) recordDeliveredVote(e trace.Event) {
	candidate := &t.replicas[e.To]
	if candidate.term > candidate.campaignTerm || t.hasWon(e.To, candidate.campaignTerm) {
		return // It is no longer a candidate.
	}

	term := termOfVote(e.Message)
	if term < candidate.campaignTerm {
		t.reached[staleVote] = true
		return
	}

	previous := candidate.received
	lostEarlier := previous.term != noTerm && previous.term < term && !t.hasWon(e.To, previous.term)
	if lostEarlier && previous.peer != e.From {
		t.reached[votesInTwoTerms] = true
	}
	candidate.received = vote{term: term, peer: e.From, at: e.At}
}

func (t *voteTracker) hasWon(replica, term int) bool {
	leader, ok := t.leaders[term]
	return ok && leader == replica
}

func grantsVote(m *trace.Message) bool {
	return kindOf(m) == raftiface.MessageRequestVoteReply && m.Raft.Yes
}

// termOfVote returns the term in which a vote counts. Some Rafts reply with the term that they had before the request.
func termOfVote(reply *trace.Message) int {
	if reply.Request != nil && reply.Request.Raft != nil {
		return reply.Request.Raft.Term
	}
	return reply.Raft.Term
}
