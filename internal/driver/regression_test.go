package driver

import (
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/saved"
)

// driveRegression runs a regression of One Vote whose runs all end with a failure, which may be nil.
func driveRegression(t *testing.T, failure *rules.Failure) (_ *results.Results, summary string, _ []*exec.Cmd) {
	s, r, f := savedTask(t)
	r.Failure = failure
	r.Trace = f.Trace
	commands := answerWith(s, r)
	reported := s.reporter.(*lines)
	s.plan.Dir = sync.OnceValue(t.TempDir)
	s.plan.Origin = f.Origin
	s.Scenario.Seed = &f.Seed
	s.asRegression(&saved.Regression{Name: "regression-old", Suite: s.Suite, Failure: f, Variations: 1})
	require.NoError(t, s.run(t.Context(), f.Seed, 1))

	all := results.Of(*reported...)
	var text strings.Builder
	require.NoError(t, all.Print(&text, results.PrintOptions{Verbose: true}))
	return all, text.String(), *commands
}

func TestPassingRegression(t *testing.T) {
	all, summary, _ := driveRegression(t, nil)
	require.Contains(t, summary, "regressions also ran 1 variation\n")
	require.Zero(t, Each(all, time.Hour), "it has no further seeds")
}

func TestSavedFailureIsOnlyRepeated(t *testing.T) {
	const search = `"ExpectedTrace":"1"`
	all, summary, commands := driveRegression(t, &rules.Failure{Property: rules.OneVote})
	require.Contains(t, summary, "Failed regressions: s/regression-old\n")
	require.Len(t, commands, 2)
	require.NotContains(t, commands[1].Env[len(commands[1].Env)-1], search)
	f, err := saved.Read(all.Runs[0].ReplayDir)
	require.NoError(t, err)
	require.NotZero(t, f.Before.Failed)

	_, _, commands = driveRegression(t, &rules.Failure{Property: rules.NoPanic})
	require.Len(t, commands, 3, "another failure is measured")
	require.Contains(t, commands[1].Env[len(commands[1].Env)-1], search)
}
