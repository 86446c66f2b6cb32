package rules

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An Entry identifies a log entry.
type Entry = raftiface.EntryID

// A model has the facts that the messages of a run show about the replicas. Only update and send
// change it.
type model struct {
	replicas []*replica
	shown    []State // by replica, the last one
	members  configurations
	leaders  map[int]*leader  // by term
	before   map[Entry]termOf // the term of the entry before an entry
	acks     map[ackKind][]int
	commit   int // the highest index that a quorum is known to have acknowledged
	// commitNext is 1 if the commit index of leaders is that of the first entry that is not
	// committed, and otherwise 0.
	commitNext int
	// bootstrapped is the last entry that a candidate had in a term before that term had a leader.
	bootstrapped Entry

	// heartbeat is the shortest time between two equal heartbeats to a follower, or 0.
	heartbeat time.Duration
	// slowestLeader is the longest time from an election to the first message of its leader, or 0.
	slowestLeader time.Duration

	votesRead, acksRead bool // some votes or acknowledgements could be read
	commitsShown        bool // leaders send their commit index
	elected             int  // how often a replica became leader
	// arrived has the first arrival of each request.
	arrived map[*raftiface.Message]arrival
}

// An arrival is the time at which a request arrived, and how often its receiver had saved before.
type arrival struct {
	at    time.Duration
	saves int
}

// A State is what GetState returns. The messages of a server show it, too.
type State struct {
	Term   int
	Leader bool
}

// A replica has the facts that the events show about one replica.
type replica struct {
	halted    bool
	haltedAt  time.Duration // the time of its last crash, or 0
	firstTerm int           // the term of its first message since its restart, or 0
	led       int           // the latest term in which it sent a message as leader since its start
	applied   int           // the index of the configuration that it applied last since its restart, or 0
	compacted int           // the index of its own last snapshot
	alone     bool          // it may have been the only voter, and then committed without acknowledgements

	highest      statement    // the message with the highest term
	beforeCrash  statement    // the same of its earlier instances
	votes        map[int]vote // by term
	has          statement    // the last entry that it said it has
	acknowledged statement    // the last entry that it acknowledged, which a crash does not erase
	shorter      statement    // since then, the request of the same leader that it accepted and that ends before that entry

	leaderTerm int                           // the latest term of a leader from which it received a message
	sent       map[int]*raftiface.Message    // requests of that leader, by the index of their last entry
	asked      map[ballot]*raftiface.Message // the first request for each vote
	votesFor   map[int][]int                 // by term, the voters whose votes it received
	got        map[Entry]int                 // how often it had saved when it received an entry or a command; own for its other entries
	// contacts are the times of the last two messages that it received from that leader and answered at once.
	contacts  [2]time.Duration
	beats     map[int]sent // by follower, the last message that it sent as leader
	installed Entry        // the last entry of the snapshots that it received
	received  int          // the index of the last snapshot that it received since its start

	leadership leadership
	replicated int           // the latest term in which it sent entries, a heartbeat or a snapshot
	elections  [2]election   // the last one that it started, and the one before
	preVotes   bool          // it has sent a request that is not in Figure 2
	committed  int           // a lower bound of its commit index since its start
	commitTime time.Duration // when it showed this index for the first time
	pairs      []pair        // by the other replica
}

// own stands for a number of saves for entries that a replica created as leader.
const own = -1

// A statement is that a replica reached a term, or has an entry that only leaders of later terms
// may overwrite.
type statement struct {
	term  int
	entry Entry
	event *trace.Event // nil if the replica has not made the statement
}

// A ballot is the vote for a candidate in a term.
type ballot struct{ term, candidate int }

