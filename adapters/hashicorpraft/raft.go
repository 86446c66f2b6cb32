package hashicorpraft

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Raft is a replica.
type Raft struct {
	raft      *raft.Raft
	node      *Node
	fsm       *fsm
	starts    *starts
	logf      func(format string, args ...any)
	transfer  atomic.Bool   // whether a transfer is pending
	snapshots chan struct{} // wakes takeSnapshots
	verifying chan struct{} // has one element for each pending VerifyLeader
	kill      sync.Once
	misled    atomic.Uint64                            // see noteLateHeartbeat
	unstored  atomic.Pointer[raftiface.Membership]     // see noteStoreResult
	broken    atomic.Pointer[raftiface.GuaranteeError] // the first mistake that was reported
}

var (
	_ raftiface.Raft        = (*Raft)(nil)
	_ raftiface.Snapshotter = (*Raft)(nil)

	_ raftiface.ReadIndexer = (*Raft)(nil)

	_ raftiface.LeaderTransferrer = (*Raft)(nil)
	_ raftiface.MembershipChanger = (*Raft)(nil)
	_ raftiface.Shutdowner        = (*Raft)(nil)
	_ raftiface.Wrapper           = (*Raft)(nil)
)

// start starts a replica with a configuration. It sets the configuration's logger.
func start(env raftiface.Env, config *raft.Config) (*Raft, error) {
	r := &Raft{starts: newStarts(env.Rand.Uint64()), logf: env.Logf, snapshots: make(chan struct{}, 1)}
	r.verifying = make(chan struct{}, maxVerifying)
	var err error
	r.node, err = newNode(env)
	if err != nil {
		return nil, err
	}
	config.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: logWriter(env.Logf), DisableTime: true})
	r.fsm = newFSM(env.ApplyCh, r.node.stop)
	disk := r.node.disk
	if err := bootstrap(config, disk, r.node.transport, env); err != nil {
		return nil, err
	}

	var machine raft.FSM = r.fsm
	if raftiface.Choose(env.Chooser, "BatchingFSM", false, true) {
		machine = batchingFSM{r.fsm}
	}
	logs := logStore{
		disk:        disk,
		stored:      r.starts.stored,
		finished:    r.noteStoreResult,
		truncation:  &truncation{logf: env.Logf},
		lag:         raftiface.Choose(env.Chooser, "StoreLogsLag", 0, 0, time.Millisecond),
		isMonotonic: raftiface.Choose(env.Chooser, "MonotonicLogStore", false, false, true),
	}
	snapshots := snapshotStore{disk: disk, closing: r.checkMetadata}
	stable := stableStore{disk: disk, reportsMissing: raftiface.Choose(env.Chooser, "MissingKeyIsError", false, true)}
	r.raft, err = raft.NewRaft(config, machine, newStrictStore(logs, r.report), stable, snapshots, r.node.transport)
	if err != nil {
		return nil, fmt.Errorf("hashicorpraft: start: %w", err)
	}
	r.node.transport.afterHeartbeat.Store(new(r.noteLateHeartbeat))
	r.fsm.start()
	go r.takeSnapshots()
	if raftiface.Choose(env.Chooser, "InvalidRequests", false, true) {
		go r.sendInvalidRequests()
	}
	return r, nil
}

// bootstrap saves the initial configuration on an empty disk if the replica is a member. A
// replica that joins later has no configuration at first. The library writes twice, and cannot
// recover from a crash between the writes. So bootstrap uses a disk in memory and then saves its
// content at once.
func bootstrap(config *raft.Config, d *disk, t raft.Transport, env raftiface.Env) error {
	if len(d.read().values) > 0 || !env.Members.Has(env.Me) {
		return nil
	}
	draft, err := openDisk(memory{})
	if err != nil {
		return err
	}
	members := configurationOf(env.Members)
	err = raft.BootstrapCluster(config, logStore{disk: draft}, stableStore{disk: draft},
		snapshotStore{disk: draft}, t, members)
	if err != nil {
		return fmt.Errorf("hashicorpraft: bootstrap: %w", err)
	}
	return d.change(neverFails, func(s *state) bool {
		*s = draft.read()
		return true
	})
}

// memory is a persister that stores nothing.
type memory struct{}

func (memory) Save(_, _ []byte)      {}
func (memory) ReadRaftState() []byte { return nil }
func (memory) ReadSnapshot() []byte  { return nil }
func (memory) RaftStateSize() int    { return 0 }
func (memory) SnapshotSize() int     { return 0 }

// Receivers implements [raftiface.Wrapper].
func (r *Raft) Receivers() []any { return []any{r.node} }

// GetState implements [raftiface.Raft]. The library returns term and role separately, so GetState
// repeats the calls until the term is the same before and after.
func (r *Raft) GetState() (term int, isLeader bool) {
	r.panicIfBroken()
	for before := r.currentTerm(); ; {
		leader := r.raft.State() == raft.Leader
		now := r.currentTerm()
		if now == before {
			return int(now), leader
		}
		before = now
	}
}

