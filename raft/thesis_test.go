package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// These tests check the thesis's extensions. Each names its section.

// withThesisFeatures is withServer with pre-vote and check quorum, on server 0 of
// five. Its log has two entries, and it voted for server 2.
func withThesisFeatures(t *testing.T, test func(t *testing.T, s *testServer)) {
	t.Helper()
	features := raftiface.Features{PreVote: true, CheckQuorum: true}
	withServerOf(t, features, raftiface.AllVoters(5), 5, savedState{term: 4, vote: 2, log: []int{1, 4}}, test)
}

// electWithPreVote makes the server leader with the pre-votes and votes of servers
// 1 and 2, and returns its term.
func (s *testServer) electWithPreVote() int {
	s.t.Helper()
	sleep(maxElectionTimeout)
	for range 2 { // pre-votes, then votes
		for peer := 1; peer <= 2; peer++ {
			all := s.requests(peer)
			all[len(all)-1].replyVote(RequestVoteReply{Term: s.state().term, VoteGranted: true})
		}
	}
	require.Equal(s.t, leader, s.state().role)
	return s.state().term
}

// acceptFrom answers all AppendEntries to the given peers with success.
func (s *testServer) acceptFrom(peers ...int) {
	for _, peer := range peers {
		for _, q := range s.requests(peer) {
			if _, ok := q.args.(*AppendEntriesArgs); ok {
				q.accept()
			}
		}
	}
}

// A server asks for pre-votes before it increments its term. It needs a quorum.
// Later answers change nothing (9.6).
func TestPreVoteBeforeNewTerm(t *testing.T) {
	withThesisFeatures(t, func(t *testing.T, s *testServer) {
		sleep(maxElectionTimeout)
		saved := s.store.ReadRaftState()
		require.Equal(t, preCandidate, s.state().role)
		require.Equal(t, 2, s.state().vote, "it keeps its vote")
		late, later := s.requests(3)[0], s.requests(4)[0]
		s.requests(1)[0].replyVote(RequestVoteReply{Term: 4, VoteGranted: true})
		require.Equal(t, 4, s.state().term, "two servers of five")
		require.Equal(t, saved, s.store.ReadRaftState(), "a pre-vote saves nothing")
		s.requests(2)[0].replyVote(RequestVoteReply{Term: 3, VoteGranted: true})
		require.Equal(t, candidate, s.state().role, "three servers of five")
		require.Equal(t, 5, s.state().term)
		late.replyVote(RequestVoteReply{Term: 4, VoteGranted: true})
		require.Equal(t, 5, s.state().term)
		later.replyVote(RequestVoteReply{Term: 7})
		require.Equal(t, 7, s.state().term, "rejection with a later term")
		require.Equal(t, follower, s.state().role)
	})
}

// A pre-vote does not change the server that gives it: its term, vote and timer
// stay the same (9.6).
func TestPreVoteChangesNoState(t *testing.T) {
	withThesisFeatures(t, func(t *testing.T, s *testServer) {
		requestPreVote := func(args RequestVoteArgs) RequestVoteReply {
			before := s.state()
			var reply RequestVoteReply
			s.RequestPreVote(&args, &reply)
			s.requireStored()
			require.Equal(t, before, s.state())
			require.Equal(t, 4, reply.Term)
			return reply
		}
		good := RequestVoteArgs{Term: 5, CandidateID: 1, LastLogIndex: 2, LastLogTerm: 4}
		require.True(t, requestPreVote(good).VoteGranted)
		good.CandidateID = 2
		require.True(t, requestPreVote(good).VoteGranted, "also for another candidate")
		require.False(t, requestPreVote(RequestVoteArgs{Term: 4, LastLogIndex: 2, LastLogTerm: 4}).VoteGranted,
			"the term is not later")
		require.False(t, requestPreVote(RequestVoteArgs{Term: 5, LastLogIndex: 9, LastLogTerm: 3}).VoteGranted,
			"the candidate's log is not up-to-date")

		s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 3, PrevLogIndex: 2, PrevLogTerm: 4})
		require.False(t, requestPreVote(good).VoteGranted, "it has just heard from a leader")
		time.Sleep(minElectionTimeout - time.Millisecond)
		require.False(t, requestPreVote(good).VoteGranted, "the shortest election timeout has not passed")
		time.Sleep(time.Millisecond)
		require.True(t, requestPreVote(good).VoteGranted, "the shortest election timeout has passed")
	})
}

// A leader steps down if it gets no replies from a quorum for the longest election
// timeout. It keeps its vote (6.2).
func TestLeaderWithoutQuorumStepsDown(t *testing.T) {
	withThesisFeatures(t, func(t *testing.T, s *testServer) {
		term := s.electWithPreVote()
		end := time.Now().Add(3 * maxElectionTimeout)
		for time.Now().Before(end) {
			s.acceptFrom(1, 2)
			sleep(heartbeatInterval)
		}
		require.Equal(t, leader, s.state().role, "two of four followers reply")
		end = time.Now().Add(maxElectionTimeout + 2*heartbeatInterval)
		for time.Now().Before(end) && s.state().role == leader {
			s.acceptFrom(1)
			sleep(heartbeatInterval)
		}
		require.NotEqual(t, leader, s.state().role, "one of four followers replies")
		require.Equal(t, term, s.state().term)
		require.Zero(t, s.state().vote, "it voted for itself in that term")
	})
}

// A leader transfers its leadership to a follower that has all its entries.
// Meanwhile it accepts no commands. After the deadline it continues as before
// (3.10).
func TestLeadershipTransfer(t *testing.T) {
	withThesisFeatures(t, func(t *testing.T, s *testServer) {
		term := s.electWithPreVote()
		require.False(t, s.TransferLeadership(0), "to itself")
		require.False(t, s.TransferLeadership(5), "to an unknown server")
		require.True(t, s.TransferLeadership(1))
		require.False(t, s.TransferLeadership(2), "another transfer is in progress")
		_, _, ok := s.Start("refused")
		require.False(t, ok)
		s.request(1).accept() // to the first heartbeat; now server 1 has all entries
		require.Equal(t, &TimeoutNowArgs{Term: term}, s.request(1).args)

		sleep(maxElectionTimeout / 2)
		s.acceptFrom(1, 2)
		require.False(t, s.TransferLeadership(1), "the transfer is still in progress")
		sleep(maxElectionTimeout / 2)
		_, _, ok = s.Start("accepted")
		require.True(t, ok, "the deadline has passed")
		require.True(t, s.TransferLeadership(1))
	})
}

// A follower that receives TimeoutNow starts an election, but only if the message
// has its current term (3.10).
func TestTimeoutNow(t *testing.T) {
	withThesisFeatures(t, func(t *testing.T, s *testServer) {
		timeoutNow := func(term int) (role, int) {
			var reply TimeoutNowReply
			s.TimeoutNow(&TimeoutNowArgs{Term: term, LeaderID: 1}, &reply)
			s.requireStored()
			return s.state().role, s.state().term
		}
		for _, other := range []int{3, 5} {
			role, term := timeoutNow(other)
			require.Equal(t, follower, role)
			require.Equal(t, 4, term)
		}
		role, term := timeoutNow(4)
		require.Equal(t, candidate, role, "without a pre-vote")
		require.Equal(t, 5, term)
		role, term = timeoutNow(5)
		require.Equal(t, candidate, role)
		require.Equal(t, 5, term, "a candidate ignores it")
	})
}
