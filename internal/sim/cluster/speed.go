package cluster

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// A probe checks a guarantee after faults have been healed (see guarantees.go). The probes in this file measure
// latency, and report a slow cluster as a performance warning.

// probeSpeed compares the cluster with the fresh one while each write needs the suspect, a replica that may not
// have recovered from a fault. It partitions other voters away until only a bare quorum is left.
func (c *Cluster) probeSpeed(suspect int) {
	prober := c.pool.Prober()
	isPartitioned := false
	partitionAway := func(absent []int) bool {
		isPartitioned = c.canSpare(absent) && len(c.possibleConfigurations()) == 1
		if isPartitioned {
			c.Separate(absent)
		}
		return isPartitioned
	}

	write := func(leader int) (time.Duration, bool) {
		begin := c.Now()
		_, ok := prober.DoAt(leader, prober.Make(checker.Put, "speed"))
		took := c.Now() - begin
		c.Step()
		return took, ok
	}
	submit := func(leader, n int) { c.StartMany(leader, n) }

	c.ProbeSpeed(suspect, c.Members().Voters, sim.Workload{Remove: partitionAway, Write: write, Submit: submit})
	if isPartitioned {
		c.recoverAll(commitOnly) // Heal, and wait until all members have applied a new command.
	}
}

// probeHandover shuts down the leader, and checks that a successor is elected without waiting for an election timeout.
// A handover may fail by chance, so only the third slow one in a row causes a warning.
func (c *Cluster) probeHandover() {
	const tries = 3
	const minElectionTimeout = 300 * time.Millisecond // of the range that Scaled assumes

	// Allow half an election timeout, by the lower of two estimates. The measurement starts at the old leader's last
	// heartbeat, so the limit must also exceed the heartbeat interval.
	limit := max(min(c.FirstWait(), c.Scaled(minElectionTimeout))/2, c.Heartbeat()*3/2)
	var took []time.Duration
	for len(took) < tries {
		leader, term := c.NewestLeader(c.Others()) // among all replicas
		if leader < 0 || len(c.possibleConfigurations()) > 1 || !c.canSpare([]int{leader}) {
			return
		}
		c.Step() // Move to an instant in which no replica is active.
		c.Shutdown(leader)
		c.CheckLeaderAfter(term)
		d := c.Triggers().LeaderlessTime()
		c.CountGuarantee(Handover)
		if d <= limit {
			c.recoverAll(commitOnly)
			return
		}
		took = append(took, d.Round(time.Millisecond))

		// A follower that rejects all entries can keep up through frequent snapshots, but a handover to it is slow.
		// Without new snapshots it falls behind, so the run reports the failure of replication instead.
		c.recoverWithoutSnapshots()
	}

	c.WarnSlow([]string{
		fmt.Sprintf("%d leaders in a row were shut down cleanly. The next one was elected %v after the last "+
			"heartbeat; want at most %v", tries, took, limit.Round(time.Millisecond)),
		"the Raft declares LeaderTransfer, so a clean stop need not wait for an election timeout",
	})
}
