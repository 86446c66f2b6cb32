package raft

import "github.com/raftcheck/raftcheck/raftiface"

// applyCommitted delivers committed entries and installed snapshots, in log order,
// until the server is killed. No other goroutine sends on the apply channel. It
// sends without holding the lock, so the service may be slow and may call the
// server between two receives.
func (r *Raft) applyCommitted() {
	for {
		msg, ok := r.nextApplyMsg()
		if !ok {
			return
		}
		if msg.CommandValid && msg.Command == nil { // no-op (§8)
			continue
		}
		select {
		case r.applyCh <- msg:
		case <-r.killed:
			return
		}
	}
}

// nextApplyMsg waits until there is something to deliver, and advances lastApplied
// past it. ok is false once the server is killed.
func (r *Raft) nextApplyMsg() (msg raftiface.ApplyMsg, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.lastApplied == r.commitIndex && r.role != dead {
		r.applyCond.Wait()
	}
	if r.role == dead {
		return msg, false
	}
	if r.lastApplied < r.log.base { // the snapshot has replaced these entries (§7)
		r.lastApplied = r.log.base
		return raftiface.ApplyMsg{
			SnapshotValid: true,
			Snapshot:      r.snapshot,
			SnapshotTerm:  r.log.baseTerm,
			SnapshotIndex: r.log.base,
			Membership:    r.baseConfig.membership(),
		}, true
	}
	r.lastApplied++
	if c, ok := r.log.entry(r.lastApplied).Command.(Configuration); ok { // not delivered as a command (§6)
		return raftiface.ApplyMsg{
			MembershipValid: true,
			MembershipIndex: r.lastApplied,
			Membership:      c.membership(),
		}, true
	}
	return raftiface.ApplyMsg{
		CommandValid: true,
		Command:      r.log.entry(r.lastApplied).Command,
		CommandIndex: r.lastApplied,
	}, true
}
