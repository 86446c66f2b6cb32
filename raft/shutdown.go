package raft

import (
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// When a leader crashes, the cluster waits for an election timeout. A leader that
// is stopped on purpose avoids that with a transfer (thesis, section 3.10).

var _ raftiface.Shutdowner = (*Raft)(nil)

// Shutdown implements [raftiface.Shutdowner]. A leader transfers its leadership to
// the voter with the longest log, and waits until the transfer has ended. Nothing is
// left to save, because each change is saved at once.
func (r *Raft) Shutdown() {
	if to, ok := r.nextLeader(); ok {
		r.TransferLeadership(to) // It refuses during another transfer, which serves as well.
	}
	for r.isHandingOver() {
		time.Sleep(heartbeatInterval / 10)
	}
}

// nextLeader returns the voter that has acknowledged the most entries of this leader.
func (r *Raft) nextLeader() (to int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role != leader || !r.features.LeaderTransfer {
		return 0, false
	}
	for peer := range r.others() {
		if r.members.Votes(peer) && (!ok || r.progress[peer].matchIndex > r.progress[to].matchIndex) {
			to, ok = peer, true
		}
	}
	return to, ok
}

func (r *Raft) isHandingOver() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isTransferring()
}
