package worker

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	// wallTimeout is the default of [raftiface.Options.WallTimeout].
	wallTimeout = 8 * time.Second
	// memory is how many MiB a process may use before a run fails.
	memory = 2048
	// shrinkFor is the usual time for the search for a smaller scenario.
	shrinkFor = 30 * time.Second
)

// A Case is a scenario for an implementation. Its methods use the implementation only as a description.
type Case struct {
	Implementation raftiface.Implementation
	Suite          string
	Scenario       scenario.Scenario
}

// Name returns the name of the scenario with its suite.
func (c Case) Name() string { return c.Suite + "/" + c.Scenario.Name }

// Tested returns the name of the implementation with its version.
func (c Case) Tested() string {
	return strings.TrimSpace(c.Implementation.Name + " " + c.Implementation.Version)
}

// WallTimeout returns the real time for which a run may be without progress.
func (c Case) WallTimeout() time.Duration { return cmp.Or(c.Implementation.WallTimeout, wallTimeout) }

// Result returns the result of a run without its figures.
func (c Case) Result(seed uint64, replicas int, f *rules.Failure) results.Run {
	return results.Run{
		Implementation: c.Tested(), Suite: c.Suite, Scenario: c.Scenario.Name, Seed: seed, Replicas: replicas,
		DefaultSeeds: c.Scenario.Seeds, Failure: f, Signature: results.SignatureOf(f, c.Scenario.Name),
	}
}

// ReasonToIgnore returns why the failure of a seed does not count, "" if it does.
func (c Case) ReasonToIgnore(f *rules.Failure, seed uint64) string {
	if f == nil {
		return ""
	}
	if k, ok := f.Excuse(c.Implementation.Known, c.Name(), seed); ok {
		return strings.TrimSpace("known issue: " + k.Reason + " " + k.URL)
	}
	if !c.Implementation.Efficient && f.Property.Class() == rules.Performance {
		return "high costs fail only a Raft that sets Options.Efficient"
	}
	return ""
}

// isSameFailure reports whether another run, which may have passed, fails in the same way as a failed one. A known
// issue is not the same as a failure that counts.
func (c Case) isSameFailure(run results.Run, other *rules.Failure) bool {
	failed := run.Failure
	return other != nil && other.Property == failed.Property && other.External == failed.External &&
		results.SignatureOf(other, c.Scenario.Name) == results.SignatureOf(failed, c.Scenario.Name) &&
		c.ReasonToIgnore(other, run.Seed) == c.ReasonToIgnore(failed, run.Seed)
}

// A Worker runs a case. Its subject has the code of the implementation.
type Worker struct {
	Case
	// Observe, if not nil, gets the progress of each run of a whole program. Other runs are too short to need that.
	Observe func(results.Activity)

	name    string // of the case; it stays while a search runs smaller scenarios
	subject scenario.System
	t       *testing.T // for package testing/synctest; a run never fails it

	watch     func(trace.Event) // see [Job.Watch]
	without   sim.Omissions
	searchFor time.Duration // see [Job.SearchFor]
	isRerun   bool          // see [Job.Repeat]

	isSearching   bool // the runs vary a failure that is already confirmed
	padsSnapshots bool // see [sim.Config.PadsSnapshots]
}

// New returns the worker for a scenario of a suite.
func New(t *testing.T, subject scenario.System, suite string, sc scenario.Scenario) Worker {
	c := Case{subject.Describe(), suite, sc}
	return Worker{Case: c, name: c.Name(), subject: subject, t: t}
}

// Run runs the seeds of a job and yields their answers in order. After ctx has ended, no further seed begins. The
// options of the job must be valid.
func (w Worker) Run(ctx context.Context, job Job) iter.Seq[Answer] {
	if w.Scenario.Seed != nil {
		job.First, job.Seeds = *w.Scenario.Seed, 1
	}
	return func(yield func(Answer) bool) {
		collectLess()
		began, quota := time.Now(), Quota{}
		for seed := job.First; ; seed++ {
			isLast := seed-job.First+1 == job.Seeds
			if isLast && job.Repeat && job.Scenario == w.Name() {
				w.repeat(job, seed, yield)
				return
			}
			a := w.first(job, seed, quota)
			a.Last = isLast || job.Within > 0 && time.Since(began) > job.Within
			if !yield(a) || a.Last || ctx.Err() != nil {
				return
			}
		}
	}
}

// collectLess makes the garbage collector run when the heap is five times what was reachable, unless GOGC is set. A
// run needs little memory, and frees it only at its end.
var collectLess = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
})

// first runs a seed for the first time.
func (w Worker) first(job Job, seed uint64, quota Quota) Answer {
	e := w.Execute(job.Options, seed, job.Contents)
	f := e.Run.Failure
	if f == nil && job.Passed || f != nil && quota.Take(w.ReasonToIgnore(f, seed), e.Run.Signature) {
		return e.Answer()
	}
	return Answer{Run: e.Run}
}

