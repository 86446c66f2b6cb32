package driver

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"runtime"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/run/worker"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// Processes returns the default number of worker processes for a scenario: one for every two seeds, but at least one
// and at most one per CPU.
func Processes(seeds uint64, processors int) int {
	return int(max(1, min(uint64(processors), seeds/2)))
}

// processesFor returns the number of workers that share a number of seeds.
func (p *Plan) processesFor(seeds uint64) int {
	if p.Processes <= 0 {
		return Processes(seeds, runtime.GOMAXPROCS(0))
	}
	return int(min(uint64(p.Processes), seeds))
}

// ProcessesFor returns the number of workers that a task has at the same time.
func (d *Driver) ProcessesFor(t Task) int {
	_, seeds := d.plan.seeds(t.Scenario)
	return d.plan.processesFor(cmp.Or(seeds, math.MaxUint64))
}

// maxSeedsPerProcess is the maximum number of seeds for a process. It is large enough to pay for the
// start of the process, and small enough to rerun all of them if a failure depends on
// earlier runs.
const maxSeedsPerProcess = 100

// A part is a range of seeds for one process. If the process ends early, another one runs
// the rest.
type part struct {
	first, end uint64   // end is exclusive
	runs       chan run // has room for all runs
	err        error    // set before runs is closed
}

// partSize returns the number of seeds for a process if n processes run at the same time. The parts are equal, so that
// the processes finish together.
func partSize(seeds, n uint64) uint64 {
	rounds := ceilDiv(seeds, n*maxSeedsPerProcess)
	return ceilDiv(seeds, n*rounds)
}

// ceilDiv returns a/b rounded up, for a > 0. It does not overflow for the largest a.
func ceilDiv(a, b uint64) uint64 { return (a-1)/b + 1 }

// inProcesses runs the seeds in [first, end) in n processes at a time. It yields the runs in the
// order of their seeds. An error is the last value. It returns after all processes have ended.
func (s *task) inProcesses(ctx context.Context, first, end uint64, n int) iter.Seq2[run, error] {
	return func(yield func(run, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		// After a stop, the loop still drains every part, which waits for its process.
		stopped := false
		for p := range s.startParts(ctx, first, end, n) {
			for r := range p.runs {
				if stopped {
					continue
				}
				if !yield(r, nil) {
					stopped = true
					cancel()
				}
			}
			if p.err != nil && !stopped {
				stopped = true
				cancel()
				yield(run{}, p.err)
			}
		}
	}
}

// startParts runs the parts in up to n processes at a time, and sends each part on the returned channel as it starts.
// The caller must drain the channel. Concurrent processes each get GOMAXPROCS=1.
func (s *task) startParts(ctx context.Context, first, end uint64, n int) <-chan *part {
	size := partSize(end-first, uint64(n))
	parts := make(chan *part, n)
	running := make(chan struct{}, n) // a semaphore with one element for each process
	go func() {
		defer close(parts)
		for next := first; next < end; {
			running <- struct{}{}
			if ctx.Err() != nil || next > first && s.isOutOfTime() {
				return
			}
			p := &part{first: next, end: next + min(size, end-next), runs: make(chan run, size)}
			next = p.end
			parts <- p
			go func() {
				defer func() { <-running }()
				defer close(p.runs)
				p.err = s.runPart(ctx, p, n > 1)
			}()
		}
	}()
	return parts
}

// runPart runs the seeds of a part in a worker process. If the process dies, the first seed without an answer is
// reported as failed, and a new process continues after it.
func (s *task) runPart(ctx context.Context, p *part, oneProcessor bool) error {
	for seed := p.first; seed < p.end; {
		began := time.Now() // of the current run
		last := false       // the worker has said that no further answer follows
		w := workerSpec{ids: []string{s.id}, job: s.job(seed, p.end-seed), oneProcessor: oneProcessor}
		if s.Scenario.IsForeign {
			w.job.Seeds = 1
		}
		exit, err := s.runWorker(ctx, w, func(a worker.Answer) error {
			if last || seed == p.end || !s.isRun(a, seed) {
				return fmt.Errorf("it answered for %s of %s, seed %d, instead of %s, seed %d",
					a.Name(), a.Implementation, a.Seed, s.Name(), seed)
			}
			p.runs <- run{Answer: a, ids: w.ids, first: w.job.First}
			began = time.Now()
			last = a.Last
			seed++
			return nil
		})

		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("the worker process: %w", err)
		case last && exit.err == nil && s.Scenario.IsForeign && !s.isOutOfTime():
			continue
		case last && exit.err == nil:
			return nil
		case last:
			return fmt.Errorf("the worker process failed after its last run: %w\n%s", exit.err, exit.output)
		case exit.err == nil:
			return fmt.Errorf("the worker process ended without an error, but did not run seed %d", seed)
		}

		answer := s.answerForExit(ctx, seed, exit, time.Since(began))
		p.runs <- run{Answer: answer, ids: w.ids, first: w.job.First}
		seed++
	}
	return nil
}

// isRun reports whether an answer is for this scenario with a seed.
func (s *task) isRun(a worker.Answer, seed uint64) bool {
	return a.Name() == s.Name() && a.Seed == seed && a.Implementation == s.SystemName()
}

// executionOfExit describes a run that ended its process. It has no trace.
func (s *task) executionOfExit(seed uint64, exit exit) worker.Execution {
	r := s.Result(seed, s.Scenario.Replicas, exit.failure())
	result := &record.Result{Failure: r.Failure, Replicas: r.Replicas, Abandoned: true}
	return worker.Execution{Run: r, Implementation: s.impl, Scenario: s.Scenario, Result: result}
}

// answerForExit returns the answer for a seed that ended its process.
func (s *task) answerForExit(ctx context.Context, seed uint64, exit exit, wall time.Duration) worker.Answer {
	e := s.executionOfExit(seed, exit)
	e.Run.Wall = wall
	e.Run.Variation = s.options.Variation

	// The trace died with the process. Recover it for the first exit, unless the run hung and would take as long again.
	hung := e.Run.Failure.Property == outcome.ContractStuck
	if !hung && !s.plan.ResultsOnly {
		if exits := s.exits.Add(1); exits == 1 {
			s.traceExit(ctx, seed, e.Result)
			e.Run.Replicas = e.Result.Replicas
			e.Run.Choices = e.Result.Choices
		}
	}
	return e.Answer()
}

// traceExit reruns a run that ended its process, and adds its events to the result if the process ends again.
// It also recovers the run's choices.
func (s *task) traceExit(ctx context.Context, seed uint64, result *record.Result) {
	w := workerSpec{ids: []string{s.id}, job: s.job(seed, 1), oneProcessor: true}
	w.job.StreamEvents = true
	log := new(trace.Log)
	choices := map[string]string{}
	var last trace.Event
	exit, err := s.runWorker(ctx, w, func(a worker.Answer) error {
		maps.Copy(choices, a.Choices)
		if a.Event != nil {
			last = *a.Event
			log.Add(last)
			result.Replicas = max(result.Replicas, last.From+1)
		}
		return nil
	})
	if err == nil && exit.err != nil && log.Len() > 0 {
		result.Trace = log
		result.Failure.At = last.At
	}
	if len(choices) > 0 {
		result.Choices = choices
	}
}
