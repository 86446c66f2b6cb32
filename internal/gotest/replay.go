package gotest

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/project"
	"github.com/raftcheck/raftcheck/internal/report/markdown"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// replay repeats a failed run in a new process, and returns the run to report and a sentence
// about the result. If the run does not fail alone, replay repeats it after the runs that
// came before it in its process.
func (s *test) replay(failed run) (run, string) {
	alone := exactly(s.Name())
	second, err := s.startRepeat(failed, alone, failed.Seed)
	switch {
	case interruption() != nil:
		return failed, "not tried: interrupted"
	case err != nil:
		return failed, fmt.Sprintf("not replayed: the second run ended its process (%v)", err)
	case second.isSame(failed):
		return second, fmt.Sprintf("same trace (%d events)", failed.Events)
	}
	if before := cmp.Or(failed.tests, alone); before != alone || failed.First < failed.Seed {
		// If each run has another trace, the earlier runs are not the cause.
		third, err := s.startRepeat(failed, alone, failed.Seed)
		if err == nil && third.Trace == second.Trace {
			third, err = s.startRepeat(failed, before, failed.First)
			if err == nil && third.isSame(failed) {
				return third, "only after the earlier runs of its process. Probably a package variable or a pool keeps data between runs. The replay command includes the earlier runs"
			}
		}
	}
	differs := "not replayed: " + firstDifference(failed, second)
	if !bubble.IsExact() && !isCommand() {
		differs += "\n    to let each seed repeat: " + exactPrefix + "go test " + testedPackage()
	}
	return failed, differs
}

// isSame reports whether a run has the same trace and violates the same property.
func (r run) isSame(failed run) bool {
	return r.Trace == failed.Trace && r.Failure != nil && r.Failure.Property == failed.Failure.Property
}

// startRepeat repeats a failed run in a new process, after all runs of some tests with the seeds
// from first on. See [test.repeat].
func (s *test) startRepeat(failed run, tests string, first uint64) (found run, err error) {
	c := child{pattern: tests, first: first, seeds: failed.Seed - first + 1, processors: runtime.GOMAXPROCS(0), Repeat: s.Name(), Trace: failed.Trace}
	ran := false
	exit, err := s.runChild(asked(), c, func(r run) error {
		if s.isRun(r, failed.Seed) {
			found, ran = r, true
		}
		return nil
	})
	if err == nil && !ran {
		err = cmp.Or(exit.err, errors.New("without a result"))
	}
	return found, err
}

// repeat repeats a run in this process. The trace has the contents of messages. If the run is
// the first one here and has the expected trace, repeat also searches for a smaller scenario
// that fails in the same way.
func (s *test) repeat(seed uint64) run {
	tests := flag.Lookup("test.run").Value.String()
	e := s.execute(s.scenario, seed, true)
	e.Replay = s.replayCommand(tests, *seedFlag, uint64(*seedsFlag))
	r := run{Run: e.Run, Files: e.files()}
	if r.Failure == nil {
		return r
	}
	r.Text = e.describe()
	isFirst := tests == exactly(s.Name()) && *seedsFlag == 1
	if isFirst && r.Trace == task.Trace && e.scenario.Reduce != nil && s.reasonToIgnore(r.Failure) == "" {
		r.Smaller = s.reduce(e)
	}
	return r
}

// shrinkFor is the time for the search for a smaller scenario.
const shrinkFor = 30 * time.Second

// reduce searches for a smaller scenario that violates the same property, and returns its
// run.
func (s *test) reduce(e *execution) *run {
	begin := time.Now()
	isSame := func(a *rules.Result) bool { return a.Failure != nil && a.Failure.Property == e.Failure.Property }
	found := e.scenario.Reduce(scenario.Reduction{
		Failure: *e.Failure,
		Spent:   func() bool { return time.Since(begin) > shrinkFor },
		Fails: func(candidate scenario.Scenario) *rules.Result {
			if s.impl.Supports(candidate.Replicas) {
				if a := s.execute(candidate, *candidate.Seed, false).result; isSame(a) {
					return a
				}
			}
			return nil
		},
	})
	smaller := s.execute(found.Scenario, *found.Scenario.Seed, true)
	if !isSame(smaller.result) {
		return &run{Text: found.Summary + ", but this run does not replay"}
	}
	file := filepath.Join(artifactsDir(e.Run), runfile.SmallerDir, runfile.ScheduleName)
	smaller.Replay = s.replaySmaller(path.Dir(s.Name())+"/"+found.Test, smaller.Seed, found.Flag, file)
	events := strings.Join(smaller.mainEvents(), "\n")
	r := &run{Run: smaller.Run, Files: smaller.files(markdown.Section{Title: "Events", Text: events}, markdown.Section{Title: runfile.ScheduleName, Text: string(found.Content)})}
	r.Files[runfile.ScheduleName] = found.Content
	r.Text = fmt.Sprintf("%s, in %.1f s\n  replay:    %s\n  events:\n    %s", found.Summary, time.Since(begin).Seconds(), smaller.Replay, strings.ReplaceAll(events, "\n", "\n    "))
	return r
}

