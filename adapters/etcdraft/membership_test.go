package etcdraft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftcheck/raftcheck/raftiface"
)

// change changes the configuration of the cluster. It fails the test after ten seconds.
func (w *rafts) change(to raftiface.Membership) {
	w.Helper()
	for range 100 {
		for i, r := range w.rafts {
			r.ChangeMembership(to)
			if to.Has(i) && w.holds(i).Equal(to) {
				return
			}
		}
		w.net.Sleep(100 * time.Millisecond)
	}
	require.FailNow(w, "the configuration did not change", "%v", to)
}

// holds returns the latest configuration that a replica has applied.
func (w *rafts) holds(i int) (m raftiface.Membership) {
	r := w.rafts[i]
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.disk.membership()
}

// configurations returns the configurations among a replica's messages, in order.
func (w *rafts) configurations(i int) (all []raftiface.Membership) {
	for _, msg := range w.messages(i) {
		if msg.MembershipValid {
			all = append(all, msg.Membership)
		}
	}
	return all
}

func voters(replicas ...int) raftiface.Membership { return raftiface.Membership{Voters: replicas} }

func TestChangeMembership(t *testing.T) {
	want := []raftiface.Membership{
		voters(0, 1, 2, 3),
		{Voters: []int{0, 1, 2, 3}, Learners: []int{4}},
		voters(0, 1, 2, 3),
		{Voters: []int{0, 4}, Outgoing: []int{0, 1, 2, 3}},
		{Voters: []int{0, 4}, Learners: []int{1, 2}},
		{Voters: []int{0, 2, 4}, Learners: []int{1}},
		{Voters: []int{2, 4}, Learners: []int{1}},
		{Voters: []int{2, 4}, Learners: []int{0, 1}},
		{Voters: []int{1}, Outgoing: []int{2, 4}},
		voters(1),
		{Voters: []int{0, 1, 2, 3, 4}, Outgoing: []int{1}},
		raftiface.AllVoters(5),
	}
	inClusterOf(t, 5, raftiface.AllVoters(3), func(w *rafts) {
		for _, m := range want {
			if !m.Joint() {
				w.change(m)
			}
		}
		last := w.start(w.leader(), "x")
		for i := range w.rafts {
			require.Equal(t, want, w.configurations(i), "replica %d", i)
			require.Equal(t, w.messages(0), w.messages(i), "replica %d", i)
			require.Contains(t, w.commands(i), last)
		}
	})
}

func TestChangeMembershipIsRefused(t *testing.T) {
	inClusterOf(t, 5, raftiface.AllVoters(3), func(w *rafts) {
		leader := w.leader()
		for name, m := range map[string]raftiface.Membership{
			"the current one": voters(0, 1, 2),
			"no voters":       {},
			"no replica":      voters(0, 1, 5),
			"joint":           {Voters: []int{0, 1}, Outgoing: []int{0, 1, 2}},
		} {
			require.False(t, leader.ChangeMembership(m), name)
		}
		for _, r := range w.rafts {
			if r != leader {
				require.False(t, r.ChangeMembership(voters(0, 1)), "a follower accepts a change")
			}
		}
		before := leader.disk.lastIndex()
		require.True(t, leader.ChangeMembership(voters(0, 1, 2, 3)))
		require.False(t, leader.ChangeMembership(voters(0, 1, 2, 4)), "another change is pending")
		require.False(t, leader.ChangeMembership(voters(0, 1, 2, 3)), "the same change is pending")
		for index := before + 2; index <= leader.disk.lastIndex(); index++ {
			require.Empty(t, leader.disk.entry(uint64(index)).GetData(), "a refused change may leave only a no-op")
		}
		w.net.Sleep(time.Second)
		require.True(t, leader.ChangeMembership(voters(0, 1, 2, 3, 4)))
	})
}

// TestNewLeaderRefusesChanges checks that a leader refuses changes until it has applied the log that it inherited,
// which might contain another change.
func TestNewLeaderRefusesChanges(t *testing.T) {
	inCluster(t, 3, func(w *rafts) {
		old := w.leader()
		w.net.Sleep(time.Second)
		for i := range w.rafts {
			w.net.Link(i, w.me(old)).Cut()
		}
		inherited, _, _ := old.Start("replicated, but not committed")
		w.net.Sleep(10 * time.Millisecond)
		w.crash(w.me(old))

		refused := 0
		for range 30_000 {
			w.net.Sleep(100 * time.Microsecond)
			for _, r := range w.rafts {
				if _, isLeader := r.GetState(); !isLeader || r == old {
					continue
				}
				if !r.ChangeMembership(voters(0, 1)) {
					refused++
					continue
				}
				require.NotZero(t, refused)
				require.GreaterOrEqual(t, r.node.BasicStatus().Applied, uint64(inherited))
				return
			}
		}
		require.FailNow(t, "the leader always refuses the change")
	})
}

