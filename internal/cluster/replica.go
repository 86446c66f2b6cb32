package cluster

import (
	"cmp"
	"fmt"
	"reflect"
	"sync"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/digest"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A replica is the code on a node from a start to the next crash: the Raft under test, with
// the key-value service.
type replica struct {
	*sim.Instance
	c       *Cluster
	raft    raftiface.Raft
	applyCh chan raftiface.ApplyMsg
	repeat  func() // the latest call of Snapshot; only the service uses it

	mu        sync.Mutex
	service   *service
	installed int              // the index of the latest snapshot that the service installed, or 0
	pending   map[int]*pending // commands without a known result, by ID
}

// boot starts a Raft on a node.
func (c *Cluster) boot(in *sim.Instance) (crashed, kill func()) {
	saved := in.Disk.ReadSnapshot()
	service, err := restore(saved)
	if err != nil {
		c.Fail(rules.SnapshotContent, fmt.Sprintf("replica %d restarts with a snapshot of %v", in.Node, err))
	}
	if _, isTaken := c.snapshots.Load(nameOf(saved)); !isTaken && len(saved) > 0 {
		c.Fail(rules.SnapshotContent,
			fmt.Sprintf("replica %d restarts with a snapshot %s that no service has taken", in.Node, nameOf(saved)))
	}
	r := &replica{
		Instance: in, c: c, applyCh: make(chan raftiface.ApplyMsg), service: service, pending: map[int]*pending{},
	}
	if service.applied > 0 {
		c.Record(trace.Restored, in.Node, trace.Event{Index: service.applied})
	}
	made := make(chan struct{})
	c.Daemon(func(closing <-chan struct{}) { r.applyLoop(made, closing) })
	r.raft = c.makeRaft(in, r.applyCh)
	c.replicas[in.Node].Store(r)
	close(made)
	c.checkFeatures(r.raft)
	if c.config.Implementation.Features.Shutdown {
		in.Shutdown = r.raft.(raftiface.Shutdowner).Shutdown
	}
	in.Serve(receiversOf(r.raft)...)
	return r.loseCommands, r.raft.Kill
}

// running returns a replica that is running, or nil.
func (c *Cluster) running(i int) *replica {
	if r := c.replicas[i].Load(); r != nil && r.IsUp() {
		return r
	}
	return nil
}

// mustRun returns a replica, or fails the run if it is down.
func (c *Cluster) mustRun(i int, method string) *replica {
	c.MustBeUp(i, method)
	return c.replicas[i].Load()
}

// makeRaft calls Make.
func (c *Cluster) makeRaft(in *sim.Instance, applyCh chan raftiface.ApplyMsg) (raft raftiface.Raft) {
	members := raftiface.AllVoters(cmp.Or(c.config.Members, c.Size()))
	if in.IsWiped {
		members = members.Without(in.Node)
	}
	env := raftiface.Env{
		Peers:     in.Net.Peers(),
		Me:        in.Node,
		Members:   members,
		Persister: in.Disk,
		ApplyCh:   applyCh,
		Rand:      in.Rand(),
		Logf:      in.Logf,
	}
	var err error
	in.Call("Make", func() {
		raft, err = c.config.Implementation.Make(env)
		c.BootIfRemote(in.Node, raft)
	})
	if err != nil {
		fact := fmt.Sprintf("Make of replica %d (start %d) returned the error: %v", in.Node, in.Start, err)
		c.FailWith(c.FailureFrom(rules.ContractMake, err, fact))
	}
	if v := reflect.ValueOf(raft); !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		c.Fail(rules.ContractMake,
			fmt.Sprintf("Make of replica %d (start %d) returned a nil Raft and no error", in.Node, in.Start))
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
	_, stops := raft.(raftiface.Shutdowner)
	for _, f := range []struct {
		name          string
		declared, has bool
		method        string
	}{
		{"Snapshots", features.Snapshots, snapshots, "Snapshot(index int, snapshot []byte)"},
		{"ReadIndex", features.ReadIndex, reads, "ReadIndex() (index int, ok bool)"},
		{"LeaderTransfer", features.LeaderTransfer, transfers, "TransferLeadership(to int) bool"},
		{"Membership", features.Membership, changes, "ChangeMembership(to raftiface.Membership) bool"},
		{"Shutdown", features.Shutdown, stops, "Shutdown()"},
	} {
		if f.declared && !f.has {
			c.Fail(rules.ContractMake,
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
func (r *replica) applyLoop(made, closing <-chan struct{}) {
	select {
	case <-made:
	case <-closing:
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
		case <-closing:
			return
		}
	}
}

func (r *replica) deliver(msg raftiface.ApplyMsg) {
	r.c.delays[r.Node].wait(r.c.Sim, r.Node)
	if r.IsDown() {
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
		r.report(rules.ContractApplyMsg, fmt.Sprintf("replica %d delivered a message with CommandValid %t, "+
			"SnapshotValid %t and MembershipValid %t (CommandIndex %d, SnapshotIndex %d, MembershipIndex %d)",
			r.Node, msg.CommandValid, msg.SnapshotValid, msg.MembershipValid,
			msg.CommandIndex, msg.SnapshotIndex, msg.MembershipIndex))
	}
}

func (r *replica) apply(msg raftiface.ApplyMsg) {
	cmd, ok := msg.Command.(Command)
	if !ok {
		r.applyForeign(msg.CommandIndex, msg.Command)
		return
	}
	r.c.Record(trace.Applied, r.Node, trace.Event{Index: msg.CommandIndex, Text: r.c.textOf(cmd)})
	if r.c.IsStopping() {
		return
	}
	r.mu.Lock()
	before := r.service.applied
	output := r.service.apply(msg.CommandIndex, cmd)
	answer := clients.Answer{Outcome: checker.Done, Output: output, Index: msg.CommandIndex}
	r.decideLocked(msg.CommandIndex, cmd.ID, answer)
	r.mu.Unlock()
	r.snapshotIfDue(before, msg.CommandIndex)
}

// snapshotIfDue takes a snapshot if the service has reached an index at which it is due. Each
// replica has its own indexes.
func (r *replica) snapshotIfDue(before, index int) {
	every := int(r.c.snapshotEvery[r.Node].Load())
	if every == 0 {
		return
	}
	offset := r.Node * every / r.c.Size()
	if (index+offset)/every == (before+offset)/every {
		repeats := r.c.config.Demands(sim.RepeatedSnapshots) && r.c.FollowsCues() && r.c.Seed()%2 == 0
		if repeats && r.repeat != nil && r.c.Drawn(3, r.Node, index) == 0 {
			r.repeat() // A service with a timer passes an index again, and the Raft must ignore it.
		}
		return
	}
	r.mu.Lock()
	content := pad(r.service.snapshot(), r.c.SnapshotPadding())
	r.mu.Unlock()
	name := nameOf(content)
	r.c.snapshots.Store(name, true)
	r.c.Record(trace.Compacted, r.Node, trace.Event{Index: index, Text: name})
	r.repeat = func() { r.Call("Snapshot", func() { r.raft.(raftiface.Snapshotter).Snapshot(index, content) }) }
	r.repeat()
}

// SnapshotEvery makes the service of a replica take a snapshot after every n indexes from now on. The
// implementation must declare Snapshots.
func (c *Cluster) SnapshotEvery(replica, n int) {
	c.Step()
	c.Note("the service of replica %d takes a snapshot every %d indexes", replica, n)
	c.snapshotEvery[replica].Store(int64(n))
}

// resetSnapshots undoes [Cluster.SnapshotEvery].
func (c *Cluster) resetSnapshots() {
	for i := range c.snapshotEvery {
		c.snapshotEvery[i].Store(int64(c.usualSnapshots))
	}
}

func (r *replica) install(msg raftiface.ApplyMsg) {
	r.c.NoteInstall()
	r.c.Record(trace.Installed, r.Node, trace.Event{Index: msg.SnapshotIndex, Text: nameOf(msg.Snapshot)})
	if r.c.IsStopping() {
		return
	}
	membersThen := func(c *rules.Checker) raftiface.Membership { return c.MembersAt(msg.SnapshotIndex) }
	holds := rules.Ask(r.c.Observer(), membersThen)
	if r.c.config.Implementation.Features.Membership && !msg.Membership.Equal(holds) {
		r.report(rules.SnapshotContent, fmt.Sprintf("replica %d delivered a snapshot up to index %d with the "+
			"configuration %v; the configuration at that index is %v",
			r.Node, msg.SnapshotIndex, msg.Membership, holds))
	}
	service, err := restore(msg.Snapshot)
	if err != nil || service.applied != msg.SnapshotIndex {
		index := 0
		if err == nil {
			index = service.applied
		}
		r.report(rules.SnapshotContent, fmt.Sprintf("replica %d delivered a snapshot with SnapshotIndex %d, "+
			"but its %d bytes are the state at index %d (%v)",
			r.Node, msg.SnapshotIndex, len(msg.Snapshot), index, err))
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.service, r.installed = service, service.applied
	for id, p := range r.pending {
		if p.index > 0 && p.index <= r.installed {
			r.decideOneLocked(id, clients.Answer{Outcome: checker.Unknown}) // the snapshot does not show the commands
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

// report reports a failure of the replica. It may be called on any goroutine.
func (r *replica) report(property rules.Property, what string) {
	r.c.Report(r.c.Failure(property, what))
}
