package ci

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/coverage"
	"github.com/raftcheck/raftcheck/internal/driver"
	"github.com/raftcheck/raftcheck/internal/goruntime"
	"github.com/raftcheck/raftcheck/internal/gotest"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

// goTest runs the tests of the packages, with a number of seeds or for a given time per scenario.
// It records failures outside of scenarios as problems.
func (o *options) goTest(
	ctx context.Context, temp process.Temp, stderr io.Writer, first, seeds uint64, each time.Duration,
) error {
	dir, err := filepath.Abs(o.dir)
	if err != nil {
		return err
	}
	// Each process that runs scenarios uses one processor. The processes run seeds of the same
	// scenario if there are several, and different packages otherwise.
	processors := runtime.GOMAXPROCS(0)
	procs := driver.Processes(seeds, processors)
	if each > 0 || len(o.packages) == 1 {
		procs = processors
	}
	args := []string{"test", "-json", "-count=1", "-timeout=0", "-cpu=1", fmt.Sprint("-p=", max(1, processors/procs))}
	if o.race {
		args = append(args, "-race")
	}
	if o.goTests != "" {
		args = append(args, "-run="+o.goTests)
	}
	args = append(args, o.packages...)
	if o.cover {
		cover, err := o.prepareCoverage(ctx, temp)
		if err != nil {
			return err
		}
		args = append(args, cover...)
	}
	args = append(args, "-raft.isolate", fmt.Sprint("-raft.procs=", procs), "-raft.artifacts="+dir)
	args = append(args, fmt.Sprint("-raft.seed=", first), fmt.Sprint("-raft.seeds=", seeds))
	if o.scenarios != nil {
		args = append(args, "-raft.run="+o.Run)
	}
	if each > 0 {
		args = append(args, fmt.Sprint("-raft.each=", each))
	}
	toolchain, err := goruntime.Go(temp.Dir)
	if err != nil {
		return err
	}
	if toolchain.Note != "" {
		fmt.Fprintln(stderr, "ci:", toolchain.Note)
	}
	environ := append(os.Environ(), terminal.RelayVar+"="+os.DevNull) // the results show the progress
	if each > 0 {
		environ = append(environ, gotest.GateVar+"=1")
	}
	if o.cover {
		environ = append(environ, coverage.DirVar+"="+countersDir(temp))
	}
	command := temp.Command(ctx, append(environ, toolchain.Env...), toolchain.Go, args...)
	var messages process.Tail
	command.Stderr = &messages
	output, err := command.StdoutPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return fmt.Errorf("go test: %w", err)
	}
	tests := testOutput{texts: map[string]string{}}
	readErr := tests.read(output)
	testErr := command.Wait()
	if ctx.Err() != nil {
		return nil
	}
	r, err := results.Read(dir)
	if err != nil {
		return err
	}
	problems := tests.problems(r)
	if readErr != nil || testErr != nil && len(tests.failed) == 0 {
		text := fmt.Sprintf("%v\n%s", errors.Join(readErr, testErr), messages.LastLines())
		problems = append(problems, results.Problem{Where: "go test", Text: strings.TrimSpace(text)})
	}
	var lines []results.Line
	for _, p := range problems {
		lines = append(lines, results.Line{Problem: &p})
	}
	for _, name := range tests.skipped {
		lines = append(lines, results.Line{Note: name + " was skipped, so any scenarios in it did not run"})
	}
	return results.Append(dir, lines...)
}

// testOutput has the parts of the output of go test -json that explain failures.
type testOutput struct {
	texts    map[string]string // the end of what each test or package printed
	failed   []string          // tests, packages, and builds
	skipped  []string          // tests, without subtests
	recorded []string          // tests that failed for a problem which is in the results
}

// event is a line of go test -json; see go doc test2json.
type event struct{ Action, Package, ImportPath, Test, Output, FailedBuild, Key string }

// name returns the package, and the test if there is one.
func (e event) name() string {
	if e.Package == "" {
		return e.ImportPath
	}
	return strings.TrimSpace(e.Package + " " + e.Test)
}

// maxText is how much output of a test is kept, in bytes.
const maxText = 8 << 10

func (o *testOutput) read(output io.Reader) error {
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, 1<<26)
	for lines.Scan() {
		var e event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return fmt.Errorf("want JSON from go test -json, got %q", lines.Text())
		}
		switch e.Action {
		case "output", "build-output":
			text := o.texts[e.name()] + e.Output
			o.texts[e.name()] = strings.ToValidUTF8(text[max(0, len(text)-maxText):], "")
		case "fail", "build-fail":
			if e.FailedBuild == "" {
				o.failed = append(o.failed, e.name())
			}
		case "attr":
			if e.Key == gotest.ProblemAttr {
				o.recorded = append(o.recorded, e.name())
			}
		case "skip":
			if e.Test != "" && !strings.Contains(e.Test, "/") {
				o.skipped = append(o.skipped, e.name())
			}
		}
	}
	return lines.Err()
}

// problems returns the failures that have no other explanation. A failed run, a recorded problem
// or a failed subtest explains a failure.
func (o *testOutput) problems(r *results.Results) (all []results.Problem) {
	explained := func(name string) bool {
		within := func(other string) bool {
			return strings.HasPrefix(other, name+"/") || strings.HasPrefix(other, name+" ")
		}
		return slices.ContainsFunc(o.failed, within) || slices.Contains(o.recorded, name) ||
			slices.ContainsFunc(r.Runs, func(run results.Run) bool { return run.Failed() && run.Test == name })
	}
	for _, name := range o.failed {
		if !explained(name) {
			all = append(all, results.Problem{Where: name, Text: strings.TrimSpace(o.texts[name])})
		}
	}
	return all
}
