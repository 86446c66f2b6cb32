package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Plan says how each scenario runs.
type Plan struct {
	// First is the first seed, and Seeds their number. 0 seeds means the default of the scenario.
	First, Seeds uint64
	// IsSeedGiven means that the user has chosen First.
	IsSeedGiven bool
	// Each, if not 0, replaces the default seeds by those after them. It is the time for a scenario with one default
	// seed, and the others get more. See [Each].
	Each time.Duration
	// Options must be valid.
	worker.Options
	// Socket, if not "", is where the page asks for changed runs. See [ServeVar].
	Socket string

	// Processes is the number of workers that share the seeds of a scenario. 0 means as many as pay off.
	Processes int
	// FailFast ends a scenario at its first failure.
	FailFast bool
	// Alone means that the user waits for only one scenario. The searches that explain its failures then take longer.
	Alone bool
	// ResultsOnly turns off what only helps people who debug their Raft: the second run of a failure, the search for a
	// smaller scenario, and all conclusions from earlier failures.
	ResultsOnly bool
	// WithoutRules repeats each run that breaks a message rule without these rules. See [results.Run.WithoutRules].
	WithoutRules bool
	// KeepPassed also writes the files of a run that passes, if its scenario has only one seed.
	KeepPassed bool
	// Dir returns the absolute path of the directory for the files of runs. It is only called if there are files.
	Dir func() string
	// Remedy, if not "", says what users can do if a run does not repeat.
	Remedy string
	// Suites has all suites for the implementation, including those that do not run. Known issues name their scenarios.
	Suites []scenario.Suite
	// Declare formats a known issue in the way that the user declares one. It is nil if the user cannot.
	Declare func(raftiface.KnownIssue) string
}

// isWhatIf reports whether the user changes runs. Then each run has all details and files, and runs only once.
func (p *Plan) isWhatIf() bool { return p.Change != "" || p.Socket != "" }

// A Task is a scenario with the means to run it and to report it.
type Task struct {
	Suite    string
	Scenario scenario.Scenario
	// ID names the task for [Workers.Command] and [Reporter.Command].
	ID string
	// Test names it in the results. See [results.Run].
	Test     string
	Workers  Workers
	Reporter Reporter
}

// Workers say where the code of the implementation runs.
type Workers struct {
	// Here runs a job in this process. If it is nil, all jobs get a process of their own.
	Here func(context.Context, worker.Job) iter.Seq[worker.Answer]
	// Command returns the command for a worker process that runs tasks, in their order.
	Command func(ctx context.Context, ids []string) (*exec.Cmd, error)
	// Scratch, if not "", is a directory. Each process runs in a new directory below it, and sees no files of others.
	Scratch string
	// Output, if not nil, gets what the processes print while they run a seed for the first time.
	Output io.Writer
	// Observe, if not nil, gets the progress of the runs in these processes. It may be called on any goroutine.
	Observe func(results.Activity)
}

// A Reporter is the user's side of a task.
type Reporter interface {
	// Report gets each line of the results, on the goroutine that called [Driver.Run]. For a run, text describes its
	// failure, and says where its files are.
	Report(line results.Line, text string)
	// Command returns a shell command for the user. It may be called on any goroutine.
	Command(Replay) string
}

// A Replay asks for a command that runs tasks with seeds, one after the other in one process.
type Replay struct {
	IDs          []string
	First, Seeds uint64
	worker.Options
}

// A Driver tests one implementation. Tasks without [Workers.Here] may run at the same time.
type Driver struct {
	plan    Plan
	impl    raftiface.Implementation
	policy  *policy
	base    *Driver  // of the Raft on which the implementation runs, or nil
	ranHere []string // the IDs of the latest tasks that ran in this process
}

// New returns a driver. The implementation is only a description, so it needs no Make.
func New(plan Plan, impl raftiface.Implementation) (*Driver, error) {
	if err := checkKnown(impl.Known, plan.Suites); err != nil {
		return nil, err
	}
	return &Driver{plan: plan, impl: impl, policy: newPolicy(plan.Seeds > 0)}, nil
}

// Above returns a driver for a service that runs on the Raft of d.
func (d *Driver) Above(service raftiface.Implementation) (*Driver, error) {
	above, err := New(d.plan, service)
	if err == nil {
		above.base = d
	}
	return above, err
}

