package sim

import (
	"fmt"
	"hash/fnv"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// PollEvery is how often conditions are checked and replicas are asked for their state.
const PollEvery = 10 * time.Millisecond

// Now returns the virtual time since the run began.
func (s *Sim) Now() time.Duration { return s.net.Now() }

// ElectionTimeout returns how long a scenario waits for an election: twice the longest time that
// the implementation declares, because a correct Raft may have some split votes. Most other timeouts follow from it, so
// it also grows with the time that large data takes.
func (s *Sim) ElectionTimeout() time.Duration { return 2*s.timing.Election + s.dataTime() }

// Heartbeat returns the longest time between two messages of a leader to a follower that the
// implementation declares. If it declares none, this is the default, or the measured time if that is
// longer.
func (s *Sim) Heartbeat() time.Duration {
	if s.config.Implementation.Timing.Heartbeat > 0 {
		return s.timing.Heartbeat
	}
	return max(s.timing.Heartbeat, min(rules.Ask(s.observer, (*rules.Checker).Heartbeat), s.timing.Election/10))
}

// Sleep lets virtual time pass.
func (s *Sim) Sleep(d time.Duration) { s.SleepAs(0, d) }

// SleepAs is Sleep for callers that may call it at the same instant. The one with the smaller number wakes first.
func (s *Sim) SleepAs(caller uint64, d time.Duration) {
	s.StopIfFailed()
	over, _ := s.timer(caller, d)
	select {
	case <-over:
	case <-s.life.stopped:
	}
	s.StopIfFailed()
}

// timer returns a channel that is closed after d, unless cancel is called before. Callers at
// the same instant need different numbers.
func (s *Sim) timer(caller uint64, d time.Duration) (fired chan struct{}, cancel func() bool) {
	fired = make(chan struct{})
	return fired, s.net.AfterAs(caller, d, func() { close(fired) })
}

// Step moves the caller to an instant of its own. The scenario may have woken up in an instant
// in which a replica acts, and Go chooses their order.
func (s *Sim) Step() { s.Sleep(0) }

// SleepBriefly is Step with a random wait of up to two milliseconds. The wait follows from the
// present instant, which no other goroutine of the scenario shares.
func (s *Sim) SleepBriefly() { s.Sleep(s.Drawn(2*time.Millisecond, int(s.Now()))) }

// Drawn returns a duration in [0, most) that follows from the seed and the numbers.
func (s *Sim) Drawn(most time.Duration, numbers ...int) time.Duration {
	h := fnv.New64a()
	fmt.Fprint(h, s.config.Seed, numbers)
	return time.Duration(h.Sum64() % uint64(most))
}

// Scaled returns d, or a multiple of it if the replicas wait longer than usual before they start
// an election. Scenarios use it for times that must be about as long as an election. They choose d
// for election timeouts of 300 to 600 ms. Before the first election, Scaled returns d: wait for a
// leader first.
func (s *Sim) Scaled(d time.Duration) time.Duration {
	for wait := s.FirstWait(); wait >= usualWait; wait /= 2 {
		d *= 2
	}
	return d
}

// FirstWait returns how long the new cluster waited before its first message. It is not positive before that message.
func (s *Sim) FirstWait() time.Duration {
	return rules.Ask(s.observer, (*rules.Checker).FirstMessage) - s.life.begun
}

// Until waits until a condition holds, and reports whether it did within the time. The
// condition is checked every ten milliseconds, or less often: see [Sim.pollAfter].
func (s *Sim) Until(within time.Duration, condition func() bool) bool {
	begin := s.Now()
	for deadline := begin + within; ; s.Sleep(s.pollAfter(s.Now() - begin)) {
		s.StopIfFailed()
		if condition() {
			return true
		}
		if s.Now() >= deadline {
			return false
		}
	}
}

// pollAfter returns the time until the next look at a condition. Runs that follow cues are long and wait often, so
// they look less often the longer they have waited.
func (s *Sim) pollAfter(waited time.Duration) time.Duration {
	if s.cues.isOn.Load() {
		return max(PollEvery, min(waited/4, 20*PollEvery))
	}
	return PollEvery
}

// Go runs f on another goroutine, from an instant of its own on. The scenario ends after f.
func (s *Sim) Go(f func()) {
	begin := s.Drawn(2*time.Millisecond, int(s.life.goroutines.Add(1)))
	s.life.scenario.Go(func() {
		s.Guard(func() {
			s.Sleep(begin)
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
func (s *Sim) WaitForScenario() { s.life.scenario.Wait() }

// WaitFor calls f and waits until it ends or the run fails. After a failure, f may hang in the implementation. WaitFor
// returns false if the timeout ends first.
func (s *Sim) WaitFor(f func(), timeout time.Duration) bool {
	return s.waitUnless(f, timeout, s.life.stopped)
}

func (s *Sim) waitUnless(f func(), timeout time.Duration, stopped <-chan struct{}) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Guard(f)
	}()
	for deadline := s.NewDeadline(timeout); !deadline.Missed(); {
		late, cancel := s.timer(0, deadline.Left())
		select {
		case <-late:
			continue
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
	late, cancel := s.timer(caller, timeout)
	defer cancel()
	select {
	case value = <-from:
		return value, true
	case <-late:
	case <-s.life.stopped:
	}
	return value, false
}
