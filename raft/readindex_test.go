package raft

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// These tests check reads that bypass the log (thesis, section 6.4).

// withReads is withThesisFeatures with ReadIndex, and with leases if leases is
// true.
func withReads(t *testing.T, leases bool, test func(t *testing.T, s *testServer)) {
	t.Helper()
	withThesisFeatures(t, func(t *testing.T, s *testServer) {
		s.Raft.mu.Lock()
		s.features.ReadIndex, s.leases = true, leases
		s.Raft.mu.Unlock()
		test(t, s)
	})
}

// answer is a result of ReadIndex.
type answer struct {
	index int
	ok    bool
}

// startRead calls ReadIndex and returns a channel for the result.
func (s *testServer) startRead() <-chan answer {
	got := make(chan answer, 1)
	go func() {
		index, ok := s.ReadIndex()
		got <- answer{index, ok}
	}()
	synctest.Wait()
	return got
}

// requirePending checks that a read has no result yet.
func requirePending(t *testing.T, read <-chan answer, why string) {
	t.Helper()
	synctest.Wait()
	require.Empty(t, read, why)
}

// electForReads makes the server leader and commits its no-op, one millisecond ago.
func (s *testServer) electForReads() (term int) {
	s.t.Helper()
	term = s.electWithPreVote()
	for range 2 { // first the heartbeat, then the no-op
		s.acceptFrom(1, 2)
	}
	require.Equal(s.t, 3, s.state().commit)
	for peer := range s.others() {
		s.requests(peer)
	}
	sleep(time.Millisecond)
	return term
}

// A leader begins its term with a no-op, which is not delivered. It answers no read
// before the no-op is committed (6.4, step 1). The index for the read is that of
// the last entry that is delivered.
func TestReadsNeedCommittedNoOp(t *testing.T) {
	withReads(t, false, func(t *testing.T, s *testServer) {
		require.Equal(t, answer{0, false}, <-s.startRead(), "a follower")
		term := s.electWithPreVote()
		require.Equal(t, []int{1, 4, term}, s.state().log)
		require.False(t, (<-s.startRead()).ok)
		s.acceptFrom(1, 2)
		require.False(t, (<-s.startRead()).ok, "the no-op is not committed")
		s.acceptFrom(1, 2)
		require.Equal(t, 3, s.state().commit)
		require.Equal(t, []string{"1", "2"}, s.delivered())

		read := s.startRead()
		s.acceptFrom(1, 2)
		require.Equal(t, answer{2, true}, <-read)
	})
}

// A read waits until a quorum has answered requests that were sent after it began,
// in the leader's term (6.4, step 2).
func TestReadWaitsForQuorum(t *testing.T) {
	withReads(t, false, func(t *testing.T, s *testServer) {
		term := s.electForReads()
		sleep(heartbeatInterval)
		early := []*request{s.request(1), s.request(2), s.request(3)}
		sleep(time.Millisecond)
		read := s.startRead()
		for _, q := range early {
			q.accept()
		}
		requirePending(t, read, "only requests sent before the read are answered")
		s.request(1).accept()
		requirePending(t, read, "two servers of five")
		s.request(2).replyAppend(AppendEntriesReply{Term: term, XLen: 1})
		require.Equal(t, answer{2, true}, <-read, "a rejection also confirms the leader")
	})
}

// Reads that begin while others wait share the next round. That round starts when
// the first reads have their answer.
func TestReadsShareRound(t *testing.T) {
	withReads(t, false, func(t *testing.T, s *testServer) {
		s.electForReads()
		first := s.startRead()
		sleep(time.Millisecond)
		second, third := s.startRead(), s.startRead()
		one, other := s.request(1), s.request(2)
		one.accept()
		other.accept()
		require.True(t, (<-first).ok)
		requirePending(t, second, "it began after the round was sent")
		s.acceptFrom(1, 2)
		require.True(t, (<-second).ok)
		require.True(t, (<-third).ok)
		require.Empty(t, s.requests(1))
	})
}

// Heartbeats repeat lost requests. Reads do not postpone these heartbeats.
func TestReadsDoNotPostponeHeartbeats(t *testing.T) {
	withReads(t, false, func(t *testing.T, s *testServer) {
		s.electForReads()
		sleep(heartbeatInterval)
		for range 2 {
			s.acceptFrom(3)
		}
		_, _, ok := s.Start("lost on the way to server 3")
		require.True(t, ok)
		s.requests(3)
		repeated := 0
		for range int(2 * heartbeatInterval / time.Millisecond) {
			s.startRead()
			s.acceptFrom(1, 2)
			for _, q := range s.requests(3) {
				repeated += len(q.args.(*AppendEntriesArgs).Entries)
			}
			sleep(time.Millisecond)
		}
		require.Equal(t, 1, repeated)
	})
}

// Pending reads fail when the server sees a later term, steps down without a
// quorum, or is killed.
func TestReadsFailWhenLeaderStepsDown(t *testing.T) {
	withReads(t, false, func(t *testing.T, s *testServer) {
		term := s.electForReads()
		read := s.startRead()
		s.request(1).replyAppend(AppendEntriesReply{Term: term + 1})
		require.False(t, (<-read).ok)
	})
	withReads(t, false, func(t *testing.T, s *testServer) {
		s.electForReads()
		read := s.startRead()
		sleep(maxElectionTimeout + 2*heartbeatInterval)
		require.False(t, (<-read).ok)
	})
	withReads(t, false, func(t *testing.T, s *testServer) {
		s.electForReads()
		read := s.startRead()
		s.Kill()
		require.False(t, (<-read).ok)
		require.False(t, (<-s.startRead()).ok)
	})
}

