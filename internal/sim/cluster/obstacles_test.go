package cluster

import (
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

func TestSkippedFollower(t *testing.T) {
	impl := raft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		if env.Me != 2 {
			env.Peers[2] = deaf{env.Peers[2]}
		}
		return start(env)
	}
	r := Run(t, configFor(impl), 0, func(c *Cluster) {
		// Replica 2 could replicate to everyone as leader, so it must fall behind before it can win an election.
		c.Disconnect(2)
		c.Commit(2)
		c.Connect(2)
		c.Commit(3)
	})
	require.NotNil(t, r.Failure)
	require.Equal(t, outcome.CatchUpLiveness, r.Failure.Property)
	require.Regexp(t, "^replica [01], the leader, no longer sends anything to replica 2$", r.Failure.Facts()[1])
}

// deaf is a peer that receives only vote requests.
type deaf struct{ raftiface.Peer }

func (p deaf) Call(method string, args, reply any) bool {
	return strings.Contains(method, "Vote") && p.Peer.Call(method, args, reply)
}

// TestBusyLeader has a leader that sends each message to replica 2 many times.
func TestBusyLeader(t *testing.T) {
	impl := raft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		if env.Me != 2 {
			env.Peers[2] = eager{env.Peers[2]}
		}
		return start(env)
	}
	config := configFor(impl)
	config.Waived = []sim.Demand{sim.WholeService} // This leader is never quiet.
	a := Run(t, config, 0, func(c *Cluster) {
		c.Disconnect(2)
		c.CheckOneLeader()
		c.Connect(2)
		for range 100 {
			c.Commit(2)
			require.NotContains(t, strings.Join(c.Obstacles().Causes, "\n"), "no longer sends anything")
		}
	})
	require.Nil(t, a.Failure)
}

type eager struct{ raftiface.Peer }

func (p eager) Call(method string, args, reply any) bool {
	for range 20 {
		p.Peer.Call(method, args, reply)
	}
	return p.Peer.Call(method, args, reply)
}

// TestSilentAfterReelection has replicas that send as leader of only one term.
func TestSilentAfterReelection(t *testing.T) {
	impl := raft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		first := new(atomic.Int64)
		for i := range env.Peers {
			env.Peers[i] = firstTerm{env.Peers[i], first}
		}
		return start(env)
	}
	a := Run(t, configFor(impl), 0, func(c *Cluster) {
		for range 10 {
			leader := c.CheckOneLeader()
			c.Disconnect(leader)
			c.Sleep(time.Second)
			c.Connect(leader)
		}
	})
	require.NotNil(t, a.Failure)
	require.Equal(t, outcome.Heartbeats, a.Failure.Property)
	require.Regexp(t, `^it had sent heartbeats as leader of term \d+$`, a.Failure.Facts()[1])
}

// firstTerm is a peer to which a leader sends in only one term.
type firstTerm struct {
	raftiface.Peer
	first *atomic.Int64
}

func (p firstTerm) Call(method string, args, reply any) bool {
	if strings.Contains(method, "AppendEntries") {
		term := reflect.Indirect(reflect.ValueOf(args)).FieldByName("Term").Int()
		if !p.first.CompareAndSwap(0, term) && p.first.Load() != term {
			return false
		}
	}
	return p.Peer.Call(method, args, reply)
}

// factsOfLostVotes returns the facts about followers whose vote requests are all lost.
func factsOfLostVotes(t *testing.T, impl raftiface.Implementation) []string {
	r := Run(t, configFor(impl), 0, func(c *Cluster) {
		c.Crash(c.CheckOneLeader())
		for i := range c.Size() {
			for j := range c.Size() {
				c.CutLink(i, j)
			}
		}
		c.Commit(2)
	})
	require.NotNil(t, r.Failure)
	require.Equal(t, outcome.CommitLiveness, r.Failure.Property)
	return r.Failure.Facts()
}

func TestFailureDescribesElections(t *testing.T) {
	facts := factsOfLostVotes(t, raft.Implementation())
	require.Len(t, facts, 6)
	require.Contains(t, facts[3], "replica 1 is down since")
	for _, fact := range facts[1:3] {
		require.Regexp(t, `^replica \d last started an election at \d+\.\d{6}s, in term \d+: votes from \[\], `+
			`rejected by \[\]$`, fact)
	}
}

// The scenario goes on for two seconds after the facts. A report shows the replicas at the time of the failure.
func TestFailureHasTheTimeOfItsFacts(t *testing.T) {
	var deadline time.Duration
	r := Run(t, configFor(raft.Implementation()), 0, func(c *Cluster) {
		c.Crash(c.Others(c.CheckOneLeader())...)
		deadline = c.Now() + c.AfterOutage(c.Timeout())
		c.Commit(1)
	})
	require.InDelta(t, deadline.Seconds(), r.Failure.At.Seconds(), 0.5)
}

func TestFailureWithUnreadableMessages(t *testing.T) {
	impl := raft.Implementation()
	impl.Translate = func(string, any, bool) (raftiface.Message, bool) { return raftiface.Message{}, false }
	require.Len(t, factsOfLostVotes(t, impl), 4, "the failure describes elections that it cannot know")
}

// TestUnappliedEntries has a replica that applies only its first entry.
func TestUnappliedEntries(t *testing.T) {
	impl := raft.Implementation()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		if service := env.ApplyCh; env.Me == 1 {
			applied := make(chan raftiface.ApplyMsg)
			env.ApplyCh = applied
			go func() {
				service <- <-applied
				for {
					select {
					case <-applied: // lost
					case <-time.After(time.Hour):
						return
					}
				}
			}()
		}
		return start(env)
	}
	facts := func(snapshotEvery int, scenario func(*Cluster)) string {
		config := configFor(impl)
		a := Run(t, config, snapshotEvery, scenario)
		require.NotNil(t, a.Failure)
		require.Equal(t, outcome.CatchUpLiveness, a.Failure.Property)
		return strings.Join(a.Failure.Facts(), "\n")
	}
	require.Regexp(t, `\nreplica 1 has applied entries only up to index 1, although .* index \d is committed\n`,
		facts(0, func(c *Cluster) { c.Commit(2); c.Commit(3) }))
	require.Regexp(t, `\nreplica 1 has received a snapshot up to index \d+, but has not sent it to its service\n`,
		facts(5, func(c *Cluster) {
			c.Commit(3)
			c.Disconnect(1)
			for range 12 {
				c.Commit(2)
			}
			c.Connect(1)
			c.Commit(3)
		}))
}
