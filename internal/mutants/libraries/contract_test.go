package libraries

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// runContract returns the name of a contract test of the adapter for each mutant that they kill, by its ID.
func runContract(t *testing.T, b *testbed, mutants []*mutant) map[int]string {
	dir := t.TempDir()
	binary := filepath.Join(dir, "contract.test")
	build := exec.Command("go", "test", "-C", b.adapterDir, "-c", "-vet=off", "-ldflags=-s -w", "-o="+binary,
		"./internal/contract")
	build.Env = append(build.Environ(), "GOWORK="+b.workspace)
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)

	names, err := exec.Command(binary, "-test.list=^Test").Output()
	require.NoError(t, err)
	var tests []*ownTest
	for _, name := range strings.Fields(string(names)) {
		tests = append(tests, &ownTest{name: name, binary: binary, dir: dir})
	}
	return b.killsBy(t, "the adapter's contract tests", tests, mutants)
}
