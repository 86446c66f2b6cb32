package worker

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A search finds what a failure needs. It runs the seed again, and leaves out faults or delays.
//
// If such a run still fails, that proves that the omitted things are not needed. If it passes, that proves little: each
// omission moves all later events, so a failure that needs a coincidence disappears with almost any of them. Therefore
// the facts only say which faults suffice, and a delay is blamed only after further checks.
type search struct {
	worker  Worker
	options Options
	failed  Execution

	began        time.Time
	runs, events int  // what the search may still use
	isOver       bool // a run was refused, abandoned or cut short, so its result is not known
	hasHung      bool // a run was abandoned, and may still be running
}

// The limits of a search count work and not time. So a search has the same result on each machine, unless the job
// has [Job.SearchFor].
// A delay names a line of code, so it is worth more.
const (
	maxRuns                  = 30
	delayEvents, faultEvents = 400_000, 60_000
)

const (
	// otherSeeds is how many further seeds test whether a delay matters only by chance.
	otherSeeds = 4
	// soon is the time in which a failure counts as the direct result of a delay.
	soon = raftiface.DefaultHeartbeat / 2
)

// needsOf returns what the failure of a run needs, or nil if the run does not repeat in this process.
func (w Worker) needsOf(o Options, e Execution) *rules.Needs {
	if !w.subject.CanOmit() || e.Run.Failure.Property.Class() == rules.NoVerdict {
		return nil
	}
	if e.Run.Events > delayEvents/2 {
		return nil
	}
	s := &search{worker: w, options: o, failed: e, began: time.Now()}
	needs := &rules.Needs{Total: len(e.Result.Injected)}
	s.runs, s.events = maxRuns, delayEvents

	// A search makes no padded runs, so even the same trace can end with another verdict.
	again, fails := s.rerun(0, sim.Omissions{})
	if !fails || again.Run.Trace != e.Run.Trace {
		return nil
	}
	needs.Delay, needs.WithoutDelays = s.findDelay()
	s.runs, s.events, s.isOver = maxRuns, faultEvents, s.hasHung
	s.findFaults(needs)
	return needs
}

// rerun runs the failed seed, or a later one, and reports whether the run fails in the same way.
func (s *search) rerun(later uint64, without sim.Omissions) (e Execution, fails bool) {
	isLate := s.worker.searchFor > 0 && time.Since(s.began) > s.worker.searchFor
	if s.isOver = s.isOver || isLate || s.runs <= 0 || s.events <= 0; s.isOver {
		return e, false
	}
	// Without its faults, a run can do a hundred times more work. A message has about two events.
	without.Messages = s.events/2 + 2*s.failed.Run.Messages + 1
	w := s.worker
	w.without = without
	e = w.Execute(s.options, s.failed.Run.Seed+later, false)
	s.runs, s.events = s.runs-1, s.events-e.Run.Events
	s.hasHung, s.isOver = e.Result.Abandoned, e.Result.Abandoned || e.Run.Messages > without.Messages
	return e, w.isSameFailure(s.failed.Run, e.Run.Failure)
}

func (s *search) fails(later uint64, without sim.Omissions) bool {
	_, fails := s.rerun(later, without)
	return fails
}

// nearFailure also leaves out what comes long after the time of the failure. This saves time, and a later failure of
// the same kind does not count.
func (s *search) nearFailure(without sim.Omissions) sim.Omissions {
	end := s.failed.Result.Virtual
	if s.failed.Run.Failure.Property == rules.Linearizability {
		end = s.failed.Result.FailureTime()
	}
	without.After = end + end/4 + 2*time.Second
	return without
}

// delaysFrom leaves out the delays that begin at a time or later. Until then, the run stays the same.
func delaysFrom(from time.Duration) sim.Omissions {
	return sim.Omissions{Delays: func(_ uint64, at time.Duration) bool { return at >= from }}
}

