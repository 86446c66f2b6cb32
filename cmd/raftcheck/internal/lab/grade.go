package lab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/suites/snapshot"
)

const (
	// gradeFile has the name and the format that Gradescope expects. See
	// https://gradescope-autograders.readthedocs.io/en/latest/specs/.
	gradeFile = "results.json"
	// penalty is how many of 100 points a violated property costs.
	penalty = 20
)

type grade struct {
	Score  int         `json:"score"`
	Output string      `json:"output"`
	Tests  []violation `json:"tests"`
}

type violation struct {
	Name   string `json:"name"`
	Status string `json:"status"`
	Output string `json:"output"`
}

// writeGrade writes the file into the directory of the results.
// One bug fails many scenarios, so each property counts once.
func writeGrade(dir string, r *results.Results) error {
	var summary strings.Builder
	r.WriteSummary(&summary)
	g := grade{Output: summary.String(), Tests: []violation{}}
	add := func(name, output string) {
		if !slices.ContainsFunc(g.Tests, func(v violation) bool { return v.Name == name }) {
			g.Tests = append(g.Tests, violation{name, "failed", output})
		}
	}
	for _, group := range r.Groups() {
		run := group.Runs[0]
		add(cmp.Or(run.Failure.Bug, string(run.Failure.Property)),
			fmt.Sprintf("%s, seed %d: %s\n%s\nreplay: %s",
				run.Name(), run.Seed, group.Claim, strings.Join(group.Facts, "\n"), run.Replay))
	}
	if slices.ContainsFunc(r.Skipped, func(s results.Skipped) bool {
		return s.Suite == snapshot.Suite.Name && slices.Contains(s.Lacking, "Snapshots")
	}) {
		add("Snapshots", "the Raft has no method Snapshot, or its body is empty")
	}
	ran := *r
	ran.Skipped = nil // a service that does not build takes no points from the Raft
	if ran.Verdict() != results.NotChecked && len(r.Problems)+len(r.Missing) == 0 {
		// A Raft that does nothing violates few properties, so half of the scenarios must pass for full points.
		e := r.Evidence()
		g.Score = max(0, min(100-penalty*len(g.Tests), 200*(e.Ran-e.Scenarios[results.ScenarioFailed])/e.Ran))
	}
	data, err := json.MarshalIndent(g, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, gradeFile), data, 0o666)
}
