package monitor

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// timers count ticks. The library's election timer is between eligible and quiet, because it also restarts when it
// expires on a node that may not campaign.
type timers struct {
	unheard   int // since the node started or heard a leader
	quiet     int // since the node heard a leader, voted, campaigned or changed its role or term
	eligible  int // the latest of those ticks during which it could have campaigned
	heartbeat int // since the leader's last periodic heartbeat
	transfer  int // since the current leadership transfer began
}

// checkRole checks that the SoftState is true.
func (n *Node) checkRole(t *transition) {
	switch lead := t.after.Lead; {
	case t.after.leads():
		n.require(lead == n.config.ID, "a leader names itself as Lead")
		n.require(t.after.isVoter(lead) || !t.before.isVoter(lead) || !n.config.StepDownOnRemoval,
			"StepDownOnRemoval deposes a leader that is no longer a voter")
	case t.heardLeader():
		n.require(lead == t.input.GetFrom() && t.after.RaftState == raft.StateFollower,
			"a node follows the leader that it hears from")
	case t.got(raftpb.MsgForgetLeader) && n.config.ReadOnlyOption != raft.ReadOnlyLeaseBased:
		n.require(lead == raft.None, "ForgetLeader leaves a follower without a leader")
	case !t.keepsTerm():
		n.require(lead == raft.None, "a node in a new term knows no leader until it hears from one")
	case t.after.RaftState != t.before.RaftState:
		n.expect(lead == raft.None, "a node that campaigns or steps down forgets the leader")
	default:
		n.expect(lead == t.before.Lead, "a follower remembers its leader")
	}

	if t.after.RaftState == raft.StateCandidate {
		n.require(t.after.GetVote() == n.config.ID, "a candidate votes for itself")
	}
	if t.input.GetTerm() > t.before.GetTerm() && t.input.GetReject() && t.before.member(t.input.GetFrom()) != nil {
		n.require(t.after.GetTerm() == t.input.GetTerm(), "a node adopts the later term of a rejection")
	}
}

// checkVoter checks the answer to a candidate. The suites check which votes must be refused for safety.
func (n *Node) checkVoter(t *transition) {
	m := t.input
	reply := t.reply(raftpb.MsgVoteResp, raftpb.MsgPreVoteResp)
	if m.GetType() == raftpb.MsgPreVote {
		n.require(t.keepsTerm() && t.before.GetVote() == t.after.GetVote(), "a pre-vote changes neither term nor vote")
		n.expect(!t.isStale() || reply.GetReject(), "a pre-vote request of an earlier term is rejected")
	}
	if !t.got(raftpb.MsgVote, raftpb.MsgPreVote) {
		return
	}

	isNewTerm := m.GetTerm() > t.before.GetTerm()
	if n.config.CheckQuorum && t.before.Lead != raft.None && isNewTerm && !isTransfer(m) {
		if t.before.leads() || n.timers.unheard < n.config.ElectionTick {
			n.require((reply == nil || reply.GetReject()) && t.keepsTerm(),
				"with CheckQuorum, a node with a live leader supports no candidate")
		}
		if n.timers.eligible < n.config.ElectionTick {
			return
		}
	}
	n.expect(reply != nil, "a node without a live leader answers candidates")

	lastTerm := n.log.at(t.before.lastIndex).term
	isUpToDate := m.GetLogTerm() > lastTerm || m.GetLogTerm() == lastTerm && m.GetIndex() >= t.before.lastIndex
	isUndecided := t.before.GetVote() == raft.None && t.before.Lead == raft.None
	if isUpToDate && (isNewTerm || isUndecided || t.before.GetVote() == m.GetFrom()) {
		n.require(!reply.GetReject(), "an up-to-date candidate gets a vote that is free or already its own")
	}
}

// isTransfer reports whether a vote request belongs to a leadership transfer. The marker is part of the wire format.
func isTransfer(request *raftpb.Message) bool {
	return string(request.GetContext()) == "CampaignTransfer"
}

