package driver

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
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

func newSummary() *summary {
	return &summary{broken: map[rules.Property]map[string]bool{}, simplest: map[string]results.Run{}}
}

// endless are the properties whose violation probably affects every run.
var endless = []rules.Property{
	rules.ContractStuck, rules.NoPanic, rules.NoExit, rules.ContractMake, rules.ContractApplyMsg, rules.ContractRPC,
}

func (s *summary) add(r results.Run) {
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
	isRare := func(p rules.Property) bool { return len(s.broken[p]) < sameFailures }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.broken)), isRare)
}
