package etcdraft

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/raftcheck/raftcheck/raftiface"
)

// invalidRequestTicks is less than an election timeout, so that candidates get the requests too.
const invalidRequestTicks = electionTicks - 7

// An invalidRequest is a mistake of an operator or an application, which must leave the replica as it is.
type invalidRequest struct {
	what    string
	applies bool
	send    func()
}

// invalidRequests returns the requests for the replica's present role. The caller holds r.mu.
func (r *Raft) invalidRequests() []invalidRequest {
	me := r.config.ID
	isVoter := false
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, _ tracker.Progress) {
		isVoter = isVoter || id == me && kind == raft.ProgressTypePeer
	})
	step := func(kind raftpb.MessageType) func() {
		return func() { _ = r.node.Step(&raftpb.Message{Type: kind.Enum(), From: new(uint64(strangerID))}) }
	}
	campaign := func() { _ = r.node.Campaign() }
	return []invalidRequest{
		{"Campaign at a leader", r.leads(), campaign},
		{"Campaign at a non-voter", !isVoter, campaign},
		{"ForgetLeader at a leader", r.leads(), func() { _ = r.node.ForgetLeader() }},
		{"a transfer to a stranger", r.leads(), func() { r.node.TransferLeader(strangerID) }},
		{"ReportUnreachable for a stranger", true, func() { r.node.ReportUnreachable(strangerID) }},
		{"ReportSnapshot for a stranger", true, func() { r.node.ReportSnapshot(strangerID, raft.SnapshotFailure) }},
		{"a local message from the network", true, step(raftpb.MsgHup)},
		{"a vote of a stranger", true, step(raftpb.MsgVoteResp)},
	}
}

// sendInvalidRequests checks that none of the invalid requests has an effect. The caller holds r.mu.
func (r *Raft) sendInvalidRequests() {
	state := func() string {
		s := r.node.BasicStatus()
		return fmt.Sprintf("%v of term %d with leader %d and transferee %d",
			s.RaftState, s.GetTerm(), s.Lead, s.LeadTransferee)
	}
	before := state()
	for _, request := range r.invalidRequests() {
		if !request.applies {
			continue
		}
		request.send()
		if after := state(); after != before {
			panic(&raftiface.GuaranteeError{
				What:    "the library acts on " + request.what,
				Details: fmt.Sprintf("it was %s, and is %s", before, after),
			})
		}
	}
}
