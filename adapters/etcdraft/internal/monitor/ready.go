package monitor

import (
	"cmp"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// storageWork is what the storage threads have not acknowledged yet. It is zero without AsyncStorageWrites.
type storageWork struct {
	appends       int
	applyingBytes uint64
}

// recordWrites adds the snapshot and the entries of a Ready to the log.
func (n *Node) recordWrites(ready raft.Ready) {
	if !raft.IsEmptySnap(ready.Snapshot) {
		at := ready.Snapshot.GetMetadata()
		n.require(n.log.at(at.GetIndex()).term != at.GetTerm(), "a snapshot does not replace a log that contains it")
		n.log = logAfter(ready.Snapshot)
	}
	if len(ready.Entries) > 0 {
		first := ready.Entries[0]
		n.require(first.GetIndex() > n.log.base && first.GetIndex() <= n.log.lastIndex()+1, "the log has no gaps")
		n.expect(n.log.at(first.GetIndex()).term != first.GetTerm(), "each entry is saved only once")
		n.log.append(ready.Entries)
	}
}

// checkStates checks that a Ready reports exactly what has changed.
func (n *Node) checkStates(t *transition, ready raft.Ready) {
	softChanged := t.before.SoftState != t.after.SoftState
	n.require((ready.SoftState != nil) == softChanged, "a Ready has a SoftState if and only if it has changed")

	voteChanged := !t.keepsTerm() || t.before.GetVote() != t.after.GetVote()
	hardChanged := voteChanged || t.before.GetCommit() != t.after.GetCommit()
	n.require((ready.HardState != nil) == hardChanged, "a Ready has a HardState if and only if it has changed")
	if voteChanged || len(ready.Entries) > 0 {
		n.require(ready.MustSync, "MustSync is set for a new term, vote or entry")
	} else if raft.IsEmptySnap(ready.Snapshot) {
		n.expect(!ready.MustSync, "MustSync is set only if something must be durable")
	}
	n.require(t.after.GetCommit() >= t.before.GetCommit(), "the commit index never decreases")
}

// checkStorageWork checks what a Ready asks to save and to apply.
func (n *Node) checkStorageWork(t *transition, ready raft.Ready, hasReady bool) {
	if !hasReady && n.storage == (storageWork{}) {
		n.require(t.after.Applied == t.after.GetCommit(), "an idle node has applied all committed entries")
	}
	if entries := ready.CommittedEntries; len(entries) > 0 {
		limit := cmp.Or(n.config.MaxCommittedSizePerReady, n.config.MaxSizePerMsg)
		fits := len(entries) == 1 || n.storage.applyingBytes+encodedSize(entries) <= limit
		n.require(fits && n.storage.applyingBytes < limit, "MaxCommittedSizePerReady limits the entries being applied")
		n.require(t.after.Applied >= n.log.base, "a snapshot is applied before the entries that follow it")
	}
	if !n.config.AsyncStorageWrites {
		return
	}

	var write *raftpb.Message
	for _, m := range ready.Messages {
		switch m.GetType() {
		case raftpb.MsgStorageAppend:
			write = m
		case raftpb.MsgStorageApply:
			n.checkApplyMessage(m)
		}
	}
	n.checkAppendMessage(write, ready)
}

// checkAppendMessage checks the MsgStorageAppend of a Ready, which is nil if there is none.
func (n *Node) checkAppendMessage(m *raftpb.Message, ready raft.Ready) {
	hasState := m.GetTerm() == ready.GetTerm() && m.GetVote() == ready.GetVote() && m.GetCommit() == ready.GetCommit()
	hasSnapshot := m.GetSnapshot().GetMetadata().GetIndex() == ready.Snapshot.GetMetadata().GetIndex()
	n.require(hasState && hasSnapshot && len(m.GetEntries()) == len(ready.Entries),
		"MsgStorageAppend has the HardState, entries and snapshot of its Ready")
	n.expect(m == nil || ready.HardState != nil || len(m.GetResponses()) > 0, "MsgStorageAppend is never empty")

	for _, response := range m.GetResponses() {
		if response.GetType() == raftpb.MsgStorageAppendResp {
			// A response forces the append thread to sync.
			n.expect(response.GetIndex() > 0 || response.GetSnapshot() != nil, "MsgStorageAppendResp is never empty")
			n.storage.appends++
		}
	}
}

func (n *Node) checkApplyMessage(m *raftpb.Message) {
	entries := m.GetEntries()
	n.expect(len(entries) > 0, "MsgStorageApply is never empty")
	if len(entries) == 0 {
		return
	}

	last := entries[len(entries)-1]
	term, err := n.config.Storage.Term(last.GetIndex())
	n.require(err == nil && term == last.GetTerm(), "the apply thread gets only entries that are in the storage")
	n.storage.applyingBytes += encodedSize(entries)
}