// reasonToOmit returns why further runs would only repeat known causes, or nil.
func (d *Driver) reasonToOmit(t Task) error {
	if d.base != nil && t.Scenario.Replicas > 1 && d.base.policy.isBadBase() { // A single server has no Raft.
		return errBase
	}
	return context.Cause(d.policy.stopped)
}

// Skipped returns why the implementation cannot run a task, or nil if it can.
func (d *Driver) Skipped(t Task) *results.Skipped { return Skipped(d.impl, t.Suite, t.Scenario) }

// ErrSeeds is the error of [Driver.Run] for changes to more than one run.
var ErrSeeds = errors.New("changes name events of one run")

// Run runs a scenario with all its seeds, and reports the results. It returns an error if seeds are missing, for
// example because ctx has ended.
func (d *Driver) Run(ctx context.Context, t Task) error {
	s := &task{
		Case:   worker.Case{Implementation: d.impl, Suite: t.Suite, Scenario: t.Scenario},
		Driver: d, id: t.ID, test: t.Test, workers: t.Workers, reporter: t.Reporter,
		options: d.plan.Ignoring(d.policy.brokenRules()...), began: time.Now(),
	}
	if skipped := d.Skipped(t); skipped != nil {
		s.reporter.Report(results.Line{Skipped: skipped}, "")
		return nil
	}
	first, seeds := d.plan.seeds(t.Scenario)
	switch {
	case d.plan.isWhatIf() && seeds != 1:
		return ErrSeeds
	case d.plan.Schedule != "" && (d.plan.Seeds > seeds || d.plan.IsSeedGiven && d.plan.First != first):
		return fmt.Errorf("the schedule %s runs once, with its own seed %d, but the flags ask for %d from seed %d on",
			d.plan.Schedule, first, max(1, d.plan.Seeds), d.plan.First)
	case d.plan.Socket != "":
		return s.serve(ctx, first)
	}
	if reason := d.reasonToOmit(t); reason != nil {
		if seeds > 0 { // otherwise its default seeds have run
			s.omit(seeds, true, reason)
		}
		return nil
	}
	if d.plan.Each > 0 {
		// A run can take longer than the share of its scenario. The next scenarios pay for that.
		if s.within = d.policy.save(d.plan.Each * share(t.Scenario.Seeds)); s.within <= 0 || t.Scenario.Seed != nil {
			return nil
		}
		defer func() { d.policy.save(-time.Since(s.began)) }()
	}
	return s.run(ctx, first, seeds)
}

// A task is a [Task] while it runs.
type task struct {
	worker.Case
	*Driver
	id, test string
	workers  Workers
	reporter Reporter

	options worker.Options // those of the plan, with the rules that earlier scenarios broke
	began   time.Time
	within  time.Duration // the time for all seeds, 0 if their number is given
	exits   atomic.Int64  // the number of seeds that ended their process
}

// A run is the answer of a worker, with the runs that came before it in its process.
type run struct {
	worker.Answer
	ids   []string // of the tasks, this one last
	first uint64   // the first seed
}

// run runs the seeds and reports their runs.
func (s *task) run(ctx context.Context, first, seeds uint64) error {
	batch := &results.Batch{Name: s.test, Scenario: s.Name(), First: first, Count: seeds}
	s.reporter.Report(results.Line{Started: batch}, "")
	running, stop := context.WithCancel(ctx) // Another scenario may end the test.
	defer stop()
	defer context.AfterFunc(s.policy.stopped, stop)()
	ran, hasFailedFast, quota, unseen := uint64(0), false, worker.Quota{}, s.expectedIssues(first, seeds)
	repeats := 0 // the runs in a row that failed for known causes
	for r, err := range s.runs(running, first, seeds) {
		if err != nil {
			s.reportProblem(err.Error())
			break
		}
		ran++
		if r.Failure != nil {
			isSeen := func(k raftiface.KnownIssue) bool { return r.Failure.IsKnown(k, s.Name(), r.Seed) }
			unseen = slices.DeleteFunc(unseen, isSeen)
		}
		r.Test, r.Known = s.test, s.ReasonToIgnore(r.Failure, r.Seed)
		isNew := !s.plan.ResultsOnly && s.policy.add(r.Run)
		if repeats++; isNew || !r.Failed() || s.plan.ResultsOnly || s.policy.runsAll {
			repeats = 0
		}
		s.report(ctx, r, quota, isNew)
		hasFailedFast = r.Failed() && s.plan.FailFast
		if hasFailedFast || repeats == sameFailures || s.policy.stopped.Err() != nil {
			break
		}
	}
	reason := context.Cause(s.policy.stopped)
	if reason == nil && repeats == sameFailures {
		reason = errRepeats
	}
	switch {
	case hasFailedFast:
	case reason != nil && ran < seeds:
		s.omit(seeds-ran, ran == 0, reason)
		unseen = nil
	case ctx.Err() != nil && (seeds == 0 || ran < seeds):
		return fmt.Errorf("interrupted (%v) after %d seeds", context.Cause(ctx), ran)
	case ran < seeds:
		return fmt.Errorf("only %d of %d seeds ran", ran, seeds)
	}
	for _, k := range unseen {
		s.noteUnseen(k)
	}
	s.reporter.Report(results.Line{Finished: batch}, "")
	return nil
}

