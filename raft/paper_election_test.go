package raft

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests check the paper's claims about terms, roles and elections. Each names
// its section.

// messages has a function for each kind of request. The function sends one to a
// server, from server 1 and in the given term, and returns the term in the reply.
var messages = map[string]func(s *testServer, term int) int{
	"RequestVote": func(s *testServer, term int) int {
		return s.sendRequestVote(RequestVoteArgs{Term: term, CandidateID: 1, LastLogIndex: 9, LastLogTerm: 9}).Term
	},
	"AppendEntries": func(s *testServer, term int) int {
		return s.sendAppendEntries(AppendEntriesArgs{Term: term, LeaderID: 1}).Term
	},
	"InstallSnapshot": func(s *testServer, term int) int {
		return s.sendInstallSnapshot(InstallSnapshotArgs{
			Term: term, LeaderID: 1, LastIncludedIndex: 1, LastIncludedTerm: 1, Data: snapshotOf(1),
		}).Term
	},
}

// inEachRole runs a test with a follower, a candidate and a leader. Their terms are
// above 3.
func inEachRole(t *testing.T, test func(t *testing.T, s *testServer)) {
	roles := map[string]func(*testServer){
		"follower":  func(*testServer) {},
		"candidate": func(s *testServer) { s.awaitCandidate() },
		"leader":    func(s *testServer) { s.elect() },
	}
	for name, become := range roles {
		t.Run(name, func(t *testing.T) {
			withServer(t, 3, savedState{term: 4, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
				become(s)
				test(t, s)
			})
		})
	}
}

// A request with a later term makes any server a follower in that term (§5.1).
func TestRequestWithLaterTerm(t *testing.T) {
	for name, send := range messages {
		t.Run(name, func(t *testing.T) {
			inEachRole(t, func(t *testing.T, s *testServer) {
				require.Equal(t, 9, send(s, 9), "term in the reply")
				require.Equal(t, 9, s.state().term)
				require.Equal(t, follower, s.state().role)
			})
		})
	}
}

// A reply with a later term does the same (§5.1).
func TestReplyWithLaterTerm(t *testing.T) {
	requireFollows := func(t *testing.T, s *testServer) {
		require.Equal(t, follower, s.state().role)
		require.Equal(t, 9, s.state().term)
		require.Equal(t, noVote, s.state().vote)
		require.True(t, s.state().electionDue.After(time.Now()), "a deposed leader has an election timer again")
		s.requireStored()
	}
	t.Run("to RequestVote", func(t *testing.T) {
		withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
			s.awaitCandidate()
			s.request(1).replyVote(RequestVoteReply{Term: 9})
			requireFollows(t, s)
		})
	})
	t.Run("to AppendEntries", func(t *testing.T) {
		withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
			s.elect()
			s.request(1).replyAppend(AppendEntriesReply{Term: 9})
			requireFollows(t, s)
		})
	})
	t.Run("to InstallSnapshot", func(t *testing.T) {
		withServer(t, 3, savedState{term: 4, base: 8, baseTerm: 4}, func(t *testing.T, s *testServer) {
			term := s.elect()
			s.request(1).replyAppend(AppendEntriesReply{Term: term, XLen: 1})
			s.request(1).replySnapshot(InstallSnapshotReply{Term: 9})
			requireFollows(t, s)
		})
	})
}

// A request with an earlier term is rejected and changes nothing (§5.1).
func TestRequestWithEarlierTerm(t *testing.T) {
	for name, send := range messages {
		t.Run(name, func(t *testing.T) {
			inEachRole(t, func(t *testing.T, s *testServer) {
				before := s.state()
				require.Equal(t, before.term, send(s, 3), "term in the reply")
				require.Equal(t, before, s.state())
			})
		})
	}
}

// A follower that receives no message for an election timeout increments its term,
// votes for itself and requests votes from all others (§5.2). Each timeout is
// random.
func TestElectionBeginsAfterTimeout(t *testing.T) {
	withServer(t, 5, savedState{term: 4, vote: 2, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
		seen := map[time.Duration]bool{}
		for term := 5; term < 15; term++ {
			began := time.Now()
			require.Equal(t, term-1, s.state().term)
			for s.state().term < term {
				sleep(time.Millisecond)
			}
			took := time.Since(began)
			seen[took] = true
			require.GreaterOrEqual(t, took, minElectionTimeout)
			require.LessOrEqual(t, took, maxElectionTimeout)
			require.Equal(t, candidate, s.state().role)
			require.Equal(t, s.me, s.state().vote)
			s.requireStored()
			for peer := 1; peer < 5; peer++ {
				require.Equal(t, &RequestVoteArgs{Term: term, CandidateID: 0, LastLogIndex: 2, LastLogTerm: 4},
					s.request(peer).args)
			}
		}
		require.Greater(t, len(seen), 5, "timeouts are not random")
	})
}

