// Package rules checks a run from its events. It has all properties that raftcheck checks, and finds the likely cause of
// a failure.
//
// An [Observer] receives the events while the run goes on, and keeps the first [Failure]. Two parts find it:
//   - safety.go and commands.go check what replicas return and apply.
//   - rules.go finds the first message that no correct Raft sends. If a run ends with two leaders or a lost entry, the
//     message that caused it was often sent seconds before. Package internal/fields reads messages in the terms
//     of the paper's Figure 2.
//     Each message is compared with a model of the replicas (model.go, members.go), which follows from the earlier
//     messages: their votes, what they acknowledged, and what they received.
//
// The simulator asks the same model for facts. There heartbeats.go finds silent leaders, and obstacles.go why a cluster makes
// no progress.
// properties.go lists all properties.
//
// # What the rules for messages assume
//
// A replica sends a message when it leaves the replica. The messages of the instant of a
// crash are lost, and do not count. The content was true at some time before: a goroutine
// may send it late. So the order of messages of one replica follows from their terms. Times
// are only compared between an earlier message and the request that a reply answers, and with the time
// between two heartbeats.
//
// A later leader may have overwritten what a replica acknowledged. Then the replica is not
// bound to it. A pre-vote has no such effect.
//
// The model does not know what the saved bytes mean. But if a replica has not saved anything
// since it received an entry or a request for its vote, it cannot have persisted them.
//
// If some messages cannot be read, only those rules are checked that compare two messages.
// The others could fail because of a message that was not read. [Checker.Off] lists the rules that missed something.
package rules

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A rule is a property of messages. check reads the model and returns a message that breaks
// the rule, or nil.
type rule struct {
	property Property
	// needsAll means that a message may seem to break the rule because another message
	// could not be read.
	needsAll bool
	check    func(m *model, s sent) *InvalidMessage
	// reads has the parts of messages without which check misses bugs.
	reads parts
}

// rules are in the order in which a message is checked. The first rule that it breaks names the bug, so a
// rule comes before those that are broken as a consequence.
var rules = []rule{
	{TermMonotonicity, false, checkTerm, allMessages},
	{AcknowledgedEntries, true, checkAcknowledged, voteRequests | appending | snapshotRequests},
	{ElectionTimeout, true, checkTimeout, voteRequests | appending},
	{ElectionRestriction, true, checkRestriction, voting | appending},
	{OneVote, false, checkOneVote, voting},
	{ElectionSafety, false, checkOneLeader, appendRequests},
	{ElectionQuorum, true, checkElectionQuorum, voting | appendRequests},
	{LeaderAppendOnly, false, checkAppendOnly, appendRequests | snapshotRequests},
	{LogMatching, false, checkLogMatching, appendRequests},
	{ConsistencyCheck, true, checkConsistency, appending},
	{PersistBeforeReply, true, checkPersisted, voting | appending | commitIndexes},
	{CommitQuorum, true, checkCommitQuorum, appending | installing | commitIndexes},
}

// Rules returns the properties for which messages are checked.
func Rules() (all []Property) {
	for _, r := range rules {
		all = append(all, r.property)
	}
	return all
}

// IsRule reports whether messages are checked for a property.
func IsRule(p Property) bool { return slices.Contains(Rules(), p) }

// An InvalidMessage is a message that no correct Raft sends.
type InvalidMessage struct {
	// Event is the event that the message was sent.
	Event trace.Event
	Rule  Property
	// Facts begin with what contradicts the message. The others are about the cause.
	Facts []string
	// Against are the events that contradict it, in order of time.
	Against []trace.Event
}

// Breaks returns the rule and its explanation.
func (m *InvalidMessage) Breaks() string { return fmt.Sprintf("%s: %s", m.Rule, m.Rule.Claim()) }

// A Config describes a run.
type Config struct {
	Replicas int
	Members  raftiface.Membership // at the start
	// Ignored are the rules whose violation does not make a message invalid.
	Ignored []Property
	// Watch, if not nil, receives each event of the trace at once.
	Watch func(trace.Event)

	// Groups has the servers of each cluster, if the Raft is part of a service. The servers also send other messages,
	// and do not show what their replicas return and apply.
	Groups [][]int
	// Clients is the number of nodes of the network after the servers.
	Clients int
	// Compacts means that servers take snapshots, which no event shows. Then any entry may be in a snapshot.
	Compacts bool
}