// repeat runs a seed that has failed before. If the run repeats, further runs explain it, and a second answer follows.
// These runs may end the process, so the first answer does not wait for them.
func (w Worker) repeat(job Job, seed uint64, yield func(Answer) bool) {
	w.searchFor = job.SearchFor
	w.isRerun = true
	e := w.Execute(job.Options, seed, true)
	a := e.Answer()
	counts := a.Failure != nil && w.ReasonToIgnore(a.Failure, seed) == ""
	a.Last = !counts || job.Explain == "" || job.Explain != a.Trace
	if !yield(a) || a.Last {
		return
	}
	w.isSearching = true
	explained := *e.Run.Failure // the first answer keeps its failure
	explained.Needs = w.needsOf(job.Options, e)
	e.Run.Failure, e.Result.Failure = &explained, &explained
	a = e.Answer()
	if job.Shrink && e.Scenario.Reduce != nil {
		a.Smaller = w.reduce(job.Options, e)
	}
	a.Last = true
	yield(a)
}

// reduce searches for a smaller scenario that fails in the same way.
func (w Worker) reduce(o Options, e Execution) *Smaller {
	began := time.Now()
	execute := func(sc scenario.Scenario, contents bool) Execution {
		w := w
		w.Scenario = sc
		return w.Execute(o, *sc.Seed, contents)
	}
	found := e.Scenario.Reduce(scenario.Reduction{
		Failure: *e.Run.Failure,
		Spent:   func() bool { return time.Since(began) > cmp.Or(w.searchFor, shrinkFor) },
		Fails: func(candidate scenario.Scenario) *rules.Result {
			if w.Implementation.Supports(candidate.Size()) {
				if r := execute(candidate, false).Result; w.isSameFailure(e.Run, r.Failure) {
					return r
				}
			}
			return nil
		},
	})
	smaller := &Smaller{Summary: found.Summary, Scenario: found.Scenario.Name}
	w.isSearching = false // A replay of the smaller scenario must fail, too.
	if again := execute(found.Scenario, true); w.isSameFailure(e.Run, again.Run.Failure) {
		w.Scenario = found.Scenario
		w.isSearching = true
		again.Run.Failure.Needs = w.needsOf(o, again)
		a := again.Answer()
		a.Details.Files[runfile.ScheduleName] = found.Content
		smaller.Run, smaller.Events = &a, again.mainEvents()
	}
	smaller.Took = time.Since(began)
	return smaller
}

// Execute runs the scenario once. With contents, the trace has the contents of messages.
func (w Worker) Execute(o Options, seed uint64, contents bool) Execution {
	began := time.Now()
	sc := w.Scenario
	if sc.Vary != nil {
		sc = sc.Vary(seed, w.Implementation)
	}
	a := w.play(sc, o, seed, contents)
	if w.needsPadding(a.Failure, seed) {
		padding := w
		padding.padsSnapshots = true
		padding.watch = nil // It has the events of one run.
		padded := padding.play(sc, o, seed, contents)
		a = sim.ConfirmWithPadding(a, padded, w.ReasonToIgnore(padded.Failure, seed) != "")
	}
	r := w.Result(seed, a.Replicas, a.Failure)
	r.Virtual, r.Wall = a.Virtual, time.Since(began)
	r.Messages, r.Bytes, r.Commits, r.Operations = a.Messages, a.Bytes, a.Commits, a.Check.Operations
	r.Leaked, r.Hints, r.Unread = a.Leaked, a.Hints, a.Rules.Unread
	r.NotReached, r.Faults, r.Guarantees, r.Store = a.NotReached, a.FaultsInEffect, a.Guarantees, a.Store
	r.Program, r.Histories, r.ByPorcupine = a.Program, a.Check.Histories, a.Check.ByPorcupine
	for _, kind := range a.Check.Kinds {
		r.Kinds = append(r.Kinds, string(kind))
	}
	r.MessagesSeen, r.MessagesRead, r.RulesOff, r.Ignored = a.Rules.Sent, a.Rules.Read, a.Rules.IncompleteRules(), o.Ignored()
	r.RulesSaw = a.Rules.CheckedCounts()
	if a.Trace != nil {
		r.Events, r.Trace = a.Trace.Len(), fmt.Sprintf("%016x", a.Trace.Hash())
	}
	return Execution{Run: r, Implementation: w.Implementation, Scenario: sc, Result: a}
}

// needsPadding reports whether a failure, which may be nil, must be confirmed with snapshots that are really large.
func (w Worker) needsPadding(f *rules.Failure, seed uint64) bool {
	if f == nil || f.External || w.isSearching {
		return false
	}
	return (f.IsLivelock || f.UnderBallast) && w.ReasonToIgnore(f, seed) == ""
}

// play runs a scenario that does not vary.
func (w Worker) play(sc scenario.Scenario, o Options, seed uint64, contents bool) *rules.Result {
	changes, _ := sim.ParseChanges(o.Change) // the options are valid
	date, _ := time.Parse(time.DateOnly, cmp.Or(o.Date, defaultDate))

	var progress func(time.Duration)
	if w.Observe != nil && sc.Program != nil {
		progress = func(now time.Duration) {
			w.Observe(results.Activity{Scenario: w.name, Seed: seed, Virtual: now, IsRerun: w.isRerun})
		}
	}
	return w.subject.Play(w.t, sc, sim.Config{
		Scenario: w.name, Seed: seed, Date: date, Changes: changes, Without: w.without,
		Ignored: o.Ignored(), Contents: contents, Watch: w.watch, Progress: progress, PadsSnapshots: w.padsSnapshots,
		Limits: bubble.Limits{Timeout: w.WallTimeout(), Memory: memory},
	})
}
