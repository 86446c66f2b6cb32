package sim

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// evidence records how much of its scenario a run has really tested.
type evidence struct {
	notReached atomic.Pointer[string] // the text of the first Require that did not hold
	faults     atomic.Int64           // number of faults that took effect
	blocked    atomic.Int64           // how often a link was cut or began to hold messages
	installed  atomic.Bool            // a replica has received a snapshot, or may have

	mu           sync.Mutex
	guarantees   map[string]int // how often each was checked
	transfers    []record.Transfer
	combinations []outcome.Combination
	unmet        []outcome.Precondition
}

// skipSteps is the value of panics that end the steps of a scenario without a failure.
type skipSteps struct{}

// Require states a precondition of the scenario that a correct Raft need not meet, such as who wins an election. If ok
// is false, the calling goroutine skips its remaining steps, and the result says that the target state was not reached.
// That is not a failure: the cluster still settles, and the run is checked. The text says what happened instead.
func (s *Sim) Require(ok bool, format string, args ...any) {
	s.StopIfFailed()
	if ok {
		return
	}
	why := fmt.Sprintf(format, args...)
	s.NoteNotReached(outcome.Essential, why)
	s.Note("not reached: %s", why)
	panic(skipSteps{})
}

// NoteNotReached records that the run has not reached its target state. Unlike [Sim.Require], it skips no step.
func (s *Sim) NoteNotReached(unmet outcome.Precondition, why string) {
	s.evidence.notReached.CompareAndSwap(nil, &why)

	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	s.evidence.unmet = append(s.evidence.unmet, unmet)
}

// NoteInstall records that a replica has received a snapshot, or may have.
func (s *Sim) NoteInstall() { s.evidence.installed.Store(true) }

// RequireInstall is Require for a scenario in which a replica must have received a snapshot from a leader. A Raft may
// keep enough entries to avoid this.
func (s *Sim) RequireInstall() {
	s.Step()
	s.Require(s.evidence.installed.Load(), "no replica received a snapshot")
}

// runSteps runs steps of the scenario until they return or [Sim.Require] skips the rest.
func runSteps(steps func()) {
	defer func() {
		if v := recover(); v != nil && v != (skipSteps{}) {
			panic(v)
		}
	}()
	steps()
}

// CountFault counts a fault that takes effect now.
func (s *Sim) CountFault() { s.evidence.faults.Add(1) }

// countFaultOnce returns a function that counts a fault at its first call. It is for faults that take effect later,
// or never.
func (s *Sim) countFaultOnce() func() { return sync.OnceFunc(s.CountFault) }

// CountIfBlocked calls change, and counts a fault if change has cut or held any link that was not in that state before.
func (s *Sim) CountIfBlocked(change func()) {
	before := s.evidence.blocked.Load()
	change()
	if s.evidence.blocked.Load() > before {
		s.CountFault()
	}
}

// RecordMessage records that a message which the network cannot see is sent or delivered now.
func (s *Sim) RecordMessage(e trace.Event) {
	e.At = s.Now()
	s.recordNetwork(e)
}

// recordNetwork records an event of the network.
func (s *Sim) recordNetwork(e trace.Event) {
	s.pauseIfDue(e)
	if e.Kind == trace.LinkChanged && e.Text != trace.LinkOpen {
		s.evidence.blocked.Add(1)
	}
	if e.Kind == trace.Delivered && msg.Snapshots.Contains(e.Message) {
		s.NoteInstall()
		if e.To < s.Size() {
			s.nodes[e.To].snapshotsReceived.Add(1)
		}
	}
	if s.system.Observe != nil {
		s.system.Observe(e)
	}
	if meter := s.performance.meter.Load(); meter != nil {
		meter.observe(e)
	}
	s.observeSizes(e)
	s.stalls.observe(e)
	s.triggers.Observe(e)
	s.observer.Add(e)
}

// FaultsInEffect returns how many faults have taken effect so far.
func (s *Sim) FaultsInEffect() int { return int(s.evidence.faults.Load()) }

// NoteTransfer records that a replica has accepted to transfer its leadership.
func (s *Sim) NoteTransfer(from, to int) {
	transfer := record.Transfer{At: s.Now(), From: from, To: to}

	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	s.evidence.transfers = append(s.evidence.transfers, transfer)
}

// SnapshotsReceived returns how many readable InstallSnapshot requests have reached a node.
func (s *Sim) SnapshotsReceived(node int) int { return int(s.nodes[node].snapshotsReceived.Load()) }

// NoteSlowdown records that a node has to wait for its slow disk or its slow service.
func (s *Sim) NoteSlowdown(node int) { s.nodes[node].slowdowns.Add(1) }

// Slowdowns returns how often a node has had to wait for its slow disk or its slow service.
func (s *Sim) Slowdowns(node int) int { return int(s.nodes[node].slowdowns.Load()) }

// CountCombination records a round of package combination.
func (s *Sim) CountCombination(round outcome.Combination) {
	s.evidence.mu.Lock()
	defer s.evidence.mu.Unlock()
	s.evidence.combinations = append(s.evidence.combinations, round)
}