// startTimeout is how long Start and ChangeMembership wait until the library's main goroutine
// accepts a request. In virtual time, that happens at once,
// after a short delay before a lock, or not at all if that goroutine is blocked.
const startTimeout = 40 * time.Millisecond

// Start implements [raftiface.Raft]. A leader that waits for its disk refuses commands.
func (r *Raft) Start(cmd any) (index, term int, isLeader bool) {
	mark, placed := r.starts.begin()
	defer r.starts.end(mark)
	future := r.raft.ApplyLog(raft.Log{Data: raftiface.EncodeCommand(cmd), Extensions: mark}, startTimeout)
	p, ok := r.placeOf(placed, func() error {
		err := r.await(future)
		r.checkCommand(future, err, mark)
		return err
	})
	return int(p.index), int(p.term), ok
}

// placeOf returns the index and term of the entry for a request. It returns false if the library
// has refused the request. The function wait waits for its future.
func (r *Raft) placeOf(placed <-chan place, wait func() error) (p place, ok bool) {
	// The future of an accepted request ends only when the entry is committed, which may be never.
	ended := make(chan error, 1)
	go func() { ended <- wait() }()
	select {
	case p := <-placed:
		go r.checkAnswered(p.index, ended)
		return p, true
	case err := <-ended:
		if err != nil && !errors.Is(err, raft.ErrNotLeader) {
			r.logf("not appended: %v", err)
			r.notePendingTimeoutNow(err)
		}
	}
	select {
	case p := <-placed:
		return p, true
	default:
		return place{}, false
	}
}

// TransferLeadership implements [raftiface.LeaderTransferrer]. The result is due at once, but the library's future
// does not tell an accepted request from a queued one before the transfer has ended. The library also leaves it to its
// caller to pick a voter. So this method, unlike the others, checks the request itself.
func (r *Raft) TransferLeadership(to int) bool {
	members := membershipOf(r.latestMembers().servers)
	if r.raft.State() != raft.Leader || to == r.node.transport.me || !members.Votes(to) ||
		!r.transfer.CompareAndSwap(false, true) {
		return false
	}
	future := r.raft.LeadershipTransferToServer(raft.ServerID(serverAddress(to)), serverAddress(to))
	go func() {
		if err := r.await(future); err != nil {
			r.logf("transfer: %v", err)
		}
		r.transfer.Store(false)
	}()
	return true
}

// Snapshot implements [raftiface.Snapshotter]. See type snapshot.
func (r *Raft) Snapshot(index int, content []byte) {
	if !r.fsm.setContent(uint64(index), content) {
		return
	}
	select {
	case r.snapshots <- struct{}{}:
	default:
	}
}

// takeSnapshots makes the library take a snapshot whenever the service has provided its state.
func (r *Raft) takeSnapshots() {
	for {
		select {
		case <-r.snapshots:
			r.takeSnapshot()
		case <-r.node.stop:
			return
		}
	}
}

func (r *Raft) takeSnapshot() {
	future := r.raft.Snapshot()
	if err := r.await(future); err != nil {
		r.logf("snapshot: %v", err)
		return
	}
	r.checkCanOpen(future)
}

// shutdownDelay is how long a leader waits for its transfer before it shuts down.
const shutdownDelay = 2 * time.Second

// Shutdown implements [raftiface.Shutdowner]. A leader first transfers its leadership, as the
// servers of Consul do. Then the library stops.
func (r *Raft) Shutdown() {
	if r.raft.State() == raft.Leader && r.transfer.CompareAndSwap(false, true) {
		r.node.transport.checkSuccessor.Store(new(r.checkSuccessor))
		ended := make(chan error, 1)
		go func() { ended <- r.await(r.raft.LeadershipTransfer()) }()
		select {
		case err := <-ended:
			r.logf("transfer before the shutdown: %v", err)
		case <-time.After(shutdownDelay): // see transferNeverEnds
		}
		r.panicIfBroken()
	}
	r.raft.Shutdown().Error()
}

// Kill implements [raftiface.Raft].
func (r *Raft) Kill() {
	r.kill.Do(func() {
		close(r.node.stop)
		r.raft.Shutdown()
	})
}

// await waits for the result of a request, or for Kill. The library never answers a request that is still queued when
// it shuts down, which would leak the adapter's goroutine. Its futures have a field for a channel that ends the wait,
// but their types are not exported.
func (r *Raft) await(future raft.Future) error {
	cancel := reflect.Indirect(reflect.ValueOf(future)).FieldByName("ShutdownCh")
	if cancel.CanSet() && cancel.IsNil() {
		cancel.Set(reflect.ValueOf(r.node.stop))
	}
	return future.Error()
}
