package election

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// TestOneRoundReachesItsTarget also checks that ordinary elections and restarts do not count as the target state.
func TestOneRoundReachesItsTarget(t *testing.T) {
	for _, test := range []struct {
		name     string
		replicas int
		target   target
		stage    func(*cluster.Cluster, *voteTracker)
	}{
		{"rival after restart", 3, rivalAfterRestart, func(c *cluster.Cluster, votes *voteTracker) {
			stageRivalAfterRestart(c, votes, voterStop{}, atOnce)
		}},
		{"request after election", 3, requestAfterElection, func(c *cluster.Cluster, votes *voteTracker) {
			const round = 1
			stageLateRequest(c, votes, round)
		}},
		{"stale vote", 3, staleVote, stageStaleVote},
		{"later term after vote", 3, laterTermAfterVote, stageLaterTermAfterVote},
		{"votes in two terms", 5, votesInTwoTerms, stageVotesInTwoTerms},
		{"longer older candidate", 5, longerOlderCandidate, stageLongerOlderLog},
		{"later term at leader", 4, laterTermAtLeader, func(c *cluster.Cluster, votes *voteTracker) {
			const lead = 1
			stageFollowerInLaterTerm(c, votes, lead)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			const estimate = true // must be ignored, because the messages are readable
			var before, after bool
			result := cluster.Run(t, sim.Config{
				Implementation: raft.Full(), Replicas: test.replicas, Seed: 1,
				Limits: bubble.Limits{Timeout: time.Minute, Memory: 2048},
			}, 0, func(c *cluster.Cluster) {
				votes := trackVotes(c)
				c.Commit(c.Size())
				c.Reboot(c.Others()...)
				c.Commit(c.Size())
				before = votes.hasReached(test.target, estimate)
				test.stage(c, votes)
				after = votes.hasReached(test.target, estimate)
			})
			require.Nil(t, result.Failure)
			require.False(t, before)
			require.True(t, after)
		})
	}
}

// Raft adds an RPC to the reference. It needs the same type name, which is part of the names of all RPCs.
type Raft struct{ *raft.Raft }

type Greeting struct{ Text string }

func (Raft) Greet(_, _ *Greeting) {}

// TestGreetingsAreNotPreVotes has a Raft without pre-votes that sends a message of its own when it starts.
func TestGreetingsAreNotPreVotes(t *testing.T) {
	impl := raft.Implementation()
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		r, err := raft.Implementation().Make(env)
		if err != nil {
			return nil, err
		}
		for _, peer := range env.Peers {
			go peer.Call("Raft.Greet", &Greeting{Text: "hello"}, &Greeting{})
		}
		return Raft{r.(*raft.Raft)}, nil
	}

	for _, sc := range Suite.Scenarios {
		if !strings.HasPrefix(sc.Name, "Votes") {
			continue
		}
		t.Run(sc.Name, func(t *testing.T) {
			result := cluster.Run(t, sim.Config{
				Implementation: impl, Replicas: sc.Replicas, Seed: 1,
				Limits: bubble.Limits{Timeout: time.Minute, Memory: 2048},
			}, 0, sc.Run)
			require.Nil(t, result.Failure)
			require.Empty(t, result.NotReached)
		})
	}
}