// A leader with a lease asks no other server. The lease begins when the leader
// sends the requests, not when the replies arrive. It lasts for the shortest
// election timeout (6.4.1).
func TestLease(t *testing.T) {
	withReads(t, true, func(t *testing.T, s *testServer) {
		s.electForReads()
		require.Equal(t, answer{2, true}, <-s.startRead())
		sleep(heartbeatInterval - time.Millisecond) // when heartbeats are due
		asked := time.Now()
		one, other := s.request(1), s.request(2)
		sleep(minElectionTimeout / 2)
		one.accept()
		other.accept()
		sleep(time.Until(asked.Add(minElectionTimeout)))
		require.True(t, (<-s.startRead()).ok)
		for _, peer := range []int{1, 2} {
			s.requests(peer)
		}
		sleep(time.Millisecond)
		read := s.startRead()
		requirePending(t, read, "the lease has expired")
		s.acceptFrom(1, 2)
		require.True(t, (<-read).ok)
	})
}

// A leader that has tried to transfer its leadership has no lease for the rest of
// its term. The target may receive TimeoutNow late, and then starts an election
// without waiting.
func TestNoLeaseAfterTransfer(t *testing.T) {
	withReads(t, true, func(t *testing.T, s *testServer) {
		s.electForReads()
		require.True(t, (<-s.startRead()).ok)
		require.True(t, s.TransferLeadership(3))
		requirePending(t, s.startRead(), "during a transfer")
		for end := time.Now().Add(2 * maxElectionTimeout); time.Now().Before(end); sleep(heartbeatInterval) {
			s.acceptFrom(1, 2)
		}
		require.Equal(t, leader, s.state().role)
		read := s.startRead()
		requirePending(t, read, "after a transfer")
		s.acceptFrom(1, 2)
		require.True(t, (<-read).ok)
	})
}

// A voter rejects other candidates while its leader may have a lease, and does not
// adopt their term. It votes at once if the leader asked for the election with
// TimeoutNow (4.2.3).
func TestVotersRespectLease(t *testing.T) {
	withReads(t, true, func(t *testing.T, s *testServer) {
		s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 3, PrevLogIndex: 2, PrevLogTerm: 4})
		good := RequestVoteArgs{Term: 5, CandidateID: 1, LastLogIndex: 2, LastLogTerm: 4}
		require.Equal(t, RequestVoteReply{Term: 4}, s.sendRequestVote(good))
		sleep(minElectionTimeout - time.Millisecond)
		require.Equal(t, RequestVoteReply{Term: 4}, s.sendRequestVote(good))
		require.Equal(t, 4, s.state().term)
		good.LeadershipTransfer = true
		require.Equal(t, RequestVoteReply{Term: 5, VoteGranted: true}, s.sendRequestVote(good))
	})
	withReads(t, true, func(t *testing.T, s *testServer) {
		s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 3, PrevLogIndex: 2, PrevLogTerm: 4})
		sleep(minElectionTimeout)
		require.True(t,
			s.sendRequestVote(RequestVoteArgs{Term: 5, CandidateID: 1, LastLogIndex: 2, LastLogTerm: 4}).VoteGranted)
	})
	withReads(t, true, func(t *testing.T, s *testServer) {
		term := s.electForReads()
		require.Equal(t, RequestVoteReply{Term: term},
			s.sendRequestVote(RequestVoteArgs{Term: term + 1, CandidateID: 1, LastLogIndex: 9, LastLogTerm: term}))
		require.Equal(t, leader, s.state().role)
	})
}

// A candidate sets LeadershipTransfer only in the election that TimeoutNow started.
func TestCandidateSetsLeadershipTransfer(t *testing.T) {
	withReads(t, true, func(t *testing.T, s *testServer) {
		s.TimeoutNow(&TimeoutNowArgs{Term: 4, LeaderID: 1}, &TimeoutNowReply{})
		require.True(t, s.request(1).args.(*RequestVoteArgs).LeadershipTransfer)
		sleep(maxElectionTimeout)
		for peer := 1; peer <= 2; peer++ {
			all := s.requests(peer)
			all[len(all)-1].replyVote(RequestVoteReply{Term: 5, VoteGranted: true})
		}
		require.False(t, s.request(1).args.(*RequestVoteArgs).LeadershipTransfer)
	})
}

// A server that starts assumes that it has just heard from a leader.
func TestRestartedServerRespectsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := savedState{term: 4, log: []int{1, 4}}.storage()
		started, err := Leased().Make(raftiface.Env{
			Peers:     make([]raftiface.Peer, 1),
			Members:   raftiface.AllVoters(1),
			Persister: store,
			ApplyCh:   make(chan raftiface.ApplyMsg),
			Rand:      rand.New(rand.NewPCG(1, 2)),
		})
		require.NoError(t, err)
		defer started.Kill()
		var reply RequestVoteReply
		started.(*Raft).RequestVote(&RequestVoteArgs{Term: 5, LastLogIndex: 2, LastLogTerm: 4}, &reply)
		require.Equal(t, RequestVoteReply{Term: 4}, reply)
	})
}

// Pending reads succeed when the leader becomes the only member.
func TestReadsWhenLeaderIsOnlyMember(t *testing.T) {
	features := raftiface.Features{Membership: true, ReadIndex: true}
	saved := savedState{term: 1, log: []int{1}}
	withServerOf(t, features, raftiface.AllVoters(2), 2, saved, func(t *testing.T, s *testServer) {
		s.elect()
		for range 2 {
			s.acceptFrom(1)
		}
		sleep(time.Millisecond)
		read := s.startRead()
		requirePending(t, read, "server 1 has not answered")
		require.True(t, s.ChangeMembership(raftiface.Membership{Voters: []int{0}}))
		require.Equal(t, answer{1, true}, <-read)
	})
}
