package hashicorpraft_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/adapters/hashicorpraft"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A carelessDisk reports success although a save has failed.
type carelessDisk struct{ raftiface.FalliblePersister }

func (d carelessDisk) TrySave(state, snapshot []byte) error {
	_ = d.FalliblePersister.TrySave(state, snapshot)
	return nil
}

// failedAppends lets the next save fail on a follower, and then on the leader.
var failedAppends = scenario.Scenario{Name: "FailedAppends", Replicas: 3, Run: func(c *cluster.Cluster) {
	c.Commit(3)
	leader := c.CheckOneLeader()
	for _, victim := range []int{c.NextAfter(leader, 1), leader} {
		c.FailSave(victim, 1)
		c.Commit(3)
	}
}}

func TestSurvivesFailedSaves(t *testing.T) {
	run, _ := gotest.RunSeed(t, hashicorpraft.Implementation(), "none", failedAppends, 1)
	require.Nil(t, run.Failure)
	require.Equal(t, 2+2, run.Faults, "two failed saves, and the split vote and the partition at the end of a run")
}

func TestIgnoredSaveErrorIsCaught(t *testing.T) {
	impl := hashicorpraft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		env.Persister = carelessDisk{env.Persister.(raftiface.FalliblePersister)}
		return start(env)
	}

	run, _ := gotest.RunSeed(t, impl, "none", failedAppends, 1)
	require.NotNil(t, run.Failure)
	require.Equal(t, outcome.PersistBeforeReply, run.Failure.Property)
}

// unstoredChange lets a leader of two voters fail to store the entry that adds a third, and then asks again.
var unstoredChange = scenario.Scenario{Name: "UnstoredChange", Replicas: 3, Run: func(c *cluster.Cluster) {
	c.Commit(3)
	leader := c.CheckOneLeader()
	third := c.NextAfter(leader, 1)
	c.Remove(third)
	c.FailSave(leader, 1)
	c.Join(third)
}}

// Only seeds in which the same replica leads again show the bug.
func TestUnstoredConfigurationIsExcused(t *testing.T) {
	const seeds = 20
	impl := hashicorpraft.Implementation()
	for i := range impl.Known {
		impl.Known[i].SeenIn = nil // The scenario stages the bug, but is not in seen.txt.
	}
	for seed := uint64(1); seed <= seeds; seed++ {
		run, _ := gotest.RunSeed(t, impl, "none", unstoredChange, seed)
		if run.Failure != nil {
			issue, _ := run.Failure.Excuse(impl.Known, run.Name(), seed)
			require.Contains(t, issue.Reason, "even if it fails to store the entry")
			return
		}
	}
	t.Fatal("no seed shows the bug")
}
