package fixes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/saved"
	"github.com/raftcheck/raftcheck/internal/testenv"
)

// ownTest has two sessions in one test, with places for the name and the steps of the first scenario.
const ownTest = `package raft

import (
	"testing"

	"github.com/raftcheck/raftcheck/suites"
)

func TestOwn(t *testing.T) {
	suites.RunScenarios(t, Implementation(), suites.Scenario{
		Name: %q, Claim: "It holds.", Replicas: 3, Run: func(c suites.Cluster) { %s },
	})
	suites.RunScenarios(t, Implementation(), suites.Scenario{
		Name: "Second", Claim: "It holds.", Replicas: 3, Run: func(c suites.Cluster) { c.Commit(3) },
	})
}
`

func TestRegressionsDoNotVanish(t *testing.T) {
	testenv.Long(t, "builds a test several times")
	c := newCheckout(t, systems[0], build(t))
	c.write("raft_test.go", fmt.Sprintf(ownTest, "First", `c.Check(false, "a bug")`))
	failure := os.DirFS(filepath.Dir(c.test(cli.Failed, "First").Runs[0].Report))
	require.NoError(t, os.CopyFS(filepath.Join(c.dir, saved.RegressionsDir, "old"), failure))

	const note = "regression-old did not run"
	passing := fmt.Sprintf(ownTest, "First", "c.Commit(3)")
	c.write("raft_test.go", passing)
	require.Equal(t, "regression-old", c.test(cli.Passed, "regression").Runs[0].Scenario)
	require.NotContains(t, c.run(cli.Passed, c.raftcheck, "ci", "."), note)

	withoutScenario := strings.Replace(passing, "First", "Other", 1)
	c.write("raft_test.go", withoutScenario)
	require.Contains(t, c.run(cli.Failed, "go", "test", "-vet=off", "."), "has no scenario First")

	c.write("raft_test.go", strings.Replace(withoutScenario, "TestOwn", "TestOther", 1))
	require.Contains(t, c.run(cli.Passed, c.raftcheck, "ci", "."), note)
}
