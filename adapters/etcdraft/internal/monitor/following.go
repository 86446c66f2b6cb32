package monitor

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// checkFollowing checks how a node answers a leader. Retries hide a missing or vague answer from the suites.
func (n *Node) checkFollowing(t *transition) {
	m := t.input
	reply := t.reply(raftpb.MsgAppResp, raftpb.MsgHeartbeatResp)
	if t.isStale() && (m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat) {
		n.expect(reply != nil || !n.config.CheckQuorum && !n.config.PreVote,
			"with CheckQuorum or PreVote, an old leader is told the current term")
	}
	if !t.heardLeader() {
		return
	}

	n.expect(reply != nil, "a follower answers each message of its leader")
	n.require(reply.GetReject() || reply.GetIndex() <= t.after.lastIndex, "acknowledged entries are in a Ready")
	var commit uint64 // that the message proves
	switch {
	case m.GetType() == raftpb.MsgHeartbeat:
		commit = m.GetCommit()
	case m.GetType() == raftpb.MsgSnap:
		if at := m.GetSnapshot().GetMetadata(); includes(at.GetConfState(), n.config.ID) {
			n.expect(t.after.GetCommit() >= at.GetIndex(), "a snapshot advances the commit index")
		}
	case reply.GetReject():
		hint := n.log.lastPossibleMatch(m.GetIndex(), m.GetLogTerm())
		n.expect(m.GetIndex() >= t.before.GetCommit(), "a follower does not reject what it has committed")
		n.expect(reply.GetRejectHint() == hint && reply.GetLogTerm() == n.log.at(hint).term,
			"a rejection names the last entry that can match the leader's log")
	default:
		commit = min(m.GetCommit(), reply.GetIndex())
	}
	n.require(t.after.GetCommit() >= commit, "a follower commits what its leader reports as committed")
}

func includes(c *raftpb.ConfState, id uint64) bool {
	return slices.Contains(slices.Concat(c.GetVoters(), c.GetVotersOutgoing(), c.GetLearners()), id)
}
