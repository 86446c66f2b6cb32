// Package bugtest checks that the suites catch bugs in the services of other modules.
package bugtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/goruntime"
	"github.com/raftcheck/raftcheck/internal/results"
)

// Seeds is the number of seeds that may be needed to catch a bug.
const Seeds = 10

// Catch changes the service in the current directory, and runs its TestService. A scenario must fail with
// one of ten seeds. caughtBy is its name and the property that it must name. change has texts of the service, each
// followed by its replacement. The files stay as they are.
//
// A patch in mutants/corpus cannot do this, because it cannot use the libraries of other modules.
func Catch(t *testing.T, what, caughtBy string, change ...string) {
	t.Run(what, func(t *testing.T) {
		scenario, property, _ := strings.Cut(caughtBy, ", ")
		binary := buildChanged(t, change)
		pattern := "^TestService$/^" + strings.ReplaceAll(scenario, "/", "$/^") + "$"
		got := "the scenario passed"
		for seed := 1; seed <= Seeds; seed++ {
			artifacts := filepath.Join(t.ArtifactDir(), fmt.Sprint("seed", seed))
			output, _ := exec.Command(binary, "-test.run="+pattern, fmt.Sprint("-raft.seed=", seed),
				"-raft.artifacts="+artifacts).CombinedOutput()
			r, err := results.Read(artifacts)
			require.NoError(t, err, "%s", output)
			require.NotEmpty(t, r.Runs, "%s", output)
			if failure := r.Runs[0].Failure; failure != nil {
				got = fmt.Sprintf("with seed %d, %v", seed, failure)
				if string(failure.Property) == property {
					t.Log(got)
					return
				}
			}
		}
		t.Errorf("not caught\nwant: %s fails with %s, with a seed from 1 to %d\ngot:  %s",
			scenario, property, Seeds, got)
	})
}

// buildChanged returns the test binary of the package in this directory, with the change and the changed runtime.
func buildChanged(t *testing.T, change []string) (binary string) {
	dir := t.TempDir()
	toolchain, err := goruntime.Exact(dir)
	require.NoError(t, err)
	addChanges(t, toolchain, change)
	overlay, err := toolchain.WriteOverlay(dir)
	require.NoError(t, err)
	binary = filepath.Join(dir, "service.test")
	command := exec.Command(toolchain.Go, "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay="+overlay, "-o="+binary)
	command.Env = append(os.Environ(), toolchain.Env...)
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
	return binary
}

// addChanges lets the toolchain compile changed copies of the sources in this directory.
func addChanges(t *testing.T, toolchain *goruntime.Toolchain, change []string) {
	dir, found := t.TempDir(), 0
	sources, err := filepath.Glob("*.go")
	require.NoError(t, err)
	for _, source := range sources {
		if strings.HasSuffix(source, "_test.go") {
			continue
		}
		text, err := os.ReadFile(source)
		require.NoError(t, err)
		for i := 0; i < len(change); i += 2 {
			found += strings.Count(string(text), change[i])
		}
		toolchain.Files[source] = filepath.Join(dir, source)
		replaced := strings.NewReplacer(change...).Replace(string(text))
		require.NoError(t, os.WriteFile(toolchain.Files[source], []byte(replaced), 0o666))
	}
	require.Equal(t, len(change)/2, found, "each text must occur once")
}
