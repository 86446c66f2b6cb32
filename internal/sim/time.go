package sim

import (
	"fmt"
	"hash/fnv"
	"math"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/rules"
)

// An instant is one nanosecond of virtual time. Goroutines that are runnable in the same instant run in an order that
// the Go scheduler chooses, so the simulator avoids sharing instants: every wait goes through the network's timer
// queue, which fires each timer at a different nanosecond. A goroutine that such a timer has woken has "an instant of
// its own", in which nothing happens except what that goroutine causes.

// Caller numbers order the timers that different goroutines set in the same instant. See [Sim.SleepAs].
const (
	scenarioCaller = 0
	throttleCaller = math.MaxUint32 - 1
	awaitCaller    = math.MaxUint32
)

// maxJitter bounds the random waits of [Sim.SleepBriefly] and [Sim.Go].
const maxJitter = 2 * time.Millisecond

// PollInterval is how often conditions are checked and replicas are asked for their state.
const PollInterval = 10 * time.Millisecond

// Now returns the virtual time since the run began.
func (s *Sim) Now() time.Duration { return s.net.Now() }

// ElectionTimeout returns how long a scenario waits for an election: twice the longest time that
// the implementation declares, because a correct Raft may have some split votes. Most other timeouts follow from it, so
// it also grows with the time that large data takes.
func (s *Sim) ElectionTimeout() time.Duration { return 2*s.timing.Election + s.dataTime() }

// Election returns the time of an election that the implementation declares.
func (s *Sim) Election() time.Duration { return s.timing.Election }

// Heartbeat returns the longest time between two messages of a leader to a follower that the
// implementation declares. If it declares none, this is the default, or the measured time if that is
// longer.
func (s *Sim) Heartbeat() time.Duration {
	if s.config.Implementation.Timing.Heartbeat > 0 {
		return s.timing.Heartbeat
	}
	return s.clampHeartbeat(rules.Ask(s.observer, (*rules.Checker).Heartbeat))
}

// clampHeartbeat limits a measured heartbeat interval to the range from the default to a tenth of an election.
func (s *Sim) clampHeartbeat(measured time.Duration) time.Duration {
	return max(s.timing.Heartbeat, min(measured, s.timing.Election/10))
}

// Sleep lets virtual time pass.
func (s *Sim) Sleep(d time.Duration) { s.SleepAs(scenarioCaller, d) }

// SleepAs is Sleep for callers that may call it at the same instant. The one with the smaller number wakes first.
func (s *Sim) SleepAs(caller uint64, d time.Duration) {
	s.StopIfFailed()
	over, _ := s.timer(caller, d)
	select {
	case <-over:
	case <-s.lifecycle.stopped:
	}
	s.StopIfFailed()
}

// timer returns a channel that is closed after d, unless cancel is called before. Callers at
// the same instant need different numbers.
func (s *Sim) timer(caller uint64, d time.Duration) (fired chan struct{}, cancel func() bool) {
	fired = make(chan struct{})
	return fired, s.net.AfterAs(caller, d, func() { close(fired) })
}

// Step moves the caller to an instant of its own. Actions begin with it, because the scenario may have woken up in an
// instant in which a replica is also active.
func (s *Sim) Step() { s.Sleep(0) }

// SleepBriefly is Step with a random wait of up to two milliseconds. The wait follows from the
// present instant, which no other goroutine of the scenario shares.
func (s *Sim) SleepBriefly() { s.Sleep(s.HashedDuration(maxJitter, int(s.Now()))) }

// HashedDuration returns a pseudo-random duration in [0, limit) by hashing the seed and the numbers. Unlike [Sim.Rand],
// it has no state, so any goroutine may call it without affecting determinism.
func (s *Sim) HashedDuration(limit time.Duration, numbers ...int) time.Duration {
	h := fnv.New64a()
	fmt.Fprint(h, s.TimingSeed(), numbers)
	return time.Duration(h.Sum64() % uint64(limit))
}

