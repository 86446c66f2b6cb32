package node_test

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/scenario/catalog"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/internal/sim/node"
	"github.com/raftcheck/raftcheck/suites"
)

// python returns the command that runs the example. It asks Python for its path, because
// python3 may be a slow script that looks for an interpreter.
func python(t *testing.T) node.Command {
	out, err := exec.Command("python3", "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		testenv.Missing(t, "the example needs Python: %v", err)
	}
	script, err := filepath.Abs("../../../examples/process/python/node.py")
	require.NoError(t, err)
	return node.Command{Path: strings.TrimSpace(string(out)), Args: []string{script}}
}

// TestPython runs one suite with the example in Python, and two as a long test.
func TestPython(t *testing.T) {
	testenv.Slow(t, "runs a whole suite in Python")
	impl, err := node.Implementation(python(t))
	require.NoError(t, err)
	names := []string{"election", "snapshot"}
	if !testenv.IsLong(t) {
		names = names[:1]
	}
	suites.Run(t, impl, names...)
}

// TestSameSeedSameTrace checks that only the seed decides the trace, not the number of
// processors, or whether a process ran another replica before.
func TestSameSeedSameTrace(t *testing.T) {
	testenv.Slow(t, "runs three scenarios three times in Python")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	impl, err := node.Implementation(python(t))
	require.NoError(t, err)
	for _, name := range []string{"election/ReElection", "persistence/Figure8", "snapshot/InstallUnreliable"} {
		t.Run(name, func(t *testing.T) {
			suite, sc := scenarioNamed(t, name)
			var first results.Run
			for i, processors := range []int{1, 2, 4} {
				runtime.GOMAXPROCS(processors)
				r, _ := gotest.RunSeed(t, impl, suite, sc, 7)
				require.Nil(t, r.Failure)
				r.Wall = 0
				r.CPUTime = 0
				if i == 0 {
					first = r
				}
				require.Equal(t, first, r, "with %d processors", processors)
			}
		})
	}
}

// scenarioNamed returns the scenario with a name such as election/InitialElection.
func scenarioNamed(t *testing.T, name string) (suite string, sc scenario.Scenario) {
	suite, wanted, _ := strings.Cut(name, "/")
	for _, s := range catalog.Rafts() {
		for _, sc := range s.Scenarios {
			if s.Name == suite && sc.Name == wanted {
				return suite, sc
			}
		}
	}
	require.FailNow(t, "there is no scenario "+name)
	return "", sc
}
