package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Almost all checks of a probe wait until something happens. So their timeouts can be generous, and cost a correct Raft
// nothing. A probe skips the promises that the implementation does not make.

// These promises are about the recovery with which each probe begins. It commits a command on all members.
const (
	// Bridge means that a former leader among the spared victims steps down when it reaches a follower of the new one.
	Bridge sim.Promise = "bridge"
	// Idle means that a leader completes its commands and answers reads without a further command.
	Idle sim.Promise = "idle"
	// Busy means that the cluster recovers while a client reads all the time.
	Busy sim.Promise = "busy"
)

// A probe then checks these promises in the given order. They are mostly about the victim of the last block: if it has
// missed something, that shows when the others need it, or when it is alone.
const (
	// Refusals means that replicas refuse impossible transfers and changes of the members.
	Refusals sim.Promise = "refusals"
	// Changes means that the members can change.
	Changes sim.Promise = "changes"
	// Grows means that a cluster with fewer than three voters can get more. It comes last.
	Grows sim.Promise = "grows"
	// Transfers means that a voter becomes leader on request.
	Transfers sim.Promise = "transfers"
	// Quorums means that a quorum commits without its leader, also if only one of them has the latest entry.
	Quorums sim.Promise = "quorums"
	// Minority means that the largest minority elects no leader, and that the others go on without it.
	Minority sim.Promise = "minority"
	// Restarts means that restarted replicas apply their entries again.
	Restarts sim.Promise = "restarts"
	// Handover means that a leader that is shut down has a successor before an election timeout ends.
	Handover sim.Promise = "handover"
	// Costs means that an idle leader sends few messages, and that snapshots keep the saved state small.
	Costs sim.Promise = "costs"
)

// Promises are those that [Cluster.Probe] can check.
var Promises = []sim.Promise{
	sim.Spare, Bridge, Idle, Busy, sim.Late, Refusals, Changes, Grows, Transfers, Quorums, Minority, Restarts, Costs,
	sim.Speed, Handover,
}

// Probe ends all faults, and checks that the cluster commits a command and keeps some promises.
func (c *Cluster) Probe(promises []sim.Promise) {
	suspect := c.Roles().Victim
	if suspect < 0 || c.Rand.IntN(6) == 0 {
		suspect = c.Rand.IntN(c.Size())
	}
	promises = slices.DeleteFunc(slices.Clone(promises), func(p sim.Promise) bool { return !c.makes(p) })
	c.RunProbe(promises, c.canSpare, func(absent []int) { c.checkPromises(promises, absent, suspect) })
}

// makes reports whether the implementation makes a promise.
func (c *Cluster) makes(p sim.Promise) bool {
	features := c.config.Implementation.Features
	switch p {
	case Busy:
		return features.ReadIndex
	case Refusals:
		return features.LeaderTransfer || features.Membership
	case Changes, Grows:
		return features.Membership
	case Transfers:
		return features.LeaderTransfer
	case Handover:
		return features.LeaderTransfer && features.Shutdown
	case Costs:
		return c.IsEfficient()
	}
	return true
}

// checkPromises is a probe after the faults have ended.
func (c *Cluster) checkPromises(promises []sim.Promise, absent []int, suspect int) {
	c.speedUpServices()
	defer c.Throttle(func(d time.Duration) { c.Network().SetConditions(labrpc.Conditions{Delay: d}) })()
	c.recoverFromFaults(absent, promises)
	for _, promise := range promises {
		switch promise {
		case Refusals:
			c.probeRefusals()
		case Changes:
			c.probeChanges()
		case Transfers:
			c.probeTransfers(suspect)
		case Quorums:
			c.probeQuorums(suspect, 1)
		case Minority:
			c.probeMinority(suspect)
		case Restarts:
			c.probeRestarts(suspect)
		case Costs:
			c.probeCosts(suspect)
		case sim.Speed:
			c.probeSpeed(suspect)
		case Handover:
			c.probeHandover()
		}
	}
	if slices.Contains(promises, Grows) {
		c.probeGrowth()
	}
	c.Step()
}

// recoverFromFaults is the first part of a probe.
func (c *Cluster) recoverFromFaults(absent []int, promises []sim.Promise) {
	if slices.Contains(promises, Busy) {
		c.CountPromise(Busy)
		defer c.keepReading()()
	}
	isIdle := slices.Contains(promises, Idle)
	if absent != nil {
		if c.recoverWithout(absent, isIdle); slices.Contains(promises, Bridge) {
			c.probeBridge(absent)
		}
	}
	c.recoverWithout(nil, isIdle)
}

// keepReading reads at the leader several times in each heartbeat interval, until stop is called.
func (c *Cluster) keepReading() (stop func()) {
	if c.reader == nil {
		c.reader = c.NewClient()
	}
	var isStopped atomic.Bool
	wait := c.InBackground(func() {
		for ; !isStopped.Load(); c.reader.Sleep(c.Heartbeat() / 3) {
			if leader := c.Roles().Leader; leader >= 0 {
				c.reader.GetFrom(leader, "k1")
			}
		}
	})
	return func() {
		isStopped.Store(true)
		if !c.IsStopping() {
			wait()
			c.Step()
		}
	}
}

// patience is how long a probe waits for anything.
func (c *Cluster) patience() time.Duration { return sim.SettleTimeout + c.Timeout() }

// possibleMembers returns the configurations that replicas may use: all since each member was up to date.
func (c *Cluster) possibleMembers() []raftiface.Membership {
	return rules.Ask(c.Observer(), func(r *rules.Checker) []raftiface.Membership { return r.MembersFrom(c.upToDate) })
}

