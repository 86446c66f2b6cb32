package raft

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// These tests check the paper's claims about replication and commitment. Each names
// its section.

// appendArgs returns an AppendEntries of leader 1 in term 5, with entries of the
// given terms after index prev.
func appendArgs(prev, prevTerm, commit int, terms ...int) AppendEntriesArgs {
	return AppendEntriesArgs{
		Term: 5, LeaderID: 1,
		PrevLogIndex: prev, PrevLogTerm: prevTerm,
		Entries:      entries(prev, terms...),
		LeaderCommit: commit,
	}
}

// A follower accepts entries only if its log matches the leader's at the entry
// before them. It then removes conflicting entries and nothing else (§5.3). If it
// rejects them, the reply has the conflicting term and its first index, or the end
// of the log.
func TestFollowerAppendsEntries(t *testing.T) {
	tests := []struct {
		name     string
		saved    savedState
		args     AppendEntriesArgs
		want     []int // terms of the resulting log
		rejected *AppendEntriesReply
	}{
		{"empty logs", savedState{}, appendArgs(0, 0, 0), nil, nil},
		{"first entry", savedState{}, appendArgs(0, 0, 0, 1), []int{1}, nil},
		{"entries at the end", savedState{log: []int{1, 2}}, appendArgs(2, 2, 0, 2, 5), []int{1, 2, 2, 5}, nil},
		{"heartbeat at the end", savedState{log: []int{1, 2}}, appendArgs(2, 2, 0), []int{1, 2}, nil},
		{"heartbeat before the end removes nothing", savedState{log: []int{1, 2, 3}}, appendArgs(1, 1, 0),
			[]int{1, 2, 3}, nil},
		{"entries it has remove nothing", savedState{log: []int{1, 2, 5, 5}}, appendArgs(1, 1, 0, 2),
			[]int{1, 2, 5, 5}, nil},
		{"entries it has, with new ones", savedState{log: []int{1, 2}}, appendArgs(0, 0, 0, 1, 2, 5),
			[]int{1, 2, 5}, nil},
		{"conflict at the first entry", savedState{log: []int{1, 2, 2, 2}}, appendArgs(1, 1, 0, 3), []int{1, 3}, nil},
		{"conflict at a later entry", savedState{log: []int{1, 2, 2, 2}}, appendArgs(1, 1, 0, 2, 4),
			[]int{1, 2, 4}, nil},
		{"conflict at index 1", savedState{log: []int{2}}, appendArgs(0, 0, 0, 1), []int{1}, nil},

		{"log too short", savedState{log: []int{1, 2}}, appendArgs(5, 4, 0, 4), []int{1, 2},
			&AppendEntriesReply{XLen: 3}},
		{"empty log", savedState{}, appendArgs(5, 4, 0, 4), nil, &AppendEntriesReply{XLen: 1}},
		{"different term", savedState{log: []int{1, 2, 2, 2}}, appendArgs(4, 4, 0, 4), []int{1, 2, 2, 2},
			&AppendEntriesReply{XTerm: 2, XIndex: 2, XLen: 5}},
		{"different term before the end", savedState{log: []int{1, 2, 2, 3}}, appendArgs(3, 4, 0, 4), []int{1, 2, 2, 3},
			&AppendEntriesReply{XTerm: 2, XIndex: 2, XLen: 5}},
		{"heartbeat after an entry of another term", savedState{log: []int{1, 2, 3}}, appendArgs(3, 4, 3),
			[]int{1, 2, 3}, &AppendEntriesReply{XTerm: 3, XIndex: 3, XLen: 4}},
		{"heartbeat after the end", savedState{log: []int{1, 2, 3}}, appendArgs(4, 4, 4), []int{1, 2, 3},
			&AppendEntriesReply{XLen: 4}},

		{"at the snapshot's end", savedState{base: 3, baseTerm: 2}, appendArgs(3, 2, 0, 5), []int{5}, nil},
		{"from inside the snapshot to after it", savedState{base: 3, baseTerm: 2}, appendArgs(1, 1, 0, 2, 2, 5, 5),
			[]int{5, 5}, nil},
		{"from inside the snapshot to its end", savedState{base: 3, baseTerm: 2, log: []int{2}},
			appendArgs(1, 1, 0, 2, 2), []int{2}, nil},
		{"all inside the snapshot", savedState{base: 3, baseTerm: 2, log: []int{2}}, appendArgs(0, 0, 0, 1),
			[]int{2}, nil},
		{"from inside the snapshot, with conflict", savedState{base: 3, baseTerm: 2, log: []int{3, 3}},
			appendArgs(2, 2, 0, 2, 5), []int{5}, nil},
		{"after the end of an empty log with a snapshot", savedState{base: 3, baseTerm: 2}, appendArgs(4, 5, 0, 5), nil,
			&AppendEntriesReply{XLen: 4}},
		{"different term after the snapshot", savedState{base: 3, baseTerm: 2, log: []int{2, 3}},
			appendArgs(4, 3, 0, 5), []int{2, 3}, &AppendEntriesReply{XTerm: 2, XIndex: 4, XLen: 6}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.saved.term = 5
			withServer(t, 3, tt.saved, func(t *testing.T, s *testServer) {
				want := AppendEntriesReply{Term: 5, Success: true}
				if tt.rejected != nil {
					want = *tt.rejected
					want.Term = 5
				}
				for range 3 { // duplicates change nothing (§5.5)
					require.Equal(t, want, s.sendAppendEntries(tt.args))
					require.Equal(t, tt.want, s.state().log)
					require.Equal(t, tt.saved.base, s.state().commit)
				}
			})
		})
	}
}

