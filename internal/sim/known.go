package sim

import (
	"slices"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface"
)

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
	s.checkRestOfHistory(r)
}

// checkRestOfHistory replaces an excused failure by a contradiction that counts, if the history has one. The checker
// stops at the first contradiction, so each excused one is set aside before the next check.
func (s *Sim) checkRestOfHistory(r *rules.Result) {
	if r.Check.Verdict != checker.Illegal || !s.IsExcused(r) {
		return
	}

	// An earlier violation, such as a wrong read index, accounts for the results that clients got from it. A server
	// that cannot start gives none.
	causesWrongAnswers := r.Failure.Property != rules.Linearizability && r.Failure.Property != rules.Recovery
	isConsequence := func(wrong *checker.Contradiction) bool {
		return causesWrongAnswers && wrong != nil && r.Failure.At <= wrong.At
	}

	rest := *r
	rest.Failure = nil
	rest.CheckHistory()
	for isConsequence(rest.Check.Contradiction) || s.IsExcused(&rest) {
		rest.History = withoutContradiction(&rest)
		rest.Failure = nil
		rest.CheckHistory()
		if rest.Failure == nil {
			return
		}
	}

	r.Failure = rest.Failure
	r.Check = rest.Check
}

// withoutContradiction returns a copy of the history without the key that is not linearizable. If a deposed leader has
// answered a read, the key itself is intact, so only that read is left out.
func withoutContradiction(r *rules.Result) checker.History {
	isAffected := func(op checker.Operation) bool { return op.Input.Key == r.Check.Key }
	if slices.Contains(r.ExplainMechanisms().Kinds, raftiface.FactStaleReadInPartition) {
		operations := r.Check.Contradiction.Operations
		read := operations[len(operations)-1]
		if read.Input.Kind == checker.Get {
			isAffected = func(op checker.Operation) bool { return op.ID == read.ID }
		}
	}
	return slices.DeleteFunc(slices.Clone(r.History), isAffected)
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
