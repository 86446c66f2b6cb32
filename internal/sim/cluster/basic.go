package cluster

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// A Basic is a cluster as a scenario sees it that needs only links, crashes, the status of replicas and commands. Such
// a scenario also runs on a library with its own transport and storage.
type Basic struct {
	*sim.Sim
	Replicas
}

// Replicas has the methods of [Cluster] that need no access to a Raft's log or messages.
type Replicas interface {
	Term(replica int) int
	IsLeader(replica int) bool
	CheckOneLeader(among ...int) (leader int)
	CheckNoLeader(among ...int)
	CheckTerms() (term int)

	StartClients(n, keys int)
	StopClients()
	Start(replica int) (p Proposal, ok bool)
	StartMany(replica, n int) (accepted []Proposal)
	Commit(n int) (index int)
	CommitWithin(timeout time.Duration, n int) (index int)
	Applied(replica int) int
	WaitApplied(p Proposal, n int, within time.Duration) (applied bool)
	CheckNotApplied(p Proposal, within time.Duration)
	CheckNoForeign()
}

// Basic returns the cluster for such a scenario.
func (c *Cluster) Basic() Basic { return Basic{c.Sim, c} }

// CheckProgress is Check for a state that the cluster must reach. It fails the scenario with [outcome.Progress].
func (c Basic) CheckProgress(ok bool, format string, args ...any) {
	c.StopIfFailed()
	if !ok {
		c.Fail(outcome.Progress, sim.Sprintf(format, args...))
	}
}

// CheckNoCommit gives a command to a replica that cannot reach a quorum. If the replica accepts it, no replica
// may apply it.
func (c Basic) CheckNoCommit(replica int) (accepted bool) {
	p, accepted := c.Start(replica)
	if accepted {
		c.CheckNotApplied(p, c.ElectionTimeout())
	}
	return accepted
}