// An old request that arrives after a later one does not undo it (§5.3, §5.5).
func TestOldRequest(t *testing.T) {
	withServer(t, 3, savedState{term: 5, log: []int{1}}, func(t *testing.T, s *testServer) {
		older, newer := appendArgs(1, 1, 0, 5, 5), appendArgs(1, 1, 4, 5, 5, 5)
		require.True(t, s.sendAppendEntries(newer).Success)
		require.True(t, s.sendAppendEntries(older).Success)
		require.Equal(t, []int{1, 5, 5, 5}, s.state().log)
		require.Equal(t, 4, s.state().commit, "commitIndex never decreases")
	})
}

// A follower commits up to the leader's commitIndex, but not beyond the last entry
// that the request confirms (§5.3; Figure 2, AppendEntries 5).
func TestFollowerCommits(t *testing.T) {
	tests := []struct {
		name  string
		saved savedState
		args  AppendEntriesArgs
		want  int
	}{
		{"the whole log", savedState{log: []int{1, 2}}, appendArgs(2, 2, 2), 2},
		{"with new entries", savedState{log: []int{1, 2}}, appendArgs(2, 2, 4, 5, 5), 4},
		{"less than it has", savedState{log: []int{1, 2, 2}}, appendArgs(3, 2, 1), 1},
		{"not entries after a heartbeat's PrevLogIndex", savedState{log: []int{1, 2, 2, 2}}, appendArgs(2, 2, 4), 2},
		{"not entries after the new ones", savedState{log: []int{1, 2, 2, 2}}, appendArgs(1, 1, 4, 2), 2},
		{"nothing if it rejects the entries", savedState{log: []int{1, 2, 2, 2}}, appendArgs(4, 4, 4), 0},
		{"nothing below its snapshot", savedState{base: 3, baseTerm: 2, log: []int{2}}, appendArgs(1, 1, 4, 2), 3},
		{"after its snapshot", savedState{base: 3, baseTerm: 2, log: []int{2}}, appendArgs(1, 1, 4, 2, 2, 2), 4},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.saved.term = 5
			withServer(t, 3, tt.saved, func(t *testing.T, s *testServer) {
				s.sendAppendEntries(tt.args)
				require.Equal(t, tt.want, s.state().commit)
				var want []string
				for i := tt.saved.base + 1; i <= tt.want; i++ {
					want = append(want, fmt.Sprint(i))
				}
				require.Equal(t, want, s.delivered())
			})
		})
	}
}

// After a rejection the leader backs up to where the logs may match, one term at a
// time (end of §5.3). It sends all entries from there.
func TestLeaderBacksUp(t *testing.T) {
	// The leader's log in term 7:  index 1 2 3 4 5 6 7 8
	log := []int{1, 1, 4, 4, 4, 6, 6, 6}
	tests := []struct {
		name  string
		reply AppendEntriesReply
		prev  int // PrevLogIndex of the next request
	}{
		{"follower's log is short", AppendEntriesReply{XLen: 4}, 3},
		{"follower's log is empty", AppendEntriesReply{XLen: 1}, 0},
		{"a term the leader lacks", AppendEntriesReply{XTerm: 5, XIndex: 4, XLen: 12}, 3},
		{"a term of which the leader has fewer entries", AppendEntriesReply{XTerm: 4, XIndex: 3, XLen: 12}, 5},
		{"a term the leader lacks, from the first index", AppendEntriesReply{XTerm: 2, XIndex: 1, XLen: 9}, 0},
		{"hint that gives no progress", AppendEntriesReply{XTerm: 6, XIndex: 6, XLen: 9}, 7},
		{"invalid hint", AppendEntriesReply{XLen: 0}, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			withServer(t, 3, savedState{term: 6, log: log}, func(t *testing.T, s *testServer) {
				tt.reply.Term = s.elect()
				q, a := s.appendEntriesTo(1)
				require.Equal(t, 8, a.PrevLogIndex, "nextIndex starts after the leader's last entry")
				q.replyAppend(tt.reply)
				_, a = s.appendEntriesTo(1)
				require.Equal(t, tt.prev, a.PrevLogIndex)
				require.Equal(t, entries(tt.prev, log[tt.prev:]...), a.Entries)
			})
		})
	}
}

