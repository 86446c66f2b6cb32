package rules

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The messages of a whole program are decoded from the bytes of its sockets. These show less than calls do:
//
//   - A message is sent when it is written, which may be long after the Raft made it. It is delivered when it reaches
//     the socket, which may be long before the Raft handles it. So the times say nothing about election timeouts.
//   - Each sync counts as a save, whatever the file has. Syncs of C code are not visible.
//   - No event shows a snapshot, or which configuration a server has applied. The configurations come from the entries.

// timedRules are the rules that need to know when the Raft has handled a message.
var timedRules = []outcome.Property{outcome.ElectionTimeout}

// canCheck reports whether a message was observed in enough detail to check a rule.
func canCheck(rule outcome.Property, m *trace.Message) bool {
	if m.Decoded == nil {
		return true
	}
	missesSaves := rule == outcome.PersistBeforeReply && m.Decoded.HidesSyncs
	return !missesSaves && !slices.Contains(timedRules, rule)
}

// DescribeDecoding returns notes about the rules that were off in a run of a program, with the reasons. They take the
// place of [Checker.Unread], whose advice does not apply to a program.
func (c *Checker) DescribeDecoding() (notes []string) {
	for _, rule := range c.unobserved() {
		why := "a socket does not show when the Raft handles a message"
		if rule == outcome.PersistBeforeReply {
			why = "C code or mapped memory can persist data without a visible fsync"
		}
		notes = append(notes, fmt.Sprintf("messages were not checked for %s, because %s", rule, why))
	}

	var off []string
	for _, rule := range c.IncompleteRules() {
		off = append(off, string(rule))
	}

	for _, unread := range c.Unread {
		notes = append(notes, fmt.Sprintf("raftcheck could not read %s, so these checks may miss bugs: %s",
			unread, strings.Join(off, ", ")))
	}
	return notes
}

// unobserved returns the rules that the bytes of a program could not show, although they were read.
func (c *Checker) unobserved() (off []outcome.Property) {
	if c.config.Bytes && c.Read > 0 {
		off = slices.Clone(timedRules)
	}
	if c.readability.hidesSyncs {
		off = append(off, outcome.PersistBeforeReply)
	}
	return off
}

// readConfigurations records the configurations that a decoded message shows.
func (m *model) readConfigurations(s sentMessage) {
	if s.event.Message.Decoded == nil || !IsReplication(s.Message) {
		return
	}
	c := &m.members
	if len(m.leaders) == 0 && !m.hasHadElection() { // The first leader has started a cluster of one.
		c.changes = append(c.changes, Change{To: raftiface.Membership{Voters: []int{s.from}}})
	}
	for _, entry := range s.event.Message.Decoded.Configurations {
		if !slices.ContainsFunc(c.changes, func(known Change) bool { return known.entry == entry.EntryID }) {
			c.changes = append(c.changes, Change{To: entry.Members, entry: entry.EntryID, minIndex: entry.Index})
		}
	}
}

func (m *model) hasHadElection() bool {
	return slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.LastElection.Term > 0 })
}

// commitConfigurations records the configurations that a valid message of a leader shows to be committed.
func (m *model) commitConfigurations(s sentMessage) {
	c := &m.members
	l := m.leaders[s.Term]
	if !c.areDecoded || len(c.changes) == 0 {
		return
	}

	isCommitted := func(e Entry) bool {
		isInLog := e == s.Last || e.Term == s.Term || l != nil && l.log[e.Index].term == e.Term
		return isInLog && 0 < e.Index && e.Index <= m.claimedCommit(s.Message)
	}

	slices.SortStableFunc(c.changes, func(a, b Change) int { return a.entry.Index - b.entry.Index })
	for _, next := range c.changes {
		latest := c.latest()
		if isCommitted(next.entry) && next.entry.Index > latest.Index && !next.To.Equal(latest.Members) {
			c.applied = append(c.applied, Configuration{
				Index:       next.entry.Index,
				term:        next.entry.Term,
				Members:     next.To,
				committedBy: s.Term,
			})
		}
	}

	outdated := m.appliedAt(s.from, c.latest().Index)
	for _, old := range c.changes {
		isLost := !old.To.Equal(c.at(old.entry.Index)) // A leader also resends committed entries.
		if isLost && old.entry.Index < outdated {
			c.supersede(old, outdated)
		}
	}
	c.changes = slices.DeleteFunc(c.changes, func(old Change) bool {
		return isCommitted(old.entry) || old.entry.Index < outdated
	})
}

// appliedBy returns the index of the oldest configuration that a replica may use if its log reaches an entry.
//
// A server of a program uses the last configuration in its log, or the one before: some Rafts wait until they apply the
// entry. But no Raft begins a change before the previous one is in use (thesis, section 4.1).
func (m *model) appliedBy(replica int, last Entry) (index int) {
	if !m.members.areDecoded {
		return m.replicas[replica].configIndex
	}
	for i, c := range m.members.applied[1:] {
		if c.Index <= last.Index && c.term <= last.Term {
			index = m.members.applied[i].Index
		}
	}
	return index
}

// appliedAt is appliedBy for a leader that commits an index.
func (m *model) appliedAt(leader, commit int) (index int) {
	return m.appliedBy(leader, Entry{Index: commit, Term: math.MaxInt})
}
