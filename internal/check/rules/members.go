package rules

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// configurations tracks the cluster configurations that replicas may be using. Some implementations use a configuration
// as soon as it is in the log, and others once it is applied, so the rules accept a quorum of any possible one.
type configurations struct {
	applied []Configuration // by any replica, by rising index; the first is that of the start
	changes []Change        // that were requested and may still be applied
	// superseded are the changes that were dropped from changes. A log that has diverged may still contain them.
	superseded []Change
	// areDecoded means that the configurations come from the entries in messages (wire.go). Then a committed one counts
	// as applied.
	areDecoded bool
	// joining and leaving are the servers that a program has been asked to add and to remove; see unsent.go.
	joining, leaving []int
}

type Configuration struct {
	Index   int
	term    int // of a decoded entry
	Members raftiface.Membership
	// committedBy is a term by which the entry was committed. The leaders of that and all later terms have the entry
	// (Leader Completeness, §5.4.3).
	committedBy int
}

// A Change is a request to change the members.
type Change struct {
	To raftiface.Membership
	// Refused means that the replica returned false. If it changes the members anyway, the messages that
	// follow are right, and the applied configuration is wrong.
	Refused bool
	Replica int
	At      time.Duration
	entry   Entry // if it was decoded

	// minIndex is the lowest index at which a log can have the configuration.
	minIndex int
	// supersededBy is the index of an applied configuration that rules out the change, or 0.
	supersededBy int

	// isUnderWay means that a configuration was applied since the request, which may be a first step towards it.
	isUnderWay bool
	// waitedUntil is when a delayed goroutine, which may have carried the request, last went on.
	waitedUntil time.Duration
	// lostBy is an applied command that shows that the change is lost, with the latest term at that time. A replica
	// with that command does not use the change, and so no leader of a later term does.
	lostBy Entry
}

func (c Change) IsLost() bool { return c.lostBy.Index > 0 }

func newConfigurations(first raftiface.Membership) configurations {
	return configurations{applied: []Configuration{{Members: first}}}
}

// recordChangeRequest records a requested membership change, whose configuration may be in a log from now on. The joint
// configuration on the way need not be recorded, because each of its quorums contains a quorum of the old
// configuration.
func (m *model) recordChangeRequest(e trace.Event) {
	c := &m.members
	end := min(m.commit, m.replicas[e.From].lastEntry.entry.Index) // The leader's log is at least that long.
	requested := Change{To: *e.Members, Replica: e.From, At: e.At, minIndex: end + 1}
	isSingleStep := func(from raftiface.Membership) bool { return countChangedVoters(from, requested.To) <= 1 }
	if !slices.ContainsFunc(c.observedFrom(m.replicas[e.From].configIndex), isSingleStep) {
		requested.minIndex++ // The joint configuration comes first.
	}
	c.changes = append(c.changes, requested)
}

// countChangedVoters returns how many replicas are voters in only one of two configurations.
func countChangedVoters(from, to raftiface.Membership) (n int) {
	for _, voter := range slices.Concat(from.Voters, to.Voters) {
		if !slices.Contains(from.Voters, voter) || !slices.Contains(to.Voters, voter) {
			n++
		}
	}
	return n
}

// recordRefusal records that the last request was refused.
func (c *configurations) recordRefusal() {
	if n := len(c.changes); n > 0 {
		c.changes[n-1].Refused = true
	}
}

func (c *configurations) latest() Configuration { return c.applied[len(c.applied)-1] }

// explain returns why no requested change leads from the latest configuration to the next one, or "".
// safety.go checks that all replicas apply the same configuration at an index.
func (c *configurations) explain(index int, to raftiface.Membership) string {
	latest := c.latest()
	if index <= latest.Index || to.Equal(latest.Members) {
		return ""
	}

	text := fmt.Sprintf("no requested change leads to it from %v", latest.Members)
	for _, change := range c.changes {
		leads := to.Equal(change.To) || to.Equal(withLearners(latest.Members, change.To))
		if to.Joint() {
			leads = slices.Equal(to.Voters, change.To.Voters) && slices.Equal(to.Outgoing, latest.Members.Voters)
		}
		switch {
		case leads && !change.Refused:
			return ""
		case leads:
			text = fmt.Sprintf("no accepted change leads to it from %v. At %.6fs replica %d refused to change the "+
				"membership to %v: ChangeMembership returned false, and must then do nothing",
				latest.Members, change.At.Seconds(), change.Replica, change.To)
		}
	}
	return text
}

// withLearners returns a configuration in which the new voters of another one are learners first.
func withLearners(m, to raftiface.Membership) raftiface.Membership {
	for _, voter := range to.Voters {
		if !m.Votes(voter) {
			m = m.WithLearner(voter)
		}
	}
	return m
}

