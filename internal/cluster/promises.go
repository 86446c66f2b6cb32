package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These are the parts of a probe. Each begins on a cluster without faults whose members have just applied a command.
// The leader may still change at any time, and a requested change of the members may still happen.

// checkFeature is [sim.Sim.Check] for the contract of a feature.
func (c *Cluster) checkFeature(ok bool, format string, args ...any) {
	if c.StopIfFailed(); !ok {
		c.Fail(rules.Feature, fmt.Sprintf(format, args...))
	}
}

// probeRefusals asks for transfers and changes that the contract forbids.
func (c *Cluster) probeRefusals() {
	features := c.config.Implementation.Features
	leader, term := c.newestLeader(c.Others())
	if leader < 0 {
		return
	}
	c.CountPromise(Refusals)
	for _, i := range c.Others() {
		mayVote := slices.ContainsFunc(c.possibleMembers(), func(m raftiface.Membership) bool { return m.Votes(i) })
		if features.LeaderTransfer && (i == leader || !mayVote) {
			c.checkFeature(!c.Transfer(leader, i), "replica %d agrees to transfer leadership to replica %d, "+
				"which is not one of the other voters; the members are %v", leader, i, c.Members())
		}
		if i == leader || c.Term(i) != term {
			continue
		}
		if features.LeaderTransfer {
			c.checkFeature(!c.Transfer(i, c.NextAfter(i, 1)) || c.Term(i) > term,
				"replica %d follows replica %d, but agrees to transfer leadership", i, leader)
		}
		if to := c.Members().Without(leader); features.Membership && len(to.Voters) > 0 {
			c.checkFeature(!c.AskChange(i, to) || c.Term(i) > term,
				"replica %d follows replica %d, but agrees to change the members", i, leader)
		}
	}
}

// probeChanges changes some members, or removes all but the leader.
func (c *Cluster) probeChanges() {
	features := c.config.Implementation.Features
	leader, _ := c.newestLeader(c.Others())
	switch i := c.Rand.IntN(c.Size()); {
	case leader >= 0 && c.config.Implementation.Supports(1) && c.Rand.IntN(3) == 0:
		for _, other := range c.Others(leader) {
			c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.Without(other) })
		}
	case features.JointConsensus && leader >= 0 && c.Rand.IntN(2) == 0:
		to := raftiface.Membership{Voters: slices.Sorted(slices.Values(c.Rand.Perm(c.Size())[:c.Size()/2+1]))}
		c.changeTo(func(raftiface.Membership) raftiface.Membership { return to.WithVoter(leader) })
	case !c.Members().Votes(i):
		c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.WithVoter(i) })
	case i == leader:
	case features.Learners && c.Rand.IntN(2) == 0:
		c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.WithLearner(i) })
	default:
		c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.Without(i) })
	}
	c.recoverWithout(nil, true)
}

// probeGrowth adds voters until there are three. Otherwise most faults would just stop the cluster.
func (c *Cluster) probeGrowth() {
	if len(c.Members().Voters) >= min(3, c.Size()) {
		return
	}
	c.CountPromise(Grows)
	for _, i := range c.Rand.Perm(c.Size()) {
		if len(c.Members().Voters) < 3 {
			c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.WithVoter(i) })
		}
	}
	c.recoverWithout(nil, false)
}

// changeTo is [Cluster.Change] for a goal that depends on the present members. A leader that has accepted a change must
// complete it without a further command. But it may give up while it waits for a new voter (thesis, section 4.2.1).
func (c *Cluster) changeTo(goal func(present raftiface.Membership) raftiface.Membership) {
	timeout := c.patience()
	for deadline := c.NewDeadline(timeout); ; c.Sleep(sim.PollEvery) {
		to := goal(c.Members())
		if c.Members().Equal(to) || len(to.Voters) == 0 {
			return
		}
		if deadline.Missed() {
			c.failChange(to, timeout)
		}
		leader, term := c.newestLeader(c.Others())
		if leader < 0 {
			continue
		}
		if !c.AskChange(leader, to) {
			c.Start(leader)
			c.Sleep(c.Heartbeat())
			continue
		}
		c.CountPromise(Changes)
		isOver := func() bool { return c.Members().Equal(to) || !c.Leads(leader, term) }
		isNew := func(i int) bool { return !c.Members().Votes(i) }
		if !c.Until(c.ElectionTimeout(), isOver) && slices.ContainsFunc(to.Voters, isNew) {
			continue
		}
		c.CheckProgress(c.Eventually(timeout, isOver), "replica %d accepted a change of the members to %v and is "+
			"still leader, but after %v without faults the members are %v", leader, to, timeout, c.Members())
	}
}

