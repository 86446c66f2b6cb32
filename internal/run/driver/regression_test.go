package driver

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/run/saved"
)

// driveRegression runs a regression of One Vote whose runs all end with a failure, which may be nil.
func driveRegression(t *testing.T, failure *outcome.Failure) (_ *results.Results, summary string, _ []*exec.Cmd) {
	s, r, f := savedTask(t)
	r.Failure = failure
	r.Trace = f.Trace
	commands := answerWith(s, r)
	reported := s.reporter.(*lines)
	s.plan.Dir = sync.OnceValue(t.TempDir)
	s.plan.Origin = f.Origin
	s.Scenario.Seed = &f.Seed
	s.turns = &turns{pool: new(pool)}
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
	all, summary, commands := driveRegression(t, &outcome.Failure{Property: outcome.OneVote})
	require.Contains(t, summary, "Failed regressions: s/regression-old\n")
	require.Len(t, commands, 2)
	require.NotContains(t, commands[1].Env[len(commands[1].Env)-1], search)
	f, err := saved.Read(all.Runs[0].ReplayDir)
	require.NoError(t, err)
	require.NotZero(t, f.Before.Failed)

	_, _, commands = driveRegression(t, &outcome.Failure{Property: outcome.NoPanic})
	require.Len(t, commands, 3, "another failure is measured")
	require.Contains(t, commands[1].Env[len(commands[1].Env)-1], search)
}

// answerWithFault makes successive worker processes send one run for each character of their string. In the runs marked
// with x or ?, the fault behind the failure takes effect, but those with ? miss their target state.
func answerWithFault(t *testing.T, s *task, r results.Run, f *saved.Failure, processes ...string) {
	const fault = "torn-batch"
	f.Conditions.Checks = []string{fault}
	s.workers.Command = func(ctx context.Context, ids []string) (*exec.Cmd, error) {
		if len(processes) == 0 {
			return nil, errors.New("too many worker processes")
		}
		var runs []results.Run
		for _, mark := range processes[0] {
			r := r
			if mark == '?' {
				r.NotReached = "no leader"
			}
			r.Guarantees = map[string]int{fault: 0}
			if mark != '.' {
				r.Guarantees[fault] = 1
			}
			runs = append(runs, r)
		}
		processes = processes[1:]
		return fakeWorker(ctx, ids, runs), nil
	}
	t.Cleanup(func() { require.Empty(t, processes, "too few worker processes") })
}

func TestRegressionNeedsItsFaultAsOftenAsBefore(t *testing.T) {
	always := saved.Counts{Failed: 10, Passed: 10, WithFault: 10}
	half := saved.Counts{Failed: 10, Passed: 5, Unchecked: 5}
	for name, c := range map[string]struct {
		before     saved.Counts
		processes  []string // The first one repeats the saved run.
		notReached string
	}{
		"it always takes effect": {always, []string{"x", "xxxx"}, ""},
		"it was always rare":     {half, []string{"x", "x.x."}, ""},
		"it has become rarer":    {always, []string{"x", "x.x.", ".x", "x"}, ""},
		"a run proves nothing":   {half, []string{"x", "x?..", "x"}, ""},
		"it has become too rare": {always, append([]string{"x", "x..."}, slices.Repeat([]string{"..."}, 12)...),
			"its faults (torn-batch) were tested in only 1 of 40 variations, and it needs 4"},
	} {
		t.Run(name, func(t *testing.T) {
			s, r, f := savedTask(t)
			f.Before = c.before
			answerWithFault(t, s, r, f, c.processes...)
			s.asRegression(&saved.Regression{Failure: f, Variations: 4})

			shown, err := s.runRegression(t.Context(), f.Seed)
			require.NoError(t, err)
			require.Equal(t, c.notReached, shown.NotReached)
		})
	}
}

