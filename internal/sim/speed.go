package sim

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// A cluster that does not recover violates liveness. A cluster that recovers late, or stays slow, is correct: Raft does
// not say how soon a replica must try again. So the checks in this file only warn. They compare a cluster with
// itself, and they do not count the time of elections, because split votes are a matter of chance.

// Speed is the guarantee that writes are as fast as before, even if each of them needs a former victim.
const Speed Guarantee = "speed"

// performance is the state of the performance checks. The non-atomic fields belong to the scenario's goroutine.
type performance struct {
	isThrottled atomic.Bool   // raftcheck itself has slowed down the network, so latencies mean nothing
	heldUntil   atomic.Int64  // the time until which a replica may be waiting for a slow save or a held message
	baseline    time.Duration // the lowest median write latency that ProbeSpeed has measured, or 0
	baselineAt  time.Duration // when baseline was measured
}

// baseElectionTimeout is the longest election timeout for which the times of [Sim.Scaled] are chosen.
const baseElectionTimeout = 600 * time.Millisecond

// TimeRecovery calls wait, which must return once the cluster has recovered. It records a performance warning if the
// replicas meanwhile make no progress for much longer than they waited before their first election.
//
// goal completes the phrase "until …" in the warning, and allowed is added to the limit. All faults must be healed,
// except that the absent replicas may be unavailable. TimeRecovery requires [Sim.TrackTriggers].
func (s *Sim) TimeRecovery(goal string, absent []int, allowed time.Duration, wait func()) {
	begin := s.Now()
	faultsEnd := max(begin, s.net.BusyUntil(), time.Duration(s.performance.heldUntil.Load()))
	s.triggers.swapStopwatch(stopwatch{absent: absent, last: faultsEnd})
	wait()
	w := s.triggers.swapStopwatch(stopwatch{})
	w.progress(s.Now())

	limit := max(s.Scaled(4*baseElectionTimeout), s.timing.Election/2, 5*s.Heartbeat()) + s.dataTime() + allowed
	electionsAreHidden := s.Roles().Leader < 0
	if electionsAreHidden {
		limit += s.ElectionTimeout()
	}
	if w.longestGap() <= limit {
		return
	}

	facts := []string{
		fmt.Sprintf("after the faults, it took %v until %s", rounded(s.Now()-begin), goal),
		fmt.Sprintf("for %v from %.6fs on, raftcheck saw no election, and no replica that caught up; want at most %v",
			rounded(w.longestGap()), w.gapStart.Seconds(), rounded(limit)),
	}
	if electionsAreHidden {
		facts[1] = fmt.Sprintf("want at most %v, which includes elections, because no message shows them",
			rounded(limit))
	}
	if first := s.FirstWait(); first > 0 {
		facts = append(facts, fmt.Sprintf("the new cluster sent its first message after %v", rounded(first)))
	}

	s.WarnSlow(facts)
}

const (
	// minSpeedSamples is the number of writes that ProbeSpeed normally times.
	minSpeedSamples = 5
	// maxSpeedSamples is the number of writes that must all be slow before ProbeSpeed warns.
	maxSpeedSamples = 20
)

// ProbeSpeed times writes while only a bare quorum of the voters is available, so that each write needs the suspect.
// The first measurement sets the baseline, and later ones warn if even their fastest write is much slower.
//
// remove makes the given replicas unavailable, or returns false if it cannot. write performs a write and returns its
// latency, with ok false if the leader may have changed.
func (s *Sim) ProbeSpeed(
	suspect int, voters []int, remove func(absent []int) bool, write func(leader int) (took time.Duration, ok bool),
) {
	leader := s.Roles().Leader
	if !slices.Contains(voters, leader) || len(voters) < 3 || s.dataTime() > 0 {
		return
	}

	minority := (len(voters) - 1) / 2
	absent := slices.DeleteFunc(slices.Clone(voters), func(i int) bool { return i == leader || i == suspect })
	absent = absent[:min(len(absent), minority)]
	removed := remove(absent)
	if !removed {
		return
	}

	p := &s.performance
	hasBaseline := p.baseline > 0
	limit := 3*p.baseline + s.Heartbeat()/4
	var latencies []time.Duration
	allSlow := false
	for len(latencies) < minSpeedSamples || (allSlow && len(latencies) < maxSpeedSamples) {
		latency, ok := write(leader)
		if !ok || p.isThrottled.Load() || s.Roles().Leader != leader {
			return
		}
		latencies = append(latencies, latency)
		allSlow = hasBaseline && slices.Min(latencies) > limit
	}
	slices.Sort(latencies)

	if hasBaseline {
		s.CountGuarantee(Speed)
	}
	if allSlow {
		s.WarnSlow([]string{
			fmt.Sprintf("after the faults, each of %d writes took %v or longer; want at most %v",
				len(latencies), rounded(latencies[0]), rounded(limit)),
			fmt.Sprintf("replica %d was leader, and the replicas %v were away. In such a quorum, "+
				"a usual write took %v at %.6fs", leader, absent, rounded(p.baseline), p.baselineAt.Seconds()),
		})
	}

	median := max(time.Nanosecond, latencies[len(latencies)/2]) // 0 would mean that there is no baseline.
	if !hasBaseline || median < p.baseline {
		p.baseline = median
		p.baselineAt = s.Now()
	}
}

// rounded rounds a duration for use in a report.
func rounded(d time.Duration) time.Duration {
	if d < 10*time.Millisecond {
		return d.Round(10 * time.Microsecond)
	}
	return d.Round(time.Millisecond)
}