// probeTransfers asks the leaders to transfer their leadership to a replica until it is leader, if it is a voter.
func (c *Cluster) probeTransfers(next int) {
	timeout := c.patience()
	for deadline := c.NewDeadline(timeout); c.Members().Votes(next); c.Sleep(c.Heartbeat() / 2) {
		leader, term := c.newestLeader(c.Others())
		if leader == next {
			return
		}
		c.CheckProgress(!deadline.Missed(), "replica %d is a voter, but has not become leader within %v without "+
			"faults, although the leaders were constantly asked to transfer leadership to it", next, timeout)
		if leader >= 0 {
			c.transferOnce(leader, term, next)
		}
	}
}

// transferOnce requests a transfer while the leader receives commands. A successful transfer must not lose them.
func (c *Cluster) transferOnce(leader, term, next int) {
	accepted := c.StartMany(leader, 1)
	if !c.Transfer(leader, next) {
		return
	}
	c.CountPromise(Transfers)
	c.checkFeature(!c.Transfer(leader, next) || c.Term(leader) > term,
		"replica %d agrees to transfer leadership to replica %d while this transfer is in progress", leader, next)
	for range 3 {
		accepted = append(accepted, c.StartMany(leader, 1)...)
	}
	c.Until(c.ElectionTimeout(), func() bool {
		newest, newestTerm := c.newestLeader(c.Others())
		return newest >= 0 && newestTerm > term
	})
	if !c.Leads(next, term+1) {
		return
	}
	if p, ok := c.Start(next); ok && c.WaitApplied(p, 1, c.ElectionTimeout()) && p.Term == term+1 {
		for _, old := range accepted {
			same, _ := c.isCommitted(old)
			c.checkFeature(same || old.Term != term, "replica %d accepted a command at index %d in term %d, but its "+
				"transfer of leadership to replica %d lost that command", leader, old.Index, term, next)
		}
	}
}

// probeQuorums commits commands without some followers. Then they return, and as many others leave with the leader. So
// the election needs the replica that remains of the first quorum. That is the suspect, if it is a follower.
func (c *Cluster) probeQuorums(suspect, commands int) {
	leader, _ := c.newestLeader(c.Others())
	order := slices.DeleteFunc(slices.Clone(c.Members().Voters), func(i int) bool { return i == leader })
	c.Rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if i := slices.Index(order, suspect); i >= 0 {
		order = append(slices.Delete(order, i, i+1), suspect)
	}
	n := len(order) / 2
	if leader < 0 || n == 0 {
		return
	}
	if absent := order[:n]; c.canSpare(absent) {
		c.Separate(absent)
		c.StartMany(leader, commands-1)
		c.recoverWithout(absent, false)
	}
	if absent := append([]int{leader}, order[n:2*n-1]...); c.canSpare(absent) {
		c.CountPromise(Quorums)
		c.recoverWithout(absent, false)
	}
	c.recoverWithout(nil, false)
}

// probeBridge lets a former leader among the absent replicas reach one follower of the new leader.
func (c *Cluster) probeBridge(absent []int) {
	old, term := c.newestLeader(absent)
	leader, newTerm := c.newestLeader(c.Others(absent...))
	followers := slices.DeleteFunc(c.Others(absent...), func(i int) bool { return i == leader || c.Term(i) <= term })
	if old < 0 || newTerm <= term || len(followers) == 0 {
		return
	}
	c.CountPromise(Bridge)
	bridge := followers[c.Rand.IntN(len(followers))]
	told := func(r *rules.Checker) int { return r.RejectionsForTerm(bridge, old) }
	c.MendLink(old, bridge)
	c.MendLink(bridge, old)
	before := rules.Ask(c.Observer(), told)
	c.Until(3*c.Heartbeat(), func() bool { return !c.Leads(old, term) })
	if rules.Ask(c.Observer(), told) > before { // A follower need not answer a former leader.
		c.CheckStepsDown(old, term, "it received replies of replica %d, which is in a later term", bridge)
	}
}

