package monitor

import (
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// checkFeedback checks how a leader reacts to a reply from a peer, or to a report about it.
func (n *Node) checkFeedback(t *transition, before, after *member) {
	switch {
	case t.got(raftpb.MsgAppResp) && t.input.GetReject():
		n.checkRejection(t, before, after)

	case t.got(raftpb.MsgAppResp):
		n.checkAcknowledgement(t, before, after)

	case t.got(raftpb.MsgHeartbeatResp) && before.State != tracker.StateSnapshot:
		mayLag := before.Match < t.before.lastIndex || before.State == tracker.StateProbe
		n.expect(t.replicates() == mayLag || n.isCompacted(after.Next),
			"a heartbeat reply resumes replication if and only if the follower may lag")

	case t.got(raftpb.MsgUnreachable) && before.State == tracker.StateReplicate:
		n.expect(after.State == tracker.StateProbe && after.Next == after.Match+1,
			"ReportUnreachable makes the leader probe after the last acknowledged entry")

	case t.got(raftpb.MsgSnapStatus) && before.State == tracker.StateSnapshot:
		has := before.Match
		if !t.input.GetReject() {
			has = max(has, before.PendingSnapshot)
		}
		n.require(after.State == tracker.StateProbe && after.Next == has+1,
			"after ReportSnapshot, the leader probes after what the follower has")
		n.expect(after.isPaused(), "the probe after a snapshot waits for a reply")

	case t.got(raftpb.MsgUnreachable, raftpb.MsgSnapStatus):
		n.expect(*before == *after, "a report that does not apply to the follower's state is ignored")
	}
}

// replicates reports whether the sender of the input gets entries, a commit index or a snapshot.
func (t *transition) replicates() bool { return t.reply(raftpb.MsgApp, raftpb.MsgSnap) != nil }

func (n *Node) checkRejection(t *transition, before, after *member) {
	if before.State == tracker.StateSnapshot {
		n.expect(after.State == tracker.StateSnapshot, "a rejection does not cancel a snapshot in flight")
		return
	}

	m := t.input
	isCurrent := m.GetIndex() > before.Match
	probe := before.Match
	if before.State == tracker.StateProbe {
		isCurrent = m.GetIndex() == before.Next-1
		hint := m.GetRejectHint()
		if m.GetLogTerm() > 0 {
			hint = n.log.lastPossibleMatch(hint, m.GetLogTerm())
		}
		probe = max(probe, hint)
	}

	n.expect(t.replicates() == isCurrent || n.isCompacted(after.Next),
		"a leader retries after a rejection if and only if it is not outdated")
	if isCurrent && !n.isCompacted(probe+1) {
		n.expect(after.State == tracker.StateProbe && after.Next == probe+1,
			"after a rejection, the leader probes the last entry that can match")
	}
}

func (n *Node) checkAcknowledgement(t *transition, before, after *member) {
	index := t.input.GetIndex()
	endsProbe := index == before.Match && before.State == tracker.StateProbe
	if index <= before.Match && !endsProbe {
		n.expect(!t.replicates() && before.State == after.State, "an outdated acknowledgement is ignored")
		return
	}
	if n.isCompacted(index + 1) {
		return
	}
	n.require(after.State != tracker.StateSnapshot, "an acknowledgement within the log ends StateSnapshot")
	n.expect(after.State == tracker.StateReplicate, "an acknowledgement within the log starts optimistic replication")

	told := n.followers[after.id].commit
	commit := t.after.GetCommit()
	if told == nil || commit > t.before.GetCommit() {
		return
	}
	if *told < min(commit, before.Next-1) {
		n.expect(t.replicates(), "a follower that has missed a commit learns of it with its next acknowledgement")
	}
	if reply := t.reply(raftpb.MsgApp); reply != nil && *told == commit {
		n.expect(len(reply.GetEntries()) > 0,
			"an acknowledgement triggers a message only if there is something new to send")
	}
}