// figure7 has the logs of Figure 7: a leader of term 8, and followers that lack
// entries, have additional entries, or both.
var figure7 = map[string][]int{
	"leader": {1, 1, 1, 4, 4, 5, 5, 6, 6, 6},
	"a":      {1, 1, 1, 4, 4, 5, 5, 6, 6},
	"b":      {1, 1, 1, 4},
	"c":      {1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6},
	"d":      {1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7},
	"e":      {1, 1, 1, 4, 4, 4, 4},
	"f":      {1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3},
}

// The leader brings any follower's log into agreement with its own. It needs at
// most one rejection for each conflicting term (§5.3, Figure 7).
func TestFigure7(t *testing.T) {
	for name, log := range figure7 {
		t.Run(name, func(t *testing.T) {
			withServer(t, 3, savedState{term: 7, log: figure7["leader"]}, func(t *testing.T, s *testServer) {
				s.elect()
				follower, err := New(raftiface.Env{
					Peers:     s.peers,
					Me:        1,
					Persister: savedState{term: 7, log: log}.storage(),
					ApplyCh:   make(chan raftiface.ApplyMsg, len(log)+1),
					Rand:      rand.New(rand.NewPCG(3, 4)),
				})
				require.NoError(t, err)
				defer follower.Kill()
				s.Start("8")
				for range 4 {
					for _, q := range s.requests(1) {
						var reply AppendEntriesReply
						follower.AppendEntries(q.args.(*AppendEntriesArgs), &reply)
						q.replyAppend(reply)
					}
				}
				require.Equal(t, s.Raft.log.entries, follower.log.entries)
				require.Equal(t, 11, s.state().match[1])
				require.Equal(t, 11, s.state().commit)
			})
		})
	}
}

// An entry is committed and delivered when a majority stores it (§5.3).
func TestMajorityCommits(t *testing.T) {
	for _, servers := range []int{1, 2, 3, 4, 5, 7} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			withServer(t, servers, savedState{term: 4}, func(t *testing.T, s *testServer) {
				electAny(s)
				for peer := 1; peer < servers; peer++ {
					s.request(peer).accept()
				}
				index, _, ok := s.Start("x")
				require.True(t, ok)
				require.Equal(t, 1, index)
				for peer := 1; peer < servers/2+1; peer++ {
					require.Equal(t, 0, s.state().commit, "after %d servers of %d", peer, servers)
					s.request(peer).accept()
				}
				require.Equal(t, 1, s.state().commit)
				require.Equal(t, []string{"1"}, s.delivered())
			})
		})
	}
}

// electAny is elect for clusters of any size, including one.
func electAny(s *testServer) {
	if len(s.peers) > 1 {
		s.elect()
		return
	}
	for s.state().role != leader {
		sleep(minElectionTimeout)
	}
}

// A leader commits entries of earlier terms only together with one of its own. If
// it only counted replicas, step (c) of Figure 8 would commit an entry that step
// (d) overwrites (§5.4.2).
func TestFigure8(t *testing.T) {
	withServer(t, 5, savedState{term: 3, log: []int{1, 2}}, func(t *testing.T, s *testServer) {
		term := s.elect()
		for peer := 1; peer <= 3; peer++ {
			s.request(peer).replyAppend(AppendEntriesReply{Term: term, XLen: 2})
			s.request(peer).accept()
		}
		require.Equal(t, []int{0, 2, 2, 2, 0}, s.state().match, "(c): four servers of five store the entry of term 2")
		require.Equal(t, 0, s.state().commit, "but that does not commit it")

		s.Start("of the leader's own term")
		s.request(1).accept()
		require.Equal(t, 0, s.state().commit)
		s.request(2).accept()
		require.Equal(t, 3, s.state().commit, "(e): an entry of its own term commits all before it")
		require.Equal(t, []string{"1", "2", "3"}, s.delivered())
	})
}

