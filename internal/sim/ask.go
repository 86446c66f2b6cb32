package sim

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/stack"
)

// mayStayUnanswered has the methods that need not return once their replica has crashed. A Raft may pass these requests
// to an event loop, which Kill ends.
var mayStayUnanswered = []string{"GetState", "Start", "Snapshot", "TransferLeadership", "ChangeMembership"}

// Ask is [Instance.Call] for a caller that must go on if the instance crashes and f never returns. It returns the
// result of f, or fallback if there is none. f runs on another goroutine and may outlast Ask, so it must not write to
// the caller's variables.
func Ask[T any](in *Instance, name string, fallback T, f func() T) T {
	// Both senders share a channel, because a select would consume a random number of raftcheck exact.
	const senders = 2
	results := make(chan T, senders)
	c := in.newCall(in.promptTimeout(), name)
	c.abandon = func() { results <- fallback }
	go func() {
		if name == "Start" { // It saves and sends.
			stack.Grow()
		}
		result := fallback
		defer func() { results <- result }()
		c.run(func() { result = f() })
	}()
	return <-results
}

// abandonCalls releases the callers of [Ask] that have waited for a crashed instance since the previous check. Each
// continues at an instant of its own.
func (s *Sim) abandonCalls() {
	if s.IsStopping() {
		return
	}

	for _, c := range s.unansweredCalls() {
		if c.isOrphaned && c.abandon != nil {
			s.net.After(0, c.abandon)
			c.abandon = nil
		}
		c.isOrphaned = true
	}
}

// unansweredCalls returns the pending calls that may never return because of a crash, the oldest first.
func (s *Sim) unansweredCalls() (calls []*pendingCall) {
	for c := range s.calls.Range {
		if c.instance.IsDown() && slices.Contains(mayStayUnanswered, c.name) {
			calls = append(calls, c)
		}
	}
	slices.SortFunc(calls, (*pendingCall).compare)
	return calls
}

// awaitAnswers lets the calls that are pending at the end of the scenario return or time out. Otherwise the final kill
// would excuse a call that hangs in a running replica.
func (s *Sim) awaitAnswers() {
	end := s.Now()
	for !s.IsStopping() && s.isAnswerOwed(end) {
		s.net.Sleep(PollInterval)
	}
}

// isAnswerOwed reports whether a running instance has a call from before the given time that a crash would excuse.
func (s *Sim) isAnswerOwed(before time.Duration) bool {
	for c := range s.calls.Range {
		if c.since < before && !c.instance.IsDown() && slices.Contains(mayStayUnanswered, c.name) {
			return true
		}
	}
	return false
}
