package sim

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
)

// A performance warning is a finding of class [outcome.Performance]. It never ends a run, because it would hide the
// violations after it. The first warning becomes the result of a run that has no other failure.

// WarnIfAbove records a warning of [outcome.Efficiency] if got is more than limit.
func (s *Sim) WarnIfAbove(what string, got, limit int) { s.warnOfExcess(what, got, limit, 0) }

// CheckIdleMessages is [Sim.WarnIfAbove] for the messages that the leader has sent in the last second without commands.
func (s *Sim) CheckIdleMessages(got, limit int) {
	s.warnOfExcess("messages from the leader in an idle second", got, limit, got-limit)
}

func (s *Sim) warnOfExcess(what string, got, limit, excess int) {
	s.StopIfFailed()
	if got > limit {
		f := s.Failure(outcome.Efficiency, fmt.Sprintf("%s: %d, want at most %d", what, got, limit))
		f.Excess = excess
		s.warn(f)
	}
}

// WarnSlow records a warning of [outcome.RecoveryTime].
func (s *Sim) WarnSlow(facts []string) {
	s.warn(s.explainSizes(outcome.Failure{Property: outcome.RecoveryTime, At: s.Now(), What: facts}))
}

// Warnf implements [raftiface.Env.Warnf].
func (in *Instance) Warnf(format string, args ...any) {
	what := fmt.Sprintf("replica %d reports: %s", in.Node, fmt.Sprintf(format, args...))
	in.sim.warn(in.sim.Failure(outcome.Efficiency, what))
}

func (s *Sim) warn(f outcome.Failure) {
	f.UnderBallast = f.Property != outcome.Efficiency && s.system.CanPad && s.sizes.ballast.Load() > 0
	s.observer.Warn(s.downgradeIfChanged(f))
}

// addWarnings makes the first warning the result of a run without a failure. Where warnings count, an excused warning
// does not hide the later ones. An excused violation stays, because its bug may also have caused the warnings.
func (s *Sim) addWarnings(r *record.Result) {
	warnings := s.observer.Warnings()
	if r.Failure != nil || len(warnings) == 0 {
		return
	}
	// A possible livelock comes before the other warnings, because [ConfirmWithPadding] can turn it into a failure.
	first := max(0, slices.IndexFunc(warnings, func(f *outcome.Failure) bool { return f.IsLivelock }))
	r.Failure = warnings[first]
	if s.config.Implementation.Efficient {
		for _, other := range slices.Concat(warnings[:first], warnings[first+1:]) {
			s.preferUnexcused(r, other)
		}
	}
}
