package cluster

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A flawed Raft is the reference, except for its flaw.
type flawed struct {
	*raft.Raft
	flaw     string
	isUnsure *atomic.Bool // It has begun a transfer.
}

func (r flawed) Start(command any) (index, term int, isLeader bool) {
	if r.flaw == "never ends a transfer" && r.isUnsure.Load() {
		return 0, 0, false
	}
	return r.Raft.Start(command)
}

func (r flawed) Receivers() []any { return []any{r.Raft} }

func (r flawed) TransferLeadership(to int) bool {
	r.isUnsure.Store(true)
	return r.flaw != "refuses transfers" && r.Raft.TransferLeadership(to) || r.flaw == "accepts any transfer"
}

func (r flawed) ChangeMembership(to raftiface.Membership) bool {
	return r.flaw != "refuses changes" && r.Raft.ChangeMembership(to)
}

func (r flawed) ReadIndex() (int, bool) {
	index, ok := r.Raft.ReadIndex()
	return index, ok && r.flaw != "refuses reads"
}

func (r flawed) Snapshot(index int, snapshot []byte) {
	if r.flaw != "keeps its log" {
		r.Raft.Snapshot(index, snapshot)
	}
}

// A shyPeer sends no request for votes or pre-votes.
type shyPeer struct{ raftiface.Peer }

func (p shyPeer) Call(method string, args, reply any) bool {
	return !strings.HasSuffix(method, "Vote") && p.Peer.Call(method, args, reply)
}

func withFlaw(flaw string) raftiface.Implementation {
	impl := raft.Full()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		for i, peer := range env.Peers {
			if flaw == "only replica 0 campaigns" && env.Me > 0 {
				env.Peers[i] = shyPeer{peer}
			}
		}
		if flaw == "cannot restart" && env.Persister.RaftStateSize() > 0 {
			return nil, errors.New("the state is invalid")
		}
		r, err := start(env)
		if err != nil {
			return nil, err
		}
		return flawed{r.(*raft.Raft), flaw, &atomic.Bool{}}, nil
	}
	return impl
}

// TestEachPromiseFindsItsFlaw also checks that a probe without the promise misses the flaw.
func TestEachPromiseFindsItsFlaw(t *testing.T) {
	for _, test := range []struct {
		promise  sim.Guarantee
		flaw     string
		property outcome.Property
		says     string
	}{
		{sim.Spare, "only replica 0 campaigns", outcome.ElectionLiveness, "replicas [1 2]"},
		{Idle, "refuses reads", outcome.Progress, "no leader answered a read"},
		{Refusals, "accepts any transfer", outcome.Feature, "agreed to transfer leadership"},
		{Changes, "refuses changes", outcome.Progress, "the membership should change"},
		{Transfers, "refuses transfers", outcome.Progress, "has not become leader"},
		{Quorums, "only replica 0 campaigns", outcome.ElectionLiveness, "replicas [1 2]"},
		{Minority, "never ends a transfer", outcome.Progress, "accepts no command"},
		{Restarts, "cannot restart", outcome.ContractMake, "returned the error"},
		{Efficiency, "keeps its log", outcome.Efficiency, "bytes of saved Raft state"},
	} {
		t.Run(string(test.promise), func(t *testing.T) {
			run := func(flaw string, promises ...sim.Guarantee) (r *record.Result, isProbed bool) {
				config := configFor(withFlaw(flaw))
				r = Run(t, config, 2, func(c *Cluster) {
					c.TrackTriggers()
					c.Probe(nil)
					c.Write(100)
					for range 12 {
						c.Hold().Isolate([]int{0}, sim.Deliver, msg.All.Across(0))
						c.Probe(promises)
					}
					isProbed = true
				})
				return r, isProbed
			}
			r, _ := run("", test.promise)
			require.Nil(t, r.Failure, "the reference fails")
			require.Positive(t, r.Guarantees[string(test.promise)])

			r, isProbed := run(test.flaw)
			require.True(t, isProbed, "a probe without promises fails")
			require.Empty(t, r.Guarantees)

			r, isProbed = run(test.flaw, test.promise)
			failure := r.Failure
			require.Equal(t, test.property.Class() == outcome.Performance, isProbed, "only a violation ends the run")
			require.Equal(t, test.property, failure.Property, "%v", failure)
			require.Contains(t, failure.What[0], test.says)
		})
	}
}

// TestProbeSparesOnlyWhatItCan asks for a change that may or may not be in a log.
func TestProbeSparesOnlyWhatItCan(t *testing.T) {
	var before, after [3]bool
	r := Run(t, configFor(raft.Full()), 0, func(c *Cluster) {
		c.Probe(nil)
		leader := c.CheckOneLeader()
		for i := range before {
			before[i] = c.canSpare([]int{c.NextAfter(leader, i)})
		}
		c.Disconnect(leader)
		c.AskChange(leader, c.Members().Without(c.NextAfter(leader, 1)))
		c.Step()
		for i := range after {
			after[i] = c.canSpare([]int{c.NextAfter(leader, i)})
		}
	})
	require.Nil(t, r.Failure)
	require.Equal(t, [3]bool{true, true, true}, before)
	require.Equal(t, [3]bool{false, true, false}, after)
}

// TestProbeForgetsALostChange continues that run. Once all have applied a command of the next leader, no log has the
// change.
func TestProbeForgetsALostChange(t *testing.T) {
	var before, after int
	r := Run(t, configFor(raft.Full()), 0, func(c *Cluster) {
		c.TrackTriggers()
		c.Probe(nil)
		leader := c.CheckOneLeader()
		c.Hold().Isolate([]int{leader}, sim.Lose, msg.All.Across(leader))
		c.AskChange(leader, c.Members().Without(c.NextAfter(leader, 1)))
		c.CheckOneLeader(c.Others(leader)...)
		before = len(c.possibleConfigurations())
		c.Probe(nil)
		after = len(c.possibleConfigurations())
	})
	require.Nil(t, r.Failure)
	require.Equal(t, []int{2, 1}, []int{before, after})
}

func TestProbeLetsASmallClusterGrow(t *testing.T) {
	var voters []int
	r := Run(t, configFor(raft.Full()), 0, func(c *Cluster) {
		c.TrackTriggers()
		c.Change(raftiface.Membership{Voters: []int{0}})
		for _, promises := range [][]sim.Guarantee{nil, {Grows}} {
			c.Probe(promises)
			voters = append(voters, len(c.Members().Voters))
		}
	})
	require.Nil(t, r.Failure)
	require.Equal(t, []int{1, 3}, voters)
}

// TestProbeCountsOnlyWhatItChecks has a single replica without features.
func TestProbeCountsOnlyWhatItChecks(t *testing.T) {
	config := configFor(raft.Implementation())
	config.Replicas = 1
	r := Run(t, config, 0, func(c *Cluster) {
		c.TrackTriggers()
		c.Probe([]sim.Guarantee{Transfers, Quorums, Restarts})
	})
	require.Nil(t, r.Failure)
	require.Equal(t, "faults stop for the recovery checks [quorums restarts]", r.Faults()[0].Text)
	require.Equal(t, map[string]int{"restarts": 1, "idle": 1}, r.Guarantees)
}

func TestProbeWithoutGuaranteesListsNone(t *testing.T) {
	r := Run(t, configFor(raft.Implementation()), 0, func(c *Cluster) {
		c.TrackTriggers()
		c.Probe(nil)
	})
	require.Nil(t, r.Failure)
	require.Equal(t, "faults stop", r.Faults()[0].Text)
}
