package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests check the paper's claims about log compaction (§7).

// snapshotArgs returns an InstallSnapshot of leader 1 in term 5.
func snapshotArgs(index, term int) InstallSnapshotArgs {
	return InstallSnapshotArgs{
		Term: 5, LeaderID: 1, LastIncludedIndex: index, LastIncludedTerm: term, Data: snapshotOf(index),
	}
}

// A snapshot by the service replaces the log up to its index. Log and snapshot are
// saved together. An older snapshot changes nothing.
func TestServiceSnapshot(t *testing.T) {
	withServer(t, 3, savedState{term: 5, log: []int{1, 2, 3, 4, 5}}, func(t *testing.T, s *testServer) {
		s.sendAppendEntries(appendArgs(5, 5, 4))
		require.Equal(t, []string{"1", "2", "3", "4"}, s.delivered())
		snap := func(index, base int, log ...int) {
			t.Helper()
			saves := s.store.saves
			s.Snapshot(index, snapshotOf(index))
			if index == base {
				saves++ // log and snapshot are saved together
			}
			require.Equal(t, saves, s.store.saves)
			require.Equal(t, base, s.state().base)
			require.Equal(t, log, s.state().log)
			require.Equal(t, 4, s.state().commit)
			s.requireStored()
		}
		snap(2, 2, 3, 4, 5)
		snap(1, 2, 3, 4, 5)
		snap(5, 2, 3, 4, 5) // the service has not applied index 5
		saves := s.store.saves
		s.Snapshot(2, snapshotOf(2))
		require.Equal(t, saves, s.store.saves)
		snap(4, 4, 5)
		require.Equal(t, 4, s.Raft.log.baseTerm)
		require.Empty(t, s.delivered(), "the service's own snapshots are not delivered to it")
	})
}

// A snapshot from the leader replaces missing and conflicting entries. Entries
// after it stay if they follow the snapshot's last entry. A snapshot never moves a
// follower back.
func TestInstallSnapshot(t *testing.T) {
	tests := []struct {
		name      string
		saved     savedState
		commit    int // the follower's commitIndex before
		args      InstallSnapshotArgs
		base      int
		log       []int
		delivered []string
	}{
		{"to an empty server", savedState{}, 0, snapshotArgs(4, 3), 4, nil, []string{"snapshot 4"}},
		{"after the log's end", savedState{log: []int{1, 2}}, 1, snapshotArgs(4, 3), 4, nil, []string{"snapshot 4"}},
		{"at the log's end", savedState{log: []int{1, 2, 3, 3}}, 2, snapshotArgs(4, 3), 4, nil, []string{"snapshot 4"}},
		{"inside the log keeps later entries", savedState{log: []int{1, 2, 3, 3, 4, 5}}, 2, snapshotArgs(4, 3), 4,
			[]int{4, 5}, []string{"snapshot 4"}},
		{"in conflict with the log discards all entries", savedState{log: []int{1, 2, 2, 2, 2, 2}}, 2,
			snapshotArgs(4, 3), 4, nil, []string{"snapshot 4"}},
		{"over an older snapshot", savedState{base: 2, baseTerm: 2, log: []int{2}}, 3, snapshotArgs(4, 3), 4, nil,
			[]string{"snapshot 4"}},

		{"at commitIndex changes nothing", savedState{log: []int{1, 2, 3, 3, 4}}, 4, snapshotArgs(4, 3), 0,
			[]int{1, 2, 3, 3, 4}, nil},
		{"below commitIndex changes nothing", savedState{log: []int{1, 2, 3, 3, 4}}, 5, snapshotArgs(2, 2), 0,
			[]int{1, 2, 3, 3, 4}, nil},
		{"same as the follower's own", savedState{base: 4, baseTerm: 3, log: []int{4}}, 4, snapshotArgs(4, 3), 4,
			[]int{4}, nil},
		{"older than the follower's own", savedState{base: 4, baseTerm: 3, log: []int{4}}, 4, snapshotArgs(2, 2), 4,
			[]int{4}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.saved.term = 5
			withServer(t, 3, tt.saved, func(t *testing.T, s *testServer) {
				last := tt.saved.base + len(tt.saved.log)
				if last > 0 {
					s.sendAppendEntries(appendArgs(last, lastTerm(tt.saved), tt.commit))
				}
				s.delivered()
				saves := s.store.saves
				for range 3 {
					require.Equal(t, InstallSnapshotReply{Term: 5}, s.sendInstallSnapshot(tt.args))
					require.Equal(t, tt.base, s.state().base)
					require.Equal(t, tt.log, s.state().log)
					require.Equal(t, max(tt.commit, tt.args.LastIncludedIndex), s.state().commit)
				}
				require.LessOrEqual(t, s.store.saves, saves+1, "log and snapshot are saved together")
				require.Equal(t, tt.delivered, s.delivered())
			})
		})
	}
}

