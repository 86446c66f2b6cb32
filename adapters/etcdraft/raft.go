package etcdraft

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Raft is a replica. It is safe for concurrent use.
type Raft struct {
	peers   []raftiface.Peer
	killed  chan struct{} // closed by Kill
	kill    sync.Once
	queue   *queue // to the apply channel
	config  *raft.Config
	options options

	mu     sync.Mutex // guards the fields below; never held while waiting
	node   *raft.RawNode
	disk   *disk
	reads  reads
	broken error // panic of the library
	random *rand.Rand

	applied      uint64        // index of the last entry or snapshot that was applied
	restored     uint64        // index of the last snapshot that the library accepted; it may not be saved yet
	writes       []write       // for the append thread; a timer is running unless it is empty
	batches      []batch       // for the apply thread; likewise
	stalledAt    time.Time     // when the append or the apply thread last began a stall
	ledTerm      int           // with AsyncStorageWrites, the last term that this instance has led
	forwardedTo  uint64        // the leader, or None, at the last call of forwardNoOps
	leaveAttempt *raftpb.Entry // what the last proposal of leaveJoint appended; may be nil
	silentTicks  []int         // by peer, the ticks since its last message
}

var (
	_ raftiface.Raft        = (*Raft)(nil)
	_ raftiface.Snapshotter = (*Raft)(nil)
	_ raftiface.ReadIndexer = (*Raft)(nil)

	_ raftiface.LeaderTransferrer = (*Raft)(nil)
	_ raftiface.MembershipChanger = (*Raft)(nil)
	_ raftiface.Shutdowner        = (*Raft)(nil)
)

func newRaft(env raftiface.Env, v variant) (*Raft, error) {
	disk, err := openDisk(env.Persister, env.Members, len(env.Peers))
	if err != nil {
		return nil, err
	}
	config := configure(env, v, chooseStorage(env.Chooser, disk))
	node, err := raft.NewRawNode(new(*config)) // The library writes its defaults into the copy.
	if err != nil {
		return nil, err
	}
	r := &Raft{
		peers:       env.Peers,
		killed:      make(chan struct{}),
		queue:       newQueue(env.ApplyCh),
		config:      config,
		node:        node,
		disk:        disk,
		options:     chooseOptions(env.Chooser, config),
		reads:       reads{waiting: map[uint64]chan<- int{}},
		random:      env.Rand,
		applied:     disk.base.GetIndex(),
		silentTicks: make([]int, len(env.Peers)),
	}
	go r.tick()
	go r.queue.deliver(r.killed)
	return r, nil
}

// tick advances the library's clock until the replica is killed.
func (r *Raft) tick() {
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	for ticks := 1; ; ticks++ {
		select {
		case <-ticker.C:
			r.doSafely(func() {
				if r.options.sendsInvalidRequests && ticks%invalidRequestTicks == 0 {
					r.sendInvalidRequests()
				}
				r.node.Tick()
				if r.options.changeFormat == explicitJoint {
					r.leaveJoint()
				}
				if r.options.detectsFailures {
					r.detectFailures()
				}
			})
		case <-r.killed:
			return
		}
	}
}

// Start implements [raftiface.Raft].
func (r *Raft) Start(command any) (index, term int, isLeader bool) {
	data := raftiface.EncodeCommand(command)
	r.do(func() {
		if !r.config.DisableProposalForwarding && !r.leads() {
			r.forwardNoOps()
			return
		}
		if err := r.node.Propose(data); err != nil {
			return // dropped, for example because the replica is not the leader
		}
		entry := r.handleReady()
		index = int(entry.GetIndex())
		term = int(entry.GetTerm())
		isLeader = true
	})
	return index, term, isLeader
}

// TransferLeadership implements [raftiface.LeaderTransferrer]. The library decides whether the target can take over,
// and stops a transfer after an election timeout. On a follower it would forward the request, and during a transfer it
// would switch to the new target. The contract allows neither, so the adapter refuses both.
func (r *Raft) TransferLeadership(to int) (accepted bool) {
	r.do(func() {
		current := r.node.BasicStatus().LeadTransferee
		if !r.leads() || current != raft.None && current != nodeID(to) {
			return
		}
		r.node.TransferLeader(nodeID(to))
		accepted = r.node.BasicStatus().LeadTransferee != current
	})
	return accepted
}

// Shutdown implements [raftiface.Shutdowner]. The library leaves that to its user. Like the etcd
// server, a leader first transfers its leadership. The library ends a transfer after an election
// timeout.
func (r *Raft) Shutdown() {
	r.do(func() {
		status := r.node.Status()
		if status.RaftState != raft.StateLeader || status.LeadTransferee != raft.None || !r.config.CheckQuorum {
			return
		}
		next := raft.None
		for _, voter := range r.disk.membership().Voters {
			id := nodeID(voter)
			if id != status.ID && (next == raft.None || status.Progress[id].Match > status.Progress[next].Match) {
				next = id
			}
		}
		if next != raft.None {
			r.node.TransferLeader(next)
		}
	})
	for r.isTransferring() {
		time.Sleep(tickEvery)
	}
}

func (r *Raft) isTransferring() (is bool) {
	r.do(func() { is = r.node.BasicStatus().LeadTransferee != raft.None })
	return is
}