// checkCampaign checks when a node starts an election.
func (n *Node) checkCampaign(t *transition) {
	hasNewRole := t.before.RaftState != t.after.RaftState
	campaigns := t.sends(raftpb.MsgVote, raftpb.MsgPreVote) || hasNewRole && t.after.RaftState != raft.StateFollower
	isEligible := n.mayCampaign(&t.before)

	switch {
	case t.isTick:
		n.timers.unheard++
		n.timers.quiet++
		n.timers.eligible++
		n.expect(n.timers.eligible <= 2*n.config.ElectionTick, "a voter campaigns within twice ElectionTick")
		if campaigns {
			n.require(isEligible, "only a voter that has applied all committed membership changes campaigns")
			n.require(n.timers.unheard >= n.config.ElectionTick, "a node waits for ElectionTick before it campaigns")
			n.expect(n.timers.quiet >= n.config.ElectionTick, "a vote, a new role or a new term restarts the timeout")
			n.require(t.keepsTerm() == n.config.PreVote, "a timeout starts a pre-vote if and only if PreVote is set")
		}
	case t.got(raftpb.MsgTimeoutNow) && t.before.RaftState == raft.StateFollower:
		n.require((t.after.RaftState == raft.StateCandidate) == isEligible,
			"MsgTimeoutNow starts an election if and only if the node is a voter that has applied all committed "+
				"membership changes")
	}
	for _, m := range t.sent {
		if m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote {
			n.require(isTransfer(m) == t.got(raftpb.MsgTimeoutNow),
				"a vote request overrides a live leader if and only if it is part of a leadership transfer")
		}
	}

	if campaigns {
		clear(n.votes)
	}
	if t.heardLeader() {
		n.timers.unheard = 0
	}
	vote := t.reply(raftpb.MsgVoteResp)
	if campaigns || hasNewRole || !t.keepsTerm() || t.heardLeader() || vote != nil && !vote.GetReject() {
		n.timers.quiet = 0
		n.timers.eligible = 0
	}
	if !isEligible {
		n.timers.eligible = 0
	}
}

// checkDefeat checks that a candidate gives up once it can no longer win, and not before.
func (n *Node) checkDefeat(t *transition) {
	voter := t.input.GetFrom()
	isAnswer := t.before.RaftState == raft.StateCandidate && t.got(raftpb.MsgVoteResp) ||
		t.before.RaftState == raft.StatePreCandidate && t.got(raftpb.MsgPreVoteResp)
	if !isAnswer || !t.keepsTerm() || t.before.member(voter) == nil {
		return
	}
	if _, hasAnswered := n.votes[voter]; !hasAnswered {
		n.votes[voter] = !t.input.GetReject()
	}

	hasLost := false
	for _, voters := range n.Status().Config.Voters {
		rejections := 0
		for id, granted := range n.votes {
			if _, counts := voters[id]; counts && !granted {
				rejections++
			}
		}
		hasLost = hasLost || rejections > 0 && 2*rejections >= len(voters)
	}
	n.expect((t.after.RaftState == raft.StateFollower) == hasLost,
		"a candidate becomes a follower if and only if too many voters reject it")
}

func (n *Node) mayCampaign(s *state) bool {
	knowsMembers := s.Applied >= max(n.log.base, n.log.at(s.GetCommit()).lastChange)
	return !s.leads() && s.isVoter(s.ID) && knowsMembers
}

// checkLeaderTimers checks the interval between heartbeats, and the duration of a leadership transfer.
func (n *Node) checkLeaderTimers(t *transition) {
	if !t.keepsLeading() {
		n.timers.heartbeat = 0
		return
	}
	if !t.isTick {
		return
	}

	n.timers.heartbeat = (n.timers.heartbeat + 1) % n.config.HeartbeatTick
	if len(t.after.members) > 1 {
		n.require(t.sends(raftpb.MsgHeartbeat) == (n.timers.heartbeat == 0), "heartbeats are HeartbeatTick apart")
	}
	if t.before.LeadTransferee != raft.None {
		n.timers.transfer++
		n.expect((t.after.LeadTransferee == raft.None) == (n.timers.transfer == n.config.ElectionTick),
			"a leadership transfer is abandoned after ElectionTick")
	}
}

// checkTransfer checks the steps of a leadership transfer.
func (n *Node) checkTransfer(t *transition) {
	target := t.after.LeadTransferee
	if target != t.before.LeadTransferee {
		n.timers.transfer = 0
	}
	if requested := t.input.GetFrom(); t.got(raftpb.MsgTransferLeader) && t.keepsLeading() {
		isPossible := requested != n.config.ID && t.before.isVoter(requested)
		n.require(!isPossible || target == requested, "TransferLeader starts a transfer to any other voter")
	}
	if t.changes == 1 && t.keepsLeading() && t.after.isVoter(t.before.LeadTransferee) {
		n.expect(target == t.before.LeadTransferee, "a leadership transfer survives a change of other members")
	}
	if target == raft.None {
		n.require(!t.sends(raftpb.MsgTimeoutNow), "only a leadership transfer sends MsgTimeoutNow")
		return
	}
	n.require(t.after.leads() && t.after.isVoter(target) && target != n.config.ID,
		"leadership is transferred only from a leader to another voter")

	before, after := t.before.member(target), t.after.member(target)
	isNew := target != t.before.LeadTransferee
	if after.Match < t.after.lastIndex {
		n.require(!t.sends(raftpb.MsgTimeoutNow), "MsgTimeoutNow waits until its target has the whole log")
		n.expect(!isNew || before.isPaused() || n.isCompacted(after.Next) || t.replicates(),
			"a transfer to a lagging target resumes replication at once")
	} else if isNew || after.Match > before.Match {
		n.require(t.sentTo(target, raftpb.MsgTimeoutNow) != nil, "a target with the whole log gets MsgTimeoutNow")
	}
}