// firstDifference describes where the traces of two runs differ.
func firstDifference(first, second run) string {
	if first.Trace == second.Trace {
		result := "passed"
		if second.Failure != nil {
			result = "violated " + string(second.Failure.Property)
		}
		return fmt.Sprintf("the second run has the same trace (%d events) but %s, so the cause is not visible in the events", first.Events, result)
	}
	a, b := bytes.Split(first.Files[runfile.TraceName], []byte("\n")), bytes.Split(second.Files[runfile.TraceName], []byte("\n"))
	if len(a) <= first.Events || len(b) <= second.Events {
		return "the traces differ, but they are too long to compare"
	}
	n := 0
	for n < min(len(a), len(b))-1 && bytes.Equal(a[n], b[n]) {
		n++
	}
	event := func(trace [][]byte) string { return cmp.Or(string(bytes.TrimSpace(trace[n])), "ended") }
	return fmt.Sprintf("first difference at event %d\n    first run:   %s\n    second run:  %s", n+1, event(a), event(b))
}

// testsHere are the latest tests that ran scenarios in this process.
var testsHere struct {
	sync.Mutex
	names []string
}

// maxTestsHere is the number of tests to repeat if a failure depends on earlier runs.
const maxTestsHere = 10

// addTestHere adds a test, and returns a pattern for -test.run that matches the latest tests.
func addTestHere(name string) (pattern string) {
	if isCommand() {
		return exactly(name) // replay lines cannot name several scenarios
	}
	testsHere.Lock()
	defer testsHere.Unlock()
	testsHere.names = append(testsHere.names, exactly(name))
	testsHere.names = testsHere.names[max(0, len(testsHere.names)-maxTestsHere):]
	return strings.Join(testsHere.names, "|")
}

// exactly returns the pattern for -test.run that matches only one test.
func exactly(test string) string {
	var pattern []string
	for part := range strings.SplitSeq(test, "/") {
		pattern = append(pattern, "^"+regexp.QuoteMeta(part)+"$")
	}
	return strings.Join(pattern, "/")
}

const (
	// ReplayVar is an environment variable with a command that replay lines have in place of
	// go test. Flags such as -run and -seed are added to it, before " -- " if it has that.
	ReplayVar = "RAFTCHECK_REPLAY"

	exactPrefix = "go run " + project.Command + " exact -- "
)

// isCommand reports whether a subcommand of raftcheck runs the suites, and not go test.
func isCommand() bool { return os.Getenv(ReplayVar) != "" }

// replayCommand returns the command that runs tests with seeds in one process. It works
// anywhere in the module.
func (s *test) replayCommand(tests string, first, seeds uint64) string {
	if isCommand() {
		_, scenario, _ := strings.Cut(s.Name(), "/")
		flags := []string{"-run=" + scenario, fmt.Sprint("-seed=", first)}
		if seeds > 1 {
			flags = append(flags, fmt.Sprint("-seeds=", seeds))
		}
		if len(s.ignored) > 0 {
			flags = append(flags, "-ignore="+s.ignoredNames())
		}
		if *changeFlag != "" {
			flags = append(flags, "-change="+*changeFlag)
		}
		command := replayWith(flags...)
		if seeds > 1 {
			command = "GOMAXPROCS=1 " + command
		}
		return command
	}
	prefix := ""
	if bubble.IsExact() {
		prefix = exactPrefix
	}
	command := fmt.Sprintf("%sgo test %s -run '%s' -count=1 -v -raft.seed=%d", prefix, testedPackage(), tests, first)
	if seeds > 1 {
		command += fmt.Sprintf(" -raft.seeds=%d -raft.procs=1", seeds)
	}
	if len(s.ignored) > 0 {
		command += " " + process.Shell("-raft.ignore="+s.ignoredNames())
	}
	if *changeFlag != "" {
		command += " " + process.Shell("-raft.change="+*changeFlag)
	}
	return command
}

// replaySmaller returns the command that runs a reduced scenario from a file.
func (s *test) replaySmaller(test string, seed uint64, flag, file string) string {
	if isCommand() {
		flags := []string{"-" + strings.TrimPrefix(flag, "-raft.") + "=" + file}
		if s.service != nil {
			flags = append(flags, "-run="+s.suite+"/")
		}
		return replayWith(flags...)
	}
	return s.replayCommand(exactly(test), seed, 1) + " " + process.Shell(flag+"="+file)
}

// replayWith returns the command in [ReplayVar] with flags.
func replayWith(flags ...string) string {
	command, arguments, found := strings.Cut(os.Getenv(ReplayVar), " -- ")
	if command += " " + process.Shell(flags...); found {
		command += " -- " + arguments
	}
	return command
}

// ignoredNames returns the ignored message rules as -raft.ignore has them.
func (s *test) ignoredNames() string {
	var names []string
	for _, p := range s.ignored {
		names = append(names, string(p))
	}
	return strings.Join(names, ",")
}

// testedPackage returns the import path of the package whose tests this process runs.
func testedPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return strings.TrimSuffix(info.Path, ".test")
	}
	return "."
}
