package sim

import (
	"slices"
	"time"
)

// A probe heals all faults and checks that the cluster then works as well as a new one. An ordinary scenario checks one
// guarantee on a fresh cluster, so it misses bugs in which an earlier fault leaves a timer, a flag or a counter wrong.

// A Guarantee is a part of a probe. Each harness lists the guarantees that its probe can check.
type Guarantee string

// These guarantees are about the faults that a probe leaves.
const (
	// Spare means that the cluster works without the victims of the last block, if the others are a quorum.
	Spare Guarantee = "spare"
	// Late means that the probe does not need the messages that wait. They arrive when the next block ends.
	Late Guarantee = "late"
)

// HeldCallTimeout is how long a call may wait for a message that the network holds.
const HeldCallTimeout = 7 * time.Second

// RunProbe heals all faults and calls check. If [Spare] is requested and canSpare agrees, check receives the victims of
// the last block, which it must keep unavailable. Triggers that fire during the probe do not end a later [Sim.Await].
func (s *Sim) RunProbe(guarantees []Guarantee, canSpare func(absent []int) bool, check func(absent []int)) {
	s.Step()
	if len(guarantees) == 0 {
		s.Note("faults stop")
	} else {
		s.Note("faults stop for the recovery checks %v", guarantees)
	}

	var absent []int
	blocked := Deliver
	if len(s.victims) > 0 && slices.Contains(guarantees, Spare) && canSpare(s.victims) {
		absent = s.victims
		blocked = Lose
	}

	s.victims = nil
	if slices.Contains(guarantees, Late) {
		s.AllowOutage(HeldCallTimeout)
		storeMax(&s.performance.heldUntil, int64(s.Now()+HeldCallTimeout))
		blocked = Keep
	}

	s.healAllFaults(blocked)
	latestChange := s.changes.latest.Load()
	check(absent)

	if absent != nil && s.changes.latest.Load() == latestChange { // A change may have kept the victims in the cluster.
		s.CountGuarantee(Spare)
	}
	if blocked == Keep {
		s.CountGuarantee(Late)
	}

	s.triggers.Forget()
}

// ExpectGuarantee lets the summary show a guarantee, even if it is never checked.
func (s *Sim) ExpectGuarantee(p Guarantee) {
	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	if _, ok := s.evidence.guarantees[string(p)]; !ok {
		s.evidence.guarantees[string(p)] = 0
	}
}

// CountGuarantee records that a probe has checked a guarantee. A probe does not count what it had to skip.
func (s *Sim) CountGuarantee(p Guarantee) {
	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	s.evidence.guarantees[string(p)]++
}

// GuaranteeCount returns how often probes have checked a guarantee so far.
func (s *Sim) GuaranteeCount(p Guarantee) int {
	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	return s.evidence.guarantees[string(p)]
}
