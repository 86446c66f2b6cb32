package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These are the parts of a probe. Each begins on a cluster without faults whose members have just applied a command.
// The leader may still change at any time, and a requested membership change may still happen.

// checkFeature is [sim.Sim.Check] for the contract of a feature.
func (c *Cluster) checkFeature(ok bool, format string, args ...any) {
	c.StopIfFailed()
	if !ok {
		c.Fail(outcome.Feature, fmt.Sprintf(format, args...))
	}
}

// probeRefusals asks for transfers and changes that the contract forbids.
func (c *Cluster) probeRefusals() {
	features := c.config.Implementation.Features
	leader, term := c.NewestLeader(c.Others())
	if leader < 0 {
		return
	}

	c.CountGuarantee(Refusals)
	for _, i := range c.Others() {
		if features.LeaderTransfer && (i == leader || !c.mayVote(i)) {
			accepted := c.Transfer(leader, i)
			c.checkFeature(!accepted, "replica %d agreed to transfer leadership to replica %d, "+
				"which is not one of the other voters; the members are %v", leader, i, c.Members())
		}
		if i != leader && c.Term(i) == term {
			c.checkFollowerRefuses(i, leader, term)
		}
	}
}

// checkFollowerRefuses sends a follower the requests that only a leader may accept. A follower that has reached a later
// term may accept them, because it may have won an election meanwhile.
func (c *Cluster) checkFollowerRefuses(follower, leader, term int) {
	features := c.config.Implementation.Features
	if features.LeaderTransfer {
		accepted := c.Transfer(follower, c.NextAfter(follower, 1))
		c.checkFeature(!accepted || c.Term(follower) > term,
			"replica %d is a follower of replica %d, but agreed to transfer leadership", follower, leader)
	}
	if to := c.Members().Without(leader); features.Membership && len(to.Voters) > 0 {
		accepted := c.AskChange(follower, to)
		c.checkFeature(!accepted || c.Term(follower) > term,
			"replica %d is a follower of replica %d, but agreed to change the membership", follower, leader)
	}
}

// probeChanges changes some members, or removes all but the leader.
func (c *Cluster) probeChanges() {
	features := c.config.Implementation.Features
	leader, _ := c.NewestLeader(c.Others())
	i := c.Rand.IntN(c.Size())

	switch {
	case leader >= 0 && c.config.Implementation.Supports(1) && c.Rand.IntN(3) == 0:
		for _, other := range c.Others(leader) {
			c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.Without(other) })
		}
	case features.JointConsensus && leader >= 0 && c.Rand.IntN(2) == 0:
		majority := c.Rand.Perm(c.Size())[:c.Size()/2+1]
		to := raftiface.Membership{Voters: slices.Sorted(slices.Values(majority))}
		c.changeTo(func(raftiface.Membership) raftiface.Membership { return to.WithVoter(leader) })
	case !c.Members().Votes(i):
		c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.WithVoter(i) })
	case i == leader:
		// This probe does not remove or demote the leader.
	case features.Learners && c.Rand.IntN(2) == 0:
		c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.WithLearner(i) })
	default:
		c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.Without(i) })
	}

	c.recoverAll(checkIdleFirst)
}

// probeGrowth adds voters until there are three. Otherwise most faults would just stop the cluster.
func (c *Cluster) probeGrowth() {
	if len(c.Members().Voters) >= min(3, c.Size()) {
		return
	}
	c.CountGuarantee(Grows)
	for _, i := range c.Rand.Perm(c.Size()) {
		if len(c.Members().Voters) < 3 {
			c.changeTo(func(m raftiface.Membership) raftiface.Membership { return m.WithVoter(i) })
		}
	}
	c.recoverAll(commitOnly)
}

// changeTo is [Cluster.Change] for a goal that depends on the present members. A leader that has accepted a change must
// complete it without a new command. But it may give up while it waits for a new voter (thesis, section 4.2.1).
func (c *Cluster) changeTo(goal func(present raftiface.Membership) raftiface.Membership) {
	timeout := c.probeTimeout()
	deadline := c.NewDeadline(timeout)
	for {
		to := goal(c.Members())
		if c.Members().Equal(to) || len(to.Voters) == 0 {
			return
		}
		if deadline.Missed() {
			c.failChange(to, timeout)
		}
		c.attemptChange(to, timeout)
		c.Sleep(sim.PollInterval)
	}
}

// attemptChange asks the leader, if there is one, for a membership change, and waits for the result if it accepts.
func (c *Cluster) attemptChange(to raftiface.Membership, timeout time.Duration) {
	leader, term := c.NewestLeader(c.Others())
	if leader < 0 {
		return
	}

	accepted := c.AskChange(leader, to)
	if !accepted {
		c.Start(leader) // The leader may need a committed entry of its own term.
		c.Sleep(c.Heartbeat())
		return
	}

	c.CountGuarantee(Changes)
	isOver := func() bool { return c.Members().Equal(to) || !c.Leads(leader, term) }
	isNewVoter := func(i int) bool { return !c.Members().Votes(i) }
	ended := c.Until(c.ElectionTimeout(), isOver)
	if !ended && slices.ContainsFunc(to.Voters, isNewVoter) {
		return // The leader may have given up on the new voter.
	}

	ended = c.Eventually(timeout, isOver)
	c.CheckProgress(ended, "replica %d accepted a membership change to %v and is still leader, "+
		"but after %v without faults the members are %v", leader, to, timeout, c.Members())
}

