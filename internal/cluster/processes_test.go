package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A fakeProcess is a fakeRaft that says that it is a [Process].
type fakeProcess struct {
	*fakeRaft
	host Host
}

func (p *fakeProcess) Boot(h Host) { p.host = h }

// runProcesses is runFake with fakeProcesses. The scenario gets that of replica 0.
func runProcesses(t *testing.T, scenario func(c *Cluster, first *fakeProcess)) *rules.Failure {
	impl, cluster := fakeImplementation(), &fakeCluster{}
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		return &fakeProcess{fakeRaft: cluster.newRaft(env)}, nil
	}
	r := Run(t, configFor(impl), func(c *Cluster) { scenario(c, c.running(0).raft.(*fakeProcess)) })
	require.NotNil(t, r.Failure)
	return r.Failure
}

// High costs do not count, so they must not hide a later failure.
func TestCostsDoNotEndARunWithProcesses(t *testing.T) {
	f := runProcesses(t, func(c *Cluster, _ *fakeProcess) {
		c.CheckCost("bytes", 11, 10)
		c.Check(false, "a bug")
	})
	require.Equal(t, rules.Claim, f.Property)

	f = runProcesses(t, func(c *Cluster, _ *fakeProcess) {
		c.CheckCost("bytes", 11, 10)
		c.CheckCost("messages", 11, 10)
	})
	require.Equal(t, rules.Efficiency, f.Property)
	require.Equal(t, []string{"bytes: 11, want at most 10"}, f.What)
}

func TestFloodOfAProcessCounts(t *testing.T) {
	f := runProcesses(t, func(c *Cluster, first *fakeProcess) {
		c.Disconnect(0)
		for range 2 {
			go func() {
				for i := range 6000 {
					first.env.Peers[1].Send("fakeRaft.Know", &i)
				}
			}()
			c.Sleep(time.Millisecond)
		}
	})
	require.Contains(t, f.What[0], "sent 10000 messages within")
	require.Equal(t, rules.ContractStuck, f.Property)
}

func TestSlowProcessesFail(t *testing.T) {
	f := runProcesses(t, func(c *Cluster, first *fakeProcess) {
		first.host.AddWait(longestWait)
		c.Check(true, "the limit is not exceeded")
		c.running(1).raft.(*fakeProcess).host.AddWait(1)
	})
	require.Equal(t, []string{"replica 1 and the others have run for 5m0s of real time"}, f.What)
}
