package launch

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

func all(scenario.Scenario) bool { return true }

// endEnv ends the test binary: "exit" at once, and a directory when it has a result.
const endEnv = "LAUNCH_TEST_END"

func TestMain(m *testing.M) {
	switch dir := os.Getenv(endEnv); dir {
	case "":
		os.Exit(m.Run())
	case "exit":
		fmt.Println("oh dear\n::warning::\x1b[2J")
		os.Exit(3)
	default:
		results.Append(dir, results.Line{Run: &results.Run{Suite: "agreement", Scenario: "BasicAgree", Seed: 1}})
		self, _ := os.FindProcess(os.Getpid())
		self.Kill()
		select {}
	}
}

// parse returns the flags that arguments set, and the other arguments.
func parse(t *testing.T, args ...string) (f *Flags, rest []string) {
	f, flags := new(Flags), flag.NewFlagSet("test", flag.ContinueOnError)
	f.Define(flags)
	rest, err := cli.Parse(flags, args, "test", io.Discard)
	require.NoError(t, err)
	return f, rest
}

func TestFlagsMayFollowArguments(t *testing.T) {
	f, rest := parse(t, "-seed", "2", "one", "-run", "Rejoin", "two", "-seeds=3")
	require.Equal(t, []string{"one", "two"}, rest)
	require.Equal(t, []any{uint64(2), "Rejoin", 3}, []any{f.Seed, f.Run, f.Seeds})
}

func TestChoose(t *testing.T) {
	for _, c := range []struct {
		run    string
		chosen []suite
	}{
		{"InitialElection", []suite{{"election", []string{"InitialElection"}}}},
		{"BasicAgree|^Count$", []suite{{"agreement", []string{"BasicAgree", "Count"}}}},
		{"leadership/(Deaf|Blind)|agreement/BasicAgree$", []suite{{"leadership", []string{"DeafLeader"}}, {"agreement", []string{"BasicAgree"}}}},
		{"^leadership$/^DeafLeader$", []suite{{"leadership", []string{"DeafLeader"}}}},
		{"snapshot/Install", []suite{{"snapshot", []string{"Install"}}}}, // not InstallCrash
	} {
		f, _ := parse(t, "-run", c.run)
		chosen, err := f.choose(all)
		require.NoError(t, err)
		require.Equal(t, c.chosen, chosen, c.run)
	}
}

func TestWrongFlags(t *testing.T) {
	damaged := filepath.Join(t.TempDir(), "schedule.json")
	require.NoError(t, os.WriteFile(damaged, []byte(`{"schema": "raftcheck/schedule/1", "replicas": 1000000}`), 0o666))
	const good = "../../../../suites/chaos/testdata/regressions/snapshot-forgotten.json"
	for _, c := range []struct{ args, says string }{
		{"-seeds 0", "-seeds must be at least 1, got 0"},
		{"-schedule none.json", "-schedule: open none.json: "},
		{"-schedule " + damaged, "replicas is 1000000, want "},
		{"-schedule " + good + " -run ReElection", "-run ReElection matches no scenario"},
		{"-o " + damaged, "-o: mkdir " + damaged + ": not a directory"},
		{"-run (", "-run (: error parsing regexp"},
		{"-run ReElection|BasicAgrie", "-run BasicAgrie matches no scenario"},
		{"-run a/b/c", "-run a/b/c matches no scenario; docs/scenarios.md lists them"},
	} {
		f, _ := parse(t, strings.Fields(c.args)...)
		require.ErrorContains(t, f.Check(all), c.says)
	}
}

func TestCheckDeletesOldResults(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "results")
	require.NoError(t, results.Append(dir, results.Line{Problem: &results.Problem{Where: "before"}}))
	f, _ := parse(t, "-o", dir)
	require.NoError(t, f.Check(all))
	r, err := results.Read(dir)
	require.NoError(t, err)
	require.Empty(t, r.Problems)
}

// TestProcessWithoutResults runs a test binary that fails at once.
func TestProcessWithoutResults(t *testing.T) {
	f, _ := parse(t, "-run", "agreement/(BasicAgree|Count)$", "-o", t.TempDir())
	require.NoError(t, f.Check(all))
	var out bytes.Buffer
	job := Job{Tested: "nothing", Env: []string{endEnv + "=exit"}, Notes: func(*results.Results) []string { return nil }}
	exit, err := f.Execute(t.Context(), job, &out)
	require.NoError(t, err)
	require.Equal(t, cli.NotChecked, exit)
	require.Contains(t, out.String(), "the test process ended early: exit status 3, with results for 0 of 2 scenarios. Its last output:\noh dear\n")
	require.Contains(t, out.String(), "\n:·:warning::·[2J\n", "the output sends no commands to a terminal or to CI")
	require.Contains(t, out.String(), "not checked: 0 of 0 scenarios passed\n")
}

// TestProcessKilledAfterResults runs a test binary that is killed when it has all results.
func TestProcessKilledAfterResults(t *testing.T) {
	f, _ := parse(t, "-run", "agreement/BasicAgree$", "-o", t.TempDir())
	require.NoError(t, f.Check(all))
	var out bytes.Buffer
	job := Job{Tested: "nothing", Env: []string{endEnv + "=" + f.Out}, Notes: func(*results.Results) []string { return nil }}
	exit, err := f.Execute(t.Context(), job, &out)
	require.NoError(t, err)
	require.Equal(t, cli.NotChecked, exit, "%s", &out)
	require.Contains(t, out.String(), "the test process ended early: signal: killed, with results for 1 of 1 scenario.")
}
