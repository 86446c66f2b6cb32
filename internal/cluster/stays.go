package cluster

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
)

// Raft may elect another leader at any time, for example after a late heartbeat. So one unexpected election does not
// show that the scenario caused it. A run only fails if this happens twice, and if the cluster then keeps its leader
// without faults for much longer.

// controlFactor is how many times as long as the scenario so far the cluster must keep a leader without faults.
const controlFactor = 3

// CheckStays reports whether a replica is still leader of a term. The second time in a run that it is not, the scenario
// fails, or ends if leaders also change without faults. So a scenario needs several rounds, and each round must look up
// the leader just before its fault. meanwhile says what happened, as "after …" or "when …".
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

// recordUnexpectedElection records the first such election of a run. At the second one it ends the scenario.
func (c *Cluster) recordUnexpectedElection(fact string) {
	at := c.Now()
	if c.firstElection == "" {
		c.firstElection = fmt.Sprintf("this also happened at %.6fs: %s", at.Seconds(), fact)
		return
	}
	// A run of an hour would be an error of the harness.
	control := min(controlFactor*at, 20*time.Minute).Round(time.Second)
	c.Require(c.keepsLeader(control), "the leader changes also without faults")
	stayed := fmt.Sprintf("afterwards, without faults, a leader stayed for %v", control)
	c.FailWith(rules.Failure{Property: rules.Progress, At: at, What: []string{fact, c.firstElection, stayed}})
}

// keepsLeader ends all faults between the voters, and reports whether they keep their leader for d.
func (c *Cluster) keepsLeader(d time.Duration) bool {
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
	leader := c.CheckOneLeader(voters...)
	term := c.Term(leader)
	return !c.Until(d, func() bool { return !c.Leads(leader, term) })
}
