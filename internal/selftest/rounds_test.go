package selftest

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/results"
)

var (
	roundsFlag = flag.Bool("rounds", false, "run TestRounds")
	auditFlag  = flag.Bool("audit", true, "audit the disks in TestPatched")
)

// TestRounds tells which named rounds earn their lines. For each bug that a round catches, it prints the round, the
// check, and the first other scenario that catches the bug too. It leaves out the audit, which some Rafts cannot have.
// A round that it never prints catches no known bug before another part of its scenario does.
//
//	go test ./internal/selftest -v -timeout 0 -run Rounds/corpus/election -rounds
func TestRounds(t *testing.T) {
	if !*roundsFlag {
		t.Skip("this is a benchmark; run it with -v -timeout 0 -rounds")
	}
	patches, err := findPatches()
	require.NoError(t, err)

	var selected []*patch
	dir := t.TempDir()
	compileSelected := sync.OnceValues(func() (string, error) { return build(dir, selected) })
	for _, p := range patches {
		if p.scenario == "" || p.isService() {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			selected = append(selected, p)
			t.Parallel() // returns after all selected subtests have reached this line
			binary, err := compileSelected()
			require.NoError(t, err)
			require.NoError(t, p.err)
			for _, form := range p.forms() {
				logRound(t, binary, form)
			}
		})
	}
}

func logRound(t *testing.T, binary string, p *patch) {
	caught, ok := firstCatchWithoutAudit(t, binary, p, p.scenario)
	i := slices.IndexFunc(caught.Rounds, func(r outcome.Round) bool { return r.IsUnfinished })
	if !ok || i < 0 {
		return
	}
	otherwise := "nothing else"
	if other, ok := firstCatchWithoutAudit(t, binary, p, "", "-test.skip=^TestPatched$/"+p.scenario+"$"); ok {
		otherwise = fmt.Sprintf("%s, %s", other.Name(), other.Failure.Property)
	}
	t.Logf("round %q of %s, %s; otherwise %s: %s",
		caught.Rounds[i].Name, p.scenario, caught.Failure.Property, otherwise, p.key())
}

func firstCatchWithoutAudit(
	t *testing.T, binary string, p *patch, scenarios string, flags ...string,
) (caught results.Run, ok bool) {
	flags = append(flags, "-audit=false", "-raft.isolate", "-test.failfast", efficient(p.isPerformanceBug()))
	r, _ := run(t, binary, p, scenarios, *seedFlag, defaultSeeds, flags...)
	i := slices.IndexFunc(r.Runs, isCatch)
	if i < 0 {
		return results.Run{}, false
	}
	return r.Runs[i], true
}
