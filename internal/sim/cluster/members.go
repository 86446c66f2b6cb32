package cluster

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/clients"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// memberCount returns the number of members.
func (c *Cluster) memberCount() int { return len(c.Members().Members()) }

// hasChangedMembers reports whether a leader has accepted a membership change in this run.
func (c *Cluster) hasChangedMembers() bool {
	return rules.Ask(c.Observer(), func(r *rules.Checker) bool { return len(r.MembersFrom(0)) > 1 })
}

// mayVoteAlone reports whether a configuration with one voter may be in use somewhere.
func (c *Cluster) mayVoteAlone() bool { return rules.Ask(c.Observer(), (*rules.Checker).MayVoteAlone) }

// stepIfAlone is called after a request to a replica. A replica that is a quorum by itself commits
// in the instant of the request, so the scenario must go on at another one.
func (c *Cluster) stepIfAlone() {
	if c.mayVoteAlone() {
		c.Step()
	}
}

// configure receives a configuration from the apply channel.
func (r *replica) configure(msg raftiface.ApplyMsg) {
	index := msg.MembershipIndex
	members := msg.Membership
	if err := members.Validate(r.c.Size()); err != nil {
		r.report(outcome.ContractApplyMsg,
			fmt.Sprintf("replica %d delivered an invalid configuration at index %d: %v", r.Node, index, err))
		return
	}

	r.c.Record(trace.Configured, r.Node, trace.Event{Index: index, Members: &members})
	if r.c.IsStopping() {
		return
	}

	r.mu.Lock()
	before := r.service.applied
	r.service.applied = index
	const noCommand = 0 // Command IDs start at 1.
	r.decideLocked(index, noCommand, clients.Answer{Outcome: checker.NeverHappened})
	r.mu.Unlock()
	r.snapshotIfDue(before, index)
}

// AskChange asks a replica to change the members, and reports whether it accepts that. The
// implementation must declare Membership.
func (c *Cluster) AskChange(replica int, to raftiface.Membership) (accepted bool) {
	c.MustBeUp(replica, "AskChange")
	c.Step()
	c.NoteRequest("replica %d is asked to change the membership to %v", replica, to)
	c.Record(trace.Asked, replica, trace.Event{Members: &to})
	r := c.running(replica)
	if r == nil { // the replica has reached a crash point meanwhile
		return false
	}

	accepted = sim.Ask(r.Instance, "ChangeMembership", false, func() bool {
		return r.raft.(raftiface.MembershipChanger).ChangeMembership(to)
	})
	accepted = accepted && !r.IsDown()
	if accepted {
		c.AllowOutage(0)
	} else if !r.IsDown() {
		c.NoteRequest("it refuses")
		c.Record(trace.Refused, replica, trace.Event{})
	}
	if len(to.Voters) == 1 || c.mayVoteAlone() {
		c.Step()
	}

	c.StopIfFailed()
	return accepted
}

// Change changes the members. It asks the leader again until it has applied the configuration. A leader
// that refuses may need a committed entry of its own term, so Change also starts commands. If it
// takes longer than [Cluster.Timeout], the scenario fails. Only one goroutine may change the
// members.
func (c *Cluster) Change(to raftiface.Membership) {
	deadline := c.Now() + c.Timeout()
	for !c.Members().Equal(to) {
		if c.Now() >= deadline {
			c.failChange(to, c.Timeout())
		}
		leader, _ := c.NewestLeader(c.AllConnected())
		if leader >= 0 {
			accepted := c.AskChange(leader, to)
			if accepted {
				c.Until(c.ElectionTimeout(), func() bool { return c.Members().Equal(to) || !c.isLeader(leader) })
			} else {
				c.Start(leader)
			}
		}
		c.Sleep(5 * sim.PollInterval)
	}

	c.Until(c.Timeout(), func() bool {
		leader, _ := c.NewestLeader(c.AllConnected())
		return leader < 0 || c.MembersOn(leader).Equal(to)
	})
}

// MembersOn returns the latest configuration that a replica has applied since its start. Some Rafts use a configuration
// only from then on, and a leader may apply it after its followers. So [sim.Sim.Members] does not say which quorum a
// leader needs.
func (c *Cluster) MembersOn(replica int) raftiface.Membership {
	applied := c.Applied(replica)
	return rules.Ask(c.Observer(), func(r *rules.Checker) raftiface.Membership { return r.MembersAt(applied) })
}

func (c *Cluster) failChange(to raftiface.Membership, timeout time.Duration) {
	c.Fail(outcome.Progress, sim.Sprintf("the membership should change to %v, "+
		"but %v after the first request it is still %v", to, timeout, c.Members()),
		c.describeStates(c.AllConnected()), "applied up to: "+c.describeApplied())
}

// Join makes a replica a voter. See [Cluster.Change].
func (c *Cluster) Join(replica int) { c.Change(c.Members().WithVoter(replica)) }

// Learn makes a replica a learner, even if it is a voter. See [Cluster.Change].
func (c *Cluster) Learn(replica int) { c.Change(c.Members().WithLearner(replica)) }

// Remove removes a replica from the members. See [Cluster.Change].
func (c *Cluster) Remove(replica int) { c.Change(c.Members().Without(replica)) }

// CommitOnMembers is [Cluster.Commit] for all members, including learners.
func (c *Cluster) CommitOnMembers() (index int) {
	return c.commitWithin(c.Timeout(), newValue, c.memberCount)
}
