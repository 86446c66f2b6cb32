package gotest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface"
)

// sameFailures is the number of equal failures after which more of them show nothing new:
//   - If the first runs all hang or panic in the same way, the test stops.
//   - If this number of scenarios break the same message rule, the others ignore the rule, so
//     that they can find other bugs.
const sameFailures = 3

// A summary has what the runs of an implementation so far say about the next ones.
type summary struct {
	mu       sync.Mutex
	runs     int
	first    string                             // the signature of the first run
	mixed    bool                               // not all runs failed like the first one
	broken   map[rules.Property]map[string]bool // the scenarios that broke each message rule
	simplest map[string]results.Run             // by signature, of the runs that were repeated
}

// summaries are those of this process, by the implementation's name and version.
var summaries sync.Map // to *summary

func newSummary() *summary {
	return &summary{broken: map[rules.Property]map[string]bool{}, simplest: map[string]results.Run{}}
}

// summaryOf returns the summary of the runs so far.
func summaryOf(impl raftiface.Implementation) *summary {
	s, _ := summaries.LoadOrStore(nameOf(impl), newSummary())
	return s.(*summary)
}

// endless are the properties whose violation probably affects every run.
var endless = []rules.Property{rules.ContractStuck, rules.NoPanic, rules.NoExit, rules.ContractMake, rules.ContractApplyMsg, rules.ContractRPC}

func (s *summary) add(r results.Run) {
	if ResultsOnly || isChild() { // then each seed runs with all rules
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.runs++; s.runs == 1 {
		s.first = r.Signature
	}
	s.mixed = s.mixed || !r.Failed() || !slices.Contains(endless, r.Failure.Property) || r.Signature != s.first
	if r.Failed() && rules.IsRule(r.Failure.Property) {
		if s.broken[r.Failure.Property] == nil {
			s.broken[r.Failure.Property] = map[string]bool{}
		}
		s.broken[r.Failure.Property][r.Name()] = true
	}
}

// reasonToStop returns why more runs would show nothing new, "" if they may.
func (s *summary) reasonToStop() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mixed || s.runs < sameFailures {
		return ""
	}
	return fmt.Sprintf("the first %d runs all failed in the same way (%s)", s.runs, s.first)
}

// isSimplest reports whether a failed run is simpler than the earlier ones with its signature, and remembers it then.
func (s *summary) isSimplest(r results.Run) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	kind := r.Known + r.Signature
	if earlier, ok := s.simplest[kind]; ok && results.CompareSimplicity(earlier, r) < 0 {
		return false
	}
	s.simplest[kind] = r
	return true
}

// brokenRules returns the message rules that enough scenarios have broken.
func (s *summary) brokenRules() []rules.Property {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.broken)), func(p rules.Property) bool { return len(s.broken[p]) < sameFailures })
}

// ignoredRules returns the rules of -raft.ignore, and those that enough scenarios have
// broken.
func ignoredRules(s *summary) ([]rules.Property, error) {
	ignored := s.brokenRules()
	for name := range strings.SplitSeq(*ignoreFlag, ",") {
		p := rules.Property(strings.TrimSpace(name))
		switch {
		case p == "" || slices.Contains(ignored, p):
		case !rules.IsRule(p):
			return nil, fmt.Errorf("-raft.ignore: want message rules such as %q, got %q", rules.OneVote, p)
		default:
			ignored = append(ignored, p)
		}
	}
	return ignored, nil
}