// omit reports that seeds do not run.
func (s *task) omit(seeds uint64, whole bool, reason error) {
	omitted := &results.Omitted{Scenario: s.Name(), Seeds: seeds, Whole: whole, Reason: reason.Error()}
	s.reporter.Report(results.Line{Omitted: omitted}, "")
}

// Skipped returns why an implementation cannot run a scenario, or nil if it can.
func Skipped(impl raftiface.Implementation, suite string, sc scenario.Scenario) *results.Skipped {
	s := worker.Case{Implementation: impl, Suite: suite, Scenario: sc}
	skipped := &results.Skipped{Implementation: s.Tested(), Suite: s.Suite, Scenario: sc.Name}
	switch lacking := impl.Features.Missing(sc.Needs); {
	case len(lacking) > 0:
		skipped.MissingFeatures = lacking
		skipped.Reason = fmt.Sprintf("%s needs the feature %s, which %s does not declare",
			s.Name(), strings.Join(lacking, ", "), impl.Name)
	case sc.Lacks != "":
		skipped.MissingFeatures = []string{sc.Lacks}
		skipped.Reason = fmt.Sprintf("%s needs %s, which %s does not declare", s.Name(), sc.Lacks, impl.Name)
	case impl.ElectionsOnly && !sc.ElectionsOnly:
		skipped.Reason = fmt.Sprintf("%s needs a log, but %s only elects leaders", s.Name(), impl.Name)
	case sc.Vary == nil && !impl.Supports(sc.Size()):
		skipped.MissingFeatures = []string{fmt.Sprint("clusters of ", sc.Size())}
		skipped.Reason = fmt.Sprintf("%s needs %d replicas, but %s supports only clusters of %v",
			s.Name(), sc.Size(), impl.Name, impl.Sizes)
	default:
		return nil
	}
	return skipped
}

// seeds returns the first seed and the number of seeds of a scenario. The number is 0 if the time decides.
func (p *Plan) seeds(sc scenario.Scenario) (first, n uint64) {
	switch n = cmp.Or(p.Seeds, uint64(max(1, sc.Seeds))); {
	case sc.Seed != nil:
		return *sc.Seed, 1
	case p.Each > 0:
		return p.First + n, 0
	}
	return p.First, n
}

// isSpent reports whether the time for the scenario is over.
func (s *task) isSpent() bool { return s.within > 0 && time.Since(s.began) > s.within }

// job returns the job that runs seeds for the first time.
func (s *task) job(first, seeds uint64) worker.Job {
	job := worker.Job{Scenario: s.Name(), First: first, Seeds: seeds, Options: s.options}
	if s.within > 0 {
		job.Within = max(1, s.within-time.Since(s.began))
	}
	_, all := s.plan.seeds(s.Scenario)
	job.Contents, job.Passed = s.plan.isWhatIf(), s.plan.isWhatIf() || s.plan.KeepPassed && all == 1
	return job
}

// runs runs seeds and yields their runs in order. An error is the last value.
func (s *task) runs(ctx context.Context, first, seeds uint64) iter.Seq2[run, error] {
	if seeds == 0 {
		seeds = math.MaxUint64 - first
	}
	if n := s.plan.processesFor(seeds); n > 1 || s.workers.Here == nil {
		return s.inProcesses(ctx, first, first+seeds, n)
	}
	return func(yield func(run, error) bool) {
		s.ranHere = append(slices.Clone(s.ranHere[max(0, len(s.ranHere)+1-maxEarlier):]), s.id)
		for a := range s.workers.Here(ctx, s.job(first, seeds)) {
			if !yield(run{a, s.ranHere, first}, nil) {
				return
			}
		}
	}
}

// maxEarlier is the number of tasks to repeat if a failure depends on earlier runs.
const maxEarlier = 10
