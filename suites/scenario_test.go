package suites_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites"
)

func TestOldLeader(t *testing.T) {
	suites.RunScenarios(t, raft.Implementation(), suites.Scenario{
		Name:     "OldLeaderRestarts",
		Claim:    "A leader that missed a commit and restarts does not lose it for the others.",
		Replicas: 3,
		Run: func(c suites.Cluster) {
			leader := c.CheckOneLeader()
			c.Disconnect(leader)
			c.Commit(2)
			c.Crash(leader)
			c.Restart(leader)
			c.Connect(leader)
			c.Commit(3)
		},
	})
}
