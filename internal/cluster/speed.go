package cluster

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// These parts of a probe measure time. See also guarantees.go.

// probeSpeed checks [sim.Speed].
func (c *Cluster) probeSpeed(suspect int) {
	prober := c.pool.Prober()
	isPartitioned := false
	remove := func(absent []int) bool {
		isPartitioned = c.canSpare(absent) && len(c.possibleMembers()) == 1
		if isPartitioned {
			c.Separate(absent)
		}
		return isPartitioned
	}

	c.ProbeSpeed(suspect, c.Members().Voters, remove, func(leader int) (time.Duration, bool) {
		begin := c.Now()
		_, ok := prober.DoAt(leader, prober.Make(checker.Put, "speed"))
		took := c.Now() - begin
		c.Step()
		return took, ok
	})
	if isPartitioned {
		c.recoverAll(commitOnly)
	}
}

// probeHandover shuts down the leader. A handover may fail by chance, so only the third slow one in a row causes a
// warning.
func (c *Cluster) probeHandover() {
	const tries = 3
	limit := max(min(c.FirstWait(), c.Scaled(300*time.Millisecond))/2, c.Heartbeat()*3/2)
	var took []time.Duration
	for len(took) < tries {
		leader, term := c.newestLeader(c.Others())
		if leader < 0 || len(c.possibleMembers()) > 1 || !c.canSpare([]int{leader}) {
			return
		}
		c.Step()
		c.Shutdown(leader)
		c.CheckLeaderAfter(term)
		d := c.LeaderlessTime()
		c.recoverAll(commitOnly)
		c.CountGuarantee(Handover)
		if d <= limit {
			return
		}
		took = append(took, d.Round(time.Millisecond))
	}

	c.WarnSlow([]string{
		fmt.Sprintf("%d leaders in a row were shut down without a fault. The next one was elected %v after the last "+
			"heartbeat; want at most %v", tries, took, limit.Round(time.Millisecond)),
		"the Raft declares LeaderTransfer, so a clean stop need not wait for an election timeout",
	})
}