func TestLeaderRemovesItself(t *testing.T) {
	for _, replicas := range []int{2, 3} {
		inCluster(t, replicas, func(w *rafts) {
			old := w.leader()
			me := w.me(old)
			var rest raftiface.Membership
			for i := range replicas {
				if i != me {
					rest.Voters = append(rest.Voters, i)
				}
			}
			require.True(t, old.ChangeMembership(rest))
			_, isLeader := old.GetState()
			require.True(t, isLeader, "the leader steps down after the commit")
			next := w.leaderExcept(old)
			_, isLeader = old.GetState()
			require.False(t, isLeader)
			index := w.start(next, "x")
			require.NotContains(t, w.commands(me), index, "the removed replica still follows")
			w.net.Sleep(time.Minute)
			term, isLeader := next.GetState()
			require.True(t, isLeader, "the removed replica disturbed the leader")

			w.change(raftiface.AllVoters(replicas))
			index = w.start(next, "y")
			require.Equal(t, "y", w.commands(me)[index])
			after, _ := next.GetState()
			require.Equal(t, term, after)
		})
	}
}

// TestLeaderOfTwoRemovesItself shows the known issue stuck.
func TestLeaderOfTwoRemovesItself(t *testing.T) {
	inCluster(t, 2, func(w *rafts) {
		leader := w.leader()
		me := w.me(leader)
		w.net.Sleep(time.Second)
		require.True(t, leader.ChangeMembership(voters(1-me)))
		for w.rafts[1-me].disk.lastIndex() < leader.disk.lastIndex() {
			w.net.Sleep(10 * time.Microsecond)
		}
		w.net.Link(me, 1-me).Cut() // the acknowledgement is in flight
		w.start(leader, "x")
		w.net.Sleep(time.Second)
		require.Equal(t, voters(1-me), w.holds(me))
		require.Equal(t, raftiface.AllVoters(2), w.holds(1-me))
		w.net.Link(me, 1-me).Heal()
		w.net.Sleep(time.Minute)
		for _, r := range w.rafts {
			_, isLeader := r.GetState()
			require.False(t, isLeader, "the library has fixed this bug: remove the known issue")
		}
	})
}

// TestNextLeaderLeavesJointConfiguration crashes the leader at different steps of a change.
func TestNextLeaderLeavesJointConfiguration(t *testing.T) {
	for delay := range 12 {
		inClusterOf(t, 5, raftiface.AllVoters(3), func(w *rafts) {
			old := w.leader()
			require.True(t, old.ChangeMembership(voters(0, 3, 4)))
			w.net.Sleep(time.Duration(delay) * time.Millisecond)
			w.crash(w.me(old))
			next := w.leaderExcept(old)
			w.net.Sleep(5 * time.Second)
			m := w.holds(w.me(next))
			require.False(t, m.Joint(), "%v", m)
			w.boot(w.me(old))
			w.change(voters(0, 3, 4))
		})
	}
}

// TestMembershipAfterRestart checks the configurations after a restart with a snapshot.
func TestMembershipAfterRestart(t *testing.T) {
	inClusterOf(t, 5, raftiface.AllVoters(3), func(w *rafts) {
		w.change(voters(0, 1, 2, 3))
		at := w.start(w.leader(), "x")
		w.net.Sleep(time.Second)
		w.change(voters(0, 1, 4))
		w.net.Sleep(time.Second)
		for i, r := range w.rafts {
			if i != 2 && i != 3 { // removed replicas may not have applied the command
				r.Snapshot(at, []byte("up to x"))
			}
		}
		for i := range w.rafts {
			w.crash(i)
		}
		for i := range w.rafts {
			w.boot(i)
		}
		require.True(t, w.holds(0).Equal(voters(0, 1, 2, 3)),
			"a restarted replica has applied only its snapshot: %v", w.holds(0))
		w.leader()
		want := []raftiface.Membership{{Voters: []int{0, 1, 4}, Outgoing: []int{0, 1, 2, 3}}, voters(0, 1, 4)}
		for _, i := range []int{0, 1, 4} {
			require.Equal(t, want, w.configurations(i))
		}
	})
}

