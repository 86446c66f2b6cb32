// Package catalog lists the suites for each kind of system under test.
package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/scenario/schedule"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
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

// Rafts returns the suites for a Raft, in the order in which they run.
func Rafts() []scenario.Suite {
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

// Services returns the suites for all kinds of services.
func Services() []scenario.Suite { return []scenario.Suite{kv.Single, kv.Lock, kv.Suite, shards.Suite} }

// Service returns the suite for services of this kind.
func Service(s serviceiface.Service) scenario.Suite {
	switch {
	case s.Locks:
		return kv.Lock
	case s.Single:
		return kv.Single
	case s.Shards != nil:
		return shards.Suite
	}
	return kv.Suite
}

// Program returns the suite for a program.
func Program(p programiface.Program) scenario.Suite {
	return scenario.Suite{
		Name:      "programs",
		About:     "Clients of an unmodified program see one copy of the data, whatever happens to its machines.",
		Pinned:    schedule.Program.Scheduled,
		Scenarios: schedule.ForProgram(p),
	}
}

// Library returns the suites for a library with its own transport and storage, whose servers are a program.
func Library(p programiface.Program, hasStatus bool) (all []scenario.Suite) {
	for _, suite := range []scenario.Suite{election.Suite, agreement.Suite, persistence.Suite, unreliable.Suite} {
		suite.Scenarios = slices.Clone(suite.Scenarios)
		for i, sc := range suite.Scenarios {
			suite.Scenarios[i] = forLibrary(sc, hasStatus)
		}
		all = append(all, suite)
	}

	servers := Program(p)
	for i, sc := range servers.Scenarios {
		servers.Scenarios[i].Missing = cmp.Or(missingInLibrary[sc.Missing], sc.Missing)
	}
	return append(all, servers)
}

// missingInLibrary translates the fields of a program that a scenario needs.
var missingInLibrary = map[string]string{
	"Program.AnyClocks":         "Library.AnyClocks",
	"Program.Leaves":            "Replica.Add and Remove",
	"Program.Admin":             "Replica.Snapshot or Transfer",
	"Program.UpgradeFrom":       "a Program",
	"Program.DetectsCorruption": "a Program",
}

func forLibrary(sc scenario.Scenario, hasStatus bool) scenario.Scenario {
	sc.Needs = raftiface.Features{}
	sc.SnapshotEvery = 0
	sc.Volatile = false // The final checks of a program may restart its servers.
	sc.Program = func(_ *sim.Sim, c scenario.Programs) { sc.Basic(c.Basic()) }
	switch {
	case sc.Basic == nil:
		sc.Missing = "an adapter with Make"
	case !hasStatus:
		sc.Missing = "Replica.Status"
	}
	return sc
}

// Foreign returns a suite for tests that are not raftcheck's.
func Foreign(name string, tests []string) scenario.Suite {
	const usualSize = 3 // A test chooses its own.
	suite := scenario.Suite{Name: name}
	for _, test := range tests {
		suite.Scenarios = append(suite.Scenarios, scenario.Scenario{
			Name: test, Claim: "This test must pass.", Paper: "the course", Replicas: usualSize, IsForeign: true,
		})
	}
	return suite
}

// Choose returns the named suites for a Raft, or all of them if there are no names.
func Choose(names []string) (chosen []scenario.Suite, err error) {
	all := Rafts()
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
