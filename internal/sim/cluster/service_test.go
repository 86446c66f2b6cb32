package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A smallCommands is the reference, except that it refuses large commands.
type smallCommands struct{ *raft.Raft }

func (r smallCommands) Receivers() []any { return []any{r.Raft} }

func (r smallCommands) Start(command any) (index, term int, isLeader bool) {
	if len(command.(Command).Input.Value) > 1000 {
		return 0, 0, false
	}
	return r.Raft.Start(command)
}

// The corpus has a leader that does not stay: only-voter-resigns.
func TestEveryRunEndsWithTheWholeService(t *testing.T) {
	refusesCommands := raft.Implementation()
	refusesCommands.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		r, err := raft.New(env)
		return smallCommands{r}, err
	}
	refusesReads := raft.Full()
	refusesReads.Features.FollowerReads = true

	for says, impl := range map[string]raftiface.Implementation{
		"no connected replica accepted it": refusesCommands, "answered no read": refusesReads,
	} {
		config := configFor(impl)
		f := Run(t, config, 0, func(*Cluster) {}).Failure
		require.NotNil(t, f, says)
		require.Contains(t, strings.Join(f.What, " "), says)

		config.Waived = []sim.Demand{sim.WholeService}
		require.Nil(t, Run(t, config, 0, func(*Cluster) {}).Failure)
	}
}

func TestIdleLeaderMustGoQuiet(t *testing.T) {
	impl := fakeImplementation()
	impl.Timing.Heartbeat = time.Second // It sends fifty times as often.
	f := Run(t, configFor(impl), 0, func(*Cluster) {}).Failure
	require.NotNil(t, f)
	require.Equal(t, outcome.Efficiency, f.Property)
}

func TestSplitVoteHasCandidatesOfOneTerm(t *testing.T) {
	for _, impl := range []raftiface.Implementation{raft.Implementation(), raft.Full()} {
		r := Run(t, configFor(impl), 0, func(c *Cluster) {
			c.Commit(3)
			leader := c.CheckOneLeader()
			require.Equal(t, c.Others(leader), c.SplitVote())
		})
		require.Nil(t, r.Failure)
	}
}

func TestLeaderMustStayInTheControlExperiment(t *testing.T) {
	f := Run(t, configFor(raft.Implementation()), 0, func(c *Cluster) {
		c.Daemon(func(closing <-chan struct{}) {
			for cut := 0; ; cut++ { // The run does not know of these outages.
				select {
				case <-closing:
					return
				case <-time.After(time.Second):
				}
				for _, to := range c.Others() {
					c.Network().Link(cut%3, to).Heal()
					c.Network().Link((cut+1)%3, to).Cut()
				}
			}
		})
		for range 2 {
			leader := c.CheckOneLeader()
			term := c.Term(leader)
			c.Sleep(5 * time.Second)
			c.CheckStays(leader, term, "after a pause")
		}
	}).Failure
	require.NotNil(t, f)
	require.Contains(t, f.What[0], "the leader changed even without faults")
}
