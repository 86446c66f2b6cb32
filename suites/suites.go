package suites

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/internal/gotest"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites/agreement"
	"github.com/raftcheck/raftcheck/suites/chaos"
	"github.com/raftcheck/raftcheck/suites/election"
	"github.com/raftcheck/raftcheck/suites/kv"
	"github.com/raftcheck/raftcheck/suites/leadership"
	"github.com/raftcheck/raftcheck/suites/membership"
	"github.com/raftcheck/raftcheck/suites/persistence"
	"github.com/raftcheck/raftcheck/suites/reads"
	"github.com/raftcheck/raftcheck/suites/shards"
	"github.com/raftcheck/raftcheck/suites/snapshot"
	"github.com/raftcheck/raftcheck/suites/transfer"
	"github.com/raftcheck/raftcheck/suites/unreliable"
)

// All returns the suites, in the order in which Run runs them.
func All() []scenario.Suite {
	return []scenario.Suite{
		election.Suite,
		leadership.Suite,
		transfer.Suite,
		membership.Suite,
		agreement.Suite,
		persistence.Suite,
		unreliable.Suite,
		snapshot.Suite,
		reads.Suite,
		chaos.Suite,
	}
}

// Run tests an implementation with the named suites. Without names, it runs all suites. It skips the scenarios that
// need features which the implementation does not declare, and fails if that leaves nothing of a named suite. At the
// end it prints what it has checked.
func Run(t *testing.T, impl raftiface.Implementation, names ...string) {
	t.Helper()
	chosen, err := choose(names)
	if err != nil {
		t.Fatal(err)
	}
	gotest.Test{Subject: scenario.Raft(impl), Required: len(names) > 0}.RunSuites(t, chosen...)
}

// Services returns the suites for whole services.
func Services() []scenario.Suite { return []scenario.Suite{kv.Single, kv.Lock, kv.Suite, shards.Suite} }

// RunService tests a key-value service with all scenarios for services of its kind.
func RunService(t *testing.T, service raftiface.Service) {
	t.Helper()
	suite := kv.Suite
	switch {
	case service.Locks:
		suite = kv.Lock
	case service.Single:
		suite = kv.Single
	case service.Shards != nil:
		suite = shards.Suite
	}
	gotest.Test{Subject: scenario.Service(service)}.RunSuites(t, suite)
}

// RunProgram tests a key-value service whose servers are an unmodified Go program. It builds the program, and runs it
// in virtual time with the faults of real machines. It needs Linux, and skips the test elsewhere. See docs/programs.md.
func RunProgram(t *testing.T, p raftiface.Program) {
	t.Helper()
	gotest.RunProgram(t, p, kv.Programs(p))
}

func choose(names []string) (chosen []scenario.Suite, err error) {
	all := All()
	if len(names) == 0 {
		return all, nil
	}
	var known []string
	for _, s := range all {
		known = append(known, s.Name)
		if slices.Contains(names, s.Name) {
			chosen = append(chosen, s)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("suites: there is no suite %q; there are %s", name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}
