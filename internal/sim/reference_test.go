package sim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The tests of package sim_test need messages and saves, so they use the reference Raft.

type Cluster = cluster.Cluster

// configFor leaves out the end of a run, which has faults of its own.
func configFor(impl raftiface.Implementation) sim.Config {
	limits := bubble.Limits{Timeout: time.Minute, Memory: 2048}
	waived := []sim.Demand{sim.WholeService}
	return sim.Config{Implementation: impl, Replicas: 3, Seed: 1, Limits: limits, Waived: waived}
}

// referencePasses runs a scenario that must pass, and returns the result.
func referencePasses(t *testing.T, scenario func(c *Cluster)) *record.Result {
	t.Helper()
	r := cluster.Run(t, configFor(raft.Implementation()), 0, scenario)
	require.Nil(t, r.Failure, "%v", r.Failure)
	return r
}
