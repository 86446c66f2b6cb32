package cluster

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/digest"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A replica is the program on a node from a start to the next crash: the Raft under test, with
// the key-value service.
type replica struct {
	*instance
	c       *Cluster
	raft    raftiface.Raft
	applyCh chan raftiface.ApplyMsg

	mu        sync.Mutex
	service   *service
	installed int              // the index of the latest snapshot that the service installed, or 0
	pending   map[int]*pending // commands without a known result, by ID
}

// boot starts a Raft on a node.
func (c *Cluster) boot(in *instance) {
	service, err := restore(in.disk.ReadSnapshot())
	if err != nil {
		c.fail(rules.SnapshotContent, fmt.Sprintf("replica %d restarts with a snapshot of %v", in.number, err))
	}
	r := &replica{
		instance: in, c: c, applyCh: make(chan raftiface.ApplyMsg), service: service, pending: map[int]*pending{},
	}
	in.crashed = r.loseCommands
	if service.applied > 0 {
		c.record(trace.Restored, in.number, trace.Event{Index: service.applied})
	}
	made := make(chan struct{})
	c.background.Go(func() { r.applyLoop(made) })
	r.raft = c.makeRaft(in, r.applyCh)
	in.kill = r.raft.Kill
	in.program = r
	close(made)
	c.checkFeatures(r.raft)
	c.serve(in, receiversOf(r.raft)...)
}

// running returns a replica that is running, or nil.
func (c *Cluster) running(i int) *replica {
	if in := c.nodes[i].running(); in != nil {
		return in.program.(*replica)
	}
	return nil
}

// mustRun is [Sim.mustBeUp] for the replica on a node.
func (c *Cluster) mustRun(i int, method string) *replica {
	return c.mustBeUp(i, method).program.(*replica)
}

// makeRaft calls Make.
func (c *Cluster) makeRaft(in *instance, applyCh chan raftiface.ApplyMsg) (raft raftiface.Raft) {
	members := raftiface.AllVoters(c.config.members())
	if c.nodes[in.number].wiped {
		members = members.Without(in.number)
	}
	env := raftiface.Env{
		Peers:     in.net.Peers(),
		Me:        in.number,
		Members:   members,
		Persister: in.disk,
		ApplyCh:   applyCh,
		Rand:      rand.New(rand.NewPCG(c.config.Seed, uint64(in.number)<<32|uint64(in.start))),
		Logf:      func(format string, args ...any) { c.logf(in.number, format, args...) },
	}
	var err error
	c.callNow(in.number, "Make", func() {
		raft, err = c.config.Implementation.Make(env)
		c.bootIfProcess(in.number, raft)
	})
	if err != nil {
		fact := fmt.Sprintf("Make of replica %d (start %d) returned the error: %v", in.number, in.start, err)
		c.submit(c.quoting(rules.ContractMake, err, fact), rules.Explanation{})
		c.stopIfFailed()
	}
	if v := reflect.ValueOf(raft); !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		c.fail(rules.ContractMake,
			fmt.Sprintf("Make of replica %d (start %d) returned a nil Raft and no error", in.number, in.start))
	}
	return raft
}

// checkFeatures checks that the Raft has the methods of the declared features.
func (c *Cluster) checkFeatures(raft raftiface.Raft) {
	features := c.config.Implementation.Features
	_, snapshots := raft.(raftiface.Snapshotter)
	_, reads := raft.(raftiface.ReadIndexer)
	_, transfers := raft.(raftiface.LeaderTransferrer)
	_, changes := raft.(raftiface.MembershipChanger)
	for _, f := range []struct {
		name          string
		declared, has bool
		method        string
	}{
		{"Snapshots", features.Snapshots, snapshots, "Snapshot(index int, snapshot []byte)"},
		{"ReadIndex", features.ReadIndex, reads, "ReadIndex() (index int, ok bool)"},
		{"LeaderTransfer", features.LeaderTransfer, transfers, "TransferLeadership(to int) bool"},
		{"Membership", features.Membership, changes, "ChangeMembership(to raftiface.Membership) bool"},
	} {
		if f.declared && !f.has {
			c.fail(rules.ContractMake,
				fmt.Sprintf("the implementation declares %s, but %T has no method %s", f.name, raft, f.method))
		}
	}
}

// receiversOf returns the values that have the Raft's RPC handlers.
func receiversOf(raft raftiface.Raft) []any {
	if r, ok := raft.(raftiface.Wrapper); ok {
		return r.Receivers()
	}
	return []any{raft}
}

// An ApplyWaiter is an adapter that forwards messages from another apply channel. It does not receive
// the next message from that channel before the service has finished the last one.
type ApplyWaiter interface {
	// ApplyMsgDone is called when the service has finished a message. It must return at once.
	ApplyMsgDone()
}

// applyLoop receives what the Raft delivers until the end of the run. After a crash it drops the
// messages: a Raft that blocks on its apply channel cannot notice Kill.
func (r *replica) applyLoop(made chan struct{}) {
	select {
	case <-made:
	case <-r.c.closing:
		return
	}
	waiter, waits := r.raft.(ApplyWaiter)
	for {
		select {
		case msg, open := <-r.applyCh:
			if !open {
				return
			}
			r.deliver(msg)
			if waits {
				waiter.ApplyMsgDone()
			}
		case <-r.c.closing:
			return
		}
	}
}

