package results

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/internal/run/runfile"
)

// summaryOf returns the summary of one run that passes and several that fail, each for another cause and with many
// facts.
func summaryOf(t *testing.T, causes int) string {
	dir := t.TempDir()
	lines := []Line{{Run: &Run{Suite: "election", Scenario: "Good"}}}
	for i := range causes {
		name := fmt.Sprint("Bad", i)
		lines = append(lines, Line{Run: &Run{
			Suite: "election", Scenario: name, Seed: 1, Signature: "Stuck in " + name, Events: 1 + i, Faults: i,
			Replay: "raftcheck lab -run " + name, Report: filepath.Join(dir, name, runfile.ReportName),
			CanDebug: true,
			Failure: &outcome.Failure{
				Property: outcome.CommitLiveness,
				What:     []string{"no commit" + strings.Repeat("\n  more", 30)},
				Causes:   []string{"a mutex is held since raft.go:12" + strings.Repeat("\n  a waiter", 30)},
			},
		}})
	}
	smaller := filepath.Join(dir, "Bad0", runfile.ShrunkDir)
	require.NoError(t, runfile.WriteDir(smaller, map[string][]byte{runfile.ReportName: []byte("short")}))
	require.NoError(t, Append(dir, lines...))
	r, err := Read(dir)
	require.NoError(t, err)
	var text strings.Builder
	require.NoError(t, r.Print(&text, PrintOptions{Report: "report.html"}))
	return text.String()
}

func TestSummaryFitsOneScreen(t *testing.T) {
	text := summaryOf(t, 4)
	const before, notes = 5, 5 // the first line and one for each cause are printed earlier
	require.LessOrEqual(t, before+strings.Count(text, "\n")+notes, 50, text)
	require.Regexp(t, `^1\. Stuck in Bad0, in 1 scenario: a connected quorum .*\n`+
		`     no commit\n     a mutex is held since raft.go:12\n`, text)
	require.Equal(t, 4, strings.Count(text, "   risk:   clients get no answer"))
	require.Equal(t, 4, strings.Count(text, "   replay: raftcheck lab -run Bad"))
	require.Equal(t, 1, strings.Count(text, debugHint))
	require.Equal(t, 1, strings.Count(text, "This run failed without any fault"))
	require.Equal(t, 1, strings.Count(text, "(see shrunk/report.md for a run with fewer faults)"))
	require.Regexp(t, `\nFAILED: 4 causes in 4 scenarios\. 1 passed\.\n$`, text)

	more := summaryOf(t, 6)
	require.Equal(t, strings.Count(text, "\n")+8, strings.Count(more, "\n"))
	require.Equal(t, 6, strings.Count(more, "   replay: "))
	require.Contains(t, more, "\n6. Stuck in Bad5, in 1 scenario, such as election/Bad5 with seed 1\n"+
		"     a mutex is held since raft.go:12\n")
}

func TestEachRuleHasARisk(t *testing.T) {
	for _, rule := range rules.Rules() {
		require.NotEmpty(t, risks[rule], rule)
	}
}

// The labs' tests also delay messages, in their own way. So a risk does not say whether they make the faults of a run.
func TestRiskSaysOnlyWhatRunsHaveShown(t *testing.T) {
	risk := func(needs outcome.Needs) string {
		return riskOf(Run{Faults: 2, Failure: &outcome.Failure{Property: outcome.NoPanic, Needs: &needs}})
	}
	require.Equal(t, crashes, risk(outcome.Needs{Faults: []outcome.Fault{{Kind: "hold"}, {Kind: "block"}}}))
	require.Equal(t, crashes+". It also fails without any fault", risk(outcome.Needs{Faultless: true}))
}

func TestRiskDoesNotDenyTheFaultsOfACoursesTest(t *testing.T) {
	for _, suite := range []string{CourseSuite, RaceSuite} {
		run := Run{Suite: suite, Events: 9, Failure: &outcome.Failure{Property: outcome.NoPanic}}
		require.Equal(t, crashes, riskOf(run))
	}
}

func TestObservationWithoutCausesIsCutToItsShare(t *testing.T) {
	what := strings.Split("a b c d e f", " ")
	run := Run{Failure: &outcome.Failure{Property: outcome.CommitLiveness, What: what}}
	require.Equal(t, what[:4], factsOf(run, 4))
}

func TestHugePanicMessageIsCut(t *testing.T) {
	message := "panic: " + strings.Repeat("0x17, ", 2000)
	text := printed(t, Line{Run: &Run{Failure: &outcome.Failure{Property: outcome.NoPanic, What: []string{message}}}})
	require.Contains(t, text, "panic: 0x17, ")
	require.Less(t, len(text), len(message)/4)
}

func printed(t *testing.T, lines ...Line) string {
	var text strings.Builder
	require.NoError(t, Of(lines...).Print(&text, PrintOptions{}))
	return text.String()
}

func TestChoicesArePrintedOnce(t *testing.T) {
	choices := map[string]string{"Batch": "2"}
	failure := &outcome.Failure{Property: outcome.OneVote, Context: []string{outcome.DescribeChoices(choices)}}
	text := printed(t, Line{Run: &Run{Choices: choices, Failure: failure}})
	require.Equal(t, 1, strings.Count(text, "Batch=2"), text)
}

func TestOnlyOneSizeFails(t *testing.T) {
	var lines []Line
	for seed, size := range []int{1, 3, 5, 1, 3, 5, 1} {
		r := &Run{Suite: "programs", Scenario: "Kills", Seed: uint64(seed), Replicas: size}
		if size == 1 {
			r.Failure, r.Signature = &outcome.Failure{Property: outcome.ServiceLiveness}, "Service Liveness"
		}
		lines = append(lines, Line{Run: r})
	}
	require.Contains(t, printed(t, lines...), "only clusters of size 1 fail: 3 runs failed, and 4 runs of other")
	require.NotContains(t, printed(t, lines[:4]...), "only clusters", "two runs could be a coincidence")
	lines[1].Run.Replicas = 1
	require.NotContains(t, printed(t, lines...), "only clusters", "a run of this size has passed")
}

func TestSeedsThatDidNotRunAreNamed(t *testing.T) {
	passed := Line{Run: &Run{Suite: "chaos", Scenario: "Ambush", DefaultSeeds: 51}}
	require.Contains(t, printed(t, passed), "fewer seeds than usual: chaos/Ambush (1 of 51)\n")
	lines := []Line{
		passed, {Omitted: &Omitted{Scenario: "chaos/Ambush", Seeds: 50, Reason: "of this"}},
		{Omitted: &Omitted{Scenario: "kv/Basic", Seeds: 1, Whole: true, Reason: "of this"}},
	}
	require.Contains(t, printed(t, lines...), "\nLeft out, because of this: chaos/Ambush (50 seeds), kv/Basic\n")
	require.Equal(t, NotChecked, Of(lines...).Verdict())
}

func TestSummaryKeepsTheEndOfALog(t *testing.T) {
	f := &outcome.Failure{Property: outcome.ServerError, What: []string{"exit", "log:\n1\n2\n3"}, Quote: "3"}
	f.Causes = []string{"cause"}
	require.Equal(t, []string{"exit", "log:", "3", "cause"}, factsOf(Run{Failure: f}, 8))
	f = &outcome.Failure{Property: outcome.ServiceLiveness, What: []string{"stuck"}, Context: []string{"log:\n1\n2\n3"}}
	require.Equal(t, []string{"stuck", "log:", "2", "3"}, factsOf(Run{Failure: f}, 4))
}
