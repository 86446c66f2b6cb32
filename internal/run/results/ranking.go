package results

import (
	"cmp"
	"math"
	"slices"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
)

// CompareSimplicity orders failed runs by how easy they are to understand. Runs with a report come first, then scripted
// ones, those with an explanation, those that reruns have narrowed down most, and those in which least happens.
func CompareSimplicity(a, b Run) int {
	return cmp.Or(
		trueFirst(a.Report != "", b.Report != ""),
		trueFirst(a.IsScripted(), b.IsScripted()),
		trueFirst(a.isExplained(), b.isExplained()),
		cmp.Compare(a.rerunOutcome(), b.rerunOutcome()),
		trueFirst(!a.needsCrash(), !b.needsCrash()),
		cmp.Compare(a.complexity(), b.complexity()),
		cmp.Compare(a.Events, b.Events),
	)
}

// IsScripted reports whether the scenario of a run stages one state, and so needs only one seed.
func (r Run) IsScripted() bool { return r.DefaultSeeds <= 1 }

// trueFirst is a comparison function that orders true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// isExplained reports whether a failed run names a likely cause. A wrong answer without any fault counts too, because
// it shows that the faults in other runs do not matter.
func (r Run) isExplained() bool {
	if r.Failure.Property == outcome.Linearizability && r.Faults == 0 {
		return true
	}
	return len(r.Failure.Causes) > 0 || len(r.Failure.Needs.DescribeDelay()) > 0
}

// A rerunOutcome is what reruns have shown about the goroutine delays that a failure needs.
type rerunOutcome int

// The outcomes are ordered from the most informative to the least. If one run of a group fails without delays, then
// the delay that another run needs is not the cause.
const (
	needsNoDelay rerunOutcome = iota
	needsOneDelay
	needsUnknownDelays
	notRerun
)

func (r Run) rerunOutcome() rerunOutcome {
	switch needs := r.Failure.Needs; {
	case needs == nil:
		return notRerun
	case needs.WithoutDelays, r.Failure.AnyOrder:
		return needsNoDelay
	case needs.Delay != nil:
		return needsOneDelay
	}
	return needsUnknownDelays
}

// needsCrash reports whether reruns have left a crash among the faults. Such an example points to persistence, which is
// not the cause if another run of its group fails without a crash.
func (r Run) needsCrash() bool {
	needs := r.Failure.Needs
	isCrash := func(f outcome.Fault) bool { return f.Kind == outcome.CrashFault || f.Kind == outcome.CrashPointFault }
	return needs != nil && slices.ContainsFunc(needs.Faults, isCrash)
}

// complexity grows with how much happens in a run. A run that crashed its process has no trace, and ranks last.
func (r Run) complexity() int {
	if r.Events == 0 {
		return math.MaxInt
	}
	return r.Faults + r.Replicas
}

// isLikelyRootCause reports whether a failure is of a kind that rarely follows from another one. Liveness failures and
// leaks often do: for example, a Raft that has panicked makes no progress.
func (r Run) isLikelyRootCause() bool {
	property := r.Failure.Property
	class := property.Class()
	return (class == outcome.Safety || class == outcome.Contract) && property != outcome.ContractLeak
}