// A Checker checks the events of a run, and knows what they show about the replicas.
type Checker struct {
	// First is the first invalid message, or nil.
	First *InvalidMessage
	// Read is how many of the Sent messages could be read.
	Read, Sent int
	// Unread describes the kinds of messages and the fields that could not be read. See also [Checker.Off].
	Unread []string

	// Tolerated is the first message that breaks an ignored rule, or nil.
	Tolerated *InvalidMessage

	// Violation is the first violation of a property of what replicas return and apply, or nil.
	Violation *Violation

	config Config
	shown  []State       // by replica, the last one
	spoke  time.Duration // when the first message was sent
	safety *safety       // nil for a service
	models []*model      // by replica, that of its cluster

	reading reading
}

func newChecker(config Config) *Checker {
	c := &Checker{config: config, shown: make([]State, config.Replicas)}
	c.reading.guesses = map[raftiface.MessageKind][]string{}
	if config.Groups == nil {
		c.safety = newSafety(config.Replicas)
		c.models = slices.Repeat([]*model{newModel(c.shown, config.Members)}, config.Replicas)
		return c
	}
	for _, group := range config.Groups {
		m := newModel(c.shown, raftiface.Membership{Voters: group})
		for _, replica := range group {
			c.models = append(c.models, m)
			if config.Compacts {
				m.replicas[replica].compacted = math.MaxInt
			}
		}
	}
	return c
}

// areTogether reports whether two replicas belong to the same cluster.
func (c *Checker) areTogether(a, b int) bool { return c.models[a] == c.models[b] }

// checkNow checks what a replica returns or applies. It must be called at once, with all events in the order in which
// they happen. If the event is the first violation of the run, checkNow returns it, and otherwise nil.
func (c *Checker) checkNow(e trace.Event) *Violation {
	if e.Kind == trace.Shown {
		c.shown[e.From] = State{e.Term, e.Leader}
	}
	if c.safety == nil || c.Violation != nil {
		return nil
	}
	c.safety.add(e)
	c.Violation = c.safety.first
	return c.Violation
}

// FirstMessage returns the time of the first message, which is a request for votes, or 0.
func (c *Checker) FirstMessage() time.Duration { return c.spoke }

// StateOf returns the last state that a replica has shown. Servers show it only in their messages.
func (c *Checker) StateOf(replica int) State {
	if c.safety != nil {
		return c.shown[replica]
	}
	r := c.models[replica].replicas[replica]
	return State{r.highest.term, r.led > 0 && r.led == r.highest.term}
}

// Led returns the latest term in which a replica sent a message as leader since its start, or 0.
func (c *Checker) Led(replica int) (term int) { return c.models[replica].replicas[replica].led }

// Check checks the next event of a trace. If it is the first invalid message of the run,
// Check returns it, and otherwise nil.
func (c *Checker) Check(e trace.Event) *InvalidMessage {
	if e.Kind == trace.Sent {
		c.count(e.Message)
		if c.Sent == 1 {
			c.spoke = e.At
		}
	}
	if c.First != nil {
		return nil
	}
	if e.From < 0 {
		return nil
	}
	m := c.models[e.From]
	if e.Kind != trace.Sent {
		m.update(e)
		return nil
	}
	sender := m.replicas[e.From]
	sender.pairs[e.To].ignored = 0 // any message is an answer
	if m.knows(e) && !c.reading.doubts(e.Message) {
		s := m.read(e)
		c.First = c.check(m, s)
		m.send(s)
	} else if raft := e.Message.Raft; raft != nil && raft.Kind == raftiface.MessageOther && e.Message.Request == nil {
		sender.preVotes = true
	}
	return c.First
}

func (c *Checker) check(m *model, s sent) *InvalidMessage {
	for _, r := range rules {
		ignored := slices.Contains(c.config.Ignored, r.property)
		if r.needsAll && c.Read < c.Sent || ignored && c.Tolerated != nil {
			continue
		}
		invalid := r.check(m, s)
		if invalid == nil {
			continue
		}
		invalid.Rule = r.property
		if place := s.event.Message.Place; place != "" {
			invalid.Facts = append(invalid.Facts, "the message was sent by "+place)
		}
		invalid.because(c.reading.describeGuesses(r.reads))
		if !ignored {
			return invalid
		}
		c.Tolerated = invalid
	}
	return nil
}

// A sent message is checked when it leaves its sender.
type sent struct {
	*raftiface.Message
	event    *trace.Event
	from, to int
	// request is the request that a reply answers. It is nil if that is not known.
	request *raftiface.Message
}