// A vote is the vote of a replica in a term.
type vote struct {
	candidate int
	event     *trace.Event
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

// A leader is the leader of a term.
type leader struct {
	replica int
	event   *trace.Event   // its first message
	log     map[int]termOf // by index, the entries that its messages contained
}

// A termOf is the term of an entry, and the message that contained it.
type termOf struct {
	term  int
	event *trace.Event
}

// An ackKind says which acknowledgements to the leader of a term are counted: all, or only
// those of entries of that term.
type ackKind struct {
	term int
	own  bool
}

func newModel(shown []State, members raftiface.Membership) *model {
	m := &model{shown: shown, members: newConfigurations(members), leaders: map[int]*leader{}, before: map[Entry]termOf{},
		acks: map[ackKind][]int{}, arrived: map[*raftiface.Message]arrival{}}
	for range shown {
		m.replicas = append(m.replicas, newReplica(len(shown)))
	}
	return m
}

func newReplica(replicas int) *replica {
	return &replica{pairs: make([]pair, replicas), votes: map[int]vote{}, asked: map[ballot]*raftiface.Message{},
		sent: map[int]*raftiface.Message{}, votesFor: map[int][]int{}, got: map[Entry]int{}, beats: map[int]sent{}}
}

// knows reports whether a message that is sent matters to the model.
func (m *model) knows(e trace.Event) bool {
	raft := e.Message.Raft
	return raft != nil && raft.Kind != raftiface.MessageOther && !m.replicas[e.From].halted
}

// read returns a message that is sent, with the request that it answers.
func (m *model) read(e trace.Event) sent {
	s := sent{Message: e.Message.Raft, event: &e, from: e.From, to: e.To}
	r := m.replicas[e.From]
	switch {
	case e.Message.Request != nil:
		s.request = e.Message.Request.Raft
	case s.Kind == raftiface.MessageRequestVoteReply:
		s.request = r.asked[ballot{s.Term, e.To}]
	case s.Kind == raftiface.MessageAppendEntriesReply && s.Match > 0:
		s.request = m.requestUpTo(r, s.Message)
	}
	return s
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
	return &raftiface.Message{Kind: raftiface.MessageAppendEntries, Term: reply.Term, Prev: Entry{Index: reply.Match, Term: term}}
}

// update updates the model with any other event than Sent.
func (m *model) update(e trace.Event) {
	switch e.Kind {
	case trace.Shown:
		if e.Leader {
			m.elected++
		}
	case trace.Halted:
		m.halt(e.From, e.At)
	case trace.Booted:
		m.replicas[e.From].halted = false
	case trace.Wiped:
		m.replicas[e.From] = newReplica(len(m.replicas))
		m.replicas[e.From].halted = true
		for _, acks := range m.acks {
			acks[e.From] = 0
		}
	case trace.Stalled:
		m.replicas[e.From].contacts = [2]time.Duration{} // a goroutine may act on an election timeout that is over
	case trace.Compacted:
		m.replicas[e.From].compacted = e.Index
	case trace.Asked:
		m.members.ask(e)
	case trace.Refused:
		m.members.refuse()
	case trace.Configured:
		m.configure(e)
	case trace.Accepted:
		m.replicas[e.From].got[Entry{Index: e.Index, Term: e.Term}] = e.Saves
	case trace.Delivered:
		if e.Message.Raft != nil {
			m.deliver(e, e.Message.Raft)
		}
	}
}

// halt forgets what a replica had only in memory. That includes votes for itself in lost
// elections: only the candidate counts them, so it may persist them after its requests.
func (m *model) halt(number int, at time.Duration) {
	r := m.replicas[number]
	r.halted, r.haltedAt, r.beforeCrash, r.has = true, at, r.highest, r.acknowledged
	r.firstTerm, r.applied, r.led, r.committed, r.received, r.contacts = 0, 0, 0, 0, 0, [2]time.Duration{}
	r.leadership = leadership{}
	maps.DeleteFunc(r.votes, func(term int, given vote) bool {
		l := m.leaders[term]
		return given.candidate == number && (l == nil || l.replica != number)
	})
}

// deliver records what a replica learns from a message.
func (m *model) deliver(e trace.Event, raft *raftiface.Message) {
	r := m.replicas[e.To]
	_, again := m.arrived[raft]
	if replicates(raft) || raft.Kind == raftiface.MessageRequestVote {
		if raft.Term < m.shown[e.To].Term {
			r.pairs[e.From].ignored++
		} else {
			r.pairs[e.From].ignored = 0
		}
	}
	switch {
	case replicates(raft):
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
	case raft.Kind == raftiface.MessageOther && e.Message.Request == nil && m.leaders[r.leaderTerm] != nil && m.leaders[r.leaderTerm].replica == e.From:
		r.contacts = [2]time.Duration{} // the leader may have asked for an election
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

// send records what a replica says about itself.
func (m *model) send(s sent) {
	m.count(s)
	r := m.replicas[s.from]
	if b, votes := s.ballot(); votes {
		if _, voted := r.votes[b.term]; !voted || m.lost(s.from, b.term) {
			r.votes[b.term] = vote{b.candidate, s.event}
		}
	}
	switch s.Kind {
	case raftiface.MessageRequestVote:
		r.has.update(r, statement{s.Term - 1, s.Last, s.event}) // the leader of this term may overwrite it
		if s.Last.Term == s.Term && m.leaders[s.Term] == nil {
			m.bootstrapped = s.Last
		}
		if latest := r.elections[0]; s.Term > latest.term {
			r.elections = [2]election{{at: s.event.At, term: s.Term, applied: r.applied, last: s.Last.Index}, latest}
		}
	case raftiface.MessageRequestVoteReply:
		m.votesRead = true
	case raftiface.MessageAppendEntries, raftiface.MessageInstallSnapshot:
		m.lead(s)
		m.measure(s)
		m.commit = m.committable(s.from, m.committed(s.Message))
	case raftiface.MessageAppendEntriesReply:
		if s.request != nil && s.request.Term == s.Term && s.Term == r.leaderTerm && m.arrived[s.request].at == s.event.At {
			r.contacts = [2]time.Duration{r.contacts[1], s.event.At}
		}
		if s.accepts() {
			c := statement{s.request.Term, lastOf(s.request), s.event}
			r.shorten(c)
			if len(s.request.Entries) > 0 {
				r.has.update(r, c)
				r.acknowledged.update(r, c)
			}
			m.acknowledge(s.from, s.request)
		}
	case raftiface.MessageInstallSnapshotReply:
		if s.request != nil && s.Term <= s.request.Term {
			r.shorten(statement{s.request.Term, s.request.Last, s.event})
			m.acknowledge(s.from, s.request)
		}
	}
	if r.firstTerm == 0 {
		r.firstTerm = s.Term
	}
	if s.Term > r.highest.term {
		r.highest = statement{term: s.Term, event: s.event}
	}
}

// measure measures the time since the last message to a follower, if both are the same heartbeat.
func (m *model) measure(s sent) {
	beats := m.replicas[s.from].beats
	last := beats[s.to]
	beats[s.to] = s
	if last.event != nil && last.event.At < s.event.At && len(last.Entries)+len(s.Entries) == 0 && last.Kind == s.Kind &&
		last.Term == s.Term && last.Prev == s.Prev && last.Commit == s.Commit {
		if d := s.event.At - last.event.At; m.heartbeat == 0 || d < m.heartbeat {
			m.heartbeat = d
		}
	}
}

// Heartbeat returns the shortest time between two equal heartbeats to a follower, or 0 if it is not known.
func (c *Checker) Heartbeat() time.Duration { return c.models[0].heartbeat }

// shorten records a request that a replica accepted, if it ends before the last acknowledged entry. The log
// may end there since then. The requests that follow have the same end, so the first of them counts. Events of one
// instant have no order. Then a snapshot counts, not a heartbeat.
func (r *replica) shorten(c statement) {
	switch same := r.shorter.event != nil && r.shorter.entry == c.entry; {
	case c.term != r.acknowledged.term || c.entry.Index >= r.acknowledged.entry.Index:
		r.shorter = statement{}
	case !same || r.shorter.event.At == c.event.At && c.event.Message.Raft.Kind == raftiface.MessageInstallSnapshotReply:
		r.shorter = c
	}
}

// ballot returns the vote that a message contains: of a candidate for itself, or of a voter.
func (s sent) ballot() (b ballot, votes bool) {
	switch {
	case s.Kind == raftiface.MessageRequestVote:
		return ballot{s.Term, s.from}, true
	case s.votes():
		return ballot{s.request.Term, s.to}, true
	}
	return b, false
}

// lost reports whether a replica voted in a term for a candidate that it knows has lost. Then
// it may forget the vote, because the term has its leader.
func (m *model) lost(replica, term int) bool {
	r, l := m.replicas[replica], m.leaders[term]
	return l != nil && r.leaderTerm == term && r.votes[term].candidate != l.replica
}

// lead records the log of a leader. Heartbeats do not count, because in some implementations
// their previous entry has no meaning. A leader may persist its entries while it sends them
// (thesis, §10.2.1), so a crash can erase them.
func (m *model) lead(s sent) {
	l := m.leaders[s.Term]
	if l == nil && s.Kind == raftiface.MessageAppendEntries {
		l = &leader{s.from, s.event, map[int]termOf{}}
		m.leaders[s.Term] = l
		if c := m.replicas[s.from].elections[0]; c.term == s.Term && len(s.Entries) == 0 && s.Commit == c.last+1 && !m.replicas[s.from].alone {
			m.commitNext = 1 // a new leader has not committed entries of its term
		}
	}
	if s.Kind == raftiface.MessageAppendEntries && len(s.Entries) == 0 {
		return
	}
	r, prev := m.replicas[s.from], s.Prev
	for _, entry := range s.Entries {
		if _, known := r.got[entry]; !known {
			r.got[entry] = own
		}
		if _, known := m.before[entry]; !known && prev.Term > 0 {
			m.before[entry] = termOf{prev.Term, s.event}
		}
		prev = entry
	}
	r.has.update(r, statement{s.Term, lastOf(s.Message), s.event})
	if l == nil || l.replica != s.from {
		return
	}
	for _, entry := range placed(s.Message) {
		if _, known := l.log[entry.Index]; !known && entry.Term > 0 && entry.Term <= s.Term {
			l.log[entry.Index] = termOf{entry.Term, s.event}
		}
	}
}

// update replaces the last entry that a replica has. An earlier entry of the same leader does
// not replace a later one, because messages may be sent late.
func (c *statement) update(r *replica, latest statement) {
	if r.leaderTerm > c.term || !isAfter(c.entry, latest.entry) {
		*c = latest
	}
}

// acknowledge records that a replica accepted a request of a leader.
func (m *model) acknowledge(from int, request *raftiface.Message) {
	m.acksRead = true
	last := lastOf(request)
	kinds := []ackKind{{request.Term, false}, {request.Term, true}}
	if last.Term != request.Term {
		kinds = kinds[:1]
	}
	for _, kind := range kinds {
		acks := m.acks[kind]
		if acks == nil {
			acks = make([]int, len(m.replicas))
			m.acks[kind] = acks
		}
		acks[from] = max(acks[from], last.Index)
		if l := m.leaders[kind.term]; l != nil {
			acks[l.replica] = math.MaxInt // a leader has its own entries
		}
	}
}

// committable returns the highest index that may be committed, if a leader says that commit
// is. What is said before the first acknowledgement was committed before the run.
func (m *model) committable(from, commit int) int {
	r := m.replicas[from]
	if commit > m.commit && m.acksRead && !r.alone {
		commit = min(m.reached(from, r.applied), commit)
	}
	return max(m.commit, commit)
}

// lacks reports whether a log that ends with last does not contain an entry that the replica
// had in a term before another one, and must still have.
func (r *replica) lacks(term int, last Entry) bool {
	return r.has.event != nil && r.has.term < term && r.leaderTerm <= r.has.term && isAfter(r.has.entry, last)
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

// isAfter reports whether a log that ends with a is more up-to-date than one that ends with b
// (§5.4.1).
func isAfter(a, b Entry) bool { return a.Term > b.Term || a.Term == b.Term && a.Index > b.Index }

// lastOf returns the last entry that a follower has if it accepts a request.
func lastOf(request *raftiface.Message) Entry {
	switch {
	case request.Kind == raftiface.MessageInstallSnapshot:
		return request.Last
	case len(request.Entries) > 0:
		return request.Entries[len(request.Entries)-1]
	}
	return request.Prev
}

// placed returns the entries whose place in the leader's log a message shows.
func placed(m *raftiface.Message) []Entry {
	switch {
	case m.Kind == raftiface.MessageInstallSnapshot:
		return []Entry{m.Last}
	case m.Kind != raftiface.MessageAppendEntries || len(m.Entries) == 0:
		return nil
	}
	return append([]Entry{m.Prev}, m.Entries...)
}

// committed returns the index up to which a leader says that entries are committed.
func (m *model) committed(of *raftiface.Message) int {
	return max(of.Commit-m.commitNext, of.Last.Index)
}

// replicates reports whether a message contains entries or a snapshot. Only leaders send AppendEntries, but a
// follower may send its snapshot on behalf of the leader.
func replicates(m *raftiface.Message) bool {
	return m.Kind == raftiface.MessageAppendEntries || m.Kind == raftiface.MessageInstallSnapshot
}
