package gotest

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/terminal"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The flags of every test binary that runs scenarios. Suite chaos adds -raft.schedule.
var (
	seedFlag      = flag.Uint64("raft.seed", 1, "seed of the first run of each scenario")
	seedsFlag     = flag.Int("raft.seeds", 1, "number of seeds to run each scenario with")
	forFlag       = flag.Duration("raft.for", 0, "run each scenario with as many seeds as fit into this time")
	artifactsFlag = flag.String("raft.artifacts", "", "directory for runs.jsonl and the reports of failing runs (default: reports go to a new temporary directory)")
	isolateFlag   = flag.Bool("raft.isolate", false, "run each scenario in a process of its own, so that a panic or an exit fails that scenario only")
	ignoreFlag    = flag.String("raft.ignore", "", "message rules to ignore, separated by commas, such as \"One Vote\"")
	procsFlag     = flag.Int("raft.procs", 0, "number of processes that share the seeds of a scenario; 1 runs all in this process (default: one per processor, from four seeds on)")
)

// ResultsOnly turns off what only helps people who debug their Raft: the second run of a
// failure, the search for a smaller schedule, and the early stop if the first runs all hang
// or panic alike. Set it before the first call of [Run].
var ResultsOnly bool

const (
	// timeout is the default of [raftiface.Options.WallTimeout].
	timeout = 8 * time.Second
	// memory is how many MiB a process may use before a run fails.
	memory = 2048
)

// Run tests an implementation with a suite. Each scenario is a subtest, which runs the seeds
// that the flags select.
func Run(t *testing.T, impl raftiface.Implementation, suite scenario.Suite) {
	t.Helper()
	if err := impl.Validate(); err != nil {
		t.Fatal(err)
	}
	defer Summarize()()
	runSuite(t, impl, nil, suite)
}

// RunService tests a service with a suite for whole services, like [Run].
func RunService(t *testing.T, service raftiface.Service, suite scenario.Suite) {
	t.Helper()
	if err := service.Validate(); err != nil {
		t.Fatal(err)
	}
	defer Summarize()()
	runSuite(t, service.Implementation(), &service, suite)
}

func runSuite(t *testing.T, impl raftiface.Implementation, service *raftiface.Service, suite scenario.Suite) {
	t.Helper()
	atOnce := *isolateFlag && isCommand() && !isChild() // this process only waits for those of the scenarios
	if atOnce {
		t.Parallel()
	}
	collectLess()
	chooseArtifacts.Do(func() {
		if *artifactsFlag == "" && flag.Lookup("test.artifacts").Value.String() == "true" {
			*artifactsFlag = t.ArtifactDir()
		}
	})
	// A process that ends between two scenarios leaves this batch unfinished.
	batch := &results.Batch{Name: testedPackage() + " " + t.Name(), First: *seedFlag}
	record(t, results.Line{Started: batch})
	if err := suite.Validate(); err != nil {
		t.Fatal(err)
	}
	if *seedsFlag < 1 || *seedFlag > math.MaxUint64-uint64(*seedsFlag) {
		t.Fatalf("-raft.seeds: want at least 1, and seeds below 2^64; got %d from %d on", *seedsFlag, *seedFlag)
	}
	for _, k := range impl.Known {
		if rules.Property(k.Property).Claim() == "" {
			t.Fatalf("runner: known issues: %s names the unknown property %q", k.Scenario, k.Property)
		}
	}
	scenarios := suite.Scenarios
	if suite.Pinned != nil {
		pinned, err := suite.Pinned()
		if err != nil {
			t.Fatal(err)
		}
		scenarios = slices.Concat(pinned, scenarios)
	}
	slots := make(chan struct{}, 1)
	if atOnce {
		slots = sharedSlots()
	}
	var running sync.WaitGroup
	for i, sc := range scenarios {
		slots <- struct{}{}
		reason := summaryOf(impl).reasonToStop()
		if err := interruption(); err != nil {
			reason = fmt.Sprintf("interrupted (%v)", err)
		}
		if reason != "" {
			<-slots
			reportProblem(t, suite.Name, fmt.Sprintf("%s: %d scenarios of suite %s did not run", reason, len(scenarios)-i, suite.Name))
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(sc.Name, func(t *testing.T) {
				s := &test{T: t, impl: impl, service: service, suite: suite.Name, scenario: sc, began: time.Now()}
				s.run()
			})
		})
	}
	running.Wait()
	record(t, results.Line{Finished: batch})
}

// chooseArtifacts chooses the directory for go test -artifacts. All suites share it, so that one page has all results.
var chooseArtifacts sync.Once

// sharedSlots has an element for each scenario that is running, of any suite. So all processors work until the end, also if
// only one suite is left.
var sharedSlots = sync.OnceValue(func() chan struct{} {
	return make(chan struct{}, flag.Lookup("test.parallel").Value.(flag.Getter).Get().(int))
})