// apply records that a configuration was applied. Requests before the accepted one have then failed. Later
// ones may have been accepted when this one was committed.
func (c *configurations) apply(next Configuration) {
	index, members := next.Index, next.Members
	if index <= c.latest().Index {
		return
	}

	c.applied = append(c.applied, next)
	first := slices.IndexFunc(c.changes, func(change Change) bool {
		return !change.Refused &&
			(change.To.Equal(members) || members.Joint() && slices.Equal(change.To.Voters, members.Voters))
	})
	// Keep a change whose joint configuration was applied, because its final one is still to come.
	if !members.Joint() {
		first++
	}

	first = max(0, first)
	for _, old := range c.changes[:first] {
		c.supersede(old, index)
	}
	c.changes = c.changes[first:]
	for i := range c.changes {
		c.changes[i].isUnderWay = true
		c.changes[i].lostBy = Entry{}
	}
}

// supersede records that only logs without the configuration at an index may still contain a change.
func (c *configurations) supersede(old Change, index int) {
	old.supersededBy = index
	isKnown := slices.ContainsFunc(c.superseded, func(known Change) bool {
		endsAlike := known.supersededBy == index && known.lostBy == old.lostBy
		return endsAlike && known.minIndex <= old.minIndex && known.To.Equal(old.To)
	})
	if !old.Refused && !isKnown {
		c.superseded = append(c.superseded, old)
	}
}

// markLost marks the changes that an applied command proves to be lost. A change requested before the command was
// accepted would precede it in the log, so it would have been applied by now. The exceptions are a change with several
// steps, and one at the same leader, which may be waiting for a new member to catch up.
func (c *configurations) markLost(accepted trace.Event, latestTerm int) {
	for i, change := range c.changes {
		isEarlier := max(change.At, change.waitedUntil) < accepted.At
		mayGoOn := !change.Refused && (change.isUnderWay || change.Replica == accepted.From)
		if isEarlier && !mayGoOn && !change.IsLost() {
			c.changes[i].lostBy = Entry{Index: accepted.Index, Term: latestTerm}
		}
	}
}

// unmarkLost makes all lost changes possible again when a delayed goroutine resumes, because it may carry any of them.
func (c *configurations) unmarkLost(at time.Duration) {
	for i := range c.changes {
		c.changes[i].waitedUntil = at
		c.changes[i].lostBy = Entry{}
	}
}

// without returns the configurations without some requested changes.
func (c *configurations) without(isLeftOut func(Change) bool) *configurations {
	rest := *c
	rest.changes = slices.DeleteFunc(slices.Clone(c.changes), isLeftOut)
	return &rest
}

// possibleInElection returns the configurations with which a replica may have won the election of a term.
func (c *configurations) possibleInElection(term, applied int) []raftiface.Membership {
	return c.without(func(c Change) bool { return c.IsLost() && c.lostBy.Term < term }).possibleFrom(applied)
}

// possibleFrom returns the configurations that a replica may use once it has applied the given index. The latest
// applied configuration comes first, so the result is never empty.
func (c *configurations) possibleFrom(index int) []raftiface.Membership {
	return append(c.observedFrom(index), c.unsent()...)
}

// observedFrom is possibleFrom without the configurations that no event has shown.
func (c *configurations) observedFrom(index int) (all []raftiface.Membership) {
	for _, applied := range slices.Backward(c.applied) {
		all = append(all, applied.Members)
		if applied.Index <= index {
			break
		}
	}
	for _, change := range c.changes {
		all = append(all, change.To)
	}
	return all
}

// possibleInLog returns the observed configurations that may be the latest in a log that ends with an entry. If the
// entry is zero, as it is when it cannot be read, they all may be.
func (c *configurations) possibleInLog(last Entry) (all []raftiface.Membership) {
	reaches := func(index int) bool { return index <= last.Index || last == Entry{} }

	contained := 0 // the index of the latest configuration that the log must contain
	for _, applied := range slices.Backward(c.applied) {
		if !reaches(applied.Index) {
			continue
		}
		all = append(all, applied.Members)
		if applied.Index <= last.Index && applied.committedBy <= last.Term {
			contained = applied.Index
			break
		}
	}

	for _, change := range slices.Concat(c.changes, c.superseded) {
		isLost := change.IsLost() && !IsMoreUpToDate(change.lostBy, last)
		isSuperseded := 0 < change.supersededBy && change.supersededBy <= contained
		if reaches(change.minIndex) && !change.Refused && !isLost && !isSuperseded {
			all = append(all, change.To)
		}
	}
	return all
}

// Members returns the latest configuration that any replica has applied.
func (c *Checker) Members() raftiface.Membership { return c.models[0].members.latest().Members }

// MembersAt returns the configuration at an index.
func (c *Checker) MembersAt(index int) raftiface.Membership {
	return c.models[0].members.at(index)
}

// MembersFrom returns the configurations that a replica may use which has applied an index: the one at that index,
// later ones, and those that a leader has accepted since.
func (c *Checker) MembersFrom(index int) []raftiface.Membership {
	isGone := func(c Change) bool { return c.Refused || c.IsLost() && c.lostBy.Index <= index }
	return c.models[0].members.without(isGone).possibleFrom(index)
}