// probeMinority cuts off as many replicas as possible for some election timeouts, with the suspect if it is a follower.
// The rules see it if they elect a leader. A leader that is replaced by chance gets a second try.
func (c *Cluster) probeMinority(suspect int) {
	c.firstElection = ""
	for stays := false; !stays; c.recoverWithout(nil, true) {
		leader, term := c.newestLeader(c.Others())
		var absent []int
		for _, i := range append([]int{suspect}, c.Rand.Perm(c.Size())...) {
			if i != leader && !slices.Contains(absent, i) && c.canSpare(append(absent, i)) {
				absent = append(absent, i)
			}
		}
		if leader < 0 || absent == nil {
			return
		}
		c.CountPromise(Minority)
		stays = c.leadWithout(leader, term, absent)
	}
}

// leadWithout cuts off a minority for a time. It returns false if the leader had to stay, but did not.
func (c *Cluster) leadWithout(leader, term int, absent []int) (stays bool) {
	features, possible := c.config.Implementation.Features, c.possibleMembers()
	// A change may remove the leader, and without pre-votes, a replica that is not a member may depose it.
	isSettled := len(possible) == 1 && possible[0].Votes(leader) &&
		(features.PreVote || len(possible[0].Voters) == c.Size())
	c.Separate(absent)
	if isSettled && features.LeaderTransfer && c.Rand.IntN(2) == 0 && c.Transfer(leader, absent[0]) {
		timeout := c.patience()
		acceptsCommands := func() bool {
			_, ok := c.Start(leader)
			return ok || !c.Leads(leader, term)
		}
		c.CheckProgress(c.Eventually(timeout, acceptsCommands),
			"replica %d accepts no command, %v after it was asked to transfer leadership to replica %d, "+
				"which is unreachable", leader, timeout, absent[0])
		if !c.CheckStays(leader, term, "after it was asked to transfer leadership to an unreachable replica") {
			return false
		}
		c.recoverWithout(absent, true)
		return true
	}
	c.Sleep(c.Scaled(1300 * time.Millisecond))
	if !isSettled || !features.PreVote || !features.CheckQuorum {
		return true
	}
	c.Separate(nil)
	c.Sleep(c.Scaled(600 * time.Millisecond))
	return c.CheckStays(leader, term, "after the replicas %v were away, although it always had a quorum", absent)
}

// probeRestarts restarts the suspect or all replicas.
func (c *Cluster) probeRestarts(suspect int) {
	c.CountPromise(Restarts)
	if c.Rand.IntN(3) == 0 {
		c.Reboot(c.Others()...)
	} else {
		c.Reboot(suspect)
	}
	c.recoverWithout(nil, true)
}

// stateForEntry is the saved Raft state that an entry of a small command may need, in bytes.
const stateForEntry = 200

// probeCompaction checks the size of the saved state after a burst of commands. They are saved before the first
// snapshot, so no later save hides that a snapshot is not saved.
func (c *Cluster) probeCompaction() {
	c.resetSnapshots()
	leader, _ := c.newestLeader(c.Others())
	if leader < 0 {
		return
	}
	every := c.usualSnapshots
	burst := c.StartMany(leader, 60+5*every)
	if len(burst) <= every || !c.WaitApplied(burst[len(burst)-1], c.everyMember(), c.Timeout()) {
		return
	}
	limit := stateForEntry * (10 + every + c.TrailingEntries())
	isLarge := func(i int) bool { return c.RaftStateSize(i) > limit }
	c.Until(c.Timeout(), func() bool { return !slices.ContainsFunc(c.Members().Members(), isLarge) })
	for _, i := range c.Members().Members() {
		c.CheckCost(fmt.Sprintf("bytes of saved Raft state on replica %d", i), c.RaftStateSize(i), limit)
	}
}

// longGap is a number of entries that a leader must not go back one by one.
const longGap = 110

// probeCosts checks the bounds of agreement/Count and snapshot/Basic. The rules check that of a long gap.
func (c *Cluster) probeCosts(suspect int) {
	if c.usualSnapshots == 0 {
		c.probeQuorums(suspect, longGap)
	}
	if c.usualSnapshots > 0 && !c.hasLargeCommands.Load() {
		c.probeCompaction()
	}
	leader, term := c.newestLeader(c.Others())
	if leader < 0 {
		return
	}
	c.CountPromise(Costs)
	most, sent := (c.Size()-1)*(2*int(time.Second/c.Heartbeat())+10), 0
	for range 10 { // Late messages may still cause work.
		before := c.Sent(leader)
		c.Sleep(time.Second)
		if sent = c.Sent(leader) - before; sent <= most || !c.Leads(leader, term) {
			return
		}
	}
	c.CheckIdleMessages(sent, most)
}
