package monitor

import (
	"cmp"
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// A quota has what is needed to bound a leader's estimate of its uncommitted bytes. The library counts the entries of
// its own term until they are applied, but also subtracts the older ones that it applies.
type quota struct {
	inherited uint64 // the last index of an earlier term
	slack     uint64 // by how many bytes the estimate may be too low
}

// checkProposal checks that a leader drops a command if it exceeds MaxUncommittedEntriesSize, and not without a reason.
func (n *Node) checkProposal(t *transition) {
	total := n.log.at(t.before.lastIndex).bytes
	if !t.keepsLeading() {
		unapplied := total - n.log.at(t.before.Applied).bytes
		n.quota = quota{inherited: t.before.lastIndex, slack: unapplied + n.storage.applyingBytes}
		return
	}
	if t.before.Applied == t.before.lastIndex {
		n.quota.slack = 0
	}
	if !t.got(raftpb.MsgProp) || t.before.member(n.config.ID) == nil {
		return
	}

	limit := cmp.Or(n.config.MaxUncommittedEntriesSize, math.MaxUint64)
	size := payloadSize(t.input.GetEntries())
	fitsAfter := func(pending uint64) bool { return pending == 0 || size == 0 || pending+size <= limit }
	pending := total - n.log.at(max(t.before.Applied, n.quota.inherited)).bytes
	isTransferring := t.before.LeadTransferee != raft.None
	if t.after.lastIndex == t.before.lastIndex {
		n.require(isTransferring || !fitsAfter(pending), "a leader accepts proposals up to MaxUncommittedEntriesSize")
		return
	}
	n.require(!isTransferring, "a leader drops proposals during a leadership transfer")
	n.require(fitsAfter(pending-min(pending, n.quota.slack)), "MaxUncommittedEntriesSize limits a leader's log")
}

// checkForwarding checks what a node does with a request that only a leader can handle.
func (n *Node) checkForwarding(t *transition) {
	if t.before.leads() || !t.got(raftpb.MsgProp, raftpb.MsgTransferLeader, raftpb.MsgReadIndex) {
		return
	}

	kind := t.input.GetType()
	if t.after.Lead == raft.None || kind == raftpb.MsgProp && n.config.DisableProposalForwarding {
		n.require(!t.sends(kind), "nothing is forwarded without a leader, or if DisableProposalForwarding is set")
		return
	}
	n.require(t.sentTo(t.after.Lead, kind) != nil, "a follower forwards requests to its leader")
}

// checkReads checks that a read is handled without delay, and answered at most once.
func (n *Node) checkReads(t *transition, ready raft.Ready) {
	if t.got(raftpb.MsgReadIndex, raftpb.MsgReadIndexResp) {
		n.reads[string(t.input.GetEntries()[0].GetData())]++
	}
	for _, s := range ready.ReadStates {
		n.finishRead(string(s.RequestCtx))
	}
	for _, m := range t.sent {
		if m.GetType() == raftpb.MsgReadIndex || m.GetType() == raftpb.MsgReadIndexResp {
			n.finishRead(string(m.GetEntries()[0].GetData()))
		}
	}

	hasCommitted := n.log.at(t.before.GetCommit()).term == t.before.GetTerm()
	if t.got(raftpb.MsgReadIndex) && t.keepsLeading() && hasCommitted && len(t.after.members) > 1 {
		n.expect(len(ready.ReadStates) > 0 || t.sends(raftpb.MsgHeartbeat, raftpb.MsgReadIndexResp),
			"a read does not wait for the next periodic heartbeat")
	}
	if t.got(raftpb.MsgReadIndexResp) && t.input.GetFrom() == t.before.Lead && t.before.isVoter(t.before.Lead) {
		n.expect(len(ready.ReadStates) > 0, "a follower reports the answer to its read at once")
	}
}

func (n *Node) finishRead(context string) {
	n.expect(n.reads[context] > 0, "each read request is answered or forwarded at most once")
	n.reads[context]--
	if n.reads[context] <= 0 {
		delete(n.reads, context)
	}
}
