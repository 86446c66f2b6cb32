package monitor

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// A follower has what the leader has sent to one peer since the peer's Progress entered its current state.
type follower struct {
	inflight  []inflight // in StateReplicate, the unacknowledged messages with entries, oldest first
	bytes     uint64     // the sum over inflight
	isProbing bool       // in StateProbe, entries were sent since the peer's last reply
	commit    *uint64    // the commit index of the last message, or nil if there was none
}

type inflight struct{ lastIndex, bytes uint64 }

func (f *follower) isFull(c *raft.Config) bool {
	return len(f.inflight) >= c.MaxInflightMsgs || c.MaxInflightBytes > 0 && f.bytes >= c.MaxInflightBytes
}

func (f *follower) acknowledge(index uint64) {
	for len(f.inflight) > 0 && f.inflight[0].lastIndex <= index {
		f.bytes -= f.inflight[0].bytes
		f.inflight = f.inflight[1:]
	}
}

// checkReplication checks a leader's flow control for each peer.
func (n *Node) checkReplication(t *transition) {
	if !t.after.leads() {
		clear(n.followers)
		return
	}

	for i := range t.after.members {
		after := &t.after.members[i]
		before := t.before.member(after.id)
		n.require(after.Match < after.Next, "Progress.Match is less than Progress.Next")
		switch {
		case after.id == n.config.ID:
			n.require(after.RecentActive, "a leader counts itself as active")
		case t.changes > 1 && after.Match == 0: // The peer may have been removed and added again.
			n.followers[after.id] = new(follower)
		case before == nil || !t.before.leads():
			n.expect(t.sentTo(after.id, raftpb.MsgApp, raftpb.MsgSnap) != nil || n.isCompacted(after.Next),
				"a new follower is probed at once")
			n.followers[after.id] = new(follower)
		default:
			n.checkFlow(t, before, after)
		}
	}
}

// checkFlow checks the messages to a peer that the node was already leading.
func (n *Node) checkFlow(t *transition, before, after *member) {
	n.require(after.Match >= before.Match, "Progress.Match never decreases")
	f := n.followers[after.id]
	if before.State != after.State {
		*f = follower{}
	}
	f.acknowledge(after.Match)

	isSender := t.input.GetFrom() == after.id
	if isSender && t.got(raftpb.MsgAppResp, raftpb.MsgHeartbeatResp) {
		n.require(after.RecentActive, "a follower that replies counts as active")
		f.isProbing = false
	}
	if isSender {
		n.checkFeedback(t, before, after)
	}

	for _, m := range t.sent {
		if m.GetTo() == after.id {
			n.checkSent(t, m, before, after)
		}
	}

	hasNews := t.after.lastIndex > t.before.lastIndex || t.after.GetCommit() > t.before.GetCommit()
	if hasNews && !after.isPaused() && !n.isCompacted(after.Next) {
		n.expect(t.sentTo(after.id, raftpb.MsgApp) != nil, "new entries and commits are sent at once")
	}
	if after.State != tracker.StateReplicate {
		return
	}
	if f.isFull(&n.config) {
		n.expect(after.isPaused() || t.sentTo(after.id, raftpb.MsgApp) == nil, "a full window pauses replication")
		return
	}
	n.expect(!after.isPaused(), "replication pauses only if the window is full")
	if after.Match > before.Match && !n.isCompacted(after.Next) {
		n.expect(after.Next > t.after.lastIndex, "an acknowledgement lets the leader fill its window")
	}
}

// checkSent checks and records one message to a peer.
func (n *Node) checkSent(t *transition, m *raftpb.Message, before, after *member) {
	f := n.followers[after.id]
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		f.commit = m.Commit
	case raftpb.MsgSnap:
		index := m.GetSnapshot().GetMetadata().GetIndex()
		n.expect(after.RecentActive && n.isCompacted(after.Match+1), "only an active, lagging peer gets a snapshot")
		n.require(before.State != tracker.StateSnapshot || after.Match > before.Match, "only one snapshot is in flight")
		n.require(after.State == tracker.StateSnapshot && after.PendingSnapshot == index && after.Next == index+1,
			"a snapshot in flight is recorded in the Progress")
	case raftpb.MsgApp:
		n.require(before.State != tracker.StateSnapshot || after.State != tracker.StateSnapshot,
			"a snapshot in flight pauses replication")
		f.commit = m.Commit
		if len(m.GetEntries()) > 0 {
			n.checkEntries(t, m, after)
		}
	}
}

func (n *Node) checkEntries(t *transition, m *raftpb.Message, to *member) {
	entries := m.GetEntries()
	lastIndex := m.GetIndex() + uint64(len(entries))
	encoded := encodedSize(entries)
	n.require(len(entries) == 1 || encoded <= n.config.MaxSizePerMsg, "MaxSizePerMsg limits a message")
	n.expect(lastIndex >= t.before.lastIndex || encoded+n.log.at(lastIndex+1).size > n.config.MaxSizePerMsg,
		"a message has as many entries as MaxSizePerMsg allows")

	f := n.followers[to.id]
	switch to.State {
	case tracker.StateProbe:
		n.require(!f.isProbing, "a probe waits for a reply to the previous one")
		f.isProbing = true
	case tracker.StateReplicate:
		n.require(!f.isFull(&n.config), "MaxInflightMsgs and MaxInflightBytes limit the messages in flight")
		n.require(to.Next > lastIndex, "a leader sends entries without waiting for earlier ones")
		size := payloadSize(entries)
		f.inflight = append(f.inflight, inflight{lastIndex, size})
		f.bytes += size
	}
}
