package gotest

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/schedule"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/raftiface"
)

// connectToQuorum returns a client of testdata/quorum.
func connectToQuorum(ctx context.Context, n raftiface.Node) (raftiface.Connection, error) {
	conn, err := connectToStore(ctx, n)
	conn.Delete = nil
	conn.GetLocal = func(ctx context.Context, key string) (string, error) {
		return send(ctx, http.MethodGet, n.Host+"/local/"+key, "")
	}
	return conn, err
}

// TestWhatAPassOfAProgramProves runs the usual scenarios on three servers of testdata/quorum.
func TestWhatAPassOfAProgramProves(t *testing.T) {
	built := prepare(t, raftiface.Program{
		Name: "quorum", Main: "./testdata/quorum", Connect: connectToQuorum, Sizes: []int{3},
		Options: raftiface.Options{Timing: raftiface.Timing{Election: 2 * time.Second}},
	})
	run := func(t *testing.T, bug string, copies int, name string) *rules.Result {
		p := built
		p.Copies = copies
		p.Args = func(n raftiface.Node) []string { return append([]string{bug, fmt.Sprint(n.Number)}, n.Hosts...) }
		sc, err := scenario.Suite{Scenarios: schedule.ForProgram(p.Program)}.Find(name, "")
		require.NoError(t, err)
		return worker.New(t, scenario.Program(p), "", sc).Execute(worker.Options{Date: "2030-01-01"}, 1, false).Result
	}

	t.Run("a correct server has evidence, also if it starts slowly", func(t *testing.T) {
		prompt, slow := run(t, "", 0, "PowerLosses"), run(t, "sleeps", 0, "PowerLosses")
		for _, r := range []*rules.Result{prompt, slow} {
			require.Nil(t, r.Failure, "%v", r.Failure)
			require.Empty(t, r.NotReached)
			require.GreaterOrEqual(t, r.Program.Absences, 3)
			require.Positive(t, min(r.Program.WritesInFaults, r.Program.WritesBetween, r.Program.Copies))
		}
		require.Greater(t, slow.Check.Operations, prompt.Check.Operations*9/10)
	})
	t.Run("only one server has the data", func(t *testing.T) {
		requireFailure(t, run(t, "one-copy", 0, "Network"), rules.ServiceLiveness,
			`none of the servers \[1 2\] has answered a read .* while the servers \[0\] were away.*Program.Copies`)
	})
	t.Run("a program that declares one copy passes with a note", func(t *testing.T) {
		r := run(t, "one-copy", 1, "Network")
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Zero(t, r.Program.Absences)
		require.Contains(t, r.Hints,
			"Program.Copies is 1, so at most 0 of 3 servers were away while the others had to serve")
	})
	t.Run("a server only forwards after its restart", func(t *testing.T) {
		requireFailure(t, run(t, "leaves", 0, "Restarts"), rules.ServiceLiveness,
			`while the servers \[[01]\] were away`)
	})
	t.Run("most writes are refused", func(t *testing.T) {
		requireFailure(t, run(t, "refuses", 0, "NoFaults"), rules.ServiceLiveness, "accepted 5 writes in a row")
	})
	t.Run("a mapped file hides the missing syncs", func(t *testing.T) {
		r := run(t, "maps", 0, "PowerLosses")
		require.Regexp(t, "a power loss was only kill -9, .* such as mapped", r.NotReached)
	})
	t.Run("a wrong copy is behind right answers", func(t *testing.T) {
		requireFailure(t, run(t, "hides-an-empty-copy", 0, "NoFaults"), rules.EqualCopies,
			`the own copy of server 2 has "" for key k0`)
	})
}