// probeTransfers asks the leaders to transfer their leadership to a replica until it is leader, if it is a voter.
func (c *Cluster) probeTransfers(next int) {
	timeout := c.probeTimeout()
	deadline := c.NewDeadline(timeout)
	for c.Members().Votes(next) {
		leader, term := c.NewestLeader(c.Others())
		if leader == next {
			return
		}
		c.CheckProgress(!deadline.Missed(), "replica %d is a voter, but has not become leader within %v without "+
			"faults, although the leaders were constantly asked to transfer leadership to it", next, timeout)
		if leader >= 0 {
			c.transferOnce(leader, term, next)
		}
		c.Sleep(c.Heartbeat() / 2)
	}
}

// transferOnce requests a transfer while the leader receives commands. A successful transfer must not lose them.
func (c *Cluster) transferOnce(leader, term, next int) {
	accepted := c.StartMany(leader, 1)
	started := c.Transfer(leader, next)
	if !started {
		return
	}

	c.CountGuarantee(Transfers)
	startedAgain := c.Transfer(leader, next)
	c.checkFeature(!startedAgain || c.Term(leader) > term,
		"replica %d agreed to transfer leadership to replica %d while the same transfer was in progress", leader, next)
	for range 3 {
		accepted = append(accepted, c.StartMany(leader, 1)...)
	}

	c.Until(c.ElectionTimeout(), func() bool {
		newest, newestTerm := c.NewestLeader(c.Others())
		return newest >= 0 && newestTerm > term
	})
	if !c.Leads(next, term+1) {
		return
	}

	// Once the successor has committed a command of its own, the fate of all earlier commands is known.
	p, ok := c.Start(next)
	if !ok {
		return
	}

	applied := c.WaitApplied(p, 1, c.ElectionTimeout())
	if applied && p.Term == term+1 {
		for _, old := range accepted {
			same, _ := c.isCommitted(old)
			c.checkFeature(same || old.Term != term, "replica %d accepted a command at index %d in term %d, "+
				"but its leadership transfer to replica %d lost that command", leader, old.Index, term, next)
		}
	}
}

// probeQuorums tests two quorums with a minimal overlap. It commits commands while a minority of followers is
// unavailable. Those followers then return, and the leader leaves with a minority of the same size. The next election
// thus depends on what remains of the first quorum, which includes the suspect if it is a follower.
func (c *Cluster) probeQuorums(suspect, commands int) {
	leader, _ := c.NewestLeader(c.Others())
	followers := slices.DeleteFunc(slices.Clone(c.Members().Voters), func(i int) bool { return i == leader })
	c.Rand.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	if i := slices.Index(followers, suspect); i >= 0 {
		followers = append(slices.Delete(followers, i, i+1), suspect)
	}

	n := len(followers) / 2
	if leader < 0 || n == 0 {
		return
	}
	if absent := followers[:n]; c.canSpare(absent) {
		c.Separate(absent)
		c.StartMany(leader, commands-1)
		c.recoverWithout(absent, commitOnly)
	}
	if absent := append([]int{leader}, followers[n:2*n-1]...); c.canSpare(absent) {
		c.CountGuarantee(Quorums)
		c.recoverWithout(absent, commitOnly)
	}

	c.recoverAll(commitOnly)
}

// probeBridge lets a former leader among the absent replicas reach one follower of the new leader.
func (c *Cluster) probeBridge(absent []int) {
	old, term := c.NewestLeader(absent)
	leader, newTerm := c.NewestLeader(c.Others(absent...))
	followers := slices.DeleteFunc(c.Others(absent...), func(i int) bool { return i == leader || c.Term(i) <= term })
	if old < 0 || newTerm <= term || len(followers) == 0 {
		return
	}

	c.CountGuarantee(Bridge)
	bridge := followers[c.Rand.IntN(len(followers))]
	rejections := func(r *rules.Checker) int { return r.RejectionsForTerm(bridge, old) }
	c.HealLink(old, bridge)
	c.HealLink(bridge, old)
	before := rules.Ask(c.Observer(), rejections)
	c.Until(3*c.Heartbeat(), func() bool { return !c.Leads(old, term) })
	if rules.Ask(c.Observer(), rejections) > before { // A follower need not answer a former leader.
		c.CheckStepsDown(old, term, "it received replies from replica %d, which is in a later term", bridge)
	}
}

