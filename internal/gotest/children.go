package gotest

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// Program is the command that child processes run: a test binary with the same tests as
// this one, and its first arguments. If it is empty, they run this binary.
//
// With another program, and -raft.isolate, the process that collects the results has no
// code of the implementation. So an init function cannot change them.
var Program []string

// Processes returns the number of processes for the seeds of a scenario: at most one for
// each processor, and one for every two seeds.
func Processes(seeds uint64, processors int) int {
	return int(max(1, min(uint64(processors), seeds/2)))
}

// childrenFor returns the number of child processes for the seeds of a scenario, 0 if this
// process runs them.
func childrenFor(seeds uint64) int {
	n := *procsFlag
	if n <= 0 && isMeasured() {
		n = 1
	} else if n <= 0 {
		n = Processes(seeds, runtime.GOMAXPROCS(0))
	}
	if n = int(min(uint64(n), seeds)); n == 1 && !*isolateFlag {
		return 0
	}
	return n
}

// isMeasured reports whether go test measures this process, or its coverage.
func isMeasured() bool {
	is := testing.CoverMode() != ""
	flag.Visit(func(f *flag.Flag) {
		is = is || strings.HasPrefix(f.Name, "test.") && strings.HasSuffix(f.Name, "profile") || f.Name == "test.trace"
	})
	return is
}

// maxPart is the largest number of seeds for a process. It is large enough to pay for the
// start of the process, and small enough to repeat all of them if a failure depends on
// earlier runs.
const maxPart = 100

// A part is a range of seeds for one process. If the process ends early, another one runs
// the rest.
type part struct {
	first, end uint64
	runs       chan run // has room for all runs
	err        error    // set before runs is closed
}

// partSize returns the number of seeds for a process if n processes run at the same time.
func partSize(seeds, n uint64) uint64 {
	rounds := (seeds-1)/(n*maxPart) + 1
	return (seeds-1)/(n*rounds) + 1
}

// inChildren runs the seeds from first on that are before end in n processes at a time, and
// yields the runs in the order of their seeds.
func (s *test) inChildren(first, end uint64, n int) iter.Seq[run] {
	return func(yield func(run) bool) {
		ctx, cancel := context.WithCancel(asked())
		defer cancel()
		stopped := false
		for p := range s.parts(ctx, first, end, n) {
			for r := range p.runs {
				if !stopped && !yield(r) {
					stopped = true
					cancel()
				}
			}
			if p.err != nil && !stopped {
				reportProblem(s.T, s.fullName(), p.err.Error())
				cancel()
			}
		}
	}
}

// parts starts the processes and returns the parts in order. A process that is alone has all
// processors, otherwise each has one.
func (s *test) parts(ctx context.Context, first, end uint64, n int) <-chan *part {
	processors := 1
	if n == 1 {
		processors = runtime.GOMAXPROCS(0)
	}
	size := partSize(end-first, uint64(n))
	parts, free := make(chan *part, n), make(chan struct{}, n)
	go func() {
		defer close(parts)
		for next := first; next < end; {
			free <- struct{}{}
			if ctx.Err() != nil || next > first && s.spent() {
				return
			}
			p := &part{first: next, end: next + min(size, end-next), runs: make(chan run, size)}
			next = p.end
			parts <- p
			go func() {
				defer func() { <-free }()
				defer close(p.runs)
				p.err = s.runPart(ctx, p, processors)
			}()
		}
	}()
	return parts
}

// runPart runs a part in a process. If the process ends early, the next seed has failed, and
// another process runs the seeds after it.
func (s *test) runPart(ctx context.Context, p *part, processors int) error {
	for seed := p.first; seed < p.end; seed++ {
		began, last := time.Now(), false
		c := child{pattern: exactly(s.Name()), first: seed, seeds: p.end - seed, processors: processors}
		exit, err := s.runChild(ctx, c, func(r run) error {
			if !s.isRun(r, seed) {
				return fmt.Errorf("the child process answered for %s of %s, seed %d, instead of %s, seed %d", r.Name(), r.Implementation, r.Seed, s.fullName(), seed)
			}
			p.runs <- r
			began, last = time.Now(), r.Last
			seed++
			return nil
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("runner: child process: %w", err)
		case last && exit.err == nil:
			return nil
		case last:
			return fmt.Errorf("the child process failed after its last run: %w\n%s", exit.err, exit.output)
		case exit.err == nil:
			return fmt.Errorf("the child process ended without an error, but did not run seed %d", seed)
		}
		p.runs <- s.exited(seed, exit, time.Since(began))
	}
	return nil
}

// isRun reports whether r is a run of this scenario with a seed.
func (s *test) isRun(r run, seed uint64) bool {
	return r.Name() == s.fullName() && r.Seed == seed && r.Implementation == nameOf(s.impl)
}

// exited returns the run of a seed that ended its process.
func (s *test) exited(seed uint64, exit exit, wall time.Duration) run {
	r := s.newResult(seed, s.scenario.Replicas, exit.failure())
	r.Wall = wall
	result := &rules.Result{Failure: r.Failure, Replicas: r.Replicas}
	hung := r.Failure.Property == rules.ContractStuck // and would take as long again
	if !hung && !ResultsOnly && s.crashes.Add(1) == 1 {
		s.traceExit(seed, result)
		r.Replicas = result.Replicas
	}
	e := &execution{Run: r, impl: s.impl, scenario: s.scenario, result: result}
	return run{Run: r, Text: e.describe(), Files: e.files()}
}

// traceExit repeats a run that ended its process, and adds its events to the result if the process ends again.
func (s *test) traceExit(seed uint64, result *rules.Result) {
	c := child{pattern: exactly(s.Name()), first: seed, seeds: 1, processors: 1, Watched: true}
	log, last := new(trace.Log), trace.Event{}
	exit, err := s.runChild(asked(), c, func(r run) error {
		if r.Event != nil {
			last = *r.Event
			log.Add(last)
			result.Replicas = max(result.Replicas, last.From+1)
		}
		return nil
	})
	if err == nil && exit.err != nil && log.Len() > 0 {
		result.Trace, result.Failure.At = log, last.At
	}
}

// asked returns a context that ends when a signal asks this process to end. Then it also
// ends its child processes.
var asked = sync.OnceValue(func() context.Context {
	isParent.Store(true)
	return process.UntilAsked(os.Stderr)
})

var isParent atomic.Bool

// interruption returns the signal that asked this process to end, or nil. A
// process without children does not handle signals.
func interruption() error {
	if !isParent.Load() {
		return nil
	}
	return context.Cause(asked())
}
