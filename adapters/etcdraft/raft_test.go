package etcdraft

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// TestStartReturnsTheIndex expects the first command at index 2, after the leader's empty entry.
func TestStartReturnsTheIndex(t *testing.T) {
	for _, replicas := range []int{1, 3, 5} {
		inCluster(t, replicas, func(w *rafts) {
			leader := w.leader()
			want := map[int]any{}
			for i := range 20 {
				require.Equal(t, 2+i, w.start(leader, i), "several calls at one instant")
				want[2+i] = i
			}
			for i := range replicas {
				require.Equal(t, want, w.commands(i))
			}
		})
	}
}

func TestStartOnFollower(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		leader := w.leader()
		for _, r := range w.rafts {
			if r != leader {
				_, _, ok := r.Start("x")
				require.False(t, ok)
			}
		}
		for i := range 3 {
			require.Empty(t, w.commands(i), "a follower forwarded a command")
		}
	})
}

// TestStartOnOldLeader checks that a killed leader refuses commands, and that a restarted one
// gets the new leader's.
func TestStartOnOldLeader(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		old := w.leader()
		me := w.me(old)
		w.crash(me)
		require.NotSame(t, old, w.leaderExcept(old))
		_, _, ok := old.Start("lost")
		require.False(t, ok, "a killed leader accepted a command")
		w.start(w.leaderExcept(old), "kept")
		w.boot(me)
		require.Equal(t, map[int]any{3: "kept"}, w.commands(me))
	})
}

func TestRestart(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		leader := w.leader()
		for i := range 9 {
			w.start(leader, i)
		}
		w.net.Sleep(time.Second)
		for _, r := range w.rafts {
			r.Snapshot(6, []byte("up to 6"))
		}
		before, _ := leader.GetState()

		for i := range 3 {
			w.crash(i)
		}
		for i := range 3 {
			require.Equal(t, []byte("up to 6"), w.disks[i].ReadSnapshot())
			w.boot(i)
			term, isLeader := w.rafts[i].GetState()
			require.GreaterOrEqual(t, term, before)
			require.False(t, isLeader)
		}
		require.Equal(t, 12, w.start(w.leader(), "new"), "after ten saved entries and the new leader's empty one")
		for i := range 3 {
			require.Equal(t, map[int]any{7: 5, 8: 6, 9: 7, 10: 8, 12: "new"}, w.commands(i))
		}
	})
}

// TestSnapshotForFollower checks that a replica gets a snapshot if the others have dropped the
// entries that it needs. Most copies of the snapshot are lost.
func TestSnapshotForFollower(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		leader := w.leader()
		behind := (w.me(leader) + 1) % 3
		w.crash(behind)
		for i := range 9 {
			w.start(leader, i)
		}
		w.net.Sleep(time.Second)
		for i, r := range w.rafts {
			if i != behind {
				r.Snapshot(8, []byte("up to 8"))
			}
		}

		w.net.SetConditions(labrpc.Conditions{Delay: time.Millisecond, Loss: 0.6})
		w.boot(behind)
		w.net.Sleep(10 * time.Second)
		w.net.SetConditions(labrpc.Reliable)
		require.Equal(t, map[int]any{9: 7, 10: 8}, w.commands(behind))
		require.Equal(t,
			raftiface.ApplyMsg{SnapshotValid: true, Snapshot: []byte("up to 8"), SnapshotIndex: 8, SnapshotTerm: 1,
				Membership: raftiface.AllVoters(3)},
			w.messages(behind)[0])
		require.Equal(t, []byte("up to 8"), w.disks[behind].ReadSnapshot())
	})
}

func TestOldSnapshotIsIgnored(t *testing.T) {
	inCluster(t, 1, func(w *rafts) {
		leader := w.leader()
		for i := range 9 {
			w.start(leader, i)
		}
		leader.Snapshot(8, []byte("up to 8"))
		leader.Snapshot(8, []byte("again"))
		leader.Snapshot(5, []byte("up to 5"))
		require.Equal(t, []byte("up to 8"), w.disks[0].ReadSnapshot())
	})
}

// TestKillStopsGoroutines kills a replica whose service receives nothing. The bubble fails the
// test if a goroutine is left.
func TestKillStopsGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		applyCh := make(chan raftiface.ApplyMsg) // no receiver
		r, err := newRaft(raftiface.Env{Peers: make([]raftiface.Peer, 1), Members: raftiface.AllVoters(1),
			Persister: new(memory), ApplyCh: applyCh, Logf: func(string, ...any) {}}, variant{})
		require.NoError(t, err)
		time.Sleep(time.Second)
		index, term, ok := r.Start("x")
		require.Equal(t, []any{2, 1, true}, []any{index, term, ok})
		time.Sleep(time.Second)

		r.Kill()
		r.Kill()
		synctest.Wait()
		_, _, ok = r.Start("y")
		require.False(t, ok)
		term, _ = r.GetState()
		require.Equal(t, 1, term)
		_, ok = r.ReadIndex()
		require.False(t, ok)
		r.Snapshot(2, nil)
		r.Step(&Message{})
	})
}

