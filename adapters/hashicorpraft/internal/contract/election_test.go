package contract

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestVoter(t *testing.T) {
	for _, c := range []struct {
		name        string
		request     *raft.RequestVoteRequest
		knowsLeader bool
		isGranted   bool
		termAfter   uint64
	}{
		{"equal log", voteRequest("c", 3, 4, 2), false, true, 3},
		{"current term", voteRequest("c", 2, 4, 2), false, true, 2},
		{"older term", voteRequest("c", 1, 4, 2), false, false, 2},
		{"shorter log", voteRequest("c", 3, 3, 2), false, false, 3},
		{"shorter but newer log", voteRequest("c", 4, 3, 3), false, true, 4},
		{"longer but older log", voteRequest("c", 3, 9, 1), false, false, 3},
		{"non-voter", voteRequest("n", 3, 4, 2), false, false, 3},
		{"stranger", voteRequest("x", 3, 4, 2), false, false, 2},
		{"rival of the leader", voteRequest("c", 3, 4, 2), true, false, 2},
		{"the leader itself", voteRequest("b", 3, 4, 2), true, true, 3},
	} {
		run(t, c.name, func(s *server) {
			s.follow()
			if !c.knowsLeader {
				s.start()
			}
			pause(moment)
			preVote := s.preVote(c.request)
			s.Equal(c.isGranted, preVote.Granted, "the pre-vote")
			s.Equal(c.termAfter, preVote.Term)
			s.is(raft.Follower, 2)

			vote := s.vote(c.request)
			s.Equal(c.isGranted, vote.Granted, "the vote")
			s.Equal(c.termAfter, vote.Term)
			s.is(raft.Follower, c.termAfter)
			s.Equal(c.isGranted, s.LastContact().Equal(time.Now()), "whether the election timer was reset")
		})
	}
	run(t, "one vote per term, even without a configuration", func(s *server) {
		s.members = nil
		s.start()
		s.True(s.preVote(voteRequest("b", 2, 1, 1)).Granted)
		s.True(s.vote(voteRequest("b", 2, 1, 1)).Granted)
		s.start()
		s.False(s.vote(voteRequest("c", 2, 1, 1)).Granted)
		s.True(s.vote(voteRequest("b", 2, 1, 1)).Granted)
		s.True(s.vote(voteRequest("c", 3, 1, 1)).Granted)
	})
	for _, operation := range []string{"Get LastVoteTerm", "Get LastVoteCand", "Set LastVoteTerm", "Set LastVoteCand"} {
		run(t, operation+" fails", func(s *server) {
			s.start()
			s.fail(operation)
			s.False(s.vote(voteRequest("b", 2, 1, 1)).Granted)
			s.heal()
			s.True(s.vote(voteRequest("b", 2, 1, 1)).Granted)
		})
	}
	for role, start := range roles {
		run(t, role+" votes for the target of a transfer", func(s *server) {
			start(s)
			request := voteRequest("c", 3, 4, 2)
			request.LeadershipTransfer = true
			s.True(s.vote(request).Granted)
			s.is(raft.Follower, 3)
			s.knowsLeader("")
		})
	}
}

func TestCandidate(t *testing.T) {
	lacksRPC := func(c *call) { c.err = errors.New("unexpected command") }
	for _, c := range []struct {
		name  string
		peers script
		role  raft.RaftState
		term  uint64
	}{
		{"bare majority", only(unreachable, "c"), raft.Leader, 2},
		{"peers without pre-vote", on(preVoteCall, lacksRPC), raft.Leader, 2},
		{"no replies", unreachable, raft.Candidate, 1},
		{"pre-vote of a non-voter", only(rejects, "b", "c"), raft.Candidate, 1},
		{"vote of a non-voter", on(voteCall, only(rejects, "b", "c")), raft.Candidate, 2},
		{"later term in a pre-vote", hasLaterTerm, raft.Follower, laterTerm},
		{"later term in a vote", on(voteCall, hasLaterTerm), raft.Follower, laterTerm},
	} {
		run(t, c.name, func(s *server) {
			s.peers.answer(c.peers)
			s.start()
			for start := time.Now(); s.peers.takeCalls() == nil; pause(moment) {
				s.Less(time.Since(start), 3*timeout, "the time without an election")
			}
			pause(moment)
			s.is(c.role, c.term)
		})
	}
	run(t, "PreVoteDisabled", func(s *server) {
		s.config.PreVoteDisabled = true
		s.campaign()
		s.False(s.vote(voteRequest("b", 2, 1, 1)).Granted)
		s.is(raft.Candidate, 2)
		s.True(s.append(heartbeat(2)).Success)
		s.is(raft.Follower, 2)
	})
	run(t, "own vote cannot be saved", func(s *server) {
		s.fail("Set LastVoteTerm")
		s.start()
		pause(3 * timeout)
		s.Equal(raft.Candidate, s.State())
	})
	run(t, "TimeoutNow skips the pre-vote once", func(s *server) {
		s.peers.answer(rejects)
		s.follow()
		s.send(&raft.TimeoutNowRequest{RPCHeader: header("b")})
		s.knowsLeader("")
		pause(5 * timeout)
		s.is(raft.Candidate, 3)
		votes := s.peers.takeCalls().of(voteCall, "c")
		s.Len(votes, 1)
		s.True(votes[0].request.(raft.RequestVoteRequest).LeadershipTransfer)
	})
}

func TestUnsavedTerm(t *testing.T) {
	run(t, "the server panics instead of using it", func(s *server) {
		s.follow()
		s.fail("Set CurrentTerm")
		reply := make(chan raft.RPCResponse, 1)
		s.Panics(func() { s.peers.fastPath(raft.RPC{Command: heartbeat(3), RespChan: reply}) })
		s.is(raft.Follower, 2)
	})
}

func TestElectionTimer(t *testing.T) {
	run(t, "heartbeats on the fast path reset it", func(s *server) {
		s.follow()
		for range 10 {
			pause(timeout - moment)
			s.is(raft.Follower, 2)
			reply := make(chan raft.RPCResponse, 1)
			s.peers.fastPath(raft.RPC{Command: heartbeat(2), RespChan: reply})
			s.NoError(receive(s, reply).Error)
		}
		s.becomes(raft.Leader, 4*timeout)
	})
	for name, commit := range map[string]uint64{"uncommitted": 4, "committed": 5} {
		run(t, "no election after a demotion that is "+name, func(s *server) {
			s.follow()
			s.append(appendRequest(2, 4, 2, commit, configurationEntry(nonvoter("a"), voter("b"), voter("c"))))
			pause(5 * timeout)
			s.is(raft.Follower, 2)
			s.knowsLeader("")
		})
	}
}

func TestReloadConfig(t *testing.T) {
	const long = 1000 * timeout
	setTimeouts := func(s *server, d time.Duration) {
		config := s.ReloadableConfig()
		config.HeartbeatTimeout, config.ElectionTimeout = d, d
		s.NoError(s.ReloadConfig(config))
	}
	expected := map[string]callKind{"follower": preVoteCall, "candidate": preVoteCall, "leader": heartbeatCall}
	for role, start := range roles {
		run(t, "shorter timeouts apply at once to a "+role, func(s *server) {
			start(s)
			setTimeouts(s, long)
			pause(3 * timeout)
			s.peers.takeCalls()
			setTimeouts(s, timeout)
			pause(3 * timeout)
			s.NotEmpty(s.peers.takeCalls().of(expected[role], "b"))
		})
	}
}