// A candidate with votes from a majority becomes leader and sends heartbeats at
// once (§5.2).
func TestMajorityElects(t *testing.T) {
	for servers, needed := range map[int]int{1: 0, 2: 1, 3: 1, 4: 2, 5: 2, 6: 3, 7: 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			withServer(t, servers, savedState{term: 4}, func(t *testing.T, s *testServer) {
				sleep(maxElectionTimeout)
				term := s.state().term
				for peer := 1; peer <= needed; peer++ {
					require.Equal(t, candidate, s.state().role, "after %d votes", peer-1)
					s.request(peer).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
				}
				require.Equal(t, leader, s.state().role)
				for peer := 1; peer <= needed; peer++ {
					_, a := s.appendEntriesTo(peer)
					require.Equal(t, &AppendEntriesArgs{Term: term}, a)
				}
			})
		})
	}
}

// Rejections and votes of another term do not count (§5.2).
func TestOnlyVotesOfCurrentTermCount(t *testing.T) {
	withServer(t, 5, savedState{term: 4}, func(t *testing.T, s *testServer) {
		old := s.awaitCandidate()
		earlier := [...]*request{1: s.request(1), 2: s.request(2), 3: s.request(3)}
		s.requests(4)
		earlier[3].replyVote(RequestVoteReply{Term: old})
		for s.state().term == old {
			sleep(time.Millisecond)
		}
		earlier[1].replyVote(RequestVoteReply{Term: old, VoteGranted: true})
		earlier[2].replyVote(RequestVoteReply{Term: old, VoteGranted: true})
		require.Equal(t, candidate, s.state().role, "votes of an earlier term")
		s.request(1).replyVote(RequestVoteReply{Term: old + 1})
		s.request(2).replyVote(RequestVoteReply{Term: old + 1})
		require.Equal(t, candidate, s.state().role, "rejections")
		s.request(3).replyVote(RequestVoteReply{Term: old + 1, VoteGranted: true})
		require.Equal(t, candidate, s.state().role, "two votes of five")
		s.request(4).replyVote(RequestVoteReply{Term: old + 1, VoteGranted: true})
		require.Equal(t, leader, s.state().role)
	})
}

// A candidate that receives a message from a leader of its own term becomes a
// follower (§5.2).
func TestCandidateRecognizesLeader(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		term := s.awaitCandidate()
		require.True(t, s.sendAppendEntries(AppendEntriesArgs{Term: term, LeaderID: 2}).Success)
		require.Equal(t, follower, s.state().role)
		require.Equal(t, s.me, s.state().vote, "a server keeps its vote in a term")
	})
}

// A server votes at most once per term, also across a restart (§5.2).
func TestOneVotePerTerm(t *testing.T) {
	tests := []struct {
		term, vote int // of the server; 0 means no vote
		candidate  int
		granted    bool
	}{
		{term: 4, vote: 0, candidate: 1, granted: true},
		{term: 4, vote: 1, candidate: 1, granted: true}, // the first reply may have been lost
		{term: 4, vote: 2, candidate: 1, granted: false},
		{term: 3, vote: 2, candidate: 1, granted: true}, // the vote was in an earlier term
	}
	for _, tt := range tests {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			withServer(t, 3, savedState{term: tt.term, vote: tt.vote}, func(t *testing.T, s *testServer) {
				require.Equal(t, tt.granted,
					s.sendRequestVote(RequestVoteArgs{Term: 4, CandidateID: tt.candidate}).VoteGranted)
				require.False(t, tt.granted &&
					s.sendRequestVote(RequestVoteArgs{Term: 4, CandidateID: 3 - tt.candidate}).VoteGranted)
			})
		})
	}
	t.Run("candidate and leader voted for themselves", func(t *testing.T) {
		withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
			term := s.awaitCandidate()
			require.False(t, s.sendRequestVote(RequestVoteArgs{Term: term, CandidateID: 1}).VoteGranted)
			s.request(1).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
			require.Equal(t, leader, s.state().role)
			require.False(t, s.sendRequestVote(RequestVoteArgs{Term: term, CandidateID: 1}).VoteGranted)
			require.Equal(t, leader, s.state().role)
		})
	})
	t.Run("messages in the same term do not clear the vote", func(t *testing.T) {
		withServer(t, 3, savedState{term: 4, vote: 2}, func(t *testing.T, s *testServer) {
			s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 2})
			s.sendInstallSnapshot(InstallSnapshotArgs{
				Term: 4, LeaderID: 2, LastIncludedIndex: 7, LastIncludedTerm: 4, Data: snapshotOf(7),
			})
			require.False(t, s.sendRequestVote(RequestVoteArgs{
				Term: 4, CandidateID: 1, LastLogIndex: 9, LastLogTerm: 4,
			}).VoteGranted)
		})
	})
}