// TestPanicIsReported checks that a panic of the library in a goroutine fails the scenario.
func TestPanicIsReported(t *testing.T) {
	const message = "tocommit(7) is out of range [lastIndex(3)]"
	impl := Implementation()
	make := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		r, err := make(env)
		if env.Me == 1 {
			time.AfterFunc(time.Second, func() {
				r.(*Raft).doSafely(func() {
					Logger{env.Logf}.Panicf("tocommit(%d) is out of range [lastIndex(%d)]", 7, 3)
				})
			})
		}
		return r, err
	}
	sc := scenario.Scenario{Name: "Panic", Replicas: 3, Run: func(c *cluster.Cluster) { c.Sleep(time.Minute) }}
	result, _ := gotest.RunSeed(t, impl, "none", sc, 1)
	require.NotNil(t, result.Failure)
	require.Equal(t, outcome.NoPanic, result.Failure.Property)
	require.Contains(t, result.Failure.Facts()[0], "replica 1")
	require.Contains(t, result.Failure.Facts()[0], message)
	require.Contains(t, result.Signature, "Panic in etcdraft.TestPanicIsReported.", "not in a wrapper")
	require.Less(t, result.Virtual, 2*time.Second)
}

func TestPanicEndsTheNode(t *testing.T) {
	inCluster(t, 1, func(w *rafts) {
		r := w.leader()
		require.PanicsWithError(t, "etcd-raft: broken", func() { r.do(func() { panic("broken") }) })
		for name, call := range map[string]func(){
			"Start":     func() { r.Start("x") },
			"GetState":  func() { r.GetState() },
			"Snapshot":  func() { r.Snapshot(1, nil) },
			"ReadIndex": func() { r.ReadIndex() },
			"Step":      func() { r.Step(&Message{}) },
		} {
			require.Panics(t, call, name)
		}
	})
}

func TestLogger(t *testing.T) {
	var lines []string
	l := Logger{func(format string, args ...any) { lines = append(lines, format) }}
	l.Debug("x")
	l.Debugf("%d", 1)
	require.Empty(t, lines)
	l.Info("x")
	l.Infof("i%d", 1)
	l.Warning("x")
	l.Warningf("w%d", 1)
	l.Error("x")
	l.Errorf("e%d", 1)
	require.Equal(t, []string{"%s", "i%d", "%s", "w%d", "%s", "e%d"}, lines)
	require.PanicsWithValue(t, "x 1", func() { l.Fatalf("x %d", 1) })
	require.PanicsWithValue(t, "x", func() { l.Fatal("x") })
}

func TestReadIndex(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		inCluster(t, replicas, func(w *rafts) {
			leader := w.leader()
			index, ok := leader.ReadIndex()
			require.True(t, ok)
			require.Zero(t, index, "a service never applies the index of the leader's empty entry")

			last := 0
			for i := range 9 {
				last = w.start(leader, i)
			}
			w.net.Sleep(time.Second)
			index, ok = leader.ReadIndex()
			require.True(t, ok)
			require.Equal(t, last, index)
			for _, r := range w.rafts {
				if r != leader {
					index, ok = r.ReadIndex()
					require.True(t, ok, "a follower asks its leader")
					require.Equal(t, last, index)
				}
			}
		})
	}
}

func TestReadIndexAfterRestart(t *testing.T) {
	inCluster(t, 1, func(w *rafts) {
		leader := w.leader()
		for i := range 9 {
			w.start(leader, i)
		}
		leader.Snapshot(10, []byte("up to 10"))
		w.crash(0)
		w.boot(0)
		index, ok := w.leader().ReadIndex()
		require.True(t, ok)
		require.Equal(t, 10, index, "the service restores itself from the snapshot")
	})
}

// TestReadIndexWithoutQuorum checks that a partitioned leader does not answer reads.
func TestReadIndexWithoutQuorum(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		leader := w.leader()
		for i := range w.rafts {
			if i != w.me(leader) {
				w.net.Link(w.me(leader), i).Cut()
				w.net.Link(i, w.me(leader)).Cut()
			}
		}
		begin := w.net.Now()
		_, ok := leader.ReadIndex()
		require.False(t, ok)
		require.InDelta(t, readTimeout, w.net.Now()-begin, float64(time.Millisecond))
		leader.do(func() { require.Empty(t, leader.reads.waiting) })
		_, isLeader := leader.GetState()
		require.True(t, isLeader)
	})
}

func TestReadIndexOfKilledLeader(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		leader := w.leader()
		for i := range w.rafts {
			w.net.Link(i, w.me(leader)).Cut()
		}
		w.net.After(100*time.Millisecond, leader.Kill)
		begin := w.net.Now()
		_, ok := leader.ReadIndex()
		require.False(t, ok)
		require.Less(t, w.net.Now()-begin, 200*time.Millisecond)
	})
}

func TestCommandRoundTrip(t *testing.T) {
	for _, command := range []any{0, -7, "", "text", []byte{1, 2}, 1.5, true,
		cluster.Command{ID: 3, Input: cluster.Input{Kind: checker.Put, Key: "k", Value: "v"}}} {
		require.Equal(t, command, raftiface.DecodeCommand(raftiface.EncodeCommand(command)))
	}
}

func TestTranslateRejection(t *testing.T) {
	rejection := &raftpb.Message{
		Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(1)), Index: new(uint64(5)), Reject: new(true),
	}
	m, ok := translate("", encode(rejection), false)
	require.True(t, ok)
	require.Zero(t, m.Match, "the log does not match the leader's at this index")
}
