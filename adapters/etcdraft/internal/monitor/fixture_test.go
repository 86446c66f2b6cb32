package monitor

import (
	"io"
	stdlog "log"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// The node IDs of a fixture.
const (
	self uint64 = iota + 1
	peer
	third
)

const (
	term          uint64 = 2 // of the node and of all entries
	commit        uint64 = 3 // the peers have acknowledged this index, and the node has applied it
	last          uint64 = 5
	limit                = 100 // each limit in bytes
	electionTicks        = 10

	probe     = tracker.StateProbe
	replicate = tracker.StateReplicate
	snapshot  = tracker.StateSnapshot
)

// A fixture is a synthetic transition. Without edits, the node follows peer and does nothing.
type fixture struct {
	transition
	node  *Node
	ready raft.Ready
}

func newFixture(t *testing.T) *fixture {
	storage := raft.NewMemoryStorage()
	require.NoError(t, storage.ApplySnapshot(snapshotAt(1)))
	require.NoError(t, storage.Append(entries(2, last-1)))
	require.NoError(t, storage.SetHardState(&pb.HardState{Term: new(term), Commit: new(commit)}))
	node, err := NewNode(raft.Config{
		ID: self, Storage: storage, Applied: commit, ElectionTick: electionTicks, HeartbeatTick: 1,
		PreVote: true, CheckQuorum: true, StepDownOnRemoval: true,
		MaxInflightMsgs: 1, MaxSizePerMsg: limit, MaxUncommittedEntriesSize: limit,
		Logger: &raft.DefaultLogger{Logger: stdlog.New(io.Discard, "", 0)},
	}, t.Errorf)
	require.NoError(t, err)

	f := &fixture{node: node, transition: transition{before: node.state(), after: node.state()}}
	f.before.Lead, f.after.Lead = peer, peer
	return f
}

func (f *fixture) check(edits ...edit) {
	for _, apply := range edits {
		apply(f)
	}
	f.node.recordWrites(f.ready)
	f.node.checkTransition(&f.transition, f.ready, false)
}

func entries(first, n uint64) (all []*pb.Entry) {
	for i := range n {
		all = append(all, &pb.Entry{Index: new(first + i), Term: new(term), Data: []byte("x")})
	}
	return all
}

func snapshotAt(index uint64) *pb.Snapshot {
	members := &pb.ConfState{Voters: []uint64{self, peer, third}}
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: new(term), ConfState: members}}
}

// An edit changes what happens in a fixture. Those about one follower refer to peer.
type edit func(*fixture)

func leads(f *fixture) {
	for _, s := range []*state{&f.before, &f.after} {
		s.SoftState = raft.SoftState{Lead: self, RaftState: raft.StateLeader}
		s.member(self).RecentActive = true
		for _, id := range []uint64{peer, third} {
			s.member(id).Progress = tracker.Progress{State: replicate, Match: commit, Next: commit + 1}
			s.member(id).RecentActive = true
			f.node.followers[id] = new(follower)
		}
	}
}

// was gives the node a role in which it knows no leader.
func was(role raft.StateType) edit {
	return func(f *fixture) {
		f.before.SoftState = raft.SoftState{RaftState: role}
		f.after.SoftState = f.before.SoftState
	}
}

func ticks(f *fixture)         { f.isTick = true }
func entersTerm(f *fixture)    { f.after.Term = new(term + 1) }
func appends(f *fixture)       { f.after.lastIndex++ }
func appliesChange(f *fixture) { f.changes++ }
func sendsAgain(f *fixture)    { f.sent = append(f.sent, f.sent...) }
func yieldsRole(f *fixture)    { f.ready.SoftState = &f.after.SoftState }
func missesLeader(f *fixture)  { f.node.timers.unheard = electionTicks }

func startsSnapshot(f *fixture) {
	f.after.member(peer).State = snapshot
	f.after.member(peer).PendingSnapshot = commit
	sends(pb.MsgSnap, func(m *pb.Message) { m.Snapshot = snapshotAt(commit) })(f)
}

func hasUnappliedChange(f *fixture) {
	f.node.log.entries[commit-f.node.log.base].lastChange = commit
	f.before.Applied--
}

func becomes(role raft.StateType) edit { return func(f *fixture) { f.after.RaftState = role } }
func hasLead(id uint64) edit           { return func(f *fixture) { f.after.Lead = id } }
func isInactive(id uint64) edit        { return func(f *fixture) { f.after.member(id).RecentActive = false } }
func told(index uint64) edit           { return func(f *fixture) { f.node.followers[peer].commit = &index } }
func yields(ready raft.Ready) edit     { return func(f *fixture) { f.ready = ready } }

func matches(index uint64) edit {
	return func(f *fixture) {
		f.after.member(peer).Match = index
		f.after.member(peer).Next = index + 1
	}
}

func transfers(before, after uint64) edit {
	return func(f *fixture) { f.before.LeadTransferee, f.after.LeadTransferee = before, after }
}

func moves(before, after tracker.StateType) edit {
	return func(f *fixture) { f.before.member(peer).State, f.after.member(peer).State = before, after }
}

func gets(kind pb.MessageType, fields ...field) edit {
	return func(f *fixture) { f.input = message(kind, peer, self, fields) }
}

func sends(kind pb.MessageType, fields ...field) edit {
	return func(f *fixture) { f.sent = append(f.sent, message(kind, self, peer, fields)) }
}

// queues gives work to a storage thread.
func queues(kind pb.MessageType, fields ...field) edit {
	return func(f *fixture) {
		f.node.config.AsyncStorageWrites = true
		f.ready.Messages = append(f.ready.Messages, message(kind, self, self, fields))
	}
}

// A field sets a part of a message.
type field func(*pb.Message)

func message(kind pb.MessageType, from, to uint64, fields []field) *pb.Message {
	m := &pb.Message{Type: &kind, From: &from, To: &to}
	for _, set := range fields {
		set(m)
	}
	return m
}

func rejected(m *pb.Message) { m.Reject = new(true) }
func withEmptyResponse(m *pb.Message) {
	m.Responses = []*pb.Message{{Type: pb.MsgStorageAppendResp.Enum()}}
}

func inTerm(n uint64) field   { return func(m *pb.Message) { m.Term = &n } }
func at(index uint64) field   { return func(m *pb.Message) { m.Index, m.LogTerm = &index, new(term) } }
func carrying(n uint64) field { return func(m *pb.Message) { m.Entries = entries(m.GetIndex()+1, n) } }
