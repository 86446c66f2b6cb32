package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A badDisk calls save in place of Save.
type badDisk struct {
	raftiface.Persister
	save func(disk raftiface.Persister, state, snapshot []byte)
}

func (d badDisk) Save(state, snapshot []byte) { d.save(d.Persister, state, snapshot) }

// resultWith runs a scenario with crashes and snapshots on the reference with bad disks.
func resultWith(t *testing.T, save func(disk raftiface.Persister, state, snapshot []byte),
	ignored ...rules.Property) *rules.Result {
	impl := raft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		env.Persister = badDisk{env.Persister, save}
		return start(env)
	}
	config := configFor(impl)
	config.SnapshotEvery, config.Ignored = 5, ignored
	return Run(t, config, func(c *Cluster) {
		for range 12 {
			c.Commit(3)
		}
		c.CrashAll()
		c.Sleep(time.Second)
		c.RestartAll()
		c.Commit(3)
	})
}

func TestErasedSnapshot(t *testing.T) {
	r := resultWith(t, func(disk raftiface.Persister, state, snapshot []byte) {
		if string(snapshot) == string(disk.ReadSnapshot()) {
			snapshot = nil // the Raft saves only its state
		}
		disk.Save(state, snapshot)
	})
	require.NotNil(t, r.Failure)
	require.Equal(t, erasedSnapshot, r.Failure.Bug)
	require.Contains(t, strings.Join(r.Failure.Facts(), "\n"), "it had saved its state with an empty snapshot in ")
}

func TestLostState(t *testing.T) {
	saveNothing := func(raftiface.Persister, []byte, []byte) {}
	r := resultWith(t, saveNothing, rules.Rules()...)
	require.NotNil(t, r.Failure)
	require.Equal(t, string(rules.PersistBeforeReply), r.Failure.Bug)
	require.Regexp(t, `replica \d crashed at \d.*s, and probably lost its state: `+
		`replica \d votes for replica \d in term 1, but has persisted nothing since it started`,
		strings.Join(r.Failure.Facts(), "\n"))
}

func TestTheHolderOfAMutexIsBlamed(t *testing.T) {
	locks := []bubble.Lock{
		{Finding: bubble.Finding{Places: []string{"vote"}}, Waiters: []string{"tick"}},
		{Finding: bubble.Finding{Places: []string{"apply"}}, Waiters: []string{"Start", "GetState"}},
	}
	for want, f := range map[string]rules.Failure{
		"vote":   {Property: rules.ServiceLiveness, Places: []string{"GetState"}},
		"apply":  {Property: rules.ContractStuck, Places: []string{"GetState"}},
		"unlock": {Property: rules.ContractStuck, Places: []string{"unlock"}},
	} {
		s := &Sim{}
		s.scene.Store(&scene{failure: &f, locks: locks})
		require.Equal(t, []string{want}, s.explain(&rules.Result{Failure: &f}).Places)
		require.Empty(t, s.explain(&rules.Result{Failure: &rules.Failure{}}).Causes, "the scene of another failure")
	}
}
