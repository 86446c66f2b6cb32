package worker_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/worker"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/chaos"
)

func TestVariationEndsSoonAfterItsHorizon(t *testing.T) {
	sc, err := chaos.Suite.Find("Ambush", "")
	require.NoError(t, err)
	w := worker.New(t, scenario.Raft(raft.Implementation()), chaos.Suite.Name, sc)
	faults := func(horizon time.Duration) int {
		job := worker.Job{First: 1, Seeds: 1, Options: worker.Options{Variation: 1}, LastVariation: 1, Horizon: horizon}
		answers := slices.Collect(w.Run(t.Context(), job))
		require.Nil(t, answers[0].Failure)
		return answers[0].Faults
	}
	require.Less(t, 2*faults(time.Second), faults(0))
}