// probeMinority partitions off the largest possible minority for a few election timeouts. Package rules notices if
// that minority elects a leader. If the majority's leader is replaced, which can happen by chance, it tries again.
func (c *Cluster) probeMinority(suspect int) {
	c.firstElection = ""
	for {
		leader, term := c.NewestLeader(c.Others())
		absent := c.chooseMinority(leader, suspect)
		if leader < 0 || absent == nil {
			return
		}

		c.CountGuarantee(Minority)
		stayed := c.leadWithout(leader, term, absent)
		c.recoverAll(checkIdleFirst)
		if stayed {
			return
		}
	}
}

// chooseMinority returns as many followers as the cluster can spare. It prefers the suspect, and picks the rest at
// random.
func (c *Cluster) chooseMinority(leader, suspect int) (absent []int) {
	candidates := append([]int{suspect}, c.Rand.Perm(c.Size())...)
	for _, i := range candidates {
		if i != leader && !slices.Contains(absent, i) && c.canSpare(append(absent, i)) {
			absent = append(absent, i)
		}
	}
	return absent
}

// leadWithout cuts off a minority for a time. It returns false if the leader had to stay, but did not.
func (c *Cluster) leadWithout(leader, term int, absent []int) (stays bool) {
	features := c.config.Implementation.Features
	possible := c.possibleConfigurations()
	// A change may remove the leader, and without pre-votes, a replica that is not a member may depose it.
	isSettled := len(possible) == 1 && possible[0].Votes(leader) &&
		(features.PreVote || len(possible[0].Voters) == c.Size())

	c.Separate(absent)
	if isSettled && features.LeaderTransfer && c.Rand.IntN(2) == 0 {
		accepted := c.Transfer(leader, absent[0])
		if accepted {
			return c.checkAbortsTransfer(leader, term, absent)
		}
	}

	c.Sleep(c.Scaled(1300 * time.Millisecond)) // more than two election timeouts
	if !isSettled || !features.PreVote || !features.CheckQuorum {
		return true // The returning replicas are allowed to depose the leader.
	}

	c.Separate(nil)
	c.Sleep(c.Scaled(600 * time.Millisecond)) // one election timeout
	return c.CheckStays(leader, term, "after replicas %v were unavailable, although it always had a quorum", absent)
}

// checkAbortsTransfer checks that a leader gives up its leadership transfer to the unreachable replica absent[0], and
// accepts commands again. It reports whether the leader has kept its leadership.
func (c *Cluster) checkAbortsTransfer(leader, term int, absent []int) (stays bool) {
	timeout := c.probeTimeout()
	aborted := c.NewRoleDeadline(timeout).Await(func() bool {
		_, ok := c.Start(leader)
		return ok || !c.Leads(leader, term)
	})
	c.CheckProgress(aborted,
		"replica %d still accepts no commands %v after it was asked to transfer leadership to replica %d, "+
			"which is unreachable", leader, timeout, absent[0])

	stays = c.CheckStays(leader, term, "after it was asked to transfer leadership to an unreachable replica")
	if stays {
		c.recoverWithout(absent, checkIdleFirst)
	}
	return stays
}

// probeRestarts restarts the suspect or all replicas.
func (c *Cluster) probeRestarts(suspect int) {
	c.CountGuarantee(Restarts)
	if c.Rand.IntN(3) == 0 {
		c.Reboot(c.Others()...)
	} else {
		c.Reboot(suspect)
	}
	c.recoverAll(checkIdleFirst)
}

// maxBytesPerEntry is the saved Raft state that an entry of a small command may need, in bytes.
const maxBytesPerEntry = 200

// probeCompaction checks the size of the saved state after a burst of commands. They are saved before the first
// snapshot, so no later save hides that a snapshot is not saved.
func (c *Cluster) probeCompaction() {
	c.resetSnapshots()
	leader, _ := c.NewestLeader(c.Others())
	if leader < 0 {
		return
	}

	every := c.defaultSnapshotEvery
	burst := c.StartMany(leader, 60+5*every)
	if len(burst) <= every {
		return
	}

	applied := c.WaitApplied(burst[len(burst)-1], c.memberCount(), c.Timeout())
	if !applied {
		return
	}

	limit := maxBytesPerEntry * (10 + every + c.TrailingEntries())
	isLarge := func(i int) bool { return c.RaftStateSize(i) > limit }
	c.Until(c.Timeout(), func() bool { return !slices.ContainsFunc(c.Members().Members(), isLarge) })
	for _, i := range c.Members().Members() {
		c.WarnIfAbove(fmt.Sprintf("bytes of saved Raft state on replica %d", i), c.RaftStateSize(i), limit)
	}
}

// longGap is a number of missing entries that is too large for a leader to backtrack one entry at a time.
const longGap = 110

// probeEfficiency applies the limit of the scenario snapshot/Basic. Without snapshots, it lets followers fall far
// behind instead, so that package rules can check how efficiently the leader backtracks.
func (c *Cluster) probeEfficiency(suspect int) {
	switch {
	case c.defaultSnapshotEvery == 0:
		c.probeQuorums(suspect, longGap)
	case c.hasLargeCommands.Load():
		return
	default:
		c.probeCompaction()
	}
	c.CountGuarantee(Efficiency)
}
