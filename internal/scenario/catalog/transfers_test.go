package catalog_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/worker"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An impatientPeer gives each snapshot a deadline, after which the receiver refuses it.
type impatientPeer struct {
	raftiface.Peer
	timeout func(bytes int) time.Duration
}

// TimedSnapshotArgs is the request of an impatientPeer.
type TimedSnapshotArgs struct {
	raft.InstallSnapshotArgs
	Deadline int64 // in Unix nanoseconds
}

func (p impatientPeer) Call(method string, args, reply any) bool {
	snapshot, ok := args.(*raft.InstallSnapshotArgs)
	if !ok {
		return p.Peer.Call(method, args, reply)
	}
	deadline := time.Now().Add(p.timeout(len(snapshot.Data)))
	return p.Peer.Call("Impatient.InstallSnapshot", &TimedSnapshotArgs{*snapshot, deadline.UnixNano()}, reply)
}

// Impatient is a Raft whose peers are impatientPeers.
type Impatient struct{ *raft.Raft }

func (r Impatient) Receivers() []any { return []any{r.Raft, r} }

func (r Impatient) InstallSnapshot(args *TimedSnapshotArgs, reply *raft.InstallSnapshotReply) error {
	if time.Now().UnixNano() > args.Deadline {
		return os.ErrDeadlineExceeded
	}
	r.Raft.InstallSnapshot(&args.InstallSnapshotArgs, reply)
	return nil
}

func withSnapshotTimeout(timeout func(bytes int) time.Duration) scenario.System {
	impl := raftiface.Implementation{Name: "impatient", Features: raftiface.Features{Snapshots: true}}
	impl.MaxMessage = 1 << 20
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		for i, peer := range env.Peers {
			env.Peers[i] = impatientPeer{peer, timeout}
		}
		r, err := raft.Implementation().Make(env)
		return Impatient{r.(*raft.Raft)}, err
	}
	return scenario.Raft(impl)
}

func TestLivelockIsConfirmedWithALargeSnapshot(t *testing.T) {
	const megabyte = 1_000_000
	sc := scenario.Scenario{Name: "SlowTransfer", Replicas: 3, SnapshotEvery: 5, Run: func(c *cluster.Cluster) {
		c.SetBandwidths(megabyte, 0)
		c.Grow(2 * megabyte)
		c.Crash(0)
		for range 10 {
			c.Commit(2)
		}
	}}
	failureOf := func(subject scenario.System) *outcome.Failure {
		return worker.New(t, subject, scenario.OwnSuite, sc).Execute(worker.Options{}, 1, false).Run.Failure
	}

	fixed := failureOf(withSnapshotTimeout(func(int) time.Duration { return time.Second }))
	require.NotNil(t, fixed)
	require.Equal(t, outcome.CatchUpLiveness, fixed.Property, "%v", fixed)
	require.False(t, fixed.External)

	scaled := withSnapshotTimeout(func(bytes int) time.Duration {
		return time.Second + 5*time.Second*time.Duration(bytes)/megabyte
	})
	misled := scaled.Play(t, sc, sim.Config{Seed: 1, Limits: bubble.Limits{Timeout: time.Minute, Memory: 2048}})
	require.NotNil(t, misled.Failure, "the small snapshot should have misled this Raft")
	require.Nil(t, failureOf(scaled))

	sc.Run = func(c *cluster.Cluster) {
		c.SetBandwidths(megabyte, 0)
		c.Crash(0)
		for range 10 {
			c.Commit(2)
		}
		c.Grow(2 * megabyte) // too late for padding
	}
	unconfirmed := failureOf(scenario.Waiving(scaled, sim.WholeService)) // That would transfer a padded snapshot.
	require.NotNil(t, unconfirmed)
	require.True(t, unconfirmed.External, "%v", unconfirmed)
}