// trackChanges records which requested changes an event shows to be lost.
func (c *Checker) trackChanges(e trace.Event) {
	members := &c.models[0].members
	if c.safety == nil || len(members.changes) == 0 {
		return
	}
	switch e.Kind {
	case trace.Stalled:
		members.unmarkLost(e.At)
	case trace.Applied:
		if accepted := c.safety.command(e.Text).accepted; len(accepted) == 1 && accepted[0].Index == e.Index {
			members.markLost(accepted[0], max(accepted[0].Term, c.models[0].highestTerm()))
		}
	}
}

// at returns the configuration at an index.
func (c *configurations) at(index int) raftiface.Membership {
	after := slices.IndexFunc(c.applied, func(c Configuration) bool { return c.Index > index })
	if after < 0 {
		after = len(c.applied)
	}
	return c.applied[after-1].Members
}

// MayVoteAlone reports whether a configuration with one voter may be in use.
func (c *Checker) MayVoteAlone() bool {
	members := &c.models[0].members
	return slices.ContainsFunc(members.applied, func(c Configuration) bool { return len(c.Members.Voters) == 1 }) ||
		slices.ContainsFunc(members.changes, func(c Change) bool { return len(c.To.Voters) == 1 })
}

// checkConfiguration returns what is wrong with a configuration that a replica applies, or "". It must be called
// before [Checker.Check].
func (c *Checker) checkConfiguration(e trace.Event) string {
	if e.Kind != trace.Configured {
		return ""
	}
	if wrong := c.models[e.From].members.explain(e.Index, *e.Members); wrong != "" {
		return fmt.Sprintf("replica %d delivered configuration %v at index %d: %s", e.From, e.Members, e.Index, wrong)
	}
	return ""
}

// describeConfigurations names configurations in a fact.
func describeConfigurations(all []raftiface.Membership) string {
	var texts []string
	for _, m := range all {
		texts = append(texts, fmt.Sprint(m))
	}
	return strings.Join(texts, "; or ")
}

// recordConfiguration records that a replica applied a configuration. The acknowledgements so far may
// have counted in the configuration before. If the replica may have been the only voter, it
// needed no acknowledgements, so the messages do not show what it committed.
func (m *model) recordConfiguration(e trace.Event) {
	r := m.replicas[e.From]
	l := m.leaders[r.highest.term]
	reached := m.quorumIndex(e.From, r.configIndex)
	switch {
	case reached == math.MaxInt:
		r.mayBeSoleVoter = true
	case l != nil && l.Replica == e.From:
		m.commit = max(m.commit, reached)
	}
	r.configIndex = e.Index
	r.previousQuorumIndex = reached
	m.members.apply(Configuration{Index: e.Index, Members: *e.Members, committedBy: m.highestTerm()})
}

// highestTerm returns the highest term that a replica has shown, had in a message, or accepted a request in.
func (m *model) highestTerm() (term int) {
	for i, shown := range m.shown {
		term = max(term, shown.Term, m.replicas[i].highest.term)
	}
	return term
}

// quorumIndex returns the highest index that the acknowledgements allow a replica to consider committed, in any
// configuration that it may use. It returns math.MaxInt if the replica may be a quorum by itself.
func (m *model) quorumIndex(replica, applied int) (highest int) {
	for _, members := range m.members.possibleFrom(applied) {
		if members.Quorum(func(voter int) bool { return voter == replica }) {
			return math.MaxInt // it commits alone
		}
		for kind, acks := range m.acks {
			if !slices.ContainsFunc(acks, func(n int) bool { return highest < n && n < math.MaxInt }) {
				continue // These cannot raise the result.
			}
			if n := kind.quorumIndex(members, acks); n < math.MaxInt {
				highest = max(highest, n)
			}
		}
	}
	return highest
}

// acknowledgedTo returns the highest index of an entry of a term that a quorum has acknowledged to the leader
// of that term. That leader must commit the entry (§5.3).
func (m *model) acknowledgedTo(term, leader int) int {
	kind := ackKind{term: term, ownTermOnly: true}
	lowest := math.MaxInt
	acks := m.acks[kind]
	if acks == nil {
		return 0
	}
	for _, members := range m.members.possibleFrom(m.replicas[leader].configIndex) {
		lowest = min(lowest, kind.quorumIndex(members, acks))
	}
	return lowest
}

// quorumIndex returns the highest index that a quorum has acknowledged, or all voters if entries
// of any term count.
func (k ackKind) quorumIndex(m raftiface.Membership, acks []int) int {
	by := func(voters []int) int {
		need := len(voters)
		if k.ownTermOnly {
			need = len(voters)/2 + 1
		}
		const usualVoters = 8 // A constant capacity keeps the slice on the stack.
		each := make([]int, 0, usualVoters)
		for _, v := range voters {
			each = append(each, acks[v])
		}
		slices.Sort(each)
		return each[len(each)-need]
	}
	if m.Joint() {
		return min(by(m.Voters), by(m.Outgoing))
	}
	return by(m.Voters)
}

// IsQuorumOfAny reports whether the voters that satisfy has are a quorum of at least one of the configurations.
func IsQuorumOfAny(configurations []raftiface.Membership, has func(voter int) bool) bool {
	return slices.ContainsFunc(configurations, func(members raftiface.Membership) bool { return members.Quorum(has) })
}
