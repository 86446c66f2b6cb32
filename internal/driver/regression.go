package driver

import (
	"cmp"
	"context"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/saved"
)

// asRegression makes the task run with the saved options, and report under the regression's name.
func (s *task) asRegression(r *saved.Regression) {
	s.regression = r
	s.options = r.Options.Ignoring(s.options.Ignored()...)
	s.options.Date = cmp.Or(s.options.Date, s.plan.Date)
	s.reporter = regressionReporter{s.reporter, r}
}

// runRegression runs the saved run and then its variations, and returns the one that stands for all of them: the first
// failure, or else the saved run. If only a variation reaches the target state, it returns that one.
// The result is meaningless if ctx has ended.
func (s *task) runRegression(ctx context.Context, seed uint64) (shown run, err error) {
	for r, err := range s.inProcesses(ctx, seed, seed+1, 1) {
		r.Excuse = s.ReasonToIgnore(r.Failure, seed)
		if err != nil || r.Failed() {
			return r, err
		}
		shown = r
	}

	for r, err := range s.variations(ctx, seed, 1, s.regression.Variations) {
		if err != nil {
			return r, err
		}
		if r.Failed() || shown.NotReached != "" && r.NotReached == "" {
			shown = r
		}
		if r.Failed() {
			break
		}
	}
	s.options.Variation = shown.Variation
	return shown, nil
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
