// Package monitor checks what etcd's Raft guarantees beyond the Raft protocol: its limits, its timers, its flow control
// and the contents of a Ready. The suites cannot check these, because other correct Rafts behave differently.
//
// The monitor only observes, and has two kinds of checks. What follows from Raft or from the library's documented API
// (Config, Node, Ready and tracker.Progress) is required: a violation panics with a [raftiface.GuaranteeError]. What
// version 3.7.0 merely does to save time or traffic is expected: a difference is a performance warning.
package monitor

import (
	"fmt"
	"os"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftcheck/raftcheck/raftiface"
)

// offVar is the environment variable that turns the checks off unless it is empty. It is for forks that change the
// documented API, and for measuring what the suites find on their own.
const offVar = "RAFTCHECK_NO_ETCD_MONITOR"

// A Node is a RawNode whose outputs are checked. To let it tell which input caused an output, handle Readys until
// HasReady is false before and after each call. Only Advance, ApplyConfChange and local messages may be batched.
type Node struct {
	*raft.RawNode
	config raft.Config // as the user gave it, without the library's defaults
	isOff  bool
	warnf  func(format string, args ...any)
	fail   func(*raftiface.GuaranteeError) // panics, except in tests
	warned map[string]bool                 // the optimizations that were reported as missing

	next      transition // has the input since the last Ready, and the state before that input
	log       log
	storage   storageWork
	timers    timers
	votes     map[uint64]bool      // by peer, whether its first answer in the current campaign was a grant
	followers map[uint64]*follower // empty unless the node leads
	quota     quota
	reads     map[string]int // by context, the requests that have no answer yet
}

// NewNode is like [raft.NewRawNode]. The node reports performance warnings to warnf.
func NewNode(config raft.Config, warnf func(format string, args ...any)) (*Node, error) {
	raw, err := raft.NewRawNode(new(config))
	if err != nil {
		return nil, err
	}
	log, err := readLog(config.Storage)
	if err != nil {
		return nil, err
	}

	n := &Node{
		RawNode:   raw,
		config:    config,
		isOff:     os.Getenv(offVar) != "",
		warnf:     warnf,
		fail:      func(err *raftiface.GuaranteeError) { panic(err) },
		warned:    map[string]bool{},
		log:       log,
		votes:     map[uint64]bool{},
		followers: map[uint64]*follower{},
		reads:     map[string]int{},
	}
	n.next.before = n.state()
	return n, nil
}

// Tick calls [raft.RawNode.Tick].
func (n *Node) Tick() {
	n.next.isTick = true
	n.RawNode.Tick()
}

// Step calls [raft.RawNode.Step].
func (n *Node) Step(m *raftpb.Message) error {
	switch {
	case m.GetType() == raftpb.MsgStorageAppendResp:
		n.storage.appends--
	case m.GetType() == raftpb.MsgStorageApplyResp:
		n.storage.applyingBytes -= encodedSize(m.GetEntries())
	case m.GetFrom() != n.config.ID || !raft.IsResponseMsg(m.GetType()): // A forwarded request can return.
		n.next.input = m
	}
	return n.RawNode.Step(m)
}

// Propose calls [raft.RawNode.Propose].
func (n *Node) Propose(data []byte) error {
	n.next.input = &raftpb.Message{Type: raftpb.MsgProp.Enum(), Entries: []*raftpb.Entry{{Data: data}}}
	return n.RawNode.Propose(data)
}

// ReadIndex calls [raft.RawNode.ReadIndex].
func (n *Node) ReadIndex(context []byte) {
	n.next.input = &raftpb.Message{Type: raftpb.MsgReadIndex.Enum(), Entries: []*raftpb.Entry{{Data: context}}}
	n.RawNode.ReadIndex(context)
}

// TransferLeader calls [raft.RawNode.TransferLeader].
func (n *Node) TransferLeader(id uint64) {
	n.next.input = &raftpb.Message{Type: raftpb.MsgTransferLeader.Enum(), From: &id}
	n.RawNode.TransferLeader(id)
}

// ForgetLeader calls [raft.RawNode.ForgetLeader].
func (n *Node) ForgetLeader() error {
	n.next.input = &raftpb.Message{Type: raftpb.MsgForgetLeader.Enum()}
	return n.RawNode.ForgetLeader()
}

// ReportUnreachable calls [raft.RawNode.ReportUnreachable].
func (n *Node) ReportUnreachable(id uint64) {
	n.next.input = &raftpb.Message{Type: raftpb.MsgUnreachable.Enum(), From: &id}
	n.RawNode.ReportUnreachable(id)
}

// ReportSnapshot calls [raft.RawNode.ReportSnapshot].
func (n *Node) ReportSnapshot(id uint64, status raft.SnapshotStatus) {
	failed := status == raft.SnapshotFailure
	n.next.input = &raftpb.Message{Type: raftpb.MsgSnapStatus.Enum(), From: &id, Reject: &failed}
	n.RawNode.ReportSnapshot(id, status)
}

// ApplyConfChange calls [raft.RawNode.ApplyConfChange].
func (n *Node) ApplyConfChange(change raftpb.ConfChangeI) *raftpb.ConfState {
	n.next.changes++
	result := n.RawNode.ApplyConfChange(change)
	if !n.isOff {
		n.checkAutoLeave(change.AsV2(), result)
	}
	return result
}

// HasReady calls [raft.RawNode.HasReady]. If there is no Ready, it checks that none is due.
func (n *Node) HasReady() bool {
	if n.RawNode.HasReady() {
		return true
	}
	n.check(raft.Ready{}, false)
	return false
}

// Ready calls [raft.RawNode.Ready], and checks the result.
func (n *Node) Ready() raft.Ready {
	ready := n.RawNode.Ready()
	n.check(ready, true)
	return ready
}

// check completes the current transition, checks it, and begins the next one.
func (n *Node) check(ready raft.Ready, hasReady bool) {
	if n.isOff {
		return
	}

	n.recordWrites(ready)
	t := &n.next
	t.after = n.state()
	t.sent = n.outgoing(ready)
	n.checkTransition(t, ready, hasReady)
	n.next = transition{before: t.after}
}

func (n *Node) checkTransition(t *transition, ready raft.Ready, hasReady bool) {
	n.checkStates(t, ready)
	n.checkStorageWork(t, ready, hasReady)
	n.checkRole(t)
	n.checkVoter(t)
	n.checkDefeat(t)
	n.checkCampaign(t)
	n.checkLeaderTimers(t)
	n.checkTransfer(t)
	n.checkFollowing(t)
	n.checkReplication(t)
	n.checkProposal(t)
	n.checkForwarding(t)
	n.checkNewQuorum(t)
	n.checkReads(t, ready)
}

// require panics unless a guarantee holds in the current transition.
func (n *Node) require(holds bool, guarantee string) {
	if !holds {
		n.fail(&raftiface.GuaranteeError{
			What:    "the library breaks its guarantee that " + guarantee,
			Details: fmt.Sprintf("%v\nIf your version changes this guarantee on purpose, set %s=1", &n.next, offVar),
		})
	}
}

// expect warns, once per node, if the current transition lacks an optimization. The checks after it still run, so no
// requirement may rely on it.
func (n *Node) expect(holds bool, optimization string) {
	if holds || n.warned[optimization] {
		return
	}
	n.warned[optimization] = true
	n.warnf("the library may waste time or traffic. In version 3.7.0, %s\n%v", optimization, &n.next)
}
