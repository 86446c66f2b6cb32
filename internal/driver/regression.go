package driver

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"path"
	"path/filepath"
	"strings"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/saved"
)

// asRegression makes the task run with the saved options, and report under the regression's name.
func (s *task) asRegression(r *saved.Regression) {
	s.regression = r
	if r.Failure != nil {
		s.choices = r.Failure.Choices
	}
	s.options = r.Options.Ignoring(s.options.Ignored()...)
	s.options.Date = cmp.Or(s.options.Date, s.plan.Date)
	s.reporter = regressionReporter{s.reporter, r}
}

// runRegression runs the saved run and then its variations, and returns the one that stands for all of them: the first
// failure, or else the saved run. If only a variation reaches the target state, it returns that one.
// The result is meaningless if ctx has ended.
func (s *task) runRegression(ctx context.Context, seed uint64) (run, error) {
	shown, err := s.repeatRegression(ctx, seed)
	shown.Excuse = s.ReasonToIgnore(shown.Failure, seed)
	if err != nil || shown.Failed() {
		return shown, err
	}

	runs := []results.Run{shown.Run}
	for r, err := range s.regressionVariations(ctx, seed) {
		if err != nil {
			return r, err
		}
		if r.Failed() || !s.reachesTarget(shown.Run) && s.reachesTarget(r.Run) {
			shown = r
		}
		shown.Variations = r.Variation
		if r.Failed() {
			break
		}
		runs = append(runs, r.Run)
	}
	s.options.Variation = shown.Variation
	if !shown.Failed() && s.regression.Failure != nil && ctx.Err() == nil {
		shown.NotReached = cmp.Or(s.auditRegression(runs), s.regression.Failure.NotReachedBy(shown.Run))
	}
	return shown, nil
}

// regressionVariations is like [task.variations] for those of the task's regression. If an edit has made its faults
// rarer, further variations make up for that, within a limit.
func (s *task) regressionVariations(ctx context.Context, seed uint64) iter.Seq2[run, error] {
	const maxFactor = 10
	return func(yield func(run, error) bool) {
		missing := s.regression.VariationsWithFault()
		first, last := 1, s.regression.Variations
		for first <= last && ctx.Err() == nil {
			for r, err := range s.variations(ctx, seed, first, last) {
				if !yield(r, err) || err != nil {
					return
				}
				if missing > 0 && passesWithFault(s.regression.Failure, r.Run) {
					missing--
				}
			}
			first = last + 1
			last = min(last+missing, maxFactor*s.regression.Variations)
		}
	}
}

// passesWithFault reports whether a run counts towards [saved.Counts.WithFault].
func passesWithFault(f *saved.Failure, r results.Run) bool {
	const isSame = false
	var counts saved.Counts
	countVariation(&counts, f, r, isSame)
	return counts.WithFault > 0
}

// reachesTarget reports whether a run has reached the target state of the task's regression.
func (s *task) reachesTarget(r results.Run) bool {
	if f := s.regression.Failure; f != nil {
		return f.NotReachedBy(r) == ""
	}
	return r.NotReached == ""
}

// isSavedFailure reports whether a failed run is exactly the one that the task's regression has saved. The user knows
// that failure, so it is neither shrunk nor measured again. Any other run may show a new bug.
func (s *task) isSavedFailure(failed results.Run) bool {
	if s.regression == nil || s.regression.Failure == nil {
		return false
	}
	f := s.regression.Failure
	return f.Trace != "" && f.Trace == failed.Trace && f.Property == failed.Failure.Property
}

// inheritCounts copies what the regression's variations have shown to a run that has repeated the saved failure.
func (s *task) inheritCounts(failed results.Run) {
	dir := filepath.Dir(failed.Report)
	if again, err := saved.Read(dir); err == nil {
		again.Before = s.regression.Failure.Before
		again.Conditions.Unmet = s.regression.Failure.Conditions.Unmet
		again.Conditions.Operations = s.regression.Failure.Conditions.Operations
		again.Conditions.Checks = s.regression.Failure.Conditions.Checks
		_ = again.Write(dir) // A replay tells the user if counts are missing.
	}
}

// repeatRegression runs the saved run, after the earlier runs that its failure needed.
func (s *task) repeatRegression(ctx context.Context, seed uint64) (run, error) {
	if f := s.regression.Failure; f != nil && (len(f.Tasks) > 1 || f.First < f.Seed) {
		local := *f
		local.Tasks = relocateTasks(f.Tasks, s.id)
		r, _, err := s.runSaved(ctx, &local, withoutOutput)
		if r.Failure == nil {
			r.Details = nil // A run that passes leaves no files.
		}
		return r, err
	}
	for r, err := range s.inProcesses(ctx, seed, seed+1, 1) {
		return r, err
	}
	return run{}, context.Cause(ctx)
}

// relocateTasks returns saved tasks for the test in which the last one has this ID. That test may have been renamed.
func relocateTasks(tasks []string, id string) (ids []string) {
	oldParent, newParent := tasks[len(tasks)-1], id
	for oldParent != newParent && path.Base(oldParent) == path.Base(newParent) {
		oldParent, newParent = path.Dir(oldParent), path.Dir(newParent)
	}
	for _, task := range tasks[:len(tasks)-1] {
		ids = append(ids, path.Join(newParent, strings.TrimPrefix(task, oldParent+"/")))
	}
	return append(ids, id)
}

// auditRegression reports and returns why the saved run and its variations may miss their bug. It returns "" if they
// test what once failed.
func (s *task) auditRegression(runs []results.Run) string {
	f := s.regression.Failure
	audit := s.newAudit(f, runs[0])
	variations := runs[1:]
	withFault := 0
	for _, r := range variations {
		audit.add(r)
		if passesWithFault(f, r) {
			withFault++
		}
	}

	doubts := strings.Join(audit.result(), "; ")
	if want := s.regression.VariationsWithFault(); doubts == "" && withFault < want {
		doubts = fmt.Sprintf("its faults (%s) were tested in only %d of %d variations, and it needs %d",
			strings.Join(f.Conditions.Checks, ", "), withFault, len(variations), want)
	}
	if doubts != "" {
		note := fmt.Sprintf("%s may no longer detect its bug: %s. Save the failure again.", s.regression.Name, doubts)
		s.reporter.Report(results.Line{Note: note}, "")
	}
	return doubts
}

// A regressionReporter renames the scenario in the results, where it would be mistaken for its regular runs.
type regressionReporter struct {
	Reporter
	regression *saved.Regression
}

func (r regressionReporter) Report(line results.Line, text string) {
	name := r.regression.Name
	fullName := r.regression.Suite + "/" + name
	rename := func(run results.Run) *results.Run {
		run.Scenario = name
		run.DefaultSeeds = 0
		return &run
	}
	switch {
	case line.Run != nil:
		line.Run = rename(*line.Run)
	case line.Found != nil:
		line.Found = rename(*line.Found)
	case line.Started != nil: // Finished has the same batch.
		line.Started.Scenario = fullName
	case line.Omitted != nil:
		line.Omitted.Scenario = fullName
	}
	r.Reporter.Report(line, text)
}
