package cluster

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A probe ends all faults and checks that an old cluster is as good as a new one. A scenario checks one promise on a
// new cluster, but a bug may leave its traces in a timer, a flag or a counter.
//
// Almost all checks wait until something happens. So their timeouts can be generous, and cost a correct Raft nothing.

// A Promise is a part of a probe. A probe skips the promises that the implementation does not make.
type Promise string

// These promises are about the recovery with which each probe begins. It commits a command on all members.
const (
	// Spare means that the cluster works without the victims of the last block, if the others are a quorum.
	Spare Promise = "spare"
	// Bridge means that a former leader among these victims steps down when it reaches a follower of the new one.
	Bridge Promise = "bridge"
	// Idle means that a leader completes its commands and answers reads without a further command.
	Idle Promise = "idle"
	// Busy means that the cluster recovers while a client reads all the time.
	Busy Promise = "busy"
	// Late means that the probe does not need the messages that wait. They arrive when the next block ends.
	Late Promise = "late"
)

// A probe then checks these promises in the given order. They are mostly about the victim of the last block: if it has
// missed something, that shows when the others need it, or when it is alone.
const (
	// Refusals means that replicas refuse impossible transfers and changes of the members.
	Refusals Promise = "refusals"
	// Changes means that the members can change.
	Changes Promise = "changes"
	// Grows means that a cluster with fewer than three voters can get more. It comes last.
	Grows Promise = "grows"
	// Transfers means that a voter becomes leader on request.
	Transfers Promise = "transfers"
	// Quorums means that a quorum commits without its leader, also if only one of them has the latest entry.
	Quorums Promise = "quorums"
	// Minority means that the largest minority elects no leader, and that the others go on without it.
	Minority Promise = "minority"
	// Restarts means that restarted replicas apply their entries again.
	Restarts Promise = "restarts"
	// Costs means that an idle leader sends few messages, and that snapshots keep the saved state small.
	Costs Promise = "costs"
)

// Promises has all promises.
var Promises = []Promise{
	Spare, Bridge, Idle, Busy, Late, Refusals, Changes, Grows, Transfers, Quorums, Minority, Restarts, Costs,
}

// lateCalls is how long a call may wait for a message that a probe keeps back.
const lateCalls = 7 * time.Second

// beginProbe records a probe and ends all faults. It returns the victims of the last block if they must stay away.
func (s *Sim) beginProbe(promises []Promise, canSpare func(absent []int) bool) (absent []int) {
	s.step()
	s.fault("probe %v: faults stop", promises)
	blocked := Deliver
	if len(s.victims) > 0 && slices.Contains(promises, Spare) && canSpare(s.victims) {
		absent, blocked = s.victims, Lose
	}
	if s.victims = nil; slices.Contains(promises, Late) {
		s.AllowOutage(lateCalls)
		blocked = Keep
	}
	s.stopFaults(blocked)
	return absent
}

// Probe ends all faults, and checks that the cluster commits a command and keeps some promises.
func (c *Cluster) Probe(promises []Promise) {
	suspect := c.Roles().Victim
	if suspect < 0 || c.Rand.IntN(6) == 0 {
		suspect = c.Rand.IntN(c.Size())
	}
	absent := c.beginProbe(promises, c.canSpare)
	for i := range c.delays {
		c.delays[i].set(c.Sim, 0)
	}
	defer c.throttle(func(d time.Duration) { c.net.SetConditions(labrpc.Conditions{Delay: d}) })()
	c.recoverFromFaults(absent, promises)
	features := c.config.Implementation.Features
	for _, promise := range promises {
		switch {
		case promise == Refusals && (features.LeaderTransfer || features.Membership):
			c.probeRefusals()
		case promise == Changes && features.Membership:
			c.probeChanges()
		case promise == Transfers && features.LeaderTransfer:
			c.probeTransfers(suspect)
		case promise == Quorums:
			c.probeQuorums(suspect, 1)
		case promise == Minority:
			c.probeMinority(suspect)
		case promise == Restarts:
			c.probeRestarts(suspect)
		case promise == Costs && c.config.Implementation.Efficient:
			c.probeCosts(suspect)
		}
	}
	if slices.Contains(promises, Grows) && features.Membership {
		c.probeGrowth()
	}
	c.step()
	c.cues.forget()
}

// recoverFromFaults is the first part of a probe.
func (c *Cluster) recoverFromFaults(absent []int, promises []Promise) {
	if slices.Contains(promises, Busy) && c.config.Implementation.Features.ReadIndex {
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
		for ; !isStopped.Load(); c.reader.sleep(c.Heartbeat() / 3) {
			if leader := c.Roles().Leader; leader >= 0 {
				c.reader.GetFrom(leader, "k1")
			}
		}
	})
	return func() {
		isStopped.Store(true)
		if !c.isStopping() {
			wait()
			c.step()
		}
	}
}

// Probe ends all faults, and checks that the service answers. It checks only the promises [Spare] and [Late].
func (c *Services) Probe(promises []Promise) {
	absent := c.beginProbe(promises, c.isMinority)
	if c.prober == nil {
		c.prober = c.NewClient()
	}
	for _, i := range c.Others() {
		if isAbsent := slices.Contains(absent, i); isAbsent && c.IsUp(i) {
			c.Crash(i) // A client need not leave a server that is running.
		} else if !isAbsent && !c.IsUp(i) {
			c.Restart(i)
		}
	}
	c.succeed(func() bool { _, ok := c.prober.Get("s0"); return ok }, "read of key s0")
	c.RestartAll()
	c.step()
	c.cues.forget()
}

