package suites

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/internal/catalog"
	"github.com/raftcheck/raftcheck/internal/gotest"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// Run tests an implementation with the named suites. Without names, it runs all suites. It skips the scenarios that
// need features which the implementation does not declare, and fails if that leaves nothing of a named suite. At the
// end it prints what it has checked.
func Run(t *testing.T, impl raftiface.Implementation, names ...string) {
	t.Helper()
	chosen, err := choose(names)
	if err != nil {
		t.Fatal(err)
	}
	test := gotest.Test{Subject: scenario.Raft(impl), Required: len(names) > 0, Catalog: catalog.Rafts()}
	test.RunSuites(t, chosen...)
}

// RunService tests a key-value service with all scenarios for services of its kind.
func RunService(t *testing.T, service serviceiface.Service) {
	t.Helper()
	gotest.Test{Subject: scenario.Service(service)}.RunSuites(t, catalog.Service(service))
}

// RunProgram tests a key-value service whose servers are an unmodified program. It builds a program in Go, or starts
// any executable, and runs it in virtual time with the faults of real machines. It needs Linux, and skips the test
// elsewhere. See docs/programs.md.
func RunProgram(t *testing.T, p programiface.Program) {
	t.Helper()
	gotest.RunProgram(t, p, catalog.Program(p))
}

// ExpectFailure checks that raftcheck finds a bug in a program, such as a published bug in an old release, or one that
// you planted to try out your test. It runs one scenario, such as "programs/PowerLosses", with up to the given number
// of seeds from -raft.seed on. The test passes as soon as a run violates the property, and fails if none does. Other
// failures are only logged, and known issues play no part. It runs nothing if -raft.run excludes the scenario, or with
// -raft.schedule or -raft.each. Its runs do not show that a program is correct, so raftcheck ci does not count
// them.
func ExpectFailure(t *testing.T, p programiface.Program, scenario, property string, seeds int) {
	t.Helper()
	gotest.ExpectFailure(t, p, catalog.Program(p), scenario, property, seeds)
}

func choose(names []string) (chosen []scenario.Suite, err error) {
	all := catalog.Rafts()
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