func TestOnlyTheUsersEditsMakeARegressionIncomplete(t *testing.T) {
	slower := func(s *task, _ *results.Run, _ *saved.Failure) { s.impl.Timing.Election = time.Hour }
	upgrade := func(_ *task, _ *results.Run, f *saved.Failure) { f.Conditions.Revision = "another" }
	newOption := func(_ *task, r *results.Run, _ *saved.Failure) { r.Choices["cache"] = "off" }
	from := func(frontEnd saved.FrontEnd, name string) func(*task, *results.Run, *saved.Failure) {
		return func(s *task, _ *results.Run, f *saved.Failure) {
			f.Origin.FrontEnd = frontEnd
			f.Origin.Node = name
			s.plan.Origin = saved.Origin{FrontEnd: frontEnd, Node: "a"}
		}
	}
	type edits = []func(*task, *results.Run, *saved.Failure)
	for name, c := range map[string]struct {
		edits               edits
		isProblem, isTested bool
	}{
		"edit":                   {edits: edits{slower}, isProblem: true},
		"new option":             {edits: edits{newOption}, isProblem: true},
		"upgrade":                {edits: edits{upgrade}, isTested: true},
		"upgrade of the adapter": {edits: edits{upgrade, newOption}, isTested: true},
		"lost value and upgrade": {isProblem: true, edits: edits{upgrade, newOption,
			func(_ *task, _ *results.Run, f *saved.Failure) { f.Choices = map[string]string{"cache": "on"} }}},
		"new setting and upgrade": {isProblem: true, edits: edits{upgrade, newOption, from(saved.Program, "")}},
		"same node":               {isProblem: true, edits: edits{slower, from(saved.Node, "a")}},
		"other node":              {edits: edits{slower, from(saved.Node, "b")}},
		"edit and upgrade":        {edits: edits{slower, upgrade}, isProblem: true},
		"accepted edit": {isTested: true, edits: edits{slower, func(_ *task, _ *results.Run, f *saved.Failure) {
			f.Accepted = []string{"Timing.Election=1h0m0s"}
		}}},
		"other accepted": {isProblem: true, edits: edits{slower, func(_ *task, _ *results.Run, f *saved.Failure) {
			f.Accepted = []string{"Timing.Election=2s"}
		}}},
		"target is missed": {isProblem: true, edits: edits{func(_ *task, r *results.Run, _ *saved.Failure) {
			r.NotReached = "no leader"
		}}},
		"another test": {edits: edits{slower, func(s *task, _ *results.Run, _ *saved.Failure) { s.id = "TestB/s/B" }}},
		"renamed test": {isProblem: true, edits: edits{slower, func(s *task, _ *results.Run, _ *saved.Failure) {
			s.id = "TestB/s/B"
			s.plan.HashTest = func(_, _ string) map[string]string { return nil }
		}}},
		"without -race": {edits: edits{func(_ *task, _ *results.Run, f *saved.Failure) {
			f.Conditions.Declared["-race"] = "set"
		}}},
	} {
		t.Run(name, func(t *testing.T) {
			s, r, f := savedTask(t)
			f.Origin.FrontEnd = saved.GoTest
			f.Test = map[string]string{"Test": "a hash"}
			s.plan.Origin = f.Origin
			s.plan.HashTest = func(_, _ string) map[string]string { return f.Test }
			for _, edit := range c.edits {
				edit(s, &r, f)
			}
			answerWith(s, r)
			reported := s.reporter.(*lines)
			s.asRegression(&saved.Regression{Failure: f, Variations: 1})

			shown, err := s.runRegression(t.Context(), f.Seed)
			require.NoError(t, err)
			require.Equal(t, c.isProblem, len(results.Of(*reported...).Problems) > 0)
			require.Equal(t, c.isTested, shown.IsEvidence())
		})
	}
}

func TestRegressionThatLosesItsFeatureIsAGap(t *testing.T) {
	s, _, f := savedTask(t)
	s.plan.Origin = f.Origin
	s.Scenario.Needs.Membership = true
	task := Task{Suite: s.Suite, Scenario: s.Scenario, ID: s.id, Regression: &saved.Regression{Failure: f}}
	require.True(t, s.Skipped(task).Broken)

	s.plan.Origin.Flags = []string{"-part=A"}
	require.False(t, s.Skipped(task).Broken)
}
