package lab

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
)

func TestScore(t *testing.T) {
	scenarios := 0
	runs := func(n int, failure *rules.Failure) (lines []results.Line) {
		for range n {
			scenarios++
			name := fmt.Sprint(scenarios)
			lines = append(lines, results.Line{
				Run: &results.Run{Suite: "election", Scenario: name, Seed: 1, Failure: failure, Signature: name},
			})
		}
		return lines
	}
	passed := runs(10, nil)
	vote := &rules.Failure{
		Property: rules.OneVote, What: slices.Repeat([]string{strings.Repeat("a long fact\n", 50)}, 50),
	}
	stalled := &rules.Failure{Property: rules.CommitLiveness}
	for name, c := range map[string]struct {
		lines []results.Line
		score int
	}{
		"correct":                   {passed, 100},
		"one bug in many scenarios": {slices.Concat(passed, runs(9, vote)), 80},
		"a bug and its consequence": {slices.Concat(passed, runs(3, vote),
			runs(1, &rules.Failure{Property: rules.ElectionSafety, Bug: string(rules.OneVote)})),
			80},
		"two bugs":            {slices.Concat(passed, runs(1, vote), runs(1, stalled)), 60},
		"does almost nothing": {slices.Concat(passed, runs(90, stalled)), 20},
		"no snapshots": {append(runs(1, nil), results.Line{
			Skipped: &results.Skipped{Suite: "snapshot", Lacking: []string{"Snapshots"}},
		}), 80},
		"a process had a problem": {
			append(slices.Concat(passed, runs(1, vote)), results.Line{Problem: &results.Problem{Where: "kv"}}), 0,
		},
		"a process did not finish": {append(slices.Concat(passed, runs(1, vote)), results.Line{
			Started: &results.Batch{Name: "reads/A", First: 1, Count: 2},
		}), 0},
	} {
		dir := t.TempDir()
		require.NoError(t, results.Append(dir, c.lines...))
		r, err := results.Read(dir)
		require.NoError(t, err)
		require.NoError(t, writeGrade(dir, r))
		data, err := os.ReadFile(filepath.Join(dir, gradeFile))
		require.NoError(t, err)
		var g grade
		require.NoError(t, json.Unmarshal(data, &g))
		require.Equal(t, c.score, g.Score, name)
		for _, v := range g.Tests {
			require.Less(t, strings.Count(v.Output, "\n"), 29, name)
		}
	}
}