// canSpare reports whether the cluster must work without some replicas. A quorum of each possible configuration is not
// enough: the replica with the newest log may refuse its vote, and not be a voter. So only those replicas count
// that vote in all these configurations.
func (c *Cluster) canSpare(absent []int) bool {
	all := c.possibleMembers()
	counts := func(i int) bool {
		isLeftOut := func(m raftiface.Membership) bool { return !slices.Contains(m.Voters, i) }
		return !slices.Contains(absent, i) && !slices.ContainsFunc(all, isLeftOut)
	}
	return !slices.ContainsFunc(all, func(m raftiface.Membership) bool { return !m.Quorum(counts) })
}

// recoverWithout cuts off some replicas, which still reach each other, and waits until all other members have applied a
// new command. If isIdle is set, it first checks what the cluster must do without a command.
func (c *Cluster) recoverWithout(absent []int, isIdle bool) {
	c.Separate(absent)
	for _, i := range c.Others(absent...) {
		if !c.IsUp(i) {
			c.Restart(i)
		}
	}
	goal := "all members had applied a new command"
	if absent != nil {
		goal = fmt.Sprintf("all members except %v had applied a new command", absent)
	}
	c.TimeRecovery(goal, absent, 0, func() { c.awaitRecovery(absent, isIdle) })
	if absent == nil {
		c.checkVoterLeads()
	}
	for _, i := range absent {
		if c.config.Implementation.Features.CheckQuorum && c.isLeader(i) {
			c.CheckStepsDown(i, c.Term(i), "it could reach only the replicas %v", absent)
		}
	}
}

// awaitRecovery is the wait of recoverWithout.
func (c *Cluster) awaitRecovery(absent []int, isIdle bool) {
	if rules.Ask(c.Observer(), func(r *rules.Checker) bool { return len(r.MembersFrom(0)) == 1 }) {
		c.CheckOneLeader() // Otherwise removed replicas may delay the election.
	}
	var undone *rules.Failure
	var obstacles rules.Explanation
	if isIdle {
		c.CountPromise(Idle)
		if what := c.undoneWhileIdle(); what != "" { // All facts are of the time before the next command.
			undone = new(c.Failure(rules.Progress, what+". The cluster went on only after the next command"))
			obstacles = c.Obstacles()
		}
	}
	present := func() int {
		return len(slices.DeleteFunc(c.Members().Members(), func(i int) bool { return slices.Contains(absent, i) }))
	}
	index := c.commitWithin(c.patience(), "", present)
	if undone != nil {
		c.FailBecause(*undone, obstacles)
	}
	if c.Members().Joint() {
		c.checkLeavesJoint()
		index = c.commitWithin(c.patience(), "", present)
	}
	if absent == nil {
		c.upToDate = index
	}
}

// checkLeavesJoint waits until the configuration is not joint. A command must have been committed since the faults.
func (c *Cluster) checkLeavesJoint() {
	timeout := c.patience()
	left := c.Eventually(timeout, func() bool { return !c.Members().Joint() })
	c.CheckProgress(left, "the cluster is still in the joint configuration %v, %v after the faults stopped",
		c.Members(), timeout)
}

// checkVoterLeads waits until the leader is a voter. A leader that has removed itself must make way (thesis, section
// 4.2.2).
func (c *Cluster) checkVoterLeads() {
	leader, term := c.newestLeader(c.Others())
	if leader < 0 {
		return
	}
	timeout := c.patience()
	hasMadeWay := func() bool {
		_, newest := c.newestLeader(c.Others()) // A removed replica may never hear from its successor.
		return c.Members().Votes(leader) || !c.Leads(leader, term) || newest > term
	}
	c.CheckProgress(c.Eventually(timeout, hasMadeWay),
		"replica %d is still leader after %v without faults, although the members are %v", leader, timeout, c.Members())
}

// undoneWhileIdle describes what the connected replicas fail to do without a further command, or returns "". The caller
// then tries a command, because a cluster that commits nothing has a simpler failure.
func (c *Cluster) undoneWhileIdle() string {
	timeout := c.patience()
	if p := c.lastProposal.Load(); p != nil && c.Connected(p.Replica) {
		isBehind := func(i int) bool {
			isLeftOut := func(m raftiface.Membership) bool { return !m.Has(i) }
			return c.Applied(i) < p.Index && !slices.ContainsFunc(c.possibleMembers(), isLeftOut)
		}
		isOver := func() bool { return !slices.ContainsFunc(c.AllConnected(), isBehind) || c.mayBeLost(*p) }
		if !c.Eventually(timeout, isOver) {
			return fmt.Sprintf("replica %d accepted a command at index %d in term %d and is still leader, "+
				"but %v after the faults stopped, not all members had applied it: %s",
				p.Replica, p.Index, p.Term, timeout, c.describeApplied())
		}
	}
	if !c.config.Implementation.Features.ReadIndex {
		return ""
	}
	prober := c.pool.Prober()
	answered := c.Eventually(timeout, func() (ok bool) {
		if leader, _ := c.newestLeader(c.AllConnected()); leader >= 0 {
			_, ok = prober.GetFrom(leader, "k0")
		}
		return ok
	})
	if !answered {
		return fmt.Sprintf("no leader answered a read within %v after the faults stopped", timeout)
	}
	return ""
}

// IsEfficient reports whether the Raft sets [raftiface.Options.Efficient].
func (c *Cluster) IsEfficient() bool { return c.config.Implementation.Efficient }
