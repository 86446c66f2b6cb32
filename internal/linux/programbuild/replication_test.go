package programbuild

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/linux/programs"
	"github.com/raftcheck/raftcheck/internal/linux/programs/workload"
	"github.com/raftcheck/raftcheck/internal/run/worker"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/scenario/schedule"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// connectToQuorum returns a client of testdata/quorum.
func connectToQuorum(ctx context.Context, n programiface.Node) (programiface.Connection, error) {
	conn, err := connectToStore(ctx, n)
	conn.Delete = nil
	conn.GetLocal = func(ctx context.Context, key string) (string, error) {
		return send(ctx, http.MethodGet, n.Host+"/local/"+key, "")
	}
	return conn, err
}

// runScenario runs one seed of a usual scenario.
func runScenario(t *testing.T, p programs.Setup, name string, seed uint64) *record.Result {
	sc, err := scenario.Suite{Scenarios: schedule.ForProgram(p.Program)}.Find(name, "")
	require.NoError(t, err)
	return worker.New(t, programs.System(p), "", sc).Execute(worker.Options{Date: "2030-01-01"}, seed, false).Result
}

// These seeds have much data.
const seedWithLargeValues, seedWithManyKeys = 3, 4

// TestWhatAPassOfAProgramProves runs the usual scenarios on three servers of testdata/quorum.
func TestWhatAPassOfAProgramProves(t *testing.T) {
	testenv.Slow(t, "runs many scenarios on whole programs")
	built := prepare(t, programiface.Program{
		Name: "quorum", Main: "./testdata/quorum", Connect: connectToQuorum, Sizes: []int{3},
		Options: raftiface.Options{Timing: raftiface.Timing{Election: 2 * time.Second}},
	})
	checkWhatAPassProves(t, built)
	t.Run("as a command", func(t *testing.T) {
		testenv.Long(t, "a supervisor is slower")
		checkWhatAPassProves(t, asCommand(t, built))
	})
}