// accepts reports whether the message is a reply that grants a vote or accepts entries, in
// the term of the request.
func (s sent) accepts() bool { return s.Yes && s.request != nil && s.Term <= s.request.Term }

// votes reports whether the message gives a vote.
func (s sent) votes() bool { return s.Kind == raftiface.MessageRequestVoteReply && s.accepts() }

// acceptsEntries reports whether a follower accepts entries or a heartbeat.
func (s sent) acceptsEntries() bool {
	return s.Kind == raftiface.MessageAppendEntriesReply && s.accepts()
}

// invalid returns the message with the reason why it is invalid. against may be nil.
func (s sent) invalid(against *trace.Event, fact string, args ...any) *InvalidMessage {
	m := &InvalidMessage{Event: *s.event, Facts: []string{fmt.Sprintf(fact, args...)}}
	if against != nil {
		m.Against = append(m.Against, *against)
	}
	return m
}

// checkTerm checks that a replica does not act in a term that is over for it.
func checkTerm(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	if s.Kind == raftiface.MessageRequestVote || replicates(s.Message) {
		if before := r.beforeCrash; before.event != nil && before.term > s.Term {
			return s.invalid(before.event, "replica %d is in term %d after its restart, but at %.6fs, before the restart, it was in term %d",
				s.from, s.Term, before.event.At.Seconds(), before.term).
				because(fmt.Sprintf("replica %d crashed at %.6fs, and probably had not persisted its term", s.from, r.haltedAt.Seconds()))
		}
		return nil
	}
	does := "accepts entries"
	if s.votes() {
		does = "votes"
	} else if !s.acceptsEntries() {
		return nil
	}
	arrived, known := m.arrived[s.request]
	later := r.highest
	wasLater := known && later.event != nil && later.term > s.request.Term && later.event.At < arrived.at
	if !wasLater {
		return nil
	}
	return s.invalid(later.event, "replica %d %s in term %d, but at %.6fs, before it received this request, it was in term %d",
		s.from, does, s.request.Term, later.event.At.Seconds(), later.term)
}

// checkAcknowledged checks that a replica still has the entries that it acknowledged. A
// request that arrived before the acknowledgement was sent may have been rejected earlier. A
// follower may need another snapshot if its own snapshot contains the entry.
func checkAcknowledged(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	if s.Kind == raftiface.MessageRequestVote && r.lacks(s.Term, s.Last) {
		return s.invalid(r.has.event, "replica %d requests votes in term %d with %s. But it had %s at %.6fs, and no later leader has overwritten that entry",
			s.from, s.Term, logUpTo(s.Last), nameOf(r.has.entry), r.has.event.At.Seconds()).because(r.truncation(s.from))
	}
	last := r.acknowledged
	if s.Kind != raftiface.MessageAppendEntriesReply || s.accepts() || s.request == nil || last.event == nil ||
		last.entry != s.request.Prev || last.entry.Index <= max(r.compacted, r.installed.Index) {
		return nil
	}
	term := s.request.Term
	arrived, known := m.arrived[s.request]
	sameLeader := last.term == term && s.Term == term && r.leaderTerm == term
	isLater := known && arrived.at > last.event.At
	if !sameLeader || !isLater || len(s.request.Entries) == 0 {
		return nil
	}
	return s.invalid(last.event, "replica %d rejects entries after %s, but acknowledged that entry to the same leader at %.6fs",
		s.from, nameOf(last.entry), last.event.At.Seconds()).because(r.truncation(s.from))
}

// checkTimeout checks that a follower does not request votes soon after two messages of the leader that it
// answered at once. Every election timeout is longer than the time between two heartbeats.
func checkTimeout(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	beat := min(m.heartbeat, raftiface.DefaultHeartbeat)
	since := s.event.At - r.contacts[1]
	leavesLeader := s.Kind == raftiface.MessageRequestVote && s.Term == r.leaderTerm+1
	answeredTwice := r.contacts[0] > 0 && s.event.At-r.contacts[0] < 2*beat
	if !leavesLeader || !answeredTwice || since == 0 || since >= beat {
		return nil
	}
	return s.invalid(nil, "replica %d requests votes in term %d, but answered messages of the leader of term %d at %.6fs and %.6fs. Each of them must restart the election timer, also if the replica rejects its entries",
		s.from, s.Term, r.leaderTerm, r.contacts[0].Seconds(), r.contacts[1].Seconds())
}

