// Package mutants tests the suites with patched copies of the reference Raft.
//
// Each patch in corpus/ adds a bug that a scenario must catch. Each patch in variants/
// makes another correct Raft, which must pass. See README.md.
//
// After a change to raft/, run refresh.py to update the patches.
package mutants

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/catalog"
	"github.com/raftcheck/raftcheck/internal/gotest"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/testenv"
	"github.com/raftcheck/raftcheck/suites/agreement"
	"github.com/raftcheck/raftcheck/suites/chaos"
	"github.com/raftcheck/raftcheck/suites/election"
	"github.com/raftcheck/raftcheck/suites/kv"
	"github.com/raftcheck/raftcheck/suites/shards"
	"github.com/raftcheck/raftcheck/suites/snapshot"
)

// bugSeeds is the number of seeds that may be needed to catch a bug.
const bugSeeds = 10

// clientsOnlyVar turns off the comparison of states. Many services lack it, so their clients must find a bug.
const clientsOnlyVar = "RAFTCHECK_CLIENTS_ONLY"

// defaultSeeds is the value of -raft.seeds with which each scenario has its own number, as in a user's run.
const defaultSeeds = 0

var (
	patchesFlag = flag.String("patches", "", "test the patches in this folder, first with a user's default run, "+
		"and then with -seeds if it is set. A relative path starts at the root of the module")
	seedFlag  = flag.Int("seed", 1, "the first seed")
	seedsFlag = flag.Int("seeds", 0,
		"number of seeds: a bug must be caught with one of them (default 10), "+
			"a correct Raft must pass all (default 1). With -patches, the default is 0")
)

// TestPatches has a subtest for each patch. It passes if the bug is caught, or if the
// correct Raft passes.
func TestPatches(t *testing.T) {
	if *patchesFlag == "" && !strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		testenv.Slow(t, "compiles all patches, unless -run Patches/NAME selects some")
	}
	patches, err := findPatches()
	if err != nil {
		t.Fatal(err)
	}
	var selected []*patch
	dir := t.TempDir()
	compileSelected := sync.OnceValues(func() (string, error) { return build(dir, selected) })
	for i, p := range patches {
		t.Run(p.name, func(t *testing.T) {
			selected = append(selected, p)
			t.Parallel() // returns after all selected subtests have reached this line
			binary, err := compileSelected()
			if err != nil {
				t.Fatal(err)
			}
			if p.err != nil {
				t.Fatal(p.err)
			}
			if p.correct != "" {
				testCorrect(t, binary, p, i)
			} else {
				testBug(t, binary, p)
			}
		})
	}
}

func findPatches() ([]*patch, error) {
	if *patchesFlag != "" {
		dir := *patchesFlag
		if !filepath.IsAbs(dir) {
			dir = filepath.Join("..", dir)
		}
		return readPatches(dir, "")
	}
	bugs, err := readPatches("corpus", "corpus/")
	if err != nil {
		return nil, err
	}
	variants, err := readPatches("variants", "variants/")
	return slices.Concat(bugs, variants), err
}

// testBug fails the test if no seed shows the bug.
func testBug(t *testing.T, binary string, p *patch) {
	seeds := seedsOr(bugSeeds)
	for _, sc := range chaos.Suite.Scenarios {
		if p.scenario == chaos.Suite.Name+"/"+sc.Name {
			seeds = seedsOr(max(bugSeeds, sc.Seeds)) // as in a user's run
		}
	}
	other := "the scenario passed"
	isCaught := func(seed, seeds int) bool {
		r, _ := run(t, binary, p, p.scenario, seed, seeds, "-raft.isolate", "-test.failfast")
		for _, run := range r.Runs {
			if !run.Failed() || run.Failure.Property.Class() == rules.NoVerdict {
				continue
			}
			if p.scenario == "" || run.Failure.Property == p.property {
				t.Logf("caught by %s, seed %d: %v", run.Name(), run.Seed, run.Failure)
				checkExplanation(t, p, run.Failure)
				return true
			}
			other = fmt.Sprintf("with seed %d, %v", run.Seed, run.Failure)
		}
		return false
	}
	tried := fmt.Sprintf("with one of %d seeds", seeds)
	if *patchesFlag != "" {
		if isCaught(1, defaultSeeds) {
			t.Log("a default run catches it")
			return
		}
		if seeds, tried = seedsOr(0), "in a default run"; seeds > 0 {
			tried += fmt.Sprintf(", or with one of %d further seeds", seeds)
		}
	}
	first := *seedFlag + p.skipped
	for seed := first; seed < first+seeds; seed++ {
		if isCaught(seed, 1) {
			return
		}
	}
	want := "any scenario fails"
	if p.scenario != "" {
		want = fmt.Sprintf("%s fails with %s", p.scenario, p.property)
	}
	t.Errorf("not caught: %s\nwant: %s, %s\ngot:  %s\nrepeat: %s", p.what, want, tried, other, repeat(t))
}

// turns is the number of correct Rafts that share the scenarios, except in the long tests.
const turns = 6

