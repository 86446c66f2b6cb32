package etcdraft

import (
	"encoding/binary"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Raft is a replica. It is safe for concurrent use.
type Raft struct {
	peers  []raftiface.Peer
	killed chan struct{} // closed by Kill
	kill   sync.Once
	queue  *queue // to the apply channel
	config *raft.Config

	mu     sync.Mutex // guards the fields below; never held while waiting
	node   *raft.RawNode
	disk   *disk
	reads  reads
	broken error // panic of the library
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
	config := configure(env, v, disk.log)
	node, err := raft.NewRawNode(config)
	if err != nil {
		return nil, err
	}
	r := &Raft{
		peers:  env.Peers,
		killed: make(chan struct{}),
		queue:  newQueue(env.ApplyCh),
		config: config,
		node:   node,
		disk:   disk,
	}
	go r.tick()
	go r.queue.deliver(r.killed)
	return r, nil
}

// tick advances the library's clock until the replica is killed.
func (r *Raft) tick() {
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			r.doSafely(func() { r.node.Tick() })
		case <-r.killed:
			return
		}
	}
}

// Start implements [raftiface.Raft].
func (r *Raft) Start(command any) (index, term int, isLeader bool) {
	data := encodeCommand(command)
	r.do(func() {
		// Every Ready is already handled, so the log on disk is complete, and the command
		// is the next entry.
		next := r.disk.lastIndex() + 1
		if err := r.node.Propose(data); err != nil {
			return // dropped, for example because the replica is not the leader
		}
		index = next
		term = r.term()
		isLeader = true
	})
	return index, term, isLeader
}

// TransferLeadership implements [raftiface.LeaderTransferrer]. The library decides whether the target can take over,
// and stops a transfer after an election timeout. On a follower it would forward the request, and during a transfer it
// would switch to the new target. The contract has neither of these, so they are not asked for.
func (r *Raft) TransferLeadership(to int) (accepted bool) {
	r.do(func() {
		status := r.node.BasicStatus()
		if status.RaftState != raft.StateLeader || status.LeadTransferee != raft.None {
			return
		}
		r.node.TransferLeader(nodeID(to))
		accepted = r.node.BasicStatus().LeadTransferee != raft.None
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
	return r.term(), r.node.BasicStatus().RaftState == raft.StateLeader
}

// term returns the current term. The caller holds r.mu.
func (r *Raft) term() int { return int(r.node.BasicStatus().GetTerm()) }

// Snapshot implements [raftiface.Snapshotter].
func (r *Raft) Snapshot(index int, snapshot []byte) {
	r.do(func() { r.disk.compact(uint64(index), snapshot) })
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
		if v := recover(); v != nil {
			r.broken = fmt.Errorf("etcd-raft: %v\n%s", v, debug.Stack())
			panic(v)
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

// handleReady handles the node's Readys until it has none: it saves, then sends, then applies.
// The caller holds r.mu.
func (r *Raft) handleReady() {
	var readable []raft.ReadState
	for r.node.HasReady() {
		ready := r.node.Ready()
		r.disk.save(ready)
		for _, m := range ready.Messages {
			r.send(m)
		}
		r.queue.add(r.apply(ready)...)
		readable = append(readable, ready.ReadStates...)
		r.node.Advance(ready)
	}
	for _, s := range readable {
		r.reads.answer(binary.BigEndian.Uint64(s.RequestCtx), r.disk.serviceIndex(s.Index))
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

// readTimeout is how long a read waits for a quorum to confirm the leader. It is long enough
// for several lost heartbeats.
const readTimeout = time.Second

// reads has the calls of ReadIndex that wait for an answer, by their context. The library never
// answers them if the leader steps down.
type reads struct {
	next    uint64
	waiting map[uint64]chan<- int
}

// add returns the context for a new read. The channel for the answer must have a buffer.
func (rs *reads) add(answer chan<- int) (context uint64) {
	if rs.waiting == nil {
		rs.waiting = map[uint64]chan<- int{}
	}
	rs.next++
	rs.waiting[rs.next] = answer
	return rs.next
}

// answer sends an index to the read with a context, unless that read has timed out.
func (rs *reads) answer(context uint64, index int) {
	if answer, ok := rs.waiting[context]; ok {
		answer <- index
		delete(rs.waiting, context)
	}
}

// ReadIndex implements [raftiface.ReadIndexer]. The library's default, ReadOnlySafe, needs a round
// of heartbeats for each answer and no clock. The library could forward the requests of a
// follower, but the adapter refuses them.
func (r *Raft) ReadIndex() (index int, ok bool) {
	answer := make(chan int, 1)
	var context uint64
	r.do(func() {
		if r.node.BasicStatus().RaftState == raft.StateLeader {
			context = r.reads.add(answer)
			r.node.ReadIndex(binary.BigEndian.AppendUint64(nil, context))
		}
	})
	if context == 0 {
		return 0, false
	}
	timer := time.NewTimer(readTimeout)
	defer timer.Stop()
	select {
	case index = <-answer:
		return index, true
	case <-timer.C:
	case <-r.killed:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.reads.waiting, context)
	return 0, false
}
