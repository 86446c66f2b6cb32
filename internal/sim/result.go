package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/base/hints"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
)

// result stops the observer and collects everything that the run has recorded. It runs outside the bubble, and the
// goroutines of an abandoned run may still be active.
func (s *Sim) result(ending bubble.Outcome) *record.Result {
	hasLeaked := ending.Left > len(s.unansweredCalls()) // The goroutines of those calls are raftcheck's.
	f := FailureOf(ending)
	if f != nil {
		s.lifecycle.ended.CompareAndSwap(0, int64(f.At))
	} else if hasLeaked && !s.config.Implementation.MayLeak {
		what := fmt.Sprintf("%s still running %v after all replicas were killed, %s",
			bubble.DescribeCount(ending.Left), rounded(s.KillGrace()), strings.Join(ending.Facts, "; "))
		f = &outcome.Failure{
			Property: outcome.ContractLeak, At: ending.At, What: []string{what},
			Places: ending.Places, Leaks: ending.LeftIn, Detail: ending.Goroutines,
		}
	}

	r := record.New(s.observer.End(f))
	r.EndedEarly = r.Failure != nil && !s.lifecycle.faultsDone.Load()
	r.Replicas = s.Size()
	r.Choices = s.choices.all()
	r.Virtual = time.Duration(s.lifecycle.ended.Load())
	r.Hints = slices.Concat(hints.Take(), busyLoopHints())
	r.Abandoned = ending.Abandoned()
	r.Leaked = ending.Left
	if groups := s.system.Rules.Groups; len(groups) > 1 {
		r.Groups = groups
	}

	s.injected.addTo(r)
	r.FaultsInEffect = s.FaultsInEffect()
	s.evidence.mu.Lock()
	r.Guarantees = maps.Clone(s.evidence.guarantees)
	r.Combinations = slices.Clone(s.evidence.combinations)
	r.Transfers = slices.Clone(s.evidence.transfers)
	r.Unmet = slices.Clone(s.evidence.unmet)
	s.evidence.mu.Unlock()
	if why := s.evidence.notReached.Load(); why != nil {
		r.NotReached = *why
	} else if len(r.Combinations) > 0 && !slices.ContainsFunc(r.Combinations, outcome.Combination.IsReached) {
		r.NotReached = "no round reached its target state"
	}

	r.History = s.system.History()
	if s.net != nil {
		r.Messages, _ = s.net.Total()
		r.Bytes = s.net.GobBytes() - int(s.lifecycle.uncounted.Load())
	}
	return r
}

// WithoutCountingBytes leaves the traffic during f out of the result's bytes, which users compare with a lab's.
func (s *Sim) WithoutCountingBytes(f func()) {
	before := s.net.GobBytes()
	f()
	s.lifecycle.uncounted.Add(int64(s.net.GobBytes() - before))
}

// busyLoopHints returns a hint for each busy loop that the runtime has noticed since the previous call.
func busyLoopHints() (all []string) {
	for _, place := range bubble.Loops() {
		all = append(all, place+" is a busy loop that uses a whole CPU core. Sleep there, or wait on a sync.Cond")
	}
	return all
}

// FailureOf returns the failure of a run that did not end by itself, or nil.
func FailureOf(o bubble.Outcome) *outcome.Failure {
	first := min(1, len(o.Facts))
	f := outcome.Failure{
		At: o.At, What: o.Facts[:first], Causes: o.Facts[first:], Places: o.Places, Detail: o.Goroutines,
	}
	switch o.End {
	case bubble.Returned:
		return nil
	case bubble.Stuck:
		f.Property = outcome.ContractStuck
	case bubble.Slow: // A faster host might have finished the run.
		f.Property = outcome.ContractStuck
		f.External = true
	case bubble.TooLarge:
		f.Property = outcome.ContractMemory
	default:
		f.Property = outcome.Harness
	}
	return &f
}
