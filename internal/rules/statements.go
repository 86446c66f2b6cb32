package rules

import (
	"math"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// statements are what a replica has said in its messages. Its later messages must not contradict them.
type statements struct {
	firstTerm    int          // the term of its first message since its restart, or 0
	highest      statement    // the message with the highest term
	durable      statement    // the same without vote requests, which a candidate may send before it saves
	beforeCrash  statement    // durable at its last crash
	votes        map[int]vote // by term
	has          statement    // the last entry that it said it has
	acknowledged statement    // the last entry that it acknowledged, which a crash does not erase
	// shorter is a request that it accepted since then, which is from the same leader and ends before that entry.
	shorter statement
	obeyed  statement // the last reply that accepted a request of an earlier term, with that term
}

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

// hasVotedSince reports whether a replica has sent a vote at a time or later.
func (s *statements) hasVotedSince(since time.Duration) bool {
	for _, given := range s.votes {
		if given.event.At >= since {
			return true
		}
	}
	return false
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
		// The leader of this term may overwrite the entry.
		r.has.update(r, statement{term: s.Term - 1, entry: s.Last, event: s.event})
		if s.Last.Term == s.Term && m.leaders[s.Term] == nil {
			m.bootstrapped = s.Last
		}
		if latest := r.elections[0]; s.Term > latest.term {
			applied := m.appliedBy(s.from, s.Last)
			r.elections = [2]election{{at: s.event.At, term: s.Term, applied: applied, last: s.Last.Index}, latest}
		}
	case raftiface.MessageRequestVoteReply:
		m.votesRead = true
	case raftiface.MessageAppendEntries, raftiface.MessageInstallSnapshot:
		m.lead(s)
		m.measure(s)
		m.commit = m.committable(s.from, m.committed(s.Message))
		m.commitConfigurations(s)
	case raftiface.MessageAppendEntriesReply:
		if s.request != nil && s.request.Term == s.Term && s.Term == r.leaderTerm &&
			m.arrived[s.request].at == s.event.At {
			r.contacts = [2]time.Duration{r.contacts[1], s.event.At}
		}
		if s.Yes && s.request != nil && s.request.Term < r.leaderTerm {
			r.obeyed = statement{term: s.request.Term, event: s.event}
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
			r.shorten(statement{term: s.request.Term, entry: s.request.Last, event: s.event})
			m.acknowledge(s.from, s.request)
		}
	}
	if r.firstTerm == 0 {
		r.firstTerm = s.Term
	}
	if s.Term > r.highest.term {
		r.highest = statement{term: s.Term, event: s.event}
	}
	if s.Term > r.durable.term && s.Kind != raftiface.MessageRequestVote {
		r.durable = statement{term: s.Term, event: s.event}
	}
}

// shorten records a request that a replica accepted, if it ends before the last acknowledged entry. The log
// may end there since then. The requests that follow have the same end, so the first of them counts. Events of one
// instant have no order. Then a snapshot counts, not a heartbeat.
func (r *replica) shorten(c statement) {
	switch same := r.shorter.event != nil && r.shorter.entry == c.entry; {
	case c.term != r.acknowledged.term || c.entry.Index >= r.acknowledged.entry.Index:
		r.shorter = statement{}
	case !same ||
		r.shorter.event.At == c.event.At && c.event.Message.Raft.Kind == raftiface.MessageInstallSnapshotReply:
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
	m.hadTwoLeaders = m.hadTwoLeaders || l != nil && l.replica != s.from && s.Kind == raftiface.MessageAppendEntries
	if l == nil && s.Kind == raftiface.MessageAppendEntries {
		l = &leader{s.from, s.event, map[int]termOf{}}
		m.leaders[s.Term] = l
		c := m.replicas[s.from].elections[0]
		if c.term == s.Term && len(s.Entries) == 0 && s.Commit == c.last+1 && !m.replicas[s.from].alone {
			m.commitNext = 1 // a new leader has not committed entries of its term
		}
	}
	if s.Kind == raftiface.MessageAppendEntries && len(s.Entries) == 0 {
		return
	}
	m.checkPlaces(s)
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
	r.has.update(r, statement{term: s.Term, entry: lastOf(s.Message), event: s.event})
	if l == nil || l.replica != s.from {
		return
	}
	for _, entry := range placed(s.Message) {
		if _, known := l.log[entry.Index]; !known && entry.Term > 0 && entry.Term <= s.Term {
			l.log[entry.Index] = termOf{entry.Term, s.event}
		}
	}
}

// checkPlaces compares the place of the first entry in a request with the index that the entry has itself. Some Rafts
// count in another way there. So a request is only misplaced if an earlier one had this entry in its place.
func (m *model) checkPlaces(s sent) {
	switch own := s.event.Message.FirstIndex; {
	case own <= 0 || len(s.Entries) == 0:
	case own == s.Entries[0].Index:
		for _, e := range s.Entries {
			m.wellPlaced[e.Term] = max(m.wellPlaced[e.Term], e.Index)
		}
	case own <= m.wellPlaced[s.Entries[0].Term]:
		m.misplaced = s.event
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
		commit = min(m.reached(from, m.appliedAt(from, commit)), commit)
	}
	return max(m.commit, commit)
}

// lacks reports whether a log that ends with last does not contain an entry that the replica
// had in a term before another one, and must still have.
func (r *replica) lacks(term int, last Entry) bool {
	return r.has.event != nil && r.has.term < term && r.leaderTerm <= r.has.term && isAfter(r.has.entry, last)
}