func checkRestriction(m *model, s sent) *InvalidMessage {
	r := m.replicas[s.from]
	if !s.votes() || !r.lacks(s.request.Term, s.request.Last) {
		return nil
	}
	return s.invalid(r.has.event, "replica %d votes for replica %d in term %d. But replica %[2]d has %[4]s, and replica %[1]d had %[5]s at %.6[6]fs. No later leader has overwritten that entry",
		s.from, s.to, s.request.Term, logUpTo(s.request.Last), nameOf(r.has.entry), r.has.event.At.Seconds()).because(r.truncation(s.from))
}

func checkOneVote(m *model, s sent) *InvalidMessage {
	b, votes := s.ballot()
	given, voted := m.replicas[s.from].votes[b.term]
	if !votes || !voted || given.candidate == b.candidate || m.lost(s.from, b.term) {
		return nil
	}
	does, cause := fmt.Sprintf("votes for replica %d", b.candidate), ""
	if b.candidate == s.from {
		does = "requests votes for itself"
	}
	switch crash := m.replicas[s.from].haltedAt; {
	case crash > given.event.At:
		cause = fmt.Sprintf("replica %d crashed at %.6fs, and probably had not persisted its vote", s.from, crash.Seconds())
	case b.candidate == s.from:
		cause = fmt.Sprintf("either it did not set its current term to %d when it voted, or a goroutine of an earlier election read the current term too late", b.term)
	default:
		cause = fmt.Sprintf("replica %d must keep its vote until its term increases, also when it becomes leader", s.from)
	}
	return s.invalid(given.event, "replica %d %s in term %d, but voted for replica %d in the same term at %.6fs",
		s.from, does, b.term, given.candidate, given.event.At.Seconds()).because(cause)
}

func checkOneLeader(m *model, s sent) *InvalidMessage {
	l := m.leaders[s.Term]
	if s.Kind != raftiface.MessageAppendEntries || l == nil || l.replica == s.from {
		return nil
	}
	return s.invalid(l.event, "replica %d is leader of term %d, but replica %d has been leader of the same term since %.6fs",
		s.from, s.Term, l.replica, l.event.At.Seconds()).because(m.lateMessage(s.from, s.Term))
}

func checkElectionQuorum(m *model, s sent) *InvalidMessage {
	if s.Kind != raftiface.MessageAppendEntries || m.leaders[s.Term] != nil || !m.votesRead {
		return nil
	}
	r := m.replicas[s.from]
	voters := slices.Clone(r.votesFor[s.Term])
	if !slices.Contains(voters, s.from) {
		voters = append(voters, s.from)
	}
	applied := 0
	if r.elections[0].term == s.Term {
		applied = r.elections[0].applied
	}
	configurations := m.members.from(applied)
	if slices.ContainsFunc(configurations, func(members raftiface.Membership) bool {
		return members.Quorum(func(voter int) bool { return slices.Contains(voters, voter) })
	}) {
		return nil
	}
	slices.Sort(voters)
	return s.invalid(nil, "replica %d is leader of term %d with votes from %v, which is not a quorum of %s",
		s.from, s.Term, voters, describe(configurations)).because(m.lateMessage(s.from, s.Term))
}

// checkAppendOnly checks that a leader does not replace entries of its log. If an entry has a
// later term, the replica is not leader anymore, and a goroutine that does not know it reads
// the new log. That is harmless.
func checkAppendOnly(m *model, s sent) *InvalidMessage {
	l := m.leaders[s.Term]
	if l == nil || l.replica != s.from {
		return nil
	}
	for _, entry := range placed(s.Message) {
		there, known := l.log[entry.Index]
		if known && entry.Term > 0 && entry.Term <= s.Term && there.term != entry.Term {
			does, cause := "has", ""
			if s.Kind == raftiface.MessageInstallSnapshot {
				does, cause = "sends a snapshot up to", "the term of a snapshot must be that of its last entry, not the current term"
			}
			return s.invalid(there.event, "replica %d, the leader of term %d, %s %s, but at %.6fs, in the same term, it had an entry of term %d at this index",
				s.from, s.Term, does, nameOf(entry), there.event.At.Seconds(), there.term).because(cause)
		}
	}
	return nil
}

