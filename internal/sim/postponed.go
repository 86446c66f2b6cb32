package sim

import (
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
)

// Postpone reports a lack of progress under a fault that the caller is about to heal. The scenario goes on to its own
// checks, so that a stall which every scenario meets does not hide what only this one can find.
func (s *Sim) Postpone(f outcome.Failure) {
	s.StopIfFailed()
	s.failures.postponed.CompareAndSwap(nil, new(s.downgradeIfChanged(s.explainSizes(f))))
}

// HasPostponed reports whether the run has a postponed failure, so that further ones need not be looked for.
func (s *Sim) HasPostponed() bool { return s.failures.postponed.Load() != nil }

// addPostponed makes a postponed failure that of the run, unless a later one shows another bug.
func (s *Sim) addPostponed(r *record.Result) {
	stall := s.failures.postponed.Load()
	if stall == nil {
		return
	}
	later := r.Failure
	if later == nil || !showsOtherBug(later) {
		r.Failure = stall
		return
	}
	later.Context = append(later.Context, "the run also failed with: "+stall.String())
	s.preferUnexcused(r, stall)
}

// showsOtherBug reports whether a failure cannot just be a stall that goes on, as a copy that stays behind can.
func showsOtherBug(f *outcome.Failure) bool {
	isWrong := f.Property.Class() == outcome.Safety && f.Property != outcome.EqualCopies
	return !f.IsInconclusive() && (isWrong || f.IsCrash())
}
