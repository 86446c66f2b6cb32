package raft

import "time"

// InstallSnapshotArgs is sent by leaders to followers that lack entries which the
// leader has discarded (§7, Figure 13). The whole snapshot is sent at once, so
// Figure 13's offset and done are not needed.
type InstallSnapshotArgs struct {
	Term              int    // leader's term
	LeaderID          int    // so follower can redirect clients
	LastIncludedIndex int    // the snapshot replaces all entries up through and including this index
	LastIncludedTerm  int    // term of LastIncludedIndex
	Data              []byte // the snapshot

	Members Configuration // configuration at LastIncludedIndex, if members can change (§6)
}

// InstallSnapshotReply answers an InstallSnapshotArgs.
type InstallSnapshotReply struct {
	Term int // currentTerm, for leader to update itself
}

// Snapshot implements [raftiface.Snapshotter]. It discards the log up to and
// including index (§7).
func (r *Raft) Snapshot(index int, snapshot []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role == dead || index <= r.log.base || index > r.lastApplied {
		return // the index is already compacted, or not yet applied
	}
	_, r.baseConfig = r.configurationAt(index)
	r.log.compact(index, r.log.term(index))
	r.snapshot = snapshot
	r.persist()
}

// InstallSnapshot handles a leader's snapshot (§7, Figure 13).
//
// It ignores a snapshot that ends at or below commitIndex. This server has all
// entries of such a snapshot, because committed entries are the same on all
// servers. Installing it would lose the entries after it. So delayed and duplicated
// requests are harmless. The reply means the same in both cases: this server has all
// entries up to LastIncludedIndex, in its log or in its snapshot.
func (r *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *InstallSnapshotReply) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role == dead {
		return
	}
	reply.Term = r.currentTerm
	if args.Term < r.currentTerm {
		return
	}
	r.becomeFollower(args.Term)
	r.recordLeaderContact()
	reply.Term = r.currentTerm
	if args.LastIncludedIndex <= r.commitIndex {
		return
	}
	r.logf("term %d: installs snapshot up to %d of term %d",
		r.currentTerm, args.LastIncludedIndex, args.LastIncludedTerm)
	r.log.compact(args.LastIncludedIndex, args.LastIncludedTerm)
	r.snapshot = args.Data
	r.baseConfig = args.Members
	r.persist()
	r.commitTo(args.LastIncludedIndex)
}

// sendSnapshot sends this leader's snapshot to a follower whose next entries are
// compacted (§7).
func (r *Raft) sendSnapshot(peer int) {
	args := &InstallSnapshotArgs{
		Term:              r.currentTerm,
		LeaderID:          r.me,
		LastIncludedIndex: r.log.base,
		LastIncludedTerm:  r.log.baseTerm,
		Data:              r.snapshot,
		Members:           r.baseConfig,
	}
	r.progress[peer].recordSent(args.LastIncludedIndex)
	r.startCall(peer, snapshotStart, args.LastIncludedIndex, func() { r.installSnapshot(peer, args) })
}

// installSnapshot sends a snapshot to a follower and handles the reply.
func (r *Raft) installSnapshot(peer int, args *InstallSnapshotArgs) {
	var reply InstallSnapshotReply
	sent := time.Now()
	if !r.peers[peer].Call("Raft.InstallSnapshot", args, &reply) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.acceptFollowerReply(peer, sent, args.Term, reply.Term) {
		r.handleAcknowledgement(peer, args.LastIncludedIndex)
	}
}
