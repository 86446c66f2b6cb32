package results

import (
	"fmt"
	"maps"
	"slices"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// A Verdict summarizes results.
type Verdict string

const (
	// Passed means that everything that was asked for was checked, and nothing failed.
	Passed Verdict = "passed"
	// Failed means that a run failed because of the implementation.
	Failed Verdict = "failed"
	// NotChecked means that no run failed, but the results have gaps. See [Results.Gaps].
	NotChecked Verdict = "not checked"
)

// Verdict summarizes the results. A failure counts more than a gap. All subcommands take their exit code from here.
func (r *Results) Verdict() Verdict {
	switch {
	case slices.ContainsFunc(r.Runs, func(run Run) bool { return run.Failed() && !run.isInconclusive() }):
		return Failed
	case len(r.Gaps()) > 0:
		return NotChecked
	}
	return Passed
}

// Gaps returns what was asked for but not checked.
func (r *Results) Gaps() []Problem {
	gaps := slices.Concat(r.Problems, r.omissions())
	for _, b := range r.Missing {
		gaps = append(gaps, Problem{"not finished", b.String()})
	}
	for _, s := range r.Skipped {
		if gap := (Problem{"suite " + s.Suite, s.Reason}); s.Broken && !slices.Contains(gaps, gap) {
			gaps = append(gaps, gap)
		}
	}
	var inconclusive []Run
	for _, run := range r.Runs {
		if run.isInconclusive() {
			inconclusive = append(inconclusive, run)
		}
	}
	if n := len(inconclusive); n > 0 {
		text := fmt.Sprintf("the implementation may not be the cause of %s, in %s",
			count(n, "failed run"), names(slices.CompactFunc(inconclusive, hasSameName)))
		gaps = append(gaps, Problem{"no verdict", text})
	}
	if len(gaps) == 0 && !slices.ContainsFunc(r.Runs, func(run Run) bool { return run.IsEvidence() || run.Failed() }) {
		text := "no scenario ran"
		if len(r.Runs) > 0 {
			text = "each run ended with a known failure, or did not reach the situation of its scenario"
		}
		gaps = append(gaps, Problem{"nothing was checked", text})
	}
	return gaps
}

// omissions returns a gap for each reason to leave out seeds.
func (r *Results) omissions() (gaps []Problem) {
	names := map[string][]string{} // by reason
	for _, o := range r.Omitted {
		if !o.Whole {
			o.Scenario += " (" + count(int(o.Seeds), "seed") + ")"
		}
		names[o.Reason] = append(names[o.Reason], o.Scenario)
	}
	for _, reason := range slices.Sorted(maps.Keys(names)) {
		gaps = append(gaps, Problem{"Left out, because " + reason, some(names[reason])})
	}
	return gaps
}

func hasSameName(a, b Run) bool { return a.Name() == b.Name() }

// IsEvidence reports whether the run speaks for the implementation: it reached the situation of its scenario, and
// found nothing but costs that do not count.
func (r Run) IsEvidence() bool {
	return r.NotReached == "" && (r.Failure == nil || !r.Failed() && r.Failure.Property.Class() == rules.Cost)
}

// isInconclusive reports whether the run failed, but says nothing about the implementation: a check could not decide,
// or the machine ended the process.
func (r Run) isInconclusive() bool {
	return r.Failed() && (r.Failure.External || r.Failure.Property.Class() == rules.NoVerdict)
}