// TestMembershipFromSnapshot checks that a snapshot has the configuration at its index.
func TestMembershipFromSnapshot(t *testing.T) {
	inClusterOf(t, 4, raftiface.AllVoters(3), func(w *rafts) {
		leader := w.leader()
		behind := (w.me(leader) + 1) % 3
		learner := raftiface.Membership{Voters: []int{0, 1, 2}, Learners: []int{3}}
		w.change(learner)
		w.net.Sleep(time.Second)
		for i := range w.rafts {
			w.net.Link(i, behind).Cut()
			w.net.Link(behind, i).Cut()
		}
		w.change(raftiface.AllVoters(4))
		at := w.start(leader, "x")
		w.net.Sleep(time.Second)
		require.Equal(t, learner, w.holds(behind))
		for i, r := range w.rafts {
			if i != behind {
				r.Snapshot(at, []byte("up to x"))
			}
			w.net.Link(i, behind).Heal()
			w.net.Link(behind, i).Heal()
		}
		w.net.Sleep(5 * time.Second) // the replica may need an election first
		msgs := w.messages(behind)
		last := msgs[len(msgs)-1]
		require.Equal(t, []any{at, raftiface.AllVoters(4)}, []any{last.SnapshotIndex, last.Membership})
		require.Equal(t, raftiface.AllVoters(4), w.holds(behind))
	})
}

// TestJoinWithOlderSnapshot adds a replica while the latest snapshot is older than the change.
func TestJoinWithOlderSnapshot(t *testing.T) {
	inClusterOf(t, 4, raftiface.AllVoters(3), func(w *rafts) {
		leader := w.leader()
		for i := range 9 {
			w.start(leader, i)
		}
		w.net.Sleep(time.Second)
		for i := range 3 {
			w.rafts[i].Snapshot(8, []byte("up to 8"))
		}
		w.change(raftiface.AllVoters(4))
		require.Equal(t,
			raftiface.ApplyMsg{SnapshotValid: true, Snapshot: []byte("up to 8"), SnapshotIndex: 8, SnapshotTerm: 1,
				Membership: raftiface.AllVoters(3)}, w.messages(3)[0])
		require.Equal(t, []raftiface.Membership{raftiface.AllVoters(4)}, w.configurations(3))
		require.Equal(t, map[int]any{9: 7, 10: 8}, w.commands(3))

		w.crash(3)
		w.boot(3)
		require.Equal(t, []byte("up to 8"), w.disks[3].ReadSnapshot())
		require.Equal(t, map[int]any{9: 7, 10: 8}, w.commands(3))
		require.True(t, w.holds(3).Equal(raftiface.AllVoters(4)))
	})
}

// TestOlderSnapshotAndLog sends a snapshot to a replica whose log is longer. The replica keeps
// its log if it has the last entry of the snapshot. Otherwise it drops the log.
func TestOlderSnapshotAndLog(t *testing.T) {
	for _, c := range []struct{ term, last uint64 }{{1, 5}, {2, 3}} {
		inClusterOf(t, 4, raftiface.AllVoters(3), func(w *rafts) {
			r := w.rafts[3]
			from := raftpb.Message{From: new(nodeID(0)), To: new(nodeID(3)), Term: new(uint64(2))}
			entries, snapshot := proto.CloneOf(&from), proto.CloneOf(&from)
			entries.Type, snapshot.Type = raftpb.MsgApp.Enum(), raftpb.MsgSnap.Enum()
			for i := range uint64(5) {
				entries.Entries = append(entries.Entries, entry(i+1, 1))
			}
			snapshot.Snapshot = &raftpb.Snapshot{Data: []byte("up to 3"), Metadata: &raftpb.SnapshotMetadata{
				ConfState: confState(raftiface.AllVoters(3)), Index: new(uint64(3)), Term: new(c.term)}}
			for range 2 {
				r.Step(encode(entries))
				r.Install(encode(snapshot), &Received{})
			}
			require.EqualValues(t, c.last, r.disk.lastIndex())
			term, _ := r.GetState()
			require.Equal(t, 2, term)
		})
	}
}

func TestTransferOnlyToVoters(t *testing.T) {
	begin := raftiface.Membership{Voters: []int{0, 1}, Learners: []int{2}}
	inClusterOf(t, 4, begin, func(w *rafts) {
		leader := w.leader()
		for _, to := range []int{-1, 2, 3, 4, w.me(leader)} {
			require.False(t, leader.TransferLeadership(to), to)
		}
		require.True(t, leader.TransferLeadership(1-w.me(leader)))
		require.False(t, leader.ChangeMembership(voters(0, 1)), "the leader accepts a change during a transfer")
	})
}

// TestReadIndexOfAConfiguration checks that the index of a configuration counts for reads.
func TestReadIndexOfAConfiguration(t *testing.T) {
	inClusterOf(t, 2, voters(0), func(w *rafts) {
		last := w.start(w.leader(), "x")
		w.change(voters(0, 1))
		index, ok := w.rafts[0].ReadIndex()
		require.True(t, ok)
		require.Equal(t, last+1, index)
	})
}