func checkWhatAPassProves(t *testing.T, built programs.Setup) {
	runWith := func(t *testing.T, p programs.Setup, bug string, name string, seed uint64) *record.Result {
		p.Args = func(n programiface.Node) []string { return append([]string{bug, fmt.Sprint(n.Number)}, n.Hosts...) }
		return runScenario(t, p, name, seed)
	}
	run := func(t *testing.T, bug string, copies int, name string) *record.Result {
		p := built
		p.ReplicationFactor = copies
		return runWith(t, p, bug, name, 1)
	}

	t.Run("a correct server has evidence, also if it starts slowly", func(t *testing.T) {
		prompt, slow := run(t, "", 0, "PowerLosses"), run(t, "sleeps", 0, "PowerLosses")
		for _, r := range []*record.Result{prompt, slow} {
			require.Nil(t, r.Failure, "%v", r.Failure)
			require.Empty(t, r.NotReached)
			require.GreaterOrEqual(t, r.Program.Outages, 3)
			require.Equal(t, 1, r.Program.RunsWithoutSnapshot)
			require.Positive(t, min(r.Program.WritesInFaults, r.Program.WritesBetween, r.Program.Compared))
		}
		require.Greater(t, slow.Check.Operations, prompt.Check.Operations*9/10)
	})
	t.Run("only one server has the data", func(t *testing.T) {
		requireFailure(t, run(t, "one-copy", 0, "Network"), outcome.ServiceLiveness,
			`none of the servers \[1 2\] answered a read .* while servers \[0\] were unavailable`)
	})
	t.Run("a stall names the partition, and quotes only the majority", func(t *testing.T) {
		r := run(t, "needs-all", 0, "PowerLosses")
		require.Equal(t, outcome.ServiceLiveness, r.Failure.Property)
		require.Contains(t, r.Failure.Situation, "a partition separates")
		require.Len(t, r.Failure.Context, 2, "%v", r.Failure)
		require.NotContains(t, r.Failure.String(), "discarded")
	})
	t.Run("a stall does not hide that nothing is stored", func(t *testing.T) {
		r := run(t, "needs-all-and-stores-nothing", 0, "PowerLosses")
		requireFailure(t, r, outcome.Linearizability, "no server has ever written to a file")
		require.Contains(t, r.Failure.String(), "also failed with: "+outcome.ServiceLiveness)
	})
	t.Run("a program that declares one copy passes with a note", func(t *testing.T) {
		r := run(t, "one-copy", 1, "Network")
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Zero(t, r.Program.Outages)
		require.Contains(t, r.Hints,
			"Program.ReplicationFactor is 1, so availability was checked with at most 0 of 3 servers down")
	})
	t.Run("a server only forwards after its restart", func(t *testing.T) {
		const lostQuorum = `while servers \[[01]\] were unavailable`
		requireFailure(t, run(t, "leaves", 0, "PowerLosses"), outcome.ServiceLiveness, lostQuorum)
		requireFailure(t, runWith(t, built, "leaves", "Restarts", 3), outcome.EqualCopies, "copy on server 2")

		// A probe compares the copies of fresh keys, but the faults of a scenario may keep all of those from being
		// written. The server's absence then shows when the quorum needs it.
		r := run(t, "leaves", 0, "Restarts")
		hasFreshKey := slices.ContainsFunc(r.History, func(op checker.Operation) bool {
			return workload.IsFreshKey(op.Input.Key) && op.Input.Kind == checker.Put && op.Outcome == checker.Done
		})
		if hasFreshKey {
			requireFailure(t, r, outcome.EqualCopies, "copy on server 2")
		} else {
			requireFailure(t, r, outcome.ServiceLiveness, lostQuorum)
		}
	})
	t.Run("the next probe finds a write that a restarted server has not stored", func(t *testing.T) {
		p := built
		p.Args = func(n programiface.Node) []string {
			return append([]string{"leaves", fmt.Sprint(n.Number)}, n.Hosts...)
		}
		probes := 0
		r := storeRun{servers: 3, seed: 1, steps: func(c *programs.Programs) {
			c.Kill(2)
			c.Probe(nil)
			probes++
			c.Write(1)
			c.Sleep(time.Second)
			c.Probe(nil)
			probes++
		}}.on(t, p)
		requireFailure(t, r, outcome.EqualCopies, "copy on server 2")
		require.Equal(t, 1, probes, "the number of probes that have passed")
	})
	t.Run("most writes are refused", func(t *testing.T) {
		requireFailure(t, run(t, "refuses", 0, "NoFaults"), outcome.ServiceLiveness, "accepted 5 writes in a row")
	})
	t.Run("a mapped file does not hide missing syncs", func(t *testing.T) {
		for _, bug := range []string{"maps", "maps-log-without-sync"} {
			requireFailure(t, run(t, bug, 0, "PowerLosses"), outcome.Linearizability, "lost power .* log")
		}
	})
	t.Run("a mapped log with msync passes, and repeats", func(t *testing.T) {
		r := run(t, "maps-log", 0, "PowerLosses")
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Empty(t, r.NotReached)
		require.Equal(t, r.Trace.Hash(), run(t, "maps-log", 0, "PowerLosses").Trace.Hash())
	})
	t.Run("a wrong copy is behind right answers", func(t *testing.T) {
		requireFailure(t, run(t, "hides-an-empty-copy", 0, "NoFaults"), outcome.EqualCopies,
			`the local copy on server 2 has "" for key k0`)
	})
	t.Run("a server acknowledges a write after it has waited for a majority in vain", func(t *testing.T) {
		requireFailure(t, run(t, "gives-up", 0, "Partitions"), outcome.Linearizability, "")
	})
	t.Run("a server that starts slowly serves between the power losses of a series", func(t *testing.T) {
		requireFailure(t, run(t, "sleeps-and-leaks", 0, "PowerLosses"), outcome.ServerError, "too many sessions")
	})
	t.Run("a large value is cut", func(t *testing.T) {
		requireFailure(t, runWith(t, built, "cuts-values", "NoFaults", seedWithLargeValues), outcome.Linearizability,
			`B, cut after 4096 bytes`)
	})
	t.Run("only one server has a large value", func(t *testing.T) {
		r := runWith(t, built, "keeps-large-values", "Network", seedWithLargeValues)
		requireFailure(t, r, outcome.ServiceLiveness, `answered a read of key .* were unavailable`)
	})
	t.Run("a program may refuse large values", func(t *testing.T) {
		p := built
		r := runWith(t, p, "limits-values", "NoFaults", seedWithLargeValues)
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Equal(t, "no server accepted a value of 1000000 bytes", r.NotReached)
		require.Regexp(t, "set Program.MaxValueSize.*the value is too large", r.Hints)

		p.MaxValueSize = 1000
		r = runWith(t, p, "limits-values", "NoFaults", seedWithLargeValues)
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Empty(t, r.NotReached)
		require.Equal(t, 1000, r.Program.MaxValueBytes)
	})
	t.Run("the number of keys is limited", func(t *testing.T) {
		r := runWith(t, built, "has-1000-keys", "NoFaults", seedWithManyKeys)
		require.NotNil(t, r.Failure)
		require.Regexp(t, "key once-.* is not linearizable", r.Failure.Facts())
	})
	t.Run("new keys are refused", func(t *testing.T) {
		r := runWith(t, built, "refuses-new-keys", "NoFaults", seedWithManyKeys)
		require.Regexp(t, "accepted only 0 of", r.NotReached)
	})
	t.Run("a command prepares the directory", func(t *testing.T) {
		p := built
		p.RestartOnExit = true
		requireFailure(t, runWith(t, p, "needs-init", "NoFaults", 1), outcome.ServiceLiveness,
			`server 0 exited after each of its last \d\d starts.*run init first`)

		p.Init = func(programiface.Node) []string { return []string{"init", "0"} }
		r := runWith(t, p, "needs-init", "PowerLosses", 1)
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Zero(t, runWith(t, p, "needs-init", "NoFaults", 1).FaultsInEffect)

		p.Init = func(programiface.Node) []string { return []string{"needs-init", "0"} }
		requireFailure(t, runWith(t, p, "needs-init", "NoFaults", 1), outcome.ServerError, "the init command")
	})
}
