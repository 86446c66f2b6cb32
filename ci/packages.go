package ci

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/project"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/saved"
)

// flagsPackage is the package that defines the flags -raft.….
const flagsPackage = project.Module + "/internal/gotest"

// A goPackage has a part of the output of go list -json.
type goPackage struct {
	ImportPath, ForTest string
	Match               []string // the patterns that name it
	Deps                []string
	Incomplete          bool
}

// testedPackages returns the packages whose tests import the suites. The others would refuse the flags -raft.…. It is
// an error if a pattern has no such package. If the packages have errors, it returns nil, and go test explains them.
func testedPackages(ctx context.Context, temp process.Temp, patterns []string) (tested, others []string, _ error) {
	args := append([]string{"list", "-e", "-test", "-json=ImportPath,ForTest,Match,Deps,Incomplete"}, patterns...)
	output, err := temp.Command(ctx, nil, "go", args...).Output()
	if err != nil {
		return nil, nil, nil
	}
	var satisfied []string
	matches := map[string][]string{} // by package
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, nil, fmt.Errorf("go list: %w", err)
		}
		switch name, isTest := strings.CutSuffix(p.ImportPath, ".test"); {
		case p.Incomplete:
			return nil, nil, nil
		case !isTest && p.ForTest == "": // go list prints these before the tests
			matches[name] = p.Match
		case isTest && slices.Contains(p.Deps, flagsPackage):
			tested = append(tested, name)
			satisfied = append(satisfied, matches[name]...)
		case isTest:
			others = append(others, name)
		}
	}
	for _, pattern := range patterns {
		if !slices.ContainsFunc(satisfied, func(match string) bool { return isSamePattern(match, pattern) }) {
			return nil, nil, fmt.Errorf("want a test that calls suites.Run, RunService, programtest.Run or "+
				"storage.Test, found none in %s", pattern)
		}
	}
	return tested, others, nil
}

// isSamePattern compares patterns of packages. The go command cleans them.
func isSamePattern(a, b string) bool { return path.Clean(a) == path.Clean(b) }

// idlePackages returns a problem for each package in which no scenario ran to a result.
func idlePackages(packages []string, r *results.Results) (all []results.Problem) {
	for _, name := range packages {
		if slices.ContainsFunc(r.Runs, func(run results.Run) bool {
			return strings.HasPrefix(run.Test, name+" ") && (run.IsEvidence() || run.Failure != nil)
		}) {
			continue
		}
		text := "no scenario was checked in this package. Its test may have skipped them, or ended before them. " +
			"If the package is not meant to have scenarios, leave it out"
		all = append(all, results.Problem{Where: name, Text: text})
	}
	return all
}

// idleRegressions returns a note for each regression that did not run, including those of packages without a test.
func idleRegressions(
	ctx context.Context, temp process.Temp, patterns []string, r *results.Results,
) (notes []results.Line, err error) {
	args := append([]string{"list", "-e", "-find", "-f={{.ImportPath}} {{.Dir}}"}, patterns...)
	output, err := temp.Command(ctx, nil, "go", args...).Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	for line := range strings.Lines(string(output)) {
		name, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		var runs []results.Run
		for _, run := range r.Runs {
			if strings.HasPrefix(run.Test, name+" ") {
				runs = append(runs, run)
			}
		}
		notes = append(notes, saved.IdleRegressions(dir, runs)...)
	}
	return notes, nil
}
