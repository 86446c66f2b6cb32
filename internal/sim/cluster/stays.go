package cluster

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/labrpc"
)

// Raft may elect another leader at any time, for example after a late heartbeat. So one unexpected election does not
// show that the scenario caused it. A run only fails if this happens twice. A control experiment then shows what is
// wrong: either the cluster keeps its leader without faults for much longer, or it cannot keep one at all.

// controlFactor is the length of the control experiment, as a multiple of the scenario's duration so far. The cluster
// must keep one leader for that long without faults before the scenario is blamed for its elections.
const controlFactor = 3

// CheckStays reports whether a replica is still leader of a term. The first unexpected election of a run is tolerated.
// The second one fails the scenario, which therefore needs several rounds, each of which looks up the leader just
// before its fault. meanwhile is a format for args that describes the fault, starting with "after" or "when".
func (c *Cluster) CheckStays(leader, term int, meanwhile string, args ...any) (stays bool) {
	stays = c.Leads(leader, term)
	if !stays {
		c.recordUnexpectedElection(fmt.Sprintf("replica %d is no longer leader of term %d ", leader, term) +
			fmt.Sprintf(meanwhile, args...))
	}
	return stays
}

// Leads reports whether a replica is running and leader of a term.
func (c *Cluster) Leads(replica, term int) bool {
	return c.isLeader(replica) && c.Term(replica) == term
}

// recordUnexpectedElection remembers the first unexpected election of a run. At the second one it runs the control
// experiment and ends the scenario, so it does not return.
func (c *Cluster) recordUnexpectedElection(fact string) {
	at := c.Now()
	if c.firstElection == "" {
		c.firstElection = fmt.Sprintf("this also happened at %.6fs: %s", at.Seconds(), fact)
		return
	}
	// Stay well below the hour of virtual time after which the simulator gives up on a scenario.
	control := min(controlFactor*at, 20*time.Minute).Round(time.Second)
	leader, term := c.beginControlExperiment()
	begin := c.Now()
	hasChanged := c.Until(control, func() bool { return !c.Leads(leader, term) })
	if hasChanged {
		what := fmt.Sprintf("the leader changed even without faults: replica %d lost term %d, %v after the cluster "+
			"had settled", leader, term, (c.Now() - begin).Round(time.Millisecond))
		c.Require(!c.hasHandedOver(term), "the leaders hand their leadership over even without faults")
		c.Fail(outcome.Progress, what, fmt.Sprintf("with faults, at %.6fs, %s", at.Seconds(), fact), c.firstElection)
	}
	stayed := fmt.Sprintf("afterwards, without faults, a leader remained stable for %v", control)
	c.FailWith(outcome.Failure{Property: outcome.Progress, At: at, What: []string{fact, c.firstElection, stayed}})
}

// beginControlExperiment heals all faults, disconnects the non-voters, and returns the leader of the voters.
func (c *Cluster) beginControlExperiment() (leader, term int) {
	c.StopClients()
	c.Heal()
	c.SetNetwork(labrpc.Reliable)
	c.RestartAll()
	c.speedUpServices()
	voters := c.Members().Voters
	if others := c.Others(voters...); len(others) > 0 {
		c.Disconnect(others...)
	}
	c.Sleep(c.AfterOutage(c.ElectionTimeout())) // the faults may still cause elections
	leader = c.CheckOneLeader(voters...)
	return leader, c.Term(leader)
}

// hasHandedOver reports whether the leader of a term, which has just stepped down, has a successor that did not wait
// for a timeout. A Raft may rotate its leadership by such transfers, because clients lose nothing by it.
func (c *Cluster) hasHandedOver(term int) bool {
	return c.Features().LeaderTransfer && c.Until(c.Heartbeat(), func() bool {
		successor, newest := c.NewestLeader(c.AllConnected())
		if newest <= term {
			return false
		}
		seen := c.Replica(successor)
		return seen.CampaignAt-seen.HeardAt < 2*c.Heartbeat()
	})
}
