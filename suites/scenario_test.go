package suites_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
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

// One description serves all tests of an implementation, so its known issues may name the scenarios of another test.
func TestKnownIssuesOfOtherTests(t *testing.T) {
	impl := raft.Implementation()
	for _, name := range []string{"chaos/Ambush", "own/OldLeaderRestarts"} {
		issue := raftiface.KnownIssue{Property: "Claim", Scenario: name, Seeds: []uint64{7}, Reason: "an example"}
		impl.Known = append(impl.Known, issue)
	}

	suites.RunScenarios(t, impl, suites.Scenario{
		Name:     "Elects",
		Claim:    "A leader is elected.",
		Replicas: 3,
		Run:      func(c suites.Cluster) { c.CheckOneLeader() },
	})
}
