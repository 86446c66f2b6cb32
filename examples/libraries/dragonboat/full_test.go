package dragonboat

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/lni/dragonboat/v3"
	"github.com/lni/dragonboat/v3/config"
	"github.com/lni/dragonboat/v3/raftio"

	"github.com/raftcheck/raftcheck/raftiface/libraryiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

func TestFull(t *testing.T) {
	programtest.RunLibrary(t, libraryiface.Library{
		Name: "dragonboat with all features", Start: startFull, Options: options,
	})
}

func startFull(n libraryiface.Node) (libraryiface.Replica, error) {
	var events listener
	host, replica, err := startHost(n, config.NodeHostConfig{RTTMillisecond: 50, RaftEventListener: &events})
	replica.Status = func() (uint64, bool) {
		info, _ := events.latest.Load().(raftio.LeaderInfo)
		return info.Term, info.LeaderID == n.ID
	}
	replica.Add = func(ctx context.Context, p libraryiface.Peer) error {
		members, err := host.SyncGetClusterMembership(ctx, shard)
		if err != nil || members.Nodes[p.ID] != "" { // The library refuses to add a member again.
			return err
		}
		return host.SyncRequestAddNode(ctx, shard, p.ID, p.Address, 0)
	}
	replica.Remove = func(ctx context.Context, p libraryiface.Peer) error {
		return host.SyncRequestDeleteNode(ctx, shard, p.ID, 0)
	}
	replica.Transfer = func(_ context.Context, to libraryiface.Peer) error {
		return host.RequestLeaderTransfer(shard, to.ID)
	}
	replica.Snapshot = func(ctx context.Context) error {
		_, err := host.SyncRequestSnapshot(ctx, shard, dragonboat.DefaultSnapshotOption)
		return err
	}
	replica.Shutdown = func() error {
		host.Stop()
		return nil
	}
	return replica, err
}

// A listener keeps the latest event, because a NodeHost has no method that returns the term.
type listener struct{ latest atomic.Value }

func (l *listener) LeaderUpdated(info raftio.LeaderInfo) { l.latest.Store(info) }
