package agreement

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/labrpc"
)

// longDivergence makes two logs diverge by hundreds of entries of many terms. Then it
// delays all messages, so that it can count the round trips until the logs are identical.
func longDivergence(c *cluster.Cluster) {
	const terms, entries = 10, 40
	const delay = 20 * time.Millisecond
	var lone, voter, away int
	inOneTerm(c, func(leader int) (complete bool) {
		lone = leader
		voter = c.NextAfter(leader, 1)
		away = c.NextAfter(leader, 2)
		c.Crash(away)
		c.CutLink(lone, voter)
		if len(c.StartMany(lone, entries)) > 0 {
			c.Sleep(c.Heartbeat()) // once they are persisted, voter cannot win
			return true
		}
		c.HealLink(lone, voter)
		c.Restart(away)
		return false
	})
	for range terms - 1 {
		c.Require(leadAlone(c, lone, voter, entries), "replica %d lost an election, so the logs did not diverge", lone)
	}
	c.Crash(lone)
	c.Heal()
	c.Restart(away)
	pair := []int{voter, away}
	for range terms {
		commitMany(c, pair, entries)
		leader := c.CheckOneLeader(pair...)
		c.Reboot(leader)
	}
	c.Commit(2)
	c.SetNetwork(labrpc.Conditions{Delay: delay})
	c.Commit(2)
	begin := c.Now()
	commitMany(c, pair, terms*entries)
	usual := int((c.Now() - begin) / (2 * delay)) // what the same number of entries costs without conflicts

	leader := c.CheckOneLeader(pair...)
	last, ok := c.Start(leader)
	c.Sleep(4 * delay)
	begin = c.Now()
	c.Restart(lone)
	// The cost check below reports a longer time.
	c.Until(2*terms*entries*2*delay, func() bool { return c.WaitApplied(last, 3, 0) || !stillLeads(c, last) })
	c.Require(ok && stillLeads(c, last), "the leader changed while the round trips were counted")
	took := c.Now() - begin - 2*c.Heartbeat()
	c.WarnIfAbove(fmt.Sprintf("round trips until %d entries of %d terms were replaced", terms*entries, terms),
		int(took/(2*delay)), 2*usual+2*terms+entries+20)

	if c.WaitApplied(last, 3, 0) {
		interruptRepair(c, entries)
	}
}

// interruptRepair makes a log diverge again, and crashes its replica soon after it has rejoined. A leader that
// backtracks slowly is then still repairing the log, and must resume the repair and its heartbeats when the replica is
// back.
func interruptRepair(c *cluster.Cluster, entries int) {
	const heartbeatsBeforeCrash, heartbeatsOfOutage = 3, 40
	diverged := c.CheckOneLeader()
	pair := []int{c.NextAfter(diverged, 1), c.NextAfter(diverged, 2)}
	c.Disconnect(diverged)
	c.StartMany(diverged, entries)
	c.Sleep(c.Heartbeat()) // It persists them.
	c.Crash(diverged)
	c.Heal()

	commitMany(c, pair, entries)
	c.Reboot(c.CheckOneLeader(pair...)) // The next leader starts with nextIndex after those entries.
	c.Commit(2)

	c.Restart(diverged)
	c.Sleep(heartbeatsBeforeCrash * c.Heartbeat())
	c.Crash(diverged)
	c.Sleep(heartbeatsOfOutage * c.Heartbeat())
	c.Restart(diverged)
	c.Commit(3)
}

// leadAlone restarts a replica, lets it win an election with another replica's vote, and
// gives it commands that the other one does not receive. Its messages are held back until
// it is leader. It returns false if the other one won instead. That is possible if the
// replica had not persisted its commands: a leader need not do so before it counts itself
// towards a quorum (thesis, section 10.2.1).
func leadAlone(c *cluster.Cluster, lone, voter, commands int) (ok bool) {
	c.CutLink(lone, voter)
	c.Reboot(lone)
	c.Sleep(c.Heartbeat()) // messages in flight are lost
	c.HoldLink(lone, voter)
	c.HealLink(lone, voter)
	elected := c.Until(10*c.ElectionTimeout(), func() bool {
		if c.IsLeader(lone) || c.IsLeader(voter) {
			return true
		}
		c.ReleaseLink(lone, voter)
		c.HoldLink(lone, voter)
		return false
	})
	c.CheckProgress(elected, "replicas %d and %d did not elect a leader within %v", lone, voter, 10*c.ElectionTimeout())
	if !c.IsLeader(lone) {
		return false
	}
	c.CutLink(lone, voter)
	c.ReleaseLink(lone, voter) // lost
	c.StartMany(lone, commands)
	c.Sleep(c.Heartbeat())
	return true
}