// collectLess makes the garbage collector run when the heap is five times what was
// reachable, unless GOGC is set. A run needs little memory, and frees it only at its end.
var collectLess = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
})

// reportProblem fails the test for a reason that is not the result of a run, and records it.
func reportProblem(t *testing.T, where, text string) {
	t.Helper()
	t.Error(text)
	record(t, results.Line{Problem: &results.Problem{Where: where, Text: text}})
}

// record adds a line to runs.jsonl if there is a directory for results.
func record(t *testing.T, line results.Line) {
	remember(line)
	if *artifactsFlag == "" || isChild() {
		return
	}
	if err := results.Append(*artifactsFlag, line); err != nil {
		t.Errorf("runner: -raft.artifacts: %v", err)
	}
}

// A test runs one scenario.
type test struct {
	*testing.T
	impl     raftiface.Implementation
	service  *raftiface.Service // of a suite for whole services; otherwise nil
	suite    string
	scenario scenario.Scenario
	ignored  []rules.Property // message rules that do not fail a run
	changes  []cluster.Change
	began    time.Time
	crashes  atomic.Int64 // number of seeds that ended their process
}

// fullName returns the name of the scenario with its suite.
func (s *test) fullName() string { return s.suite + "/" + s.scenario.Name }

// run runs the scenario with all seeds and reports the results.
func (s *test) run() {
	if reason, lacking := s.reasonToSkip(); reason != "" {
		record(s.T, results.Line{Skipped: &results.Skipped{
			Implementation: nameOf(s.impl), Suite: s.suite, Scenario: s.scenario.Name, Reason: reason, Lacking: lacking,
		}})
		s.Skip(reason)
	}
	summary := summaryOf(s.impl)
	var err error
	if s.ignored, err = ignoredRules(summary); err != nil {
		s.Fatal(err)
	}
	first, seeds := s.seeds()
	if s.changes, err = parseChanges(seeds); err != nil {
		s.Fatal("-raft.change: ", err)
	}
	if isChild() {
		s.answer(first, seeds)
		return
	}
	if socket := os.Getenv(ServeVar); socket != "" {
		s.serve(socket, first)
		return
	}
	batch := &results.Batch{Name: testedPackage() + " " + s.Name(), Scenario: s.fullName(), First: first, Count: seeds}
	record(s.T, results.Line{Started: batch})
	var done atomic.Int64
	if seeds != 1 && !*isolateFlag && !isCommand() { // subcommands show the progress themselves
		describe := func() string { return fmt.Sprintf("%s, %d seeds done", s.fullName(), done.Load()) }
		defer terminal.ShowProgress(io.Discard, describe)()
	}
	ran, failed, stopped := uint64(0), 0, false
	full := quota{}
	unseen := slices.DeleteFunc(slices.Clone(s.impl.Known), func(k raftiface.KnownIssue) bool { return k.Scenario != s.fullName() || k.Rare || isWhatIf() })
	for r := range s.runs(first, seeds) {
		ran++
		r.Known = s.reasonToIgnore(r.Failure)
		s.Log(r.Run)
		if r.Failure == nil && r.Files != nil {
			s.keep(&r)
		}
		if r.Failure != nil {
			failed++
			unseen = slices.DeleteFunc(unseen, func(k raftiface.KnownIssue) bool { return s.isKnown(k, r.Failure) })
			s.report(&r, full.take(r.Known))
		}
		record(s.T, results.Line{Run: &r.Run})
		summary.add(r.Run)
		done.Add(1)
		if isCommand() {
			announce(r.Run)
		}
		if stopped = r.Failed() && failFast() || summary.reasonToStop() != ""; stopped {
			break
		}
	}
	switch err := interruption(); {
	case stopped:
	case err != nil && (seeds == 0 || ran < seeds):
		s.Fatalf("interrupted (%v) after %d seeds", err, ran)
	case ran < seeds:
		s.Fatalf("only %d of %d seeds ran", ran, seeds)
	}
	for _, k := range unseen {
		reportProblem(s.T, s.fullName(), fmt.Sprintf("%s did not fail as the known issue says (%s: %s). If only some seeds fail, set Rare; otherwise delete the known issue.", s.fullName(), k.Property, k.Reason))
	}
	if ran > 1 {
		s.Logf("%d of %d seeds failed", failed, ran)
	}
	record(s.T, results.Line{Finished: batch})
}

// seeds returns the first seed and the number of seeds. The number is 0 if the time of
// -raft.for decides.
func (s *test) seeds() (first, n uint64) {
	switch {
	case s.scenario.Seed != nil:
		return *s.scenario.Seed, 1
	case *forFlag > 0 && !isChild():
		return *seedFlag, 0
	case s.scenario.Seeds > 0 && !seedsChosen():
		return *seedFlag, uint64(s.scenario.Seeds)
	}
	return *seedFlag, uint64(*seedsFlag)
}

// seedsChosen reports whether a flag selects seeds.
func seedsChosen() (chosen bool) {
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "raft.seed" || f.Name == "raft.seeds" })
	return chosen
}