// A server votes only for a candidate whose log is at least as up-to-date as its
// own. The term of the last entry decides, then the length (§5.4.1).
func TestVoteNeedsUpToDateLog(t *testing.T) {
	tests := []struct {
		voter               savedState
		lastIndex, lastTerm int
		granted             bool
	}{
		{savedState{log: []int{1, 2}}, 2, 2, true},
		{savedState{log: []int{1, 2}}, 3, 2, true},
		{savedState{log: []int{1, 2}}, 1, 2, false},
		{savedState{log: []int{1, 2}}, 1, 3, true},
		{savedState{log: []int{1, 2}}, 9, 1, false},
		{savedState{log: []int{1, 2, 2, 2}}, 2, 3, true},
		{savedState{}, 0, 0, true},
		{savedState{log: []int{1}}, 0, 0, false},
		{savedState{base: 5, baseTerm: 2}, 5, 2, true}, // the whole log is in the snapshot (§7)
		{savedState{base: 5, baseTerm: 2}, 4, 2, false},
		{savedState{base: 5, baseTerm: 2}, 9, 1, false},
		{savedState{base: 5, baseTerm: 2, log: []int{3}}, 9, 2, false},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			tt.voter.term = 4
			withServer(t, 3, tt.voter, func(t *testing.T, s *testServer) {
				reply := s.sendRequestVote(RequestVoteArgs{
					Term: 5, CandidateID: 1, LastLogIndex: tt.lastIndex, LastLogTerm: tt.lastTerm,
				})
				require.Equal(t, RequestVoteReply{Term: 5, VoteGranted: tt.granted}, reply)
				require.Equal(t, 5, s.state().term, "the server adopts the term even if it rejects the candidate")
			})
		})
	}
}

// Only granting a vote and hearing from the current leader reset the election timer
// (Figure 2, Rules for Servers).
func TestWhatResetsTheElectionTimer(t *testing.T) {
	tests := []struct {
		name   string
		send   func(s *testServer)
		resets bool
	}{
		{"vote granted", func(s *testServer) {
			s.sendRequestVote(RequestVoteArgs{Term: 4, CandidateID: 1, LastLogIndex: 9, LastLogTerm: 4})
		}, true},
		{"vote rejected in the current term",
			func(s *testServer) { s.sendRequestVote(RequestVoteArgs{Term: 4, CandidateID: 1}) }, false},
		{"vote rejected in a later term",
			func(s *testServer) { s.sendRequestVote(RequestVoteArgs{Term: 6, CandidateID: 1}) }, false},
		{"vote rejected in an earlier term",
			func(s *testServer) { s.sendRequestVote(RequestVoteArgs{Term: 3, CandidateID: 1}) }, false},
		{"entries accepted",
			func(s *testServer) { s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 1}) }, true},
		{"entries rejected", func(s *testServer) {
			s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 1, PrevLogIndex: 50, PrevLogTerm: 4})
		}, true},
		{"entries of an earlier term",
			func(s *testServer) { s.sendAppendEntries(AppendEntriesArgs{Term: 3, LeaderID: 1}) }, false},
		{"snapshot", func(s *testServer) { s.sendInstallSnapshot(InstallSnapshotArgs{Term: 4, LeaderID: 1}) }, true},
		{"snapshot of an earlier term",
			func(s *testServer) { s.sendInstallSnapshot(InstallSnapshotArgs{Term: 3, LeaderID: 1}) }, false},
		{"snapshot by the service", func(s *testServer) { s.Snapshot(0, snapshotOf(0)) }, false},
		{"command refused", func(s *testServer) { s.Start("x") }, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			withServer(t, 3, savedState{term: 4, log: []int{1}}, func(t *testing.T, s *testServer) {
				time.Sleep(minElectionTimeout - time.Millisecond) // so that no new timeout can end at the old time
				due := s.state().electionDue
				tt.send(s)
				require.Equal(t, tt.resets, !s.state().electionDue.Equal(due))
			})
		})
	}
}

// Regular heartbeats prevent elections. When they stop, an election begins (§5.2).
func TestHeartbeatsPreventElections(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		for range 100 {
			s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 1})
			time.Sleep(minElectionTimeout - time.Millisecond)
			require.Equal(t, follower, s.state().role)
		}
		require.Equal(t, 5, s.awaitCandidate())
	})
}

// A leader sends each follower a message in every heartbeat interval, with or
// without a reply. It has no election timer (§5.2).
func TestLeaderSendsHeartbeats(t *testing.T) {
	withServer(t, 3, savedState{term: 4, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
		term := s.elect()
		for range 20 {
			for peer := 1; peer <= 2; peer++ {
				q, a := s.appendEntriesTo(peer)
				require.Equal(t, &AppendEntriesArgs{Term: term, PrevLogIndex: 2, PrevLogTerm: 4}, a)
				if peer == 1 {
					q.accept()
				}
			}
			time.Sleep(heartbeatInterval)
		}
		require.Equal(t, leader, s.state().role)
	})
}