// scenariosFor returns the pattern of the scenarios that the nth patch must pass, or "" for all.
func scenariosFor(t *testing.T, p *patch, n int) string {
	if *patchesFlag != "" || testenv.IsLong(t) {
		return ""
	}
	chosen := []scenario.Suite{election.Suite, agreement.Suite, snapshot.Suite}
	switch p.needs {
	case "service":
		chosen = []scenario.Suite{kv.Suite}
	case "shards":
		chosen = []scenario.Suite{shards.Suite}
	}
	var suiteNames, names []string
	for _, suite := range chosen {
		suiteNames = append(suiteNames, suite.Name)
		for _, sc := range suite.Scenarios {
			if n++; (n+*seedFlag-1)%turns == 0 { // other seeds get other scenarios
				names = append(names, sc.Name)
			}
		}
	}
	return "(" + strings.Join(suiteNames, "|") + ")/(" + strings.Join(names, "|") + ")"
}

// testCorrect fails the test if a scenario fails with the nth patch.
func testCorrect(t *testing.T, binary string, p *patch, n int) {
	r := &results.Results{}
	if *patchesFlag != "" {
		r, _ = run(t, binary, p, "", 1, defaultSeeds)
	}
	if *patchesFlag == "" || *seedsFlag > 0 && r.Verdict() == results.Passed {
		r, _ = run(t, binary, p, scenariosFor(t, p, n), *seedFlag, seedsOr(1))
	}
	if r.Verdict() == results.Passed {
		return
	}
	var failures strings.Builder
	for _, run := range r.Runs {
		if run.Failed() {
			fmt.Fprintf(&failures, "%s, seed %d: %v\n", run.Name(), run.Seed, run.Failure)
		}
	}
	t.Errorf("a correct Raft fails: %s\nwhy it is correct: %s\n%srepeat: %s", p.what, p.correct, &failures, repeat(t))
}

func seedsOr(n int) int {
	if *seedsFlag > 0 {
		return *seedsFlag
	}
	return n
}

// repeat returns the command that runs the test again and keeps the reports.
func repeat(t *testing.T) string {
	command := "go test ./mutants -v -artifacts -run '^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$'"
	if *patchesFlag != "" {
		command += " -patches=" + *patchesFlag
	}
	if *seedFlag != 1 {
		command += fmt.Sprint(" -seed=", *seedFlag)
	}
	if testenv.IsLong(t) {
		command = "RAFTCHECK_TESTS=long " + command
	}
	if *seedsFlag > 0 {
		command += fmt.Sprint(" -seeds=", *seedsFlag)
	}
	return command
}

// patchVar is the environment variable with the name of the patch that TestPatched runs.
const patchVar = "RAFTCHECK_PATCH"

// run runs scenarios on a patched Raft in a process of its own. It also returns the processor time.
func run(
	t *testing.T, binary string, p *patch, scenarios string, seed, seeds int, flags ...string,
) (*results.Results, time.Duration) {
	t.Helper()
	artifacts, err := os.MkdirTemp(t.ArtifactDir(), fmt.Sprintf("seed%d-", seed))
	if err != nil {
		t.Fatal(err)
	}
	pattern := "^TestPatched$"
	if scenarios != "" {
		pattern += "/^" + strings.ReplaceAll(scenarios, "/", "$/^") + "$"
	}
	command := exec.Command(binary, append(flags, "-test.run="+pattern,
		"-raft.artifacts="+artifacts, fmt.Sprint("-raft.seed=", seed), fmt.Sprint("-raft.seeds=", seeds))...)
	// The other processors run other patches.
	command.Env = append(os.Environ(), "GOMAXPROCS=1", patchVar+"="+p.name)
	if p.property == rules.Linearizability {
		command.Env = append(command.Env, clientsOnlyVar+"=1")
	}
	output, err := command.CombinedOutput()
	r, readErr := results.Read(artifacts)
	if readErr != nil {
		t.Fatalf("%v\n%v\n%s", err, readErr, output)
	}
	return r, command.ProcessState.UserTime() + command.ProcessState.SystemTime()
}

// TestPatched runs the suites on one patched Raft. TestPatches runs it in the test binary
// that build makes.
func TestPatched(t *testing.T) {
	if service, ok := patchedServices[os.Getenv(patchVar)]; ok {
		if service.WallTimeout = 3 * time.Second; os.Getenv(clientsOnlyVar) != "" {
			service.State = nil
		}
		suite := kv.Suite
		if service.Shards != nil {
			suite = shards.Suite
		}
		gotest.Test{Subject: scenario.Service(service), ResultsOnly: true}.RunSuites(t, suite)
		return
	}
	impl, ok := patched[os.Getenv(patchVar)]
	if !ok {
		t.Skip("TestPatches runs this test")
	}
	impl.WallTimeout = 3 * time.Second
	gotest.Test{Subject: scenario.Raft(impl), ResultsOnly: true}.RunSuites(t, catalog.Rafts()...)
}
