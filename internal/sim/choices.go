package sim

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/raftcheck/raftcheck/internal/digest"
	"github.com/raftcheck/raftcheck/internal/rules"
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
	hash := digest.Hash(0).Number(s.config.Seed).Text(s.config.ChoiceSalt).Text(name)
	index := int(uint64(hash) % uint64(len(values)))

	first := s.choices.record(name, values, index)
	if !slices.Equal(first, values) {
		s.Report(s.Failure(rules.ContractMake, fmt.Sprintf("replica %d calls Choose for %q with the values %v, but an "+
			"earlier call had %v. Give each option its own name", in.Node, name, values, first)))
	}
	return index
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
func explainChoices(r *rules.Result) rules.Explanation {
	if len(r.Choices) == 0 {
		return rules.Explanation{}
	}
	text := "the seed chose:"
	for _, name := range slices.Sorted(maps.Keys(r.Choices)) {
		text += fmt.Sprintf(" %s=%s", name, r.Choices[name])
	}
	return rules.Explanation{Context: []string{text}}
}
