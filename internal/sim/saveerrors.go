package sim

import (
	"errors"
	"fmt"

	"github.com/raftcheck/raftcheck/raftiface"
)

var errSaveFailed = errors.New("raftcheck: injected disk error")

var _ raftiface.FalliblePersister = (*disk)(nil)

// A saveError is a pending failure of one call of TrySave.
type saveError struct {
	remaining int // the calls up to and including the one that fails; always positive
	report    func()
}

// FailSave makes the k-th call of TrySave from now on a node fail. It replaces an earlier failure that is still
// pending.
func (s *Sim) FailSave(node, k int) {
	report := func() {
		s.CountFault()
		s.nodes[node].failedSaves.Add(1)
		s.AllowOutage(0) // A leader may step down, so the liveness timeouts start over.
		s.observer.NoteFailedSave(node)
		s.Note("a save of replica %d fails", node)
	}
	text := fmt.Sprintf("replica %d's %s will fail", node, Upcoming(k, "save"))
	s.Inject("fail-disk", []int{node}, text, func() {
		s.nodes[node].storage.setSaveError(&saveError{remaining: k, report: report})
	})
}

// CancelFailSave cancels the failure of [Sim.FailSave], if it is still pending.
func (s *Sim) CancelFailSave(node int) {
	s.Step()
	s.nodes[node].storage.setSaveError(nil)
}

// FailedSaves returns how many saves of a node have failed so far.
func (s *Sim) FailedSaves(node int) int { return int(s.nodes[node].failedSaves.Load()) }

func (s *storage) setSaveError(e *saveError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saveError = e
}

// TrySave implements [raftiface.FalliblePersister].
func (d *disk) TrySave(raftState, snapshot []byte) error {
	due := d.countAttempt()
	if due != nil {
		due.report()
		return errSaveFailed
	}
	d.Save(raftState, snapshot)
	return nil
}

// countAttempt counts a call of TrySave. If the pending failure is due, it removes and returns it.
func (d *disk) countAttempt() *saveError {
	s := d.storage
	s.mu.Lock()
	defer s.mu.Unlock()
	pending := s.saveError
	if pending == nil || d.closed {
		return nil
	}

	pending.remaining--
	if pending.remaining > 0 {
		return nil
	}
	s.saveError = nil
	return pending
}
