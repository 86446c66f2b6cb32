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

// addPostponed makes a postponed failure that of the run, unless a later one shows another bug. Whichever it chooses, a
// known issue for that one does not excuse the other.
func (s *Sim) addPostponed(r *record.Result) {
	other := s.failures.postponed.Load()
	if other == nil {
		return
	}
	if r.Failure == nil || !showsOtherBug(r.Failure) {
		r.Failure, other = other, r.Failure
	}
	if other == nil {
		return
	}

	chosen := r.Failure
	s.preferUnexcused(r, other)
	if r.Failure != chosen {
		other = chosen
	}
	if other.Property != r.Failure.Property { // A second stall would only displace the facts about the first.
		r.Failure.Context = append(r.Failure.Context, "the run also failed with: "+other.String())
	}
}

// showsOtherBug reports whether a failure cannot just be a stall that goes on, as a copy that stays behind can.
func showsOtherBug(f *outcome.Failure) bool {
	isWrong := f.Property.Class() == outcome.Safety && f.Property != outcome.EqualCopies
	isDefect := f.Property == outcome.NoRace || f.Property == outcome.LibraryGuarantee || f.IsCrash()
	return !f.IsInconclusive() && (isWrong || isDefect)
}
