package catalog_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites/election"
)

// An unstable peer drops most AppendEntries of leaders in even terms, so that these leaders are
// soon replaced.
type unstable struct{ raftiface.Peer }

func (u unstable) Call(svcMeth string, args, reply any) bool {
	if svcMeth == "Raft.AppendEntries" && reflect.Indirect(reflect.ValueOf(args)).FieldByName("Term").Int()%2 == 0 {
		return false
	}
	return u.Peer.Call(svcMeth, args, reply)
}

// TestStaleHeartbeatsWithUnstableLeaders runs a scenario while leaders are replaced often. The
// leader that the scenario crashes may already have been replaced, and its successor may stay.
func TestStaleHeartbeatsWithUnstableLeaders(t *testing.T) {
	impl := raft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		for i := range env.Peers {
			if i != (env.Me+1)%len(env.Peers) {
				env.Peers[i] = unstable{env.Peers[i]}
			}
		}
		return start(env)
	}
	for seed := range uint64(20) {
		result := cluster.Run(t, sim.Config{
			Implementation: impl, Replicas: 5, Seed: seed + 1,
			Limits: bubble.Limits{Timeout: time.Minute, Memory: 2048},
		}, 0, stepsOf(t, election.Suite, "StaleHeartbeats"))
		require.Nil(t, result.Failure, "seed %d: %v", seed+1, result.Failure)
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

	for _, sc := range election.Suite.Scenarios {
		if !strings.HasPrefix(sc.Name, "Votes") {
			continue
		}
		t.Run(sc.Name, func(t *testing.T) {
			result := cluster.Run(t, sim.Config{
				Implementation: impl, Replicas: sc.Replicas, Seed: 1,
				Limits: bubble.Limits{Timeout: time.Minute, Memory: 2048},
			}, 0, sc.ForRaft())
			require.Nil(t, result.Failure)
			require.Empty(t, result.NotReached)
		})
	}
}