func lastTerm(p savedState) int {
	if len(p.log) == 0 {
		return p.baseTerm
	}
	return p.log[len(p.log)-1]
}

// After a snapshot is installed, replication and delivery continue after it.
func TestReplicationAfterSnapshot(t *testing.T) {
	withServer(t, 3, savedState{term: 5, log: []int{1}}, func(t *testing.T, s *testServer) {
		s.sendInstallSnapshot(snapshotArgs(4, 3))
		require.Equal(t, AppendEntriesReply{Term: 5, XLen: 5}, s.sendAppendEntries(appendArgs(6, 5, 6)))
		require.True(t, s.sendAppendEntries(appendArgs(4, 3, 6, 5, 5)).Success)
		require.Equal(t, []string{"snapshot 4", "5", "6"}, s.delivered())
		require.True(t,
			s.sendRequestVote(RequestVoteArgs{Term: 6, CandidateID: 2, LastLogIndex: 6, LastLogTerm: 5}).VoteGranted)
	})
}

// A snapshot that arrives while the service is busy is delivered once, after the
// earlier entries and before the later ones.
func TestSnapshotOvertakesEntries(t *testing.T) {
	withServer(t, 3, savedState{term: 5, log: []int{1, 1, 1, 1}}, func(t *testing.T, s *testServer) {
		free := s.blockService()
		s.sendAppendEntries(appendArgs(4, 1, 4))
		sleep(0)
		s.sendInstallSnapshot(snapshotArgs(7, 3))
		s.sendAppendEntries(appendArgs(7, 3, 8, 5))
		free()
		require.Equal(t, []string{"1", "snapshot 7", "8"}, s.delivered())
	})
}

// A leader sends its snapshot to a follower that needs compacted entries, and then
// the entries after the snapshot.
func TestLeaderSendsSnapshot(t *testing.T) {
	withServer(t, 3, savedState{term: 4, base: 6, baseTerm: 3, log: []int{4, 4}}, func(t *testing.T, s *testServer) {
		term := s.elect()
		q, a := s.appendEntriesTo(1)
		require.Equal(t, 8, a.PrevLogIndex)
		q.replyAppend(AppendEntriesReply{Term: term, XLen: 4})

		q = s.request(1)
		require.Equal(t,
			&InstallSnapshotArgs{Term: term, LastIncludedIndex: 6, LastIncludedTerm: 3, Data: snapshotOf(6)}, q.args)
		s.Start("9")
		require.Empty(t, s.requests(1), "entries wait for the reply to the snapshot")
		q.replySnapshot(InstallSnapshotReply{Term: term})
		require.Equal(t, 6, s.state().match[1])

		q, a = s.appendEntriesTo(1)
		require.Equal(t, 6, a.PrevLogIndex)
		require.Equal(t, 3, a.PrevLogTerm)
		require.Len(t, a.Entries, 3)
		q.accept()
		require.Equal(t, 9, s.state().commit)
	})
}

