package sim

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A cluster that does not recover violates liveness. A cluster that recovers late, or stays slow, is correct: Raft does
// not say how soon a replica must try again. So the checks in this file report costs. They compare a cluster with
// itself, and they do not count the time of elections, because split votes are a matter of chance.

// Speed is the promise that writes are as fast as before, also if each of them needs a former victim.
const Speed Promise = "speed"

// pace has what the checks of time remember.
type pace struct {
	isThrottled atomic.Bool   // raftcheck itself has slowed down the network
	heldUntil   atomic.Int64  // the time until which a replica may wait for a save, or for a message that is held
	usual       time.Duration // the lowest median of ProbeSpeed; 0 before the first
	usualAt     time.Duration
}

// A stopwatch finds the longest time without progress.
type stopwatch struct {
	absent   []int         // The steps of these replicas do not count as progress.
	last     time.Duration // of the latest progress; it may be in the future
	from, to time.Duration // the longest time so far
	goal     int           // the end of the first series of commits since the start or the last election, or 0
	goalAt   time.Duration
}

func (w *stopwatch) progress(at time.Duration) {
	if at-w.last > w.to-w.from {
		w.from, w.to = w.last, at
	}
	w.last = max(w.last, at)
}

// see counts a cue as progress. Further commands of the test do not count: the replicas that are up to date would hide
// a stuck follower.
func (w *stopwatch) see(cue Cue, e trace.Event) {
	switch {
	case cue == Elected:
		w.goal = 0
	case cue == Commits && (w.goal == 0 || e.At-w.goalAt < time.Second): // A backlog is committed in parts.
		w.goal, w.goalAt = e.Index, e.At
	case cue == Commits:
		return
	case cue == Accepts && w.goal > 0:
		if request := e.Message.Request; request != nil && request.Raft != nil && request.Raft.Prev.Index >= w.goal {
			return
		}
	}
	w.progress(e.At)
}

// progressCues show that a recovery goes on. A rejection counts if it is for another index than the last one.
var progressCues = []Cue{Campaigns, Elected, Accepts, Commits, Installs}

// usualWait is the longest election timeout for which the times of [Sim.Scaled] are chosen.
const usualWait = 600 * time.Millisecond

// TimeRecovery calls wait, which returns when a cluster has reached a goal. The goal completes "until …". The only
// fault is that some replicas may be absent. If the others stand still meanwhile for much longer than they did before
// their first election, that is a cost. allowed is a further time for the subject. The run must follow cues.
func (s *Sim) TimeRecovery(goal string, absent []int, allowed time.Duration, wait func()) {
	begin := s.Now()
	quiet := max(begin, s.net.BusyUntil(), time.Duration(s.pace.heldUntil.Load()))
	s.cues.swapStopwatch(stopwatch{absent: absent, last: quiet})
	wait()
	w := s.cues.swapStopwatch(stopwatch{})
	w.progress(s.Now())
	limit := max(s.Scaled(4*usualWait), s.timing.Election/2, 5*s.Heartbeat()) + s.dataTime() + allowed
	isBlind := s.Roles().Leader < 0
	if isBlind {
		limit += s.ElectionTimeout()
	}
	if w.to-w.from <= limit {
		return
	}
	facts := []string{
		fmt.Sprintf("after the faults, it took %v until %s", rounded(s.Now()-begin), goal),
		fmt.Sprintf("for %v from %.6fs on, raftcheck saw no election, and no replica that caught up; want at most %v",
			rounded(w.to-w.from), w.from.Seconds(), rounded(limit)),
	}
	if isBlind {
		facts[1] = fmt.Sprintf("want at most %v, which includes elections, because no message shows them",
			rounded(limit))
	}
	if first := s.FirstWait(); first > 0 {
		facts = append(facts, fmt.Sprintf("the new cluster sent its first message after %v", rounded(first)))
	}
	s.WarnSlow(facts)
}

// ProbeSpeed times writes while only a quorum of the voters is present. The suspect belongs to it. remove takes the
// others away, or returns false. write returns how long a write took, and ok false if the leader may have changed.
func (s *Sim) ProbeSpeed(
	suspect int, voters []int, remove func(absent []int) bool, write func(leader int) (took time.Duration, ok bool),
) {
	const samples, tries = 5, 20
	leader := s.Roles().Leader
	absent := slices.DeleteFunc(slices.Clone(voters), func(i int) bool { return i == leader || i == suspect })
	absent = absent[:min(len(absent), (len(voters)-1)/2)]
	if !slices.Contains(voters, leader) || len(voters) < 3 || s.dataTime() > 0 || !remove(absent) {
		return
	}
	var took []time.Duration
	p := &s.pace
	limit := 3*p.usual + s.Heartbeat()/4
	for len(took) < samples || p.usual > 0 && slices.Min(took) > limit && len(took) < tries {
		d, ok := write(leader)
		if !ok || p.isThrottled.Load() || s.Roles().Leader != leader {
			return
		}
		took = append(took, d)
	}
	if slices.Sort(took); p.usual > 0 {
		s.CountPromise(Speed)
		if took[0] > limit {
			s.WarnSlow([]string{
				fmt.Sprintf("after the faults, each of %d writes took %v or longer; want at most %v",
					len(took), rounded(took[0]), rounded(limit)),
				fmt.Sprintf("replica %d was leader, and the replicas %v were away. In such a quorum, "+
					"a usual write took %v at %.6fs", leader, absent, rounded(p.usual), p.usualAt.Seconds()),
			})
		}
	}
	if median := max(1, took[len(took)/2]); p.usual == 0 || median < p.usual {
		p.usual, p.usualAt = median, s.Now()
	}
}

func rounded(d time.Duration) time.Duration {
	if d < 10*time.Millisecond {
		return d.Round(10 * time.Microsecond)
	}
	return d.Round(time.Millisecond)
}