// Probe ends all faults, and checks that the program accepts a write. It checks no promise: the data of a program may
// be on only some of its servers, so a majority of them need not be a quorum.
func (c *Programs) Probe([]Promise) {
	c.beginProbe(nil, nil)
	c.repairMachines()
	c.RestartAll()
	if c.prober == nil {
		c.prober = c.NewClient()
	}
	c.awaitWrite(c.prober.executor.(*programClient), "after the faults stopped")
	c.cues.forget()
}

func (s *Sim) isMinority(nodes []int) bool { return 2*len(nodes) < s.Size() }

// stormMessages is how many messages in a second show that replicas repeat requests as fast as the network allows.
const stormMessages = 500

// throttle calls slowDown with a delay for messages if the replicas begin a storm of them, until stop is called. A
// minute of such a storm would take as much processor time as hundreds of runs.
func (c *Cluster) throttle(slowDown func(time.Duration)) (stop func()) {
	var isStopped atomic.Bool
	var watch func(before int)
	watch = func(before int) {
		c.net.AfterAs(math.MaxUint32-1, time.Second, func() {
			switch sent, _ := c.Traffic(); {
			case isStopped.Load():
			case sent-before < stormMessages*c.Size()/3:
				watch(sent)
			default:
				delay := min(c.timing.Heartbeat, raftiface.DefaultHeartbeat) / 10
				c.fault("the replicas have sent %d messages in a second; each now takes %v", sent-before, delay)
				slowDown(delay)
			}
		})
	}
	sent, _ := c.Traffic()
	watch(sent)
	return func() { isStopped.Store(true) }
}

// patience is how long a probe waits for anything.
func (c *Cluster) patience() time.Duration { return settleTimeout + c.Timeout() }

// possibleMembers returns the configurations that replicas may use: all since each member was up to date.
func (c *Cluster) possibleMembers() []raftiface.Membership {
	return rules.Ask(c.observer, func(r *rules.Checker) []raftiface.Membership { return r.MembersFrom(c.upToDate) })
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
	c.separate(absent)
	for _, i := range c.Others(absent...) {
		if !c.IsUp(i) {
			c.Restart(i)
		}
	}
	if len(rules.Ask(c.observer, func(r *rules.Checker) []raftiface.Membership { return r.MembersFrom(0) })) == 1 {
		c.CheckOneLeader() // Otherwise removed replicas may delay the election.
	}
	var undone string
	var obstacles rules.Explanation
	if isIdle {
		if undone = c.undoneWhileIdle(); undone != "" {
			obstacles = c.obstacles() // before the next command removes them
		}
	}
	present := func() int {
		return len(slices.DeleteFunc(c.Members().Members(), func(i int) bool { return slices.Contains(absent, i) }))
	}
	index := c.commitWithin(c.patience(), "", present)
	if undone != "" {
		c.submit(c.failure(rules.Progress, undone+". The cluster went on only after the next command"), obstacles)
		c.stopIfFailed()
	}
	if c.Members().Joint() {
		c.checkLeavesJoint()
		index = c.commitWithin(c.patience(), "", present)
	}
	if absent == nil {
		c.upToDate = index
		c.checkVoterLeads()
	}
	for _, i := range absent {
		if c.config.Implementation.Features.CheckQuorum && c.isLeader(i) {
			c.CheckStepsDown(i, c.Term(i), "it could reach only the replicas %v", absent)
		}
	}
}

// separate disconnects some replicas from the rest, but not from each other. It connects all other replicas.
func (c *Cluster) separate(absent []int) {
	if absent == nil {
		if slices.ContainsFunc(c.nodes, func(n *node) bool { return n.disconnected.Load() }) {
			c.Heal()
		}
		return
	}
	c.do(fault{"partition", nil, fmt.Sprintf("partition %v", [][]int{absent, c.Others(absent...)})}, func() {
		for i, n := range c.nodes {
			n.disconnected.Store(slices.Contains(absent, i))
		}
		c.setLinks(func(i, j int) (cut bool) { return slices.Contains(absent, i) != slices.Contains(absent, j) })
	})
}

// checkLeavesJoint waits until the configuration is not joint. A command must have been committed since the faults.
func (c *Cluster) checkLeavesJoint() {
	timeout := c.patience()
	left := c.Until(timeout, func() bool { return !c.Members().Joint() })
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
	c.CheckProgress(c.Until(timeout, func() bool { return c.Members().Votes(leader) || !c.Leads(leader, term) }),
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
		if !c.Until(timeout, func() bool { return !slices.ContainsFunc(c.connected(), isBehind) || c.mayBeLost(*p) }) {
			return fmt.Sprintf("replica %d accepted a command at index %d in term %d and is still leader, "+
				"but %v after the faults stopped, not all members had applied it: %s",
				p.Replica, p.Index, p.Term, timeout, c.describeApplied())
		}
	}
	if !c.config.Implementation.Features.ReadIndex {
		return ""
	}
	if c.prober == nil {
		c.prober = c.NewClient()
	}
	answered := c.Until(timeout, func() (ok bool) {
		if leader, _ := c.newestLeader(c.connected()); leader >= 0 {
			_, ok = c.prober.GetFrom(leader, "k0")
		}
		return ok
	})
	if !answered {
		return fmt.Sprintf("no leader answered a read within %v after the faults stopped", timeout)
	}
	return ""
}