// Scaled adapts a duration to the implementation's election timeout. Scenarios choose d for timeouts of 300 to 600 ms,
// and Scaled doubles it for each doubling of [Sim.FirstWait] beyond that. Wait for a leader first, because Scaled
// returns d unchanged before the first election.
func (s *Sim) Scaled(d time.Duration) time.Duration {
	for wait := s.FirstWait(); wait >= baseElectionTimeout; wait /= 2 {
		d *= 2
	}
	return d
}

// FirstWait returns how long the new cluster waited before its first message. It is not positive before that message.
func (s *Sim) FirstWait() time.Duration {
	return rules.Ask(s.observer, (*rules.Checker).FirstMessage) - s.lifecycle.begun
}

// Until waits until a condition holds, and reports whether it did within the time. The
// condition is checked every ten milliseconds, or less often: see [Sim.pollInterval].
func (s *Sim) Until(within time.Duration, condition func() bool) bool {
	begin := s.Now()
	deadline := begin + within
	for {
		s.StopIfFailed()
		if condition() {
			return true
		}
		if s.Now() >= deadline {
			return false
		}
		s.Sleep(s.pollInterval(s.Now() - begin))
	}
}

// pollInterval returns how long Until sleeps before it checks its condition again. Runs that track triggers are long
// and wait often, so they back off.
func (s *Sim) pollInterval(waited time.Duration) time.Duration {
	if s.triggers.IsEnabled() {
		return max(PollInterval, min(waited/4, 20*PollInterval))
	}
	return PollInterval
}

// Go runs f on another goroutine, from an instant of its own on. The scenario ends after f.
func (s *Sim) Go(f func()) {
	number := s.lifecycle.goroutines.Add(1)
	delay := s.HashedDuration(maxJitter, int(number))
	s.lifecycle.scenario.Go(func() {
		s.Guard(func() {
			s.Sleep(delay)
			runSteps(f)
		})
	})
}

// InBackground runs functions at the same time, each like [Sim.Go], and returns a function that waits for them.
func (s *Sim) InBackground(functions ...func()) (wait func()) {
	var running sync.WaitGroup
	for _, f := range functions {
		running.Add(1)
		s.Go(func() {
			defer running.Done()
			f()
		})
	}
	return running.Wait
}

func isClosed(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// WaitForScenario waits until the functions of [Sim.Go] have returned.
func (s *Sim) WaitForScenario() { s.lifecycle.scenario.Wait() }

// WaitFor calls f and waits until it ends or the run fails. After a failure, f may hang in the implementation. WaitFor
// returns false if the timeout ends first.
func (s *Sim) WaitFor(f func(), timeout time.Duration) bool {
	return s.waitUnless(f, timeout, s.lifecycle.stopped)
}

// waitUnless runs f on a new goroutine, and waits until f ends or stopped is closed. It returns false if the timeout
// expires first. stopped may be nil.
func (s *Sim) waitUnless(f func(), timeout time.Duration, stopped <-chan struct{}) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Guard(f)
	}()

	deadline := s.NewDeadline(timeout)
	for !deadline.Missed() {
		timedOut, cancel := s.timer(scenarioCaller, deadline.Left())
		select {
		case <-timedOut:
			continue // The deadline may be extended.
		case <-done:
		case <-stopped:
		}
		cancel()
		return true
	}
	return false
}

// Receive waits for a value from a channel. ok is false if the timeout ends or the run fails first. Callers at the same
// instant need different numbers.
func Receive[T any](s *Sim, caller uint64, from <-chan T, timeout time.Duration) (value T, ok bool) {
	timedOut, cancel := s.timer(caller, timeout)
	defer cancel()
	select {
	case value = <-from:
		return value, true
	case <-timedOut:
	case <-s.lifecycle.stopped:
	}
	return value, false
}
