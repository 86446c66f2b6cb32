package saved

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/schedule"
	"github.com/raftcheck/raftcheck/internal/worker"
)

const (
	// RegressionsDir is where users keep regressions, relative to their test, lab or YAML file.
	RegressionsDir = "testdata/regressions"
	// RegressionPrefix begins the name of each regression.
	RegressionPrefix = "regression-"
)

// A Regression is a run that once failed, and that every test repeats with variations.
type Regression struct {
	// Name replaces that of the scenario in patterns and in the results.
	Name  string
	Suite string
	// Scenario has the saved seed as its only one.
	Scenario scenario.Scenario
	Options  worker.Options
	// Variations is the number of variations to run if the run itself passes.
	Variations int
	// Failure is nil for a schedule alone.
	Failure *Failure
}

// notInName matches the characters of a file name that patterns or go test would treat specially.
var notInName = regexp.MustCompile(`[^\pL\pN_.-]`)

// Regressions reads [RegressionsDir] below an absolute path. Each entry is the directory of a failure, or a schedule
// NAME.json. It leaves out those for other suites, because the tests of several systems may share the directory.
// parentOf returns the Go test whose subtests are the scenarios of a suite. It is nil for a subcommand.
func Regressions(base string, suites []scenario.Suite, parentOf func(string) string) (all []Regression, err error) {
	dir := filepath.Join(base, RegressionsDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	for _, entry := range entries {
		var r *Regression
		path := filepath.Join(dir, entry.Name())
		name, isSchedule := strings.CutSuffix(entry.Name(), ".json")
		switch {
		case entry.Name() == runfile.ReplayName:
			err = fmt.Errorf("want each failure in a directory of its own, but found %s", path)
		case isSchedule:
			r, err = regressionOfSchedule(path, suites)
		case !entry.Type().IsRegular(): // a directory, or a link to one
			r, err = regressionOfFailure(path, suites, parentOf)
		}
		if err != nil {
			return nil, err
		}
		if r != nil {
			r.Name = RegressionPrefix + notInName.ReplaceAllString(name, "-")
			all = append(all, *r)
		}
	}
	return all, nil
}

// regressionOfFailure returns the regression in a directory, or nil if it belongs to another test.
func regressionOfFailure(dir string, suites []scenario.Suite, parentOf func(string) string) (*Regression, error) {
	f, err := Read(dir)
	if err != nil {
		return nil, err
	}
	if f.Options.Change != "" {
		return nil, fmt.Errorf("%s: want a regression without -change, whose times only fit unchanged code", dir)
	}
	i := slices.IndexFunc(suites, func(s scenario.Suite) bool { return s.Name == f.Suite })
	if i < 0 {
		return nil, nil
	}

	sc, err := suites[i].Find(f.Scenario, f.Options.Schedule)
	isStore := func(sc scenario.Scenario) bool { return sc.Store != nil }
	differsByTest := f.Suite == scenario.OwnSuite || slices.ContainsFunc(suites[i].Scenarios, isStore)
	isFromThisTest := parentOf != nil && path.Dir(f.Task()) == parentOf(f.Suite)
	if err != nil && differsByTest && !isFromThisTest {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w; correct its %s, or delete the regression", dir, err, runfile.ReplayName)
	}
	sc.Seed = cmp.Or(sc.Seed, &f.Seed)
	return &Regression{
		Suite: f.Suite, Scenario: sc, Options: f.Options, Variations: f.Before.variationsToDetect(), Failure: f,
	}, nil
}

// regressionOfSchedule returns the regression for the first suite that can run a schedule, or nil if the schedule is
// for another kind of system.
func regressionOfSchedule(path string, suites []scenario.Suite) (*Regression, error) {
	var firstErr error
	for _, suite := range suites {
		if suite.Pinned == nil {
			continue
		}
		sc, err := suite.Find(schedule.FileScenario, path)
		if err == nil {
			options := worker.Options{Schedule: path}
			return &Regression{Suite: suite.Name, Scenario: sc, Options: options, Variations: MinVariations}, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}

	for _, system := range []schedule.System{schedule.Raft, schedule.Service, schedule.Program} {
		if _, err := schedule.ReadFile(path, system); err == nil {
			return nil, nil
		}
	}
	return nil, firstErr
}