func (r *replica) deliver(msg raftiface.ApplyMsg) {
	r.c.delays[r.number].wait(r.c.Sim, r.number)
	if r.isDown() {
		return
	}
	switch [3]bool{msg.CommandValid, msg.SnapshotValid, msg.MembershipValid} {
	case [3]bool{true, false, false}:
		r.apply(msg)
	case [3]bool{false, true, false}:
		r.install(msg)
	case [3]bool{false, false, true}:
		r.configure(msg)
	default:
		r.c.report(rules.ContractApplyMsg, fmt.Sprintf("replica %d delivered a message with CommandValid %t, "+
			"SnapshotValid %t and MembershipValid %t (CommandIndex %d, SnapshotIndex %d, MembershipIndex %d)",
			r.number, msg.CommandValid, msg.SnapshotValid, msg.MembershipValid,
			msg.CommandIndex, msg.SnapshotIndex, msg.MembershipIndex))
	}
}

func (r *replica) apply(msg raftiface.ApplyMsg) {
	cmd, ok := msg.Command.(Command)
	if !ok {
		r.c.report(rules.StartIndex,
			fmt.Sprintf("replica %d applied a command at index %d that was never passed to Start: %T %v",
				r.number, msg.CommandIndex, msg.Command, msg.Command))
		return
	}
	r.c.record(trace.Applied, r.number, trace.Event{Index: msg.CommandIndex, Text: r.c.textOf(cmd)})
	if r.c.isStopping() {
		return
	}
	r.mu.Lock()
	before := r.service.applied
	output := r.service.apply(msg.CommandIndex, cmd)
	r.decideLocked(msg.CommandIndex, cmd.ID, result{checker.Done, output, msg.CommandIndex})
	r.mu.Unlock()
	r.snapshotIfDue(before, msg.CommandIndex)
}

// snapshotIfDue takes a snapshot if the service has reached an index at which it is due. Each
// replica has its own indexes.
func (r *replica) snapshotIfDue(before, index int) {
	every := int(r.c.snapshotEvery[r.number].Load())
	if every == 0 {
		return
	}
	offset := r.number * every / r.c.Size()
	if (index+offset)/every == (before+offset)/every {
		return
	}
	r.mu.Lock()
	content := r.service.snapshot()
	r.mu.Unlock()
	r.c.record(trace.Compacted, r.number, trace.Event{Index: index, Text: nameOf(content)})
	r.c.callNow(r.number, "Snapshot", func() { r.raft.(raftiface.Snapshotter).Snapshot(index, content) })
}

// SnapshotEvery makes the service of a replica take a snapshot after every n indexes from now on. The
// implementation must declare Snapshots.
func (c *Cluster) SnapshotEvery(replica, n int) {
	c.step()
	c.fault("the service of replica %d takes a snapshot every %d indexes", replica, n)
	c.snapshotEvery[replica].Store(int64(n))
}

// resetSnapshots undoes [Cluster.SnapshotEvery].
func (c *Cluster) resetSnapshots() {
	for i := range c.snapshotEvery {
		c.snapshotEvery[i].Store(int64(c.config.SnapshotEvery))
	}
}

func (r *replica) install(msg raftiface.ApplyMsg) {
	r.c.evidence.installed.Store(true)
	r.c.record(trace.Installed, r.number, trace.Event{Index: msg.SnapshotIndex, Text: nameOf(msg.Snapshot)})
	if r.c.isStopping() {
		return
	}
	membersThen := func(c *rules.Checker) raftiface.Membership { return c.MembersAt(msg.SnapshotIndex) }
	holds := rules.Ask(r.c.observer, membersThen)
	if r.c.config.Implementation.Features.Membership && !msg.Membership.Equal(holds) {
		r.c.report(rules.SnapshotContent, fmt.Sprintf("replica %d delivered a snapshot up to index %d with the "+
			"configuration %v; the configuration at that index is %v",
			r.number, msg.SnapshotIndex, msg.Membership, holds))
	}
	service, err := restore(msg.Snapshot)
	if err != nil || service.applied != msg.SnapshotIndex {
		index := 0
		if err == nil {
			index = service.applied
		}
		r.c.report(rules.SnapshotContent, fmt.Sprintf("replica %d delivered a snapshot with SnapshotIndex %d, "+
			"but its %d bytes are the state at index %d (%v)",
			r.number, msg.SnapshotIndex, len(msg.Snapshot), index, err))
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.service, r.installed = service, service.applied
	for id, p := range r.pending {
		if p.index > 0 && p.index <= r.installed {
			r.decideOneLocked(id, result{outcome: checker.Unknown}) // the snapshot does not show the commands
		}
	}
}

// Applied returns the index up to which a replica has applied entries since its start. It is 0 if
// the replica is down.
func (c *Cluster) Applied(replica int) int {
	r := c.running(replica)
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.service.applied
}

// nameOf identifies a snapshot by its size and hash.
func nameOf(snapshot []byte) string {
	return fmt.Sprintf("(%d bytes, %016x)", len(snapshot), uint64(digest.Hash(0).Bytes(snapshot)))
}