func checkLogMatching(m *model, s sent) *InvalidMessage {
	prev := s.Prev
	for _, entry := range s.Entries {
		if there, known := m.before[entry]; known && prev.Term > 0 && there.term != prev.Term {
			return s.invalid(there.event, "%s follows an entry of term %d in the log of replica %d, but at %.6fs it followed an entry of term %d in the log of replica %d",
				nameOf(entry), prev.Term, s.from, there.event.At.Seconds(), there.term, there.event.From)
		}
		prev = entry
	}
	return nil
}

func checkConsistency(m *model, s sent) *InvalidMessage {
	if !s.acceptsEntries() || len(s.request.Entries) == 0 || m.mayHave(s.from, s.request.Prev) {
		return nil
	}
	return s.invalid(nil, "replica %d accepts entries after %s, but its log does not contain that entry", s.from, nameOf(s.request.Prev))
}

func checkPersisted(m *model, s sent) *InvalidMessage {
	switch {
	case s.votes():
		return checkVotePersisted(m, s)
	case s.Kind == raftiface.MessageAppendEntries:
		return checkLeaderPersisted(m, s)
	case !s.acceptsEntries():
		return nil
	}
	r := m.replicas[s.from]
	for _, entry := range s.request.Entries {
		saves, got := r.got[entry]
		if !got || saves < s.event.Saves || entry.Index <= r.installed.Index || m.mayHaveLed(entry.Term, s.from) {
			continue
		}
		cause := ""
		switch first, snapshot := s.request.Prev.Index+1, max(r.compacted, r.installed.Index); {
		case snapshot == math.MaxInt:
			cause = "if the request starts in its snapshot, it may skip only the entries in the snapshot"
		case first <= snapshot:
			cause = fmt.Sprintf("the request starts at index %d, and replica %d has a snapshot up to index %d. It may skip only the entries in the snapshot", first, s.from, snapshot)
		}
		return s.invalid(nil, "replica %d acknowledges %s, but has not stored it: the replica has persisted nothing %s",
			s.from, nameOf(entry), s.since("it received this entry")).because(cause)
	}
	return nil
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
		s.from, s.to, term, s.since(fmt.Sprintf("it received the vote request at %.6fs", m.arrived[asked].at.Seconds())))
}

// checkLeaderPersisted checks that a leader has persisted a committed command if the quorum needs the leader.
// Otherwise the leader may persist it later than its followers (thesis, §10.2.1).
func checkLeaderPersisted(m *model, s sent) *InvalidMessage {
	r, entry, acks := m.replicas[s.from], Entry{Index: m.committed(s.Message), Term: s.Term}, m.acks[ackKind{s.Term, true}]
	saves, got := r.got[entry]
	if !got || saves < s.event.Saves || acks == nil || m.committable(s.from, entry.Index) < entry.Index {
		return nil
	}
	configurations := m.members.from(r.applied)
	if slices.ContainsFunc(configurations, func(members raftiface.Membership) bool {
		return members.Quorum(func(voter int) bool { return voter != s.from && acks[voter] >= entry.Index })
	}) {
		return nil
	}
	return s.invalid(nil, "replica %d, the leader of term %d, says that %s is committed, but has not stored it: the replica has persisted nothing %s. The others that have stored it are not a quorum of %s",
		s.from, s.Term, nameOf(entry), s.since("the call of Start"), describe(configurations))
}

// since returns the time in which a replica has persisted nothing.
func (s sent) since(event string) string {
	if s.event.Saves == 0 {
		return "since it started for the first time"
	}
	return "since " + event
}

func checkCommitQuorum(m *model, s sent) *InvalidMessage {
	if !replicates(s.Message) {
		return nil
	}
	commit := m.committed(s.Message)
	known := m.committable(s.from, commit)
	if commit <= known {
		return nil
	}
	does := fmt.Sprintf("says that index %d is committed", commit)
	if s.Kind == raftiface.MessageInstallSnapshot {
		does = fmt.Sprintf("sends a snapshot up to index %d", commit)
	}
	return s.invalid(nil, "replica %d, in term %d, %s, but a quorum has acknowledged entries only up to index %d (%s)",
		s.from, s.Term, does, known, describe(m.members.from(m.replicas[s.from].applied))).because(m.wrongCommit(s, commit))
}

// nameOf names an entry in a fact.
func nameOf(e Entry) string { return fmt.Sprintf("entry %d (term %d)", e.Index, e.Term) }

// logUpTo describes a log by its last entry.
func logUpTo(last Entry) string {
	if last.Index == 0 {
		return "an empty log"
	}
	return "a log that ends with " + nameOf(last)
}