// failFast reports whether go test stops at the first failure. Package testing only stops
// between tests; a scenario also stops between its seeds.
func failFast() bool {
	f := flag.Lookup("test.failfast")
	return f != nil && f.Value.String() == "true"
}

// spent reports whether the time of -raft.for is over.
func (s *test) spent() bool { return *forFlag > 0 && time.Since(s.began) > *forFlag }

// runs runs seeds and yields their runs in order.
func (s *test) runs(first, seeds uint64) iter.Seq[run] {
	if seeds == 0 {
		seeds = math.MaxUint64 - first
	}
	if n := childrenFor(seeds); n > 0 {
		return s.inChildren(first, first+seeds, n)
	}
	return s.here(first, first+seeds)
}

// here runs the seeds from first on that are before end in this process.
func (s *test) here(first, end uint64) iter.Seq[run] {
	return func(yield func(run) bool) {
		tests := addTestHere(s.Name())
		full := quota{}
		for seed := first; ; seed++ {
			var r run
			if seed+1 == end && task.Repeat == s.Name() {
				r = s.repeat(seed)
			} else {
				r = s.runSeed(seed, full)
			}
			r.tests, r.First, r.Last = tests, first, seed+1 == end || s.spent()
			if !yield(r) || r.Last || interruption() != nil {
				return
			}
		}
	}
}

// runSeed runs one seed, and describes a failure if the quota allows it.
func (s *test) runSeed(seed uint64, full quota) run {
	e := s.execute(s.scenario, seed, isWhatIf())
	r := run{Run: e.Run}
	r.Known = s.reasonToIgnore(r.Failure)
	if r.Failure != nil && full.take(r.Known) {
		r.Text, r.Files, r.Repeatable = e.describe(), e.files(), !e.result.Abandoned && !isWhatIf()
	} else if r.Failure == nil && (s.keepsPassed() || isWhatIf()) {
		r.Files = e.files()
	}
	return r
}

// An execution is a run with the data that its report needs.
type execution struct {
	results.Run
	impl     raftiface.Implementation
	scenario scenario.Scenario // as it was with this seed
	result   *rules.Result
}

// RunSeed runs a scenario once. Unlike [Run], it ignores the flags, and it neither reports
// a failure nor fails the test.
func RunSeed(t *testing.T, impl raftiface.Implementation, suite string, sc scenario.Scenario, seed uint64) (results.Run, *rules.Result) {
	s := &test{T: t, impl: impl, suite: suite, scenario: sc, began: time.Now()}
	e := s.execute(sc, seed, false)
	return e.Run, e.result
}

// execute runs a scenario once. With contents, the trace has the contents of messages.
func (s *test) execute(sc scenario.Scenario, seed uint64, contents bool) *execution {
	begin := time.Now()
	name := sc.Name
	if sc.Vary != nil {
		sc = sc.Vary(seed, s.impl)
	}
	a := s.play(sc, seed, contents)
	r := s.newResult(seed, a.Replicas, a.Failure)
	r.Scenario, r.Virtual, r.Wall = name, a.Virtual, time.Since(begin)
	r.Messages, r.Bytes, r.Commits, r.Operations = a.Messages, a.Bytes, a.Commits, a.Check.Operations
	r.Leaked, r.Hints, r.Unread = a.Leaked, a.Hints, a.Rules.Unread
	r.NotReached, r.Faults = a.NotReached, a.FaultsInEffect
	r.Histories, r.ByPorcupine = a.Check.Histories, a.Check.ByPorcupine
	r.MessagesSeen, r.MessagesRead, r.RulesOff, r.Ignored = a.Rules.Sent, a.Rules.Read, a.Rules.Off(), s.ignored
	if a.Trace != nil {
		r.Events, r.Trace = a.Trace.Len(), fmt.Sprintf("%016x", a.Trace.Hash())
	}
	return &execution{Run: r, impl: s.impl, scenario: sc, result: a}
}

// play runs a scenario on a new cluster.
func (s *test) play(sc scenario.Scenario, seed uint64, contents bool) *rules.Result {
	limits := bubble.Limits{Timeout: cmp.Or(s.impl.WallTimeout, timeout), Memory: memory}
	config := cluster.Config{
		Implementation: s.impl, Replicas: sc.Replicas, Members: sc.Members, Seed: seed, SnapshotEvery: sc.SnapshotEvery,
		Contents: contents, Limits: limits, Ignored: s.ignored, MaxRaftState: sc.MaxRaftState, Groups: sc.Groups, Watch: watch(), Changes: s.changes,
		Volatile: sc.Volatile || sc.ElectionsOnly,
	}
	if s.service != nil {
		return cluster.RunService(s.T, *s.service, config, sc.Service)
	}
	return cluster.Run(s.T, config, sc.Run)
}

// nameOf returns the implementation's name with its version.
func nameOf(impl raftiface.Implementation) string {
	return strings.TrimSpace(impl.Name + " " + impl.Version)
}
