package rules

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These checks hold a Raft to its declared features in every run, whatever the scenario is about.

// lonelyElections is how many elections in a row show that a replica asks for no pre-votes. The first one may follow
// from the last message that it received.
const lonelyElections = 3

// brokenFeature returns how an event contradicts a declared feature, or "". It must be called before [Checker.Check].
func (c *Checker) brokenFeature(e trace.Event) string {
	switch e.Kind {
	case trace.Delivered:
		c.lonely[e.To] = 0
	case trace.Stalled: // A delayed goroutine may send the request of an earlier election.
		clear(c.lonely)
	case trace.Shown:
		return c.checkPreVote(e.From, e.Term)
	case trace.Sent:
		if m := c.models[e.From]; m.knows(e) && !c.reading.doubts(e.Message) {
			switch e.Message.Raft.Kind {
			case raftiface.MessageRequestVote:
				return c.checkPreVote(e.From, e.Message.Raft.Term)
			case raftiface.MessageAppendEntries:
				return c.checkLeaderVotes(e.From, e.Message.Raft.Term)
			}
		}
	}
	return ""
}

// checkPreVote checks that a replica does not begin one new term after the other while it receives nothing.
func (c *Checker) checkPreVote(replica, term int) string {
	if !c.config.Features.PreVote || term <= c.newestTerm {
		return ""
	}
	c.newestTerm = term
	if c.lonely[replica]++; c.lonely[replica] < lonelyElections || c.MayVoteAlone() {
		return ""
	}
	return fmt.Sprintf("replica %d has begun %d new terms up to term %d, and received no message meanwhile. "+
		"With PreVote, it may raise its term only after a quorum has agreed", replica, c.lonely[replica], term)
}

// checkLeaderVotes checks that a new leader may have been a voter when it started its election.
func (c *Checker) checkLeaderVotes(replica, term int) string {
	m := c.models[replica]
	e := m.replicas[replica].elections[0]
	if !c.config.Features.Membership || m.leaders[term] != nil || e.term != term {
		return ""
	}
	possible := m.members.from(e.applied)
	if slices.ContainsFunc(possible, func(members raftiface.Membership) bool { return members.Votes(replica) }) {
		return ""
	}
	return fmt.Sprintf("replica %d is leader of term %d, but it knew that it is not a voter when it started the "+
		"election at %.6fs. The members are %v", replica, term, e.at.Seconds(), m.members.at(e.applied))
}