// If a follower's next entries are compacted while others are in flight, the leader
// sends the snapshot after those are acknowledged.
func TestSnapshotWaitsForEntriesInFlight(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		term := s.elect()
		s.request(1).accept()
		s.request(2).accept()
		s.Start("1")
		s.Start("2")
		s.request(2).accept()
		s.request(2).accept()
		require.Len(t, s.delivered(), 2)
		s.Snapshot(2, snapshotOf(2))
		s.Start("3")
		q, a := s.appendEntriesTo(1)
		require.Len(t, a.Entries, 1)
		q.accept()
		q = s.request(1)
		require.IsType(t, &InstallSnapshotArgs{}, q.args)
		q.replySnapshot(InstallSnapshotReply{Term: term})
		_, a = s.appendEntriesTo(1)
		require.Equal(t, 2, a.PrevLogIndex)
	})
}

// A lost snapshot is sent again once the follower replies. If only the reply was
// lost, the snapshot is not sent again.
func TestLostSnapshot(t *testing.T) {
	withServer(t, 3, savedState{term: 4, base: 6, baseTerm: 3}, func(t *testing.T, s *testServer) {
		term := s.elect()
		s.request(1).replyAppend(AppendEntriesReply{Term: term, XLen: 4})
		lost := s.request(1)
		require.IsType(t, &InstallSnapshotArgs{}, lost.args)
		lost.answer <- false

		sleep(heartbeatInterval)
		q, a := s.appendEntriesTo(1)
		require.Equal(t, &AppendEntriesArgs{Term: term, PrevLogIndex: 6, PrevLogTerm: 3, LeaderCommit: 6}, a)
		q.replyAppend(AppendEntriesReply{Term: term, XLen: 4})
		require.IsType(t, &InstallSnapshotArgs{}, s.request(1).args)

		sleep(heartbeatInterval)
		s.request(1).accept()
		require.Empty(t, s.requests(1))
		require.Equal(t, 6, s.state().match[1])
	})
}

// A candidate whose whole log is in the snapshot sends the snapshot's last entry in
// its requests. A restarted server continues from its snapshot and does not deliver
// it.
func TestEmptyLogAfterSnapshot(t *testing.T) {
	withServer(t, 3, savedState{term: 4, base: 6, baseTerm: 3}, func(t *testing.T, s *testServer) {
		require.Equal(t, 6, s.state().commit)
		term := s.awaitCandidate()
		require.Equal(t, &RequestVoteArgs{Term: term, LastLogIndex: 6, LastLogTerm: 3}, s.request(1).args)
		require.Empty(t, s.delivered())
		s.request(2).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
		index, _, _ := s.Start("7")
		require.Equal(t, 7, index)
		s.request(2).accept()
		_, a := s.appendEntriesTo(2)
		require.Equal(t, entries(6, 5)[0].Term, a.Entries[0].Term)
		require.Equal(t, 6, a.PrevLogIndex)
	})
}

// A restarted server has the same term, vote, log and snapshot as before (Figure 2,
// Persistent state).
func TestRestart(t *testing.T) {
	p := savedState{term: 9, vote: 2, base: 6, baseTerm: 3, log: []int{4, 4, 8}}
	withServer(t, 3, p, func(t *testing.T, s *testServer) {
		st := s.state()
		require.Equal(t, 9, st.term)
		require.Equal(t, 2, st.vote)
		require.Equal(t, 6, st.base)
		require.Equal(t, []int{4, 4, 8}, st.log)
		require.Equal(t, follower, st.role)
		s.requireStored()
		s.sendAppendEntries(AppendEntriesArgs{Term: 9, LeaderID: 2, PrevLogIndex: 9, PrevLogTerm: 8, LeaderCommit: 9})
		require.Equal(t, []string{"7", "8", "9"}, s.delivered())
	})
}
