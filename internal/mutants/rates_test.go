package mutants

import (
	"cmp"
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
)

var (
	ratesFlag     = flag.Int("rates", 0, "run TestRates with this many seeds for each bug, form and scenario")
	scenariosFlag = flag.String("scenarios", "",
		"the scenarios of TestRates, such as chaos/.* (default: the one in the header of each patch)")
)

// TestRates measures how often a scenario catches each bug, on each form of the reference. A scenario that was tuned
// on the plain reference may never catch the same bug behind a pre-vote or a no-op entry. A missed bug does not fail
// the test, because a patch need not have an effect in every form.
func TestRates(t *testing.T) {
	if *ratesFlag <= 0 {
		t.Skip("this is a benchmark; run it with -rates=5")
	}
	patches, err := findPatches()
	require.NoError(t, err)

	var selected []*patch
	dir := t.TempDir()
	compileSelected := sync.OnceValues(func() (string, error) { return build(dir, selected) })
	for _, p := range patches {
		if p.correct != "" {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			selected = append(selected, p)
			t.Parallel() // returns after all selected subtests have reached this line
			binary, err := compileSelected()
			require.NoError(t, err)
			require.NoError(t, p.err)
			for _, form := range p.forms() {
				t.Run(constructors[form.needs], func(t *testing.T) { measureRates(t, binary, form) })
			}
		})
	}
}

// measureRates logs a line for each scenario that it runs on one form of a bug.
func measureRates(t *testing.T, binary string, p *patch) {
	scenarios := cmp.Or(*scenariosFlag, p.scenario)
	r, _ := run(t, binary, p, scenarios, *seedFlag, *ratesFlag,
		"-raft.isolate", "-raft.procs=1", efficient(p.isPerformanceBug()))
	require.NotEmpty(t, r.Runs, "no scenario ran for %q", scenarios)
	for _, rate := range ratesOf(r) {
		t.Logf("%s: %v", p.key(), rate)
	}
}

// A rate says how often one scenario has caught one bug.
type rate struct {
	scenario   string
	runs       int
	caught     int           // the runs that failed because of the implementation
	notReached int           // the runs that passed without reaching their target state
	wall       time.Duration // the real time of all runs
}

// ratesOf returns the rate of each scenario in the results.
func ratesOf(r *results.Results) (rates []rate) {
	for _, run := range r.Runs { // sorted by scenario
		if len(rates) == 0 || rates[len(rates)-1].scenario != run.Name() {
			rates = append(rates, rate{scenario: run.Name()})
		}
		current := &rates[len(rates)-1]
		current.runs++
		current.wall += run.Wall
		switch {
		case run.Failed() && !run.IsInconclusive():
			current.caught++
		case !run.Failed() && run.NotReached != "":
			current.notReached++
		}
	}
	return rates
}

func (r rate) String() string {
	return fmt.Sprintf("%s caught it in %d of %d seeds (%d not reached, %.2f s)",
		r.scenario, r.caught, r.runs, r.notReached, r.wall.Seconds())
}

func TestOnlyVerdictsCountAsCaught(t *testing.T) {
	runs := []results.Run{
		{Failure: &rules.Failure{Property: rules.OneVote}},
		{Failure: &rules.Failure{Property: rules.NoExit, External: true}},
		{Failure: &rules.Failure{Property: rules.Efficiency}, Excuse: "only a warning"},
		{NotReached: "no second candidate"},
		{},
	}
	for i := range runs {
		runs[i].Suite = "election"
		runs[i].Scenario = "A"
	}
	runs = append(runs, results.Run{Suite: "election", Scenario: "B"})

	want := []rate{{scenario: "election/A", runs: 5, caught: 1, notReached: 1}, {scenario: "election/B", runs: 1}}
	require.Equal(t, want, ratesOf(&results.Results{Runs: runs}))
}
