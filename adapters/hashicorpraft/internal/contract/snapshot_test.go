package contract

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestTakeSnapshot(t *testing.T) {
	// The log has the indexes 1 to 4, and the snapshot ends at 2.
	for trailing, first := range map[uint64]uint64{0: 3, 3: 2, 4: 1, 5: 1} {
		run(t, fmt.Sprint("TrailingLogs ", trailing), func(s *server) {
			s.config.TrailingLogs = trailing
			s.follow()
			for range 2 {
				s.NoError(s.await(s.Snapshot()))
				s.hasLog(first, 4)
			}
		})
	}
	run(t, "candidate", func(s *server) {
		s.peers.answer(unreachable)
		s.follow()
		s.becomes(raft.Candidate, 4*timeout)
		future := s.Snapshot()
		s.NoError(s.await(future))
		s.hasSnapshot(2, 2, s.members, 1)

		_, source, err := future.Open()
		s.NoError(err)
		defer source.Close()
		content, _ := io.ReadAll(source)
		s.Equal("x", string(content))
	})
	run(t, "nothing is applied", func(s *server) {
		s.start()
		s.ErrorIs(s.await(s.Snapshot()), raft.ErrNothingNewToSnapshot)
	})
	for name, machine := range machines {
		run(t, name+" after a membership change", func(s *server) {
			s.machine = machine(s)
			s.follow()
			changed := s.membersWith(voter("d"))
			s.append(appendRequest(2, 4, 2, 5, configurationEntry(changed...)))
			if name == "FSM" {
				s.Error(s.await(s.Snapshot()), "the FSM is behind the committed configuration")
				return
			}
			s.NoError(s.await(s.Snapshot()))
			s.hasSnapshot(5, 2, changed, 5)
		})
	}
	for _, operation := range []string{"Snapshot", "Create", "Write", "Close", "FirstIndex", "DeleteRange"} {
		run(t, operation+" fails", func(s *server) {
			s.follow()
			s.fail(operation)
			s.ErrorContains(s.await(s.Snapshot()), errInjected.Error())
			s.hasLog(1, 4)
		})
	}
	run(t, "SnapshotThreshold", func(s *server) {
		s.config.SnapshotInterval = moment
		s.config.SnapshotThreshold = 4
		s.config.TrailingLogs = 1
		s.members = s.members[:1] // Commands commit in no time, so no snapshot falls between append and apply.
		s.lead()
		for index := 3; index <= 9; index++ {
			s.commit("x")
			pause(3 * moment)
			s.Equal(index-index%4, s.stat("last_snapshot_index"))
		}
		s.fail("LastIndex")
		pause(3 * moment)
		s.Equal(8, s.stat("last_snapshot_index"))
	})
}

func TestInstallSnapshot(t *testing.T) {
	for role, start := range roles {
		run(t, role, func(s *server) {
			start(s)
			pause(moment)
			s.installs(snapshotRequest(3))
			s.is(raft.Follower, 3)
			s.knowsLeader("b")
			s.Equal(time.Now(), s.LastContact())
			s.hasMembers(snapshotMembers...)
			s.hasSnapshot(10, 2, snapshotMembers, 7)
			s.hasLog(0, 0)

			s.NoError(s.await(s.Snapshot()))
			s.hasSnapshot(10, 2, snapshotMembers, 7)
			s.True(s.append(appendRequest(3, 10, 2, 11, commands("w")...)).Success)
			s.Equal(snapshotContent+"w", s.fsm.String())
		})
	}
	for isMonotonic, left := range map[bool]uint64{false: 4, true: 0} {
		run(t, fmt.Sprint("IsMonotonic ", isMonotonic), func(s *server) {
			s.store.isMonotonic = isMonotonic
			s.config.TrailingLogs = 1
			s.follow()
			s.installs(snapshotRequest(2))
			s.hasLog(left, left)
		})
	}
	run(t, "older term", func(s *server) {
		s.follow()
		reply, _ := s.install(snapshotRequest(1))
		s.False(reply.Success)
		s.Equal("x", s.fsm.String())
	})

	type request = raft.InstallSnapshotRequest
	faults := map[string]func(*server, *request){
		"truncated":        func(_ *server, r *request) { r.Size++ },
		"future version":   func(_ *server, r *request) { r.SnapshotVersion++ },
		"malformed peers":  func(_ *server, r *request) { r.SnapshotVersion = 0 },
		"negative version": func(s *server, r *request) { r.SnapshotVersion, r.Peers = -1, s.encodePeers("a") },
	}
	for _, operation := range []string{"Create", "Write", "Close", "Open", "Restore"} {
		faults[operation+" fails"] = func(s *server, _ *request) { s.fail(operation) }
	}
	for name, inject := range faults {
		run(t, name, func(s *server) {
			s.follow()
			request := snapshotRequest(2)
			inject(s, request)
			reply, err := s.install(request)
			s.Error(err)
			s.False(reply.Success)
			s.Equal("x", s.fsm.String())
			s.hasLog(1, 4)
		})
	}
}

func TestRestore(t *testing.T) {
	const backup = "backup"
	const size = int64(len(backup))
	for _, c := range []struct {
		name         string
		meta         raft.SnapshotMeta
		isMonotonic  bool
		index, first uint64 // of the new snapshot, and of the log
	}{
		{"older backup", raft.SnapshotMeta{Version: 0, Index: 1, Size: size}, false, 4, 1},
		{"newer backup", raft.SnapshotMeta{Version: 1, Index: 20, Size: size}, false, 21, 1},
		{"monotonic store", raft.SnapshotMeta{Version: 1, Index: 20, Size: size}, true, 21, 22},
	} {
		run(t, c.name, func(s *server) {
			s.store.isMonotonic = c.isMonotonic
			s.lead()
			s.peers.answer(losesEndingAt(3))
			aborted := s.Apply([]byte("x"), timeout)
			s.NoError(s.restore(c.meta, backup))
			s.ErrorIs(s.promptly(aborted), raft.ErrAbortedByRestore)
			s.hasSnapshot(c.index, 2, s.members, 1)
			s.hasLog(c.first, c.index+1)
			s.commit("y")
			s.Equal(backup+"y", s.fsm.String())
		})
	}
	run(t, "invalid metadata", func(s *server) {
		s.lead()
		for _, meta := range []raft.SnapshotMeta{{Version: -1, Size: size}, {Version: 2, Size: size}, {Size: 1}} {
			s.Error(s.restore(meta, backup))
			s.Empty(s.fsm.String())
		}
	})
	for _, operation := range []string{"Create", "Write", "Close"} {
		run(t, operation+" fails", func(s *server) {
			s.lead()
			s.fail(operation)
			s.ErrorContains(s.restore(raft.SnapshotMeta{Size: size}, backup), errInjected.Error())
			s.Empty(s.fsm.String())
		})
	}
}
