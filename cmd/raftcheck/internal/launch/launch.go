package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/gotest"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/terminal"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

// TestName is the name of the test that calls [suites.Run] in the test binary.
const TestName = "TestRaft"

// RunSuites runs the suites like a test binary, and exits, if [Flags.Execute] started this process with the variable of a
// [Job]. Otherwise it returns. It must be called before flags are parsed. find returns the implementation that a subject
// describes, and the services that are tested with it.
func RunSuites[Subject any](variable string, find func(Subject) (raftiface.Implementation, []raftiface.Service, error)) {
	text := os.Getenv(variable)
	if text == "" {
		return
	}
	testing.Main(regexp.MatchString, []testing.InternalTest{{Name: TestName, F: func(t *testing.T) {
		var s Subject
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		impl, services, err := find(s)
		if err != nil {
			t.Fatal(err)
		}
		suites.Run(t, impl)
		for _, s := range services {
			suites.RunService(t, s)
		}
	}}}, nil, nil)
}

// A Job runs the suites on one implementation.
type Job struct {
	// Tested names the implementation in the first line of output.
	Tested string
	// Variable has the Subject as JSON in the environment of the process that runs the suites. See [RunSuites].
	Variable string
	Subject  any
	// Environ is the environment of that process, nil for that of this one. Env is added to it.
	Environ, Env []string
	// Replay is the command that replay lines name. Flags are added to it.
	Replay string
	// Verbose runs the scenarios in that process, one after the other, and prints what they print.
	Verbose bool
	// Skipped has the scenarios that [Flags.Drop] removed, if users should know about them.
	Skipped []results.Skipped
	// Notes returns what users should know when they read the results.
	Notes func(*results.Results) []string
}

// Execute runs the scenarios and prints failures when they happen, then a summary. When
// ctx ends, it sums up the results so far.
func (f *Flags) Execute(ctx context.Context, job Job, stdout io.Writer) (exit int, err error) {
	temp, err := process.NewTemp("raftcheck-run-")
	if err != nil {
		return cli.NotChecked, err
	}
	defer temp.Remove()
	if f.Out == "" {
		if err := f.openDir(); err != nil {
			return cli.NotChecked, err
		}
	}
	batch := &results.Batch{Name: job.Tested, First: f.Seed, Count: uint64(f.Seeds)}
	if err := results.Append(f.Out, results.Line{Started: batch}); err != nil {
		return cli.NotChecked, err
	}
	total := 0
	for _, s := range f.chosen {
		total += len(s.scenarios)
	}
	fmt.Fprintf(stdout, "Testing %s with %s. Results: %s\n",
		terminal.Printable(job.Tested), count(total, "scenario"), f.Out)
	stopProgress, err := results.ShowProgress(f.Out, os.Stderr)
	if err != nil {
		return cli.NotChecked, err
	}
	output, ended := f.run(ctx, job, temp, stdout)
	stopProgress()
	if job.Verbose {
		fmt.Fprint(stdout, terminal.Printable(output.String()))
	}
	r, err := results.Read(f.Out)
	if err != nil {
		return cli.NotChecked, err
	}
	var problem results.Problem
	switch done := len(r.Rows()) + len(r.Skipped); {
	case ctx.Err() != nil:
		problem = results.Problem{Where: fmt.Sprintf("interrupted (%v)", context.Cause(ctx)), Text: fmt.Sprintf("%d of %s did not run", total-done, count(total, "scenario"))}
	case !endedByItself(ended) || done < total && r.Problems == nil:
		problem = results.Problem{Where: "the test process ended early", Text: fmt.Sprintf("%v, with results for %d of %s. Its last output:\n%s", cmp.Or(ended, errors.New("exit status 0")), done, count(total, "scenario"), output.LastLines())}
	}
	lines := []results.Line{{Finished: batch}}
	if problem.Where != "" {
		lines = append(lines, results.Line{Problem: &problem})
	} else {
		lines = append(lines, f.unmet(r)...)
	}
	for _, skipped := range job.Skipped {
		lines = append(lines, results.Line{Skipped: &skipped})
	}
	for _, note := range job.Notes(r) {
		lines = append(lines, results.Line{Note: note})
	}
	if err := results.Append(f.Out, lines...); err != nil {
		return cli.NotChecked, err
	}
	if r, err = results.Read(f.Out); err != nil {
		return cli.NotChecked, err
	}
	return cli.Exit(r.Verdict()), summarize(f.Out, r, stdout)
}

// run runs the suites in a process and prints its standard error. That process starts one for each scenario, as many at a time
// as there are processors.
func (f *Flags) run(ctx context.Context, job Job, temp process.Temp, stdout io.Writer) (output *process.Tail, ended error) {
	processors := runtime.GOMAXPROCS(0)
	procs := gotest.Processes(uint64(f.Seeds), processors) // for the seeds of one scenario
	var tests []string
	for _, s := range f.chosen {
		tests = append(tests, fmt.Sprintf("^%s$/^%s$/^(%s)$", TestName, s.name, strings.Join(s.scenarios, "|")))
	}
	output = &process.Tail{Size: 16 << 20}
	self, err := os.Executable()
	subject, invalid := json.Marshal(job.Subject)
	if err := errors.Join(err, invalid); err != nil {
		return output, err
	}
	command := temp.Command(ctx, job.Environ, self, "-test.timeout=0", "-test.run="+strings.Join(tests, "|"), fmt.Sprint("-test.parallel=", processors/procs),
		"-raft.artifacts="+f.Out, fmt.Sprint("-raft.procs=", procs), fmt.Sprint("-raft.seed=", f.Seed), fmt.Sprint("-raft.seeds=", f.Seeds),
		"-raft.schedule="+f.Schedule, "-raft.ignore="+f.Ignore, "-raft.change="+f.Change, fmt.Sprint("-raft.isolate=", !job.Verbose))
	command.Env = append(append(command.Env, gotest.ReplayVar+"="+job.Replay, job.Variable+"="+string(subject), gotest.ServeVar+"="+os.Getenv(gotest.ServeVar),
		"GOMAXPROCS="+cmp.Or(os.Getenv("GOMAXPROCS"), "1")), job.Env...) // the other processors run other scenarios
	command.Stdout, command.Stderr = output, io.MultiWriter(output, printer{stdout})
	return output, command.Run()
}

// endedByItself reports whether a test binary ended because all tests passed, or because
// one failed.
func endedByItself(ended error) bool {
	var exit *exec.ExitError
	return ended == nil || errors.As(ended, &exit) && exit.ExitCode() == 1
}