// Replies may arrive in any order and more than once. matchIndex and commitIndex
// never decrease (§5.5).
func TestStaleReplies(t *testing.T) {
	withServer(t, 3, savedState{term: 4, log: []int{1, 4, 4, 4}}, func(t *testing.T, s *testServer) {
		term := s.elect()
		heartbeat := s.request(1)
		sleep(heartbeatInterval)
		probe := s.request(1)
		s.Start("5")
		probe.accept()
		entry := s.request(1)
		entry.accept()
		require.Equal(t, 5, s.state().match[1])
		require.Equal(t, 5, s.state().commit)
		before := s.state()

		heartbeat.accept()
		require.Equal(t, before, s.state(), "late acknowledgement of a lower index")
		require.Empty(t, s.requests(1))

		sleep(heartbeatInterval)
		heartbeat = s.request(1)
		s.Start("6")
		s.request(1)
		before = s.state()
		heartbeat.replyAppend(AppendEntriesReply{Term: term, XLen: 2})
		require.Equal(t, before, s.state(), "late rejection of an acknowledged index")
		require.Empty(t, s.requests(1))
	})
}

// A leader ignores replies to requests of an earlier term.
func TestRepliesFromEarlierTermAreIgnored(t *testing.T) {
	withServer(t, 3, savedState{term: 4, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
		first := s.elect()
		s.request(1).accept()
		s.Start("3, lost to the next leader")
		old := s.request(1)
		s.sendAppendEntries(AppendEntriesArgs{
			Term: first + 1, LeaderID: 2, PrevLogIndex: 1, PrevLogTerm: 1, Entries: entries(1, 4),
		})
		s.requests(1)
		s.elect()
		before := s.state()
		old.accept()
		require.Equal(t, before, s.state())
	})
}

// A leader only appends to its log (§5.3, Leader Append-Only), and Start returns
// the index. Other servers accept no commands.
func TestStart(t *testing.T) {
	withServer(t, 3, savedState{term: 4, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
		_, _, ok := s.Start("refused")
		require.False(t, ok)
		s.awaitCandidate()
		_, _, ok = s.Start("refused")
		require.False(t, ok)
		s.request(2).replyVote(RequestVoteReply{Term: 5, VoteGranted: true})
		for i := 3; i < 200; i++ {
			index, term, ok := s.Start(fmt.Sprint(i))
			require.True(t, ok)
			require.Equal(t, 5, term)
			require.Equal(t, i, index)
			s.requireStored()
		}
		require.Equal(t, append([]int{1, 4}, slices.Repeat([]int{5}, 197)...), s.state().log)
		s.Kill()
		_, _, ok = s.Start("refused")
		require.False(t, ok)
	})
}

// A killed server does not reply, save or send, and never becomes leader again.
func TestKilledServerIsSilent(t *testing.T) {
	withServer(t, 3, savedState{term: 4, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
		term := s.elect()
		s.request(1).accept()
		s.Start("3")
		s.request(1).accept()
		require.Len(t, s.delivered(), 3)
		s.Kill()
		s.Kill()
		s.requests(1)
		saves := s.store.saves
		require.Zero(t, s.sendRequestVote(RequestVoteArgs{Term: 9, CandidateID: 1, LastLogIndex: 9, LastLogTerm: 9}))
		require.Zero(t, s.sendAppendEntries(AppendEntriesArgs{Term: 9, LeaderID: 1}))
		require.Zero(t,
			s.sendInstallSnapshot(InstallSnapshotArgs{Term: 9, LeaderID: 1, LastIncludedIndex: 9, LastIncludedTerm: 9}))
		s.Snapshot(2, snapshotOf(2))
		require.False(t, s.acceptReply(term, 9, leader), "late reply")
		sleep(10 * maxElectionTimeout)
		require.Empty(t, s.requests(1))
		require.Equal(t, saves, s.store.saves)
		now, isLeader := s.GetState()
		require.Equal(t, term, now)
		require.False(t, isLeader)
	})
}

// A server that is killed while its service receives nothing still stops. Otherwise
// the bubble would not end.
func TestKillDuringDelivery(t *testing.T) {
	withServer(t, 3, savedState{term: 5, log: []int{1, 1}}, func(t *testing.T, s *testServer) {
		s.blockService()
		s.sendAppendEntries(appendArgs(2, 1, 2))
		sleep(time.Second)
		s.Kill()
	})
}