// GetState implements [raftiface.Raft].
func (r *Raft) GetState() (term int, isLeader bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.panicIfBroken()
	// A term that is still being saved does not count yet, unless the library has acted as its leader.
	if settled := max(r.disk.savedTerm, r.ledTerm); len(r.writes) > 0 && settled < r.term() {
		return settled, false
	}
	return r.term(), r.leads()
}

// leads reports whether the library is the leader. The caller holds r.mu.
func (r *Raft) leads() bool { return r.node.BasicStatus().RaftState == raft.StateLeader }

// term returns the current term. The caller holds r.mu.
func (r *Raft) term() int { return int(r.node.BasicStatus().GetTerm()) }

// Snapshot implements [raftiface.Snapshotter].
func (r *Raft) Snapshot(index int, snapshot []byte) {
	compact := func() { r.disk.compact(uint64(index), snapshot) }
	r.do(func() {
		if r.config.AsyncStorageWrites { // The commit index that covers the snapshot may still be queued.
			r.queueWrite(write{stage: compact})
			return
		}
		compact()
		r.disk.sync()
	})
}

// Kill implements [raftiface.Raft].
func (r *Raft) Kill() { r.kill.Do(func() { close(r.killed) }) }

func (r *Raft) isKilled() bool {
	select {
	case <-r.killed:
		return true
	default:
		return false
	}
}

// do locks the node, runs f, and handles the Ready. It does nothing if the replica is killed.
//
// The library panics if an invariant is violated. Then the node is not used again, and every
// later call panics with the same error.
func (r *Raft) do(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.panicIfBroken()
	if r.isKilled() {
		return
	}
	defer func() {
		v := recover()
		if guarantee, ok := v.(*raftiface.GuaranteeError); ok {
			r.broken = guarantee
			panic(guarantee)
		}
		if v != nil {
			// The message is the same whichever call reports it, so that one known issue matches both.
			err := fmt.Errorf("etcd-raft: %v", v)
			r.broken = fmt.Errorf("%w\n%s", err, debug.Stack())
			panic(err)
		}
	}()
	f()
	r.handleReady()
}

// panicIfBroken panics if the library has panicked. The caller holds r.mu.
func (r *Raft) panicIfBroken() {
	if r.broken != nil {
		panic(r.broken)
	}
}

// doSafely is like do, for the replica's own goroutines. There, a panic would end the process
// with all scenarios. So doSafely recovers it, and the next call from outside panics.
func (r *Raft) doSafely(f func()) {
	defer func() { _ = recover() }() // r.broken has the error
	r.do(f)
}

// handleReady handles the node's Readys until it has none. It returns the first entry that the library has appended
// since the previous call, or nil. The caller holds r.mu.
func (r *Raft) handleReady() (appended *raftpb.Entry) {
	for r.node.HasReady() {
		ready := r.node.Ready()
		if appended == nil && len(ready.Entries) > 0 {
			appended = ready.Entries[0]
		}
		r.restored = max(r.restored, ready.Snapshot.GetMetadata().GetIndex())
		r.reads.confirmed = append(r.reads.confirmed, ready.ReadStates...)

		if r.config.AsyncStorageWrites {
			r.noteElection(ready.SoftState)
			r.route(ready.Messages)
			continue
		}
		r.saveAndSend(ready)
		r.apply(ready)
		r.node.Advance(ready)
	}
	r.answerReads()
	return appended
}

// saveAndSend is either as cautious as possible, or takes the liberties that the library allows. The caller holds r.mu.
func (r *Raft) saveAndSend(ready raft.Ready) {
	switch {
	case !r.options.savesInSteps:
		r.disk.save(ready)
		r.route(ready.Messages)
	case r.leads() && ready.SoftState == nil: // A leader may write in parallel with its followers (thesis, §10.2.1).
		r.route(ready.Messages)
		r.disk.saveInSteps(ready)
	default:
		r.disk.saveInSteps(ready)
		r.route(ready.Messages)
	}
}

// must panics if the library reports misuse.
func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("etcdraft: %v", err))
	}
}

// Logger writes the library's log to that of the replica, without debug lines. The library logs
// at least one debug line for each message.
type Logger struct {
	Logf func(format string, args ...any)
}

var _ raft.Logger = Logger{}

func (Logger) Debug(...any)          {}
func (Logger) Debugf(string, ...any) {}

func (l Logger) Info(v ...any)                 { l.Logf("%s", fmt.Sprint(v...)) }
func (l Logger) Infof(format string, v ...any) { l.Logf(format, v...) }

func (l Logger) Warning(v ...any)                 { l.Info(v...) }
func (l Logger) Warningf(format string, v ...any) { l.Logf(format, v...) }

func (l Logger) Error(v ...any)                 { l.Info(v...) }
func (l Logger) Errorf(format string, v ...any) { l.Logf(format, v...) }

// In the default logger, Fatal ends the process.
func (l Logger) Fatal(v ...any)                 { l.Panic(v...) }
func (l Logger) Fatalf(format string, v ...any) { l.Panicf(format, v...) }

func (l Logger) Panic(v ...any)                 { panic(fmt.Sprint(v...)) }
func (l Logger) Panicf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
