//go:build linux && (amd64 || arm64)

package storage

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/disk"
)

// The work of a run is counted in system calls.
const (
	startWork     = 30 // of a process
	timersPerWork = 10
	runWork       = 300 // of a run, beside its steps
	// shrinkWork limits the search for a shorter run, and causeWork the search for the cause.
	shrinkWork = 40_000
	causeWork  = 100_000
)

// A shrinker searches for a simpler run that fails in the same way.
type shrinker struct {
	best *run
	work int // that is left
}

// shrink returns a run without the steps, faults and losses that the failure does not need. It also returns the cause,
// or nil if it has no evidence for one.
func shrink(r *run) (*run, *cause) {
	s := &shrinker{best: r, work: shrinkWork}
	if !s.try(r.steps) {
		return r, nil // The store does not repeat itself.
	}
	s.removeSteps()
	s.removeFaults()
	s.removeSteps()
	s.work = causeWork
	c := s.findCause()
	return s.best, c
}

// try runs steps, and keeps the run if it fails in the same way.
func (s *shrinker) try(steps ...[]step) bool {
	r := s.best.play(slices.Concat(steps...))
	if s.work -= runWork + r.work; r.outcome.Abandoned() {
		s.work = 0
	}
	if r.outcome.Abandoned() || !s.best.failure.isLike(r.failure) {
		return false
	}
	s.best = r
	return true
}

// replace tries the run with one other step.
func (s *shrinker) replace(i int, other step) bool {
	return s.try(s.best.steps[:i], []step{other}, s.best.steps[i+1:])
}

func (s *shrinker) removeSteps() {
	for n := 2; n < len(s.best.steps) && s.work > 0; n += 1 + n/2 { // Most failures need only the last steps.
		s.try(s.best.steps[len(s.best.steps)-n:])
	}
	for size := len(s.best.steps) / 2; size > 0; size /= 2 {
		for i := len(s.best.steps) - 1 - size; i >= 0 && s.work > 0; i -= size {
			if steps := s.best.steps; i+size < len(steps) {
				s.try(steps[:i], steps[i+size:])
			}
		}
	}
}

// removeFaults lets processes continue, or at least crash after their calls.
func (s *shrinker) removeFaults() {
	for i := 0; i < len(s.best.steps) && s.work > 0; i++ {
		late := s.best.steps[i]
		hasPoint := late.point.count > 0
		late.point = point{}
		calm := late
		calm.ends = false
		if (hasPoint || late.ends) && !s.replace(i, calm) && hasPoint && late.ends {
			s.replace(i, late)
		}
	}
}

// findCause goes backwards from the failure. It returns the first loss or error of the disk without which the run
// passes, or fails in another way. Earlier ones may only prepare the situation.
func (s *shrinker) findCause() *cause {
	for i := len(s.best.steps) - 1; i >= 0; i = min(i, len(s.best.steps)) - 1 {
		if c := s.neededLoss(i); c != nil {
			return c
		}
		if call, ok := s.best.errors[i]; ok && s.work > 0 {
			calm := s.best.steps[i]
			if calm.point = (point{}); !s.replace(i, calm) {
				return &cause{Loss: disk.Loss{Op: call.Op, Caller: call.Stack}, fault: calm.fault}
			}
		}
	}
	return nil
}

// neededLoss spares one loss of a step after the other.
func (s *shrinker) neededLoss(i int) *cause {
	if len(s.best.losses[i]) == 0 || s.work <= 0 {
		return nil
	}
	harmless := s.best.steps[i]
	if harmless.sparesAll = true; s.replace(i, harmless) {
		return nil
	}
	for len(s.best.losses[i]) > 0 && s.work > 0 {
		loss, other := s.best.losses[i][0], s.best.steps[i]
		if slices.Contains(other.spared, loss.Op) {
			break
		}
		other.spared = slices.Concat(other.spared, []disk.Op{loss.Op})
		if !s.replace(i, other) {
			return &cause{Loss: loss, fault: powerLoss, isTorn: s.best.torn[i]}
		}
	}
	return nil
}
