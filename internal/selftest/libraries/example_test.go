package libraries

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/results"
)

// An example tests the mutants of a testbed with the library's own transport and storage, in examples/libraries.
type example struct {
	t         *testing.T
	dir       string
	workspace string
	verdicts  map[int]verdict
}

// runExample returns the verdict of a default run of the example on each mutant, by its ID. As in a [search], mutants
// share runs, and a kill is confirmed alone.
func runExample(t *testing.T, b *testbed, mutants []*mutant) map[int]verdict {
	dir := filepath.Join(b.adapterDir, "..", "..", "examples", "libraries")
	content, err := os.ReadFile(b.workspace)
	require.NoError(t, err)
	e := example{t: t, dir: dir, workspace: filepath.Join(t.TempDir(), "go.work"), verdicts: map[int]verdict{}}
	require.NoError(t, os.WriteFile(e.workspace, fmt.Appendf(content, "use %q\n", dir), 0o666))

	for _, m := range mutants {
		e.verdicts[m.id] = verdict{survived, "a default run of the example passes"}
	}
	for _, group := range groupsOf(mutants, *groupFlag) {
		e.search(group)
	}
	return e.verdicts
}

// search removes the mutants that fail from a group, until the others pass together.
func (e example) search(group []*mutant) {
	for len(group) > 0 {
		failed, ok := e.firstFailure(group)
		if !ok {
			return
		}
		if _, ok := e.firstFailure(nil, "-raft.run=^"+failed.Name()+"$"); ok {
			e.t.Fatalf("the unchanged library fails %s", describe(failed))
		}

		culprits := e.bisect(group, failed)
		if len(culprits) == 0 {
			printf(e.t, "splitting %v, which fail together: %s", idsOf(group), describe(failed))
			e.search(group[:len(group)/2])
			group = group[len(group)/2:]
		}
		group = filter(group, func(m *mutant) bool { return !slices.Contains(culprits, m) })
	}
}

// bisect returns mutants that fail a scenario alone. The whole group is known to fail it.
func (e example) bisect(group []*mutant, failed results.Run) (culprits []*mutant) {
	if len(group) == 1 {
		e.verdicts[group[0].id] = verdict{statusOf(failed), describe(failed)}
		printf(e.t, "%v\n    %v", group[0], e.verdicts[group[0].id])
		return group
	}
	for _, half := range [][]*mutant{group[:len(group)/2], group[len(group)/2:]} {
		if again, ok := e.firstFailure(half, "-raft.run=^"+failed.Name()+"$"); ok {
			culprits = append(culprits, e.bisect(half, again)...)
		}
	}
	return culprits
}

// firstFailure runs the default seeds of the example with some mutants on.
func (e example) firstFailure(mutants []*mutant, flags ...string) (run results.Run, ok bool) {
	artifacts := e.t.TempDir()
	command := exec.Command("go", append([]string{
		"test", "-C", e.dir, "./hashicorp", "-vet=off", "-run=TestFull", "-failfast", "-timeout=0",
		"-raft.seeds=0", "-raft.procs=1", "-raft.artifacts=" + artifacts,
	}, flags...)...)
	command.Env = append(switchOn(idsOf(mutants)), "GOWORK="+e.workspace)
	output, _ := command.CombinedOutput() // The results say more than the exit status.
	found, err := results.Read(artifacts)
	require.NoError(e.t, err, "%s", output)

	i := slices.IndexFunc(found.Runs, results.Run.Failed)
	if i < 0 {
		for _, gap := range found.Gaps() { // Such a mutant may hide the others of its group.
			printf(e.t, "with %v, the test is incomplete: %s", idsOf(mutants), gap.Text)
		}
		return run, false
	}
	return found.Runs[i], true
}
