package sim

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/raftcheck/raftcheck/internal/base/digest"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
)

// choices records the configuration that the seed has chosen for the system under test.
type choices struct {
	mu      sync.Mutex
	offered map[string][]string // by option, the values that its first call listed
	chosen  map[string]string   // has the same keys as offered
}

// Choose implements [raftiface.Chooser]. The result is a hash, so it does not depend on earlier calls.
func (in *Instance) Choose(name string, values []string) int {
	s := in.sim
	index, first := s.choose(name, values)
	if !slices.Equal(first, values) {
		s.Report(s.Failure(outcome.ContractMake,
			fmt.Sprintf("replica %d calls Choose for %q with the values %v, but an "+
				"earlier call had %v. Give each option its own name", in.Node, name, values, first)))
	}
	return index
}

// ChooseAll is like [Instance.Choose] for options that are known before any node starts. It returns their values.
func (s *Sim) ChooseAll(options map[string][]string) map[string]string {
	for name, values := range options {
		s.choose(name, values)
	}
	return s.choices.all()
}

// Pick returns a number below n that depends only on the seed, the scenario and the name of the decision.
func (c *Config) Pick(name string, n int) int {
	hash := digest.Hash(0).Number(c.Seed).Text(c.ChoiceSalt).Text(name)
	return int(uint64(hash) % uint64(n))
}

// choose picks and records a value. It also returns the values that the first call for this option offered.
func (s *Sim) choose(name string, values []string) (index int, first []string) {
	index = s.config.Pick(name, len(values))
	if forced, ok := s.config.Choices[name]; ok && values[index] != forced && slices.Contains(values, forced) {
		index = slices.Index(values, forced)
	}
	if s.config.WatchChoice != nil {
		s.config.WatchChoice(name, values[index])
	}
	return index, s.choices.record(name, values, index)
}

// record remembers the first choice for an option, and returns the values that were offered then.
func (c *choices) record(name string, values []string, index int) (first []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offered == nil {
		c.offered = map[string][]string{}
		c.chosen = map[string]string{}
	}
	if c.offered[name] == nil {
		c.offered[name] = values
		c.chosen[name] = values[index]
	}
	return c.offered[name]
}

func (c *choices) all() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.chosen)
}

// explainChoices lists the chosen values, if there are any.
func explainChoices(r *record.Result) outcome.Explanation {
	if len(r.Choices) == 0 {
		return outcome.Explanation{}
	}
	return outcome.Explanation{Context: []string{outcome.DescribeChoices(r.Choices)}}
}
