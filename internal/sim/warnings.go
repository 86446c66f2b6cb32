package sim

import (
	"fmt"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// A performance warning is a finding of class [rules.Cost]. It never ends a run, because it would hide the violations
// after it. The first warning becomes the result of a run that has no other failure.

// CheckCost records a warning of [rules.Efficiency] if got is more than most.
func (s *Sim) CheckCost(what string, got, most int) {
	s.StopIfFailed()
	if got > most {
		s.warn(s.Failure(rules.Efficiency, fmt.Sprintf("%s: %d, want at most %d", what, got, most)))
	}
}

// WarnSlow records a warning of [rules.RecoveryTime].
func (s *Sim) WarnSlow(facts []string) {
	s.warn(s.explainSizes(rules.Failure{Property: rules.RecoveryTime, At: s.Now(), What: facts}))
}

func (s *Sim) warn(f rules.Failure) { s.observer.Warn(s.excuse(f)) }
