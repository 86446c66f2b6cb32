package driver

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/run/saved"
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

	var audit *audit
	if f := s.regression.Failure; f != nil {
		audit = s.newAudit(f, shown.Run)
	}
	for r, err := range s.regressionVariations(ctx, seed, audit) {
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
	}
	s.options.Variation = shown.Variation
	if !shown.Failed() && audit != nil && ctx.Err() == nil {
		shown.NotReached = s.judgeRegression(audit, shown.Run)
	}
	return shown, nil
}

// regressionVariations is like [task.variations] for those of the task's regression, and adds them to an audit, which
// may be nil. If they lack faults or operations of the failure, further variations make up for that, within a limit.
func (s *task) regressionVariations(ctx context.Context, seed uint64, audit *audit) iter.Seq2[run, error] {
	const maxFactor = 10
	return func(yield func(run, error) bool) {
		first, last := 1, s.regression.Variations
		for first <= last && ctx.Err() == nil {
			for r, err := range s.variations(ctx, seed, first, last) {
				if !yield(r, err) || err != nil {
					return
				}
				if audit != nil {
					audit.addVariation(r.Run)
				}
			}
			if audit == nil {
				return
			}
			first = last + 1
			missing := max(0, s.regression.VariationsWithFault()-audit.withFault)
			last = min(last+missing, maxFactor*s.regression.Variations)
			if len(audit.unseen) > 0 {
				last = max(last, min(saved.MinVariations, maxFactor*s.regression.Variations))
			}
		}
	}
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
	return s.runAlone(ctx, seed)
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

// judgeRegression reports why the task's regression may miss its bug, after none of its runs has failed. It returns
// [results.Run.NotReached] for the run that stands for them.
func (s *task) judgeRegression(audit *audit, shown results.Run) string {
	f := s.regression.Failure
	doubts := audit.result()
	if want := s.regression.VariationsWithFault(); len(doubts) == 0 && audit.withFault < want {
		text := fmt.Sprintf("its faults (%s) were tested in only %d of %d variations, and it needs %d",
			strings.Join(f.Conditions.Checks, ", "), audit.withFault, shown.Variations, want)
		doubts = append(doubts, f.Observed(fewerFaults, text))
	}
	missedTarget := f.NotReachedBy(shown)
	if len(doubts) == 0 && missedTarget != "" {
		doubts = append(doubts, f.Observed(notReached, "no run reaches its target state: "+missedTarget))
	}

	byCause := map[saved.Cause][]saved.Doubt{}
	for _, d := range doubts {
		if !slices.Contains(f.Accepted, d.Change) {
			byCause[d.Cause] = append(byCause[d.Cause], d)
		}
	}
	edits := byCause[saved.ByUser]
	untested := saved.DescribeDoubts(slices.Concat(edits, byCause[saved.ByFlag]), "; ")
	switch upgrades := saved.DescribeDoubts(byCause[saved.ByUpgrade], "; "); {
	case len(edits) > 0 && s.ownsRegression():
		s.reportEdits(edits)
	case untested != "":
		note := s.regression.Name + " may not detect its bug in this test: " + untested
		s.reporter.Report(results.Line{Note: note}, "")
	case upgrades != "":
		note := fmt.Sprintf("%s is from another version of raftcheck, and may detect its bug less often: %s",
			s.regression.Name, upgrades)
		s.reporter.Report(results.Line{Note: note}, "")
	}
	return cmp.Or(untested, missedTarget)
}

// reportEdits reports the problem that the user's edits may have turned the task's regression off.
func (s *task) reportEdits(edits []saved.Doubt) {
	accept := Replay{Dir: s.regression.Dir}
	for _, d := range edits {
		accept.Accept = append(accept.Accept, d.Change)
	}
	text := fmt.Sprintf("it may no longer detect its bug: %s.\nUndo that, or keep the regression as it is now with: %s",
		saved.DescribeDoubts(edits, "; "), s.reporter.Command(accept))
	s.reporter.Report(results.Line{Problem: &results.Problem{Where: s.regression.Name, Text: text}}, "")
}

// ownsRegression reports whether the task belongs to the test that found its regression's failure. Other tests in the
// same directory run it too, but they may well have other conditions.
func (s *task) ownsRegression() bool {
	f := s.regression.Failure
	if f == nil || !f.Origin.IsSameSystem(s.plan.Origin) {
		return false
	}
	if f.Origin.FrontEnd != saved.GoTest || f.Task() == s.id {
		return true
	}
	function, _, _ := strings.Cut(f.Task(), "/")
	isRenamed := f.Test[function] != "" && s.plan.HashTest(f.Task(), f.Scenario)[function] == ""
	return isRenamed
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
