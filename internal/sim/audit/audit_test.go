package audit_test

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

func TestMain(m *testing.M) { testenv.RunSimulations(m) }

// A laggingDisk is always one save behind, which no message shows.
type laggingDisk struct {
	raftiface.Persister

	mu    sync.Mutex
	state []byte
}

func (d *laggingDisk) Save(state, snapshot []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.Persister.Save(d.state, snapshot)
	d.state = slices.Clone(state)
}

func changed(impl raftiface.Implementation, change func(*raftiface.Env) error) raftiface.Implementation {
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		if err := change(&env); err != nil {
			return nil, err
		}
		return start(env)
	}
	return impl
}

// runWithoutCrashes has several elections, with commands in between.
func runWithoutCrashes(t *testing.T, config sim.Config) *outcome.Failure {
	config.Replicas = 5
	config.Seed = 1
	config.Waived = append(config.Waived, sim.WholeService) // It includes a shutdown.
	config.Limits = bubble.Limits{Timeout: time.Minute, Memory: 2048}
	return cluster.Run(t, config, 0, func(c *cluster.Cluster) {
		for range 3 {
			c.Commit(5)
			c.Disconnect(c.CheckOneLeader())
			c.Commit(4)
			c.Heal()
		}
	}).Failure
}

func TestEachPromiseIsAudited(t *testing.T) {
	says := map[outcome.Property]string{
		outcome.TermMonotonicity:    "would have lost its term",
		outcome.OneVote:             "would have lost its vote",
		outcome.AcknowledgedEntries: "would have lost entries",
	}
	for _, impl := range []raftiface.Implementation{raft.Implementation(), raft.Full()} {
		require.Nil(t, runWithoutCrashes(t, sim.Config{Implementation: impl}))

		impl = changed(impl, func(env *raftiface.Env) error {
			env.Persister = &laggingDisk{Persister: env.Persister, state: env.Persister.ReadRaftState()}
			return nil
		})
		require.Nil(t, runWithoutCrashes(t, sim.Config{Implementation: impl, Waived: []sim.Demand{sim.DiskAudit}}))
		require.Nil(t, runWithoutCrashes(t, sim.Config{Implementation: impl, Volatile: true}))
		for property, text := range says {
			others := slices.DeleteFunc(slices.Collect(maps.Keys(says)), func(p outcome.Property) bool {
				return p == property
			})
			f := runWithoutCrashes(t, sim.Config{Implementation: impl, Ignored: others})
			require.NotNil(t, f, property)
			require.Equal(t, property, f.Property)
			require.Contains(t, f.What[0], text)
			require.True(t, f.InAudit)
			require.NotNil(t, f.Copy)
		}
	}
}

func TestCopyMustStart(t *testing.T) {
	for property, refuse := range map[outcome.Property]func() error{
		outcome.ContractMake: func() error { return errors.New("invalid state") },
		outcome.NoPanic:      func() error { panic("invalid state") },
	} {
		impl := changed(raft.Implementation(), func(env *raftiface.Env) error {
			if env.Persister.RaftStateSize() > 0 {
				return refuse()
			}
			return nil
		})
		f := runWithoutCrashes(t, sim.Config{Implementation: impl})
		require.NotNil(t, f)
		require.Equal(t, property, f.Property)
		require.Equal(t, "invalid state", f.Quote)
		require.Contains(t, f.What[0], "a copy of replica")
	}
}

func TestCopyMustNotHang(t *testing.T) {
	impl := changed(raft.Implementation(), func(env *raftiface.Env) error {
		if env.Persister.RaftStateSize() > 0 {
			time.Sleep(time.Minute)
		}
		return nil
	})
	require.Equal(t, outcome.ContractStuck, runWithoutCrashes(t, sim.Config{Implementation: impl}).Property)
}