// findDelay returns the delay that the failure needs, or nil. prompt means that it needs no delay.
func (s *search) findDelay() (needed *rules.Delay, prompt bool) {
	moment := s.failed.Result.FailureTime()
	isLater := func(d rules.Delay) bool { return d.Since > moment }
	delays := slices.DeleteFunc(slices.Clone(s.failed.Result.Delays), isLater)
	if len(delays) == 0 {
		return nil, true
	}
	if s.fails(0, delaysFrom(0)) {
		return nil, true
	}
	slices.SortStableFunc(delays, func(a, b rules.Delay) int { return cmp.Compare(a.Since, b.Since) })
	isEnough := func(i int) bool { return s.fails(0, s.nearFailure(delaysFrom(delays[i+1].Since))) }
	last := delays[sort.Search(len(delays)-1, isEnough)]
	if s.isOver || last.Until > moment { // then it has only changed the timing of others
		return nil, false
	}
	for later := range uint64(otherSeeds) {
		if s.fails(1+later, delaysFrom(0)) {
			return nil, true
		}
	}
	if s.isOver || moment-last.Until > soon && !s.failsOften(last.Lock) {
		return nil, false
	}
	return &last, false
}

// failsOften reports whether frequent delays before one lock, and no others, let two of the seeds fail. These seeds
// pass without delays.
func (s *search) failsOften(lock uint64) bool {
	only := sim.Omissions{Delays: func(other uint64, _ time.Duration) bool { return other != lock }, Often: true}
	failures := 0
	for later := uint64(0); later <= otherSeeds && failures < 2; later++ {
		if s.fails(later, only) {
			failures++
		}
	}
	return failures == 2
}

// findFaults finds few faults that suffice for the failure.
func (s *search) findFaults(needs *rules.Needs) {
	all := s.failed.Result.Injected
	var kept []int // positions in all
	for i := range all {
		kept = append(kept, i)
	}
	inEffect := s.failed.Run.Faults
	isUntested := false // The scenario did not go as it expects without some fault, so that run shows nothing.
	try := func(fewer []int) bool {
		without := s.nearFailure(onlyFaults(fewer))
		e, fails := s.rerun(0, without)
		if f := e.Run.Failure; f != nil && f.Property == rules.Expectation && f.At < without.After {
			isUntested = true
		}
		// The scenario may choose other replicas now. Then the run says nothing about the faults of the failed one.
		differs := func(i int) bool { return i >= len(e.Result.Injected) || e.Result.Injected[i].Text != all[i].Text }
		if !fails || slices.ContainsFunc(fewer, differs) {
			return false
		}
		kept, inEffect = fewer, e.Run.Faults
		return true
	}
	// Without its last faults, the run stays the same until they are due. So the last one that remains belongs to this
	// failure, and not to another one of its kind.
	if every := kept; len(all) > 0 && !try(nil) {
		sort.Search(len(all)-1, func(i int) bool { return try(every[:i+1]) })
	}
	scenario.Fewer(func() int { return len(kept) - 1 }, func(from, to int) bool {
		try(slices.Delete(slices.Clone(kept), from, to))
		return !s.isOver
	})
	if (s.isOver || isUntested) && len(kept) == len(all) {
		return
	}
	needs.Faultless = inEffect == 0
	for _, i := range kept {
		needs.Faults = append(needs.Faults, all[i])
	}
	if slices.ContainsFunc(needs.Faults, func(f rules.Fault) bool { return f.Duplicates }) {
		s.runs, s.events, s.isOver = 1+otherSeeds, faultEvents, s.hasHung
		needs.Duplicates = s.needsDuplicates(kept)
	}
}

// onlyFaults leaves out all faults except those at some positions.
func onlyFaults(positions []int) sim.Omissions {
	return sim.Omissions{Faults: func(i int) bool { return !slices.Contains(positions, i) }}
}

// needsDuplicates reports whether the run with some faults, and further seeds with all theirs, pass without duplicates.
func (s *search) needsDuplicates(faults []int) bool {
	without := onlyFaults(faults)
	for later := range uint64(1 + otherSeeds) {
		if without.Duplicates = true; s.fails(later, without) {
			return false
		}
		without.Faults = nil
	}
	return !s.isOver
}
