package sim

import "github.com/raftcheck/raftcheck/internal/rules"

// IsExcused reports whether a known issue has the evidence for the failure of a run.
func (s *Sim) IsExcused(r *rules.Result) bool {
	known := s.config.Implementation.Known
	if len(known) == 0 {
		return false
	}
	_, isExcused := s.Explain(r).Excuse(known, s.config.Scenario, s.Seed())
	return isExcused
}

// checkHistory checks the client history. Its violation usually replaces a crash or a lack of progress as the failure
// of the run, but not if a known issue would then excuse a run whose other failure counts.
func (s *Sim) checkHistory(r *rules.Result) {
	before := *r
	r.CheckHistory()

	isReplaced := before.Failure != nil && r.Failure != before.Failure
	if isReplaced && s.IsExcused(r) && !s.IsExcused(&before) {
		r.Failure = before.Failure
	}
}

// preferUnexcused replaces the failure of a run by another finding, which may be nil, if only the former is excused.
func (s *Sim) preferUnexcused(r *rules.Result, other *rules.Failure) {
	if r.Failure == nil || other == nil || !s.IsExcused(r) {
		return
	}
	changed := *r
	changed.Failure = other
	if !s.IsExcused(&changed) {
		r.Failure = other
	}
}
