package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// CompareCost orders the scenarios of a suite. Those with few seeds come first, because they take the least time.
func CompareCost(a, b scenario.Scenario) int { return cmp.Compare(max(1, a.Seeds), max(1, b.Seeds)) }

// share returns how many times [Plan.Each] a scenario gets, given its default number of seeds. Only random scenarios
// have several seeds, and those that find most have most. They get about four fifths of the time for a Raft.
func share(defaultSeeds int) time.Duration {
	if defaultSeeds <= 1 {
		return 1
	}
	return 4 * time.Duration(defaultSeeds)
}

// Each returns the [Plan.Each] with which the scenarios of earlier results run for a time altogether. It returns 0
// if something has failed.
func Each(r *results.Results, total time.Duration) time.Duration {
	shares, seen := time.Duration(0), map[string]bool{}
	for _, run := range r.Runs {
		if !seen[run.Test] {
			shares, seen[run.Test] = shares+share(run.DefaultSeeds), true
		}
	}
	if total <= 0 || shares == 0 || len(r.Groups()) > 0 || len(r.Problems) > 0 {
		return 0
	}
	return max(1, total/shares)
}

const (
	// sameFailures is the number of equal failures after which more of them show nothing new:
	//   - If the first runs all hang or panic in the same way, nothing else runs.
	//   - If this number of seeds in a row repeat known causes, the other seeds of the scenario do not run.
	//   - If this number of scenarios break the same message rule, the others ignore the rule, so that they can find
	//     other bugs.
	sameFailures = 3
	// repeatingScenarios is the number of scenarios that fail for known causes, since the last new cause, before a test
	// of an implementation that fails often ends. Each run ends at its first failure, so these causes hide others.
	repeatingScenarios = 10
)

// endless are the properties whose violation in the first runs ends a test.
var endless = []rules.Property{
	rules.ContractStuck, rules.NoPanic, rules.NoExit, rules.ContractMake, rules.ContractApplyMsg, rules.ContractRPC,
	rules.ResourceLimit, rules.ClientError,
}

// A policy has what the runs of an implementation so far say about the next ones.
type policy struct {
	// runsAll means that the user has given the number of seeds. Then only runs that all hang or panic end a test.
	runsAll bool

	mu     sync.Mutex
	runs   int
	first  string                             // the signature of the first run
	mixed  bool                               // not all runs failed like the first one
	broken map[rules.Property]map[string]bool // the scenarios that broke each message rule
	failed map[string]bool                    // for each scenario that ran, whether it failed
	// repeating counts the scenarios that have failed since the last new cause.
	repeating int
	// stopped ends when no further run would show anything new. Its cause is the reason.
	stopped context.Context
	stop    context.CancelCauseFunc

	kinds    []results.Line         // a failed run for each signature
	hidden   map[string]bool        // the signatures that the summary counts for the cause of another one
	repeated map[string]results.Run // by signature, the last run that was repeated
	saved    time.Duration          // what earlier scenarios left of their time; negative if they took more
}

func newPolicy(runsAll bool) *policy {
	p := &policy{
		runsAll: runsAll, broken: map[rules.Property]map[string]bool{}, failed: map[string]bool{},
		hidden: map[string]bool{}, repeated: map[string]results.Run{},
	}
	p.stopped, p.stop = context.WithCancelCause(context.Background())
	return p
}

// These are the reasons to leave out runs. They follow the word "because".
var (
	errAllAlike = fmt.Errorf("the first %d runs all failed in the same way", sameFailures)
	errRepeats  = errors.New("the last failures only repeated these causes")
	errBase     = errors.New("they need the Raft, which fails in more than a quarter of its scenarios")
)

// add records a run, and reports whether it has failed for a new cause.
func (p *policy) add(r results.Run) (isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.runs++; p.runs == 1 {
		p.first = r.Signature
	}
	p.mixed = p.mixed || !r.Failed() || !slices.Contains(endless, r.Failure.Property) || r.Signature != p.first
	hadFailed := p.failed[r.Name()]
	if p.failed[r.Name()] = hadFailed || r.Failed(); !r.Failed() {
		return false
	}
	if rules.IsRule(r.Failure.Property) {
		if p.broken[r.Failure.Property] == nil {
			p.broken[r.Failure.Property] = map[string]bool{}
		}
		p.broken[r.Failure.Property][r.Name()] = true
	}
	if isNew = p.addKind(r); isNew {
		p.repeating = 0
	} else if !hadFailed {
		p.repeating++
	}
	switch {
	case !p.mixed && p.runs >= sameFailures:
		p.stop(errAllAlike)
	case !p.runsAll && p.repeating >= repeatingScenarios && p.failsOften():
		p.stop(errRepeats)
	}
	return isNew
}

// addKind records the signature of a failed run, and reports whether the summary has one more cause for it.
func (p *policy) addKind(r results.Run) bool {
	if slices.ContainsFunc(p.kinds, func(l results.Line) bool { return l.Run.Signature == r.Signature }) {
		return false
	}
	causes := len(results.Of(p.kinds...).Groups())
	p.kinds = append(p.kinds, results.Line{Run: &r})
	groups, isShown := results.Of(p.kinds...).Groups(), func(g results.Group) bool { return g.Signature == r.Signature }
	p.hidden[r.Signature] = !slices.ContainsFunc(groups, isShown)
	return len(groups) > causes
}

// failsOften reports whether several scenarios have failed, and more than a quarter. The caller holds the lock.
func (p *policy) failsOften() bool {
	failed := 0
	for _, hasFailed := range p.failed {
		if hasFailed {
			failed++
		}
	}
	return failed >= sameFailures && 4*failed > len(p.failed)
}

// isBadBase reports whether the implementation fails too often to test a service on top of it.
func (p *policy) isBadBase() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.runsAll && p.failsOften()
}

// shouldRepeat reports whether a failed run is the first one with its signature, or is simpler than the last one that
// was repeated and has less than half of its events. So all repetitions take at most twice the time of the first.
// A run that the summary cannot show is not repeated.
func (p *policy) shouldRepeat(r results.Run) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	kind := r.Known + r.Signature
	if p.hidden[kind] {
		return false
	}
	if last, ok := p.repeated[kind]; ok && (2*r.Events >= last.Events || results.CompareSimplicity(last, r) < 0) {
		return false
	}
	p.repeated[kind] = r
	return true
}

// searchFor returns the time for each search that explains a failure, while the user waits for other scenarios.
func searchFor(failed results.Run) time.Duration {
	return min(max(20*failed.Wall, 4*time.Second), 20*time.Second)
}

// save adds to the time that scenarios may spend, and returns all of it.
func (p *policy) save(d time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.saved += d
	return p.saved
}

// brokenRules returns the message rules that enough scenarios have broken.
func (p *policy) brokenRules() []rules.Property {
	p.mu.Lock()
	defer p.mu.Unlock()
	isRare := func(rule rules.Property) bool { return len(p.broken[rule]) < sameFailures }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.broken)), isRare)
}
