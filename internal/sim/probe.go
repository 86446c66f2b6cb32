package sim

import (
	"slices"
	"time"
)

// A probe ends all faults and checks that an old cluster is as good as a new one. A scenario checks one promise on a
// new cluster, but a bug may leave its traces in a timer, a flag or a counter.

// A Promise is a part of a probe. Each subject lists the promises that its probe can check.
type Promise string

// These promises are about the faults that a probe leaves.
const (
	// Spare means that the cluster works without the victims of the last block, if the others are a quorum.
	Spare Promise = "spare"
	// Late means that the probe does not need the messages that wait. They arrive when the next block ends.
	Late Promise = "late"
)

// lateCalls is how long a call may wait for a message that a probe keeps back.
const lateCalls = 7 * time.Second

// RunProbe records a probe, ends all faults, and calls check. It passes the victims of the last block if they must stay
// away. The cues of the probe do not end a later [Sim.Await].
func (s *Sim) RunProbe(promises []Promise, canSpare func(absent []int) bool, check func(absent []int)) {
	s.Step()
	s.Note("probe %v: faults stop", promises)
	var absent []int
	blocked := Deliver
	if len(s.victims) > 0 && slices.Contains(promises, Spare) && canSpare(s.victims) {
		absent, blocked = s.victims, Lose
	}
	if s.victims = nil; slices.Contains(promises, Late) {
		s.AllowOutage(lateCalls)
		raise(&s.pace.heldUntil, int64(s.Now()+lateCalls))
		blocked = Keep
	}
	s.stopFaults(blocked)
	latestChange := s.changes.latest.Load()
	check(absent)

	if absent != nil && s.changes.latest.Load() == latestChange { // A change may have kept the victims in the cluster.
		s.CountPromise(Spare)
	}
	if blocked == Keep {
		s.CountPromise(Late)
	}
	s.cues.forget()
}

// ExpectPromise lets the summary show a promise, even if it is never checked.
func (s *Sim) ExpectPromise(p Promise) {
	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	s.evidence.promises[string(p)] += 0
}

// CountPromise records that a probe has checked a promise. A probe does not count what it had to skip.
func (s *Sim) CountPromise(p Promise) {
	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	s.evidence.promises[string(p)]++
}
