package cluster

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
)

// A failure takes this way: report gives it to the observer, which keeps the first one. Then stopIfFailed ends each goroutine
// of the scenario when it calls a method of the Sim.

// report reports a failure that the events do not show. It may be called on any goroutine.
func (s *Sim) report(property rules.Property, facts ...string) {
	s.reportDetail(property, "", facts...)
}

// reportDetail is report for a failure with a stack or a list of goroutines.
func (s *Sim) reportDetail(property rules.Property, detail string, facts ...string) {
	s.observer.Fail(s.excuse(withLocks(rules.Failure{Property: property, At: s.Now(), Facts: facts, Detail: detail})))
}

// reportPanic reports a panic of the implementation with its value, which is nil for runtime.Goexit.
func (s *Sim) reportPanic(value any, stack []byte, fact string, args ...any) {
	err, _ := value.(error)
	s.reportError(rules.NoPanic, err, string(stack), fmt.Sprintf(fact, args...))
}

// reportError is reportDetail for a failure that may come with an error of the implementation.
func (s *Sim) reportError(property rules.Property, err error, detail, fact string) {
	f := rules.Failure{Property: property, At: s.Now(), Facts: []string{fact}, Detail: detail}
	f.External = errors.Is(err, process.ErrKilled)
	s.observer.Fail(s.excuse(f))
}

// reportRPC reports an error of a node that the network found.
func (s *Sim) reportRPC(node int, err error) {
	var p *labrpc.PanicError
	var f *labrpc.FloodError
	switch {
	case errors.As(err, &p):
		s.reportPanic(p.Value, p.Stack, "replica %d panicked in %s: %v", node, p.Method, p.Value)
	case errors.As(err, &f) && f.Within > 0:
		s.report(rules.Efficiency, fmt.Sprintf("replica %d %v", node, f))
	case errors.As(err, &f):
		s.report(rules.ContractStuck, fmt.Sprintf("replica %d %v", node, f))
	default:
		s.report(rules.ContractRPC, fmt.Sprintf("replica %d: %v", node, err))
	}
}

// fail reports a failure on a goroutine of the scenario, and ends the scenario. If a cluster makes no progress, the likely
// reasons follow the first fact.
func (s *Sim) fail(property rules.Property, facts ...string) {
	if property.Class() == rules.Liveness {
		facts = slices.Insert(facts, min(1, len(facts)), s.obstacles()...)
	}
	s.report(property, facts...)
	panic(stopScenario{})
}

// failAt is fail for something that happened at an earlier time, and is only now known to be wrong.
func (s *Sim) failAt(at time.Duration, property rules.Property, facts ...string) {
	s.observer.Fail(s.excuse(withLocks(rules.Failure{Property: property, At: at, Facts: facts})))
	panic(stopScenario{})
}

// Check fails the scenario with its claim unless ok. The text says what was expected and what came.
func (s *Sim) Check(ok bool, format string, args ...any) {
	s.stopIfFailed()
	if !ok {
		s.fail(rules.Claim, fmt.Sprintf(format, args...))
	}
}

// CheckProgress is Check for a state that the cluster must reach. It fails the scenario with
// [rules.Progress].
func (c *Cluster) CheckProgress(ok bool, format string, args ...any) {
	c.stopIfFailed()
	if !ok {
		c.fail(rules.Progress, fmt.Sprintf(format, args...))
	}
}

// CheckCost fails the scenario with [rules.Efficiency] if got is more than most.
func (s *Sim) CheckCost(what string, got, most int) {
	s.stopIfFailed()
	if got > most {
		s.fail(rules.Efficiency, fmt.Sprintf("%s: %d, want at most %d", what, got, most))
	}
}

// stopScenario is the value of panics that end the scenario after a failure.
type stopScenario struct{}

// stopIfFailed ends the scenario if there was a failure.
func (s *Sim) stopIfFailed() {
	if s.isStopping() {
		panic(stopScenario{})
	}
}

// isStopping reports whether the scenario must end.
func (s *Sim) isStopping() bool { return s.observer.IsOver() }

// guard runs a part of the scenario. It catches the panic of [Sim.stopIfFailed], and records any other end
// as a failure: without it, the rest of the scenario would be missing, and the run would pass.
func (s *Sim) guard(f func()) {
	returned := false
	defer func() {
		v := recover()
		_, stopped := v.(stopScenario)
		switch {
		case returned || stopped && s.isStopping():
		case v == nil:
			s.reportPanic(nil, debug.Stack(), "code that the scenario called %s", labrpc.Goexit)
		default:
			s.reportDetail(rules.Harness, string(debug.Stack()), fmt.Sprintf("the scenario panicked: %v", v))
		}
	}()
	f()
	returned = true
}

// obstacles returns the likely reasons why a cluster makes no progress, as far as the events show them.
func (s *Sim) obstacles() []string {
	now := rules.Conditions{Now: s.Now(), Awaited: int(s.awaited.Load()), Heartbeat: s.Heartbeat(), ElectionTimeout: s.ElectionTimeout()}
	for i := range s.nodes {
		now.Connected = append(now.Connected, s.Connected(i))
	}
	return rules.Ask(s.observer, func(c *rules.Checker) []string { return c.Obstacles(now) })
}

const (
	// longWait is how long a goroutine must wait for a lock to be listed in a failure.
	longWait = time.Second
	// maxLocks is how many locks a failure lists.
	maxLocks = 4
)

// withLocks adds the locks for which goroutines wait, if they may be the cause. For a liveness
// failure they follow the first fact, because the others are consequences.
func withLocks(f rules.Failure) rules.Failure {
	if f.Property != rules.ContractStuck && f.Property.Class() != rules.Liveness {
		return f
	}
	locks := bubble.Locks(longWait)
	locks = locks[:min(len(locks), maxLocks)]
	at := len(f.Facts)
	if f.Property != rules.ContractStuck {
		at = min(1, at)
	}
	f.Facts = slices.Insert(slices.Clone(f.Facts), at, locks...)
	return f
}
