package storage

import (
	"math/rand/v2"

	"github.com/raftcheck/raftcheck/internal/digest"
	"github.com/raftcheck/raftcheck/internal/disk/recorder"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// A site identifies the stack of a system call. So a function that writes for several callers has a site for each.
type site uint64

func siteOf(call recorder.Call) site {
	h := digest.Hash(call.Kind)
	for _, pc := range call.Stack {
		h = h.Number(uint64(pc))
	}
	return site(h)
}

// A siteUse says what has happened at a site in a run.
type siteUse struct {
	line          string
	isChange      bool
	reached       int
	before, after int // numbers of faults
}

// rareBelow defines a rare site: it is reached less than once in this number of steps.
const rareBelow = 6

// An aimer chooses the points of faults. Random points nearly always hit the usual write and its sync. So the aimer
// also hits rare sites when it sees them, and prefers those that it has not hit yet.
type aimer struct {
	sites map[site]*siteUse
	steps int
	usual map[phase]int // the number of calls that a fault could hit, when the phase last ran to its end

	// These fields are about the current step.
	random *rand.Rand
	counts map[site]int
	phase  phase
	calls  int // in the phase, that the fault could hit
	target int // the number of the call that it hits, or 0
}

// A phase is open or the action of a step. Each fault can hit other calls in it.
type phase struct {
	isOpen bool
	isNew  bool // The directory is empty.
	action action
	fault  fault
}

func newAimer() *aimer { return &aimer{sites: map[site]*siteUse{}, usual: map[phase]int{}} }

func (a *aimer) beginStep(s *step) {
	a.steps++
	a.random, a.counts = rand.New(rand.NewPCG(s.seed, 1)), map[site]int{}
}

func (a *aimer) beginPhase(s *step, p phase) {
	p.fault = s.fault
	a.phase, a.calls, a.target = p, 0, 0
	if s.anywhere && (s.inOpen || !p.isOpen) {
		a.target = 1 + a.random.IntN(max(a.usual[a.phase], 2))
	}
}

// endPhase records that the process has outlived a phase.
func (a *aimer) endPhase() { a.usual[a.phase] = a.calls }

// reach counts a call, and reports whether it is the point of the step's fault.
func (a *aimer) reach(s *step, call recorder.Call) bool {
	at := siteOf(call)
	use := a.sites[at]
	if use == nil {
		use = &siteUse{line: call.Stack.String(), isChange: isChange(call.Kind)}
		a.sites[at] = use
	}
	use.reached++
	a.counts[at]++
	if !s.fault.canHit(call.Kind, call.Grows) {
		return false
	}
	a.calls++
	if s.point.count == 0 {
		a.choose(s, at, use)
	}
	if s.point.site != at || s.point.count != a.counts[at] {
		return false
	}
	if s.point.after {
		use.after++
	} else {
		use.before++
	}
	return true
}

// choose may make the current call the point of a step.
func (a *aimer) choose(s *step, at site, use *siteUse) {
	hits := float64(1 + (use.before+use.after)/2)
	isAimed := use.reached*rareBelow <= a.steps && a.random.Float64() < s.aim/hits/hits
	if isAimed || a.calls == a.target {
		after := use.after < use.before || use.after == use.before && a.random.IntN(2) == 0
		s.point = point{at, a.counts[at], after && s.fault.isCrash()}
	}
}

// lines returns what has happened at each line that changes files.
func (a *aimer) lines() map[string]rules.LineUse {
	lines := map[string]rules.LineUse{}
	for _, use := range a.sites {
		if use.isChange && use.line != "" {
			counts := rules.LineUse{Reached: use.reached, Before: use.before, After: use.after}
			lines[use.line] = lines[use.line].Plus(counts)
		}
	}
	return lines
}
