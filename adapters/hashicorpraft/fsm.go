package hashicorpraft

import (
	"bytes"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// fsm is the state machine that the library sees. It passes entries to the service. Its state is
// the latest content from the service and the entries after it.
type fsm struct {
	applyCh chan<- raftiface.ApplyMsg
	stop    <-chan struct{} // closed by Kill
	// caughtUp is closed after the entries of the first snapshot have been delivered.
	caughtUp chan struct{}
	started  bool // NewRaft has returned
	// reached is the first index of the latest call of Apply or ApplyBatch. The library has answered the futures of
	// all earlier entries by then.
	reached atomic.Uint64

	mu    sync.Mutex
	state snapshot
}

var _ raft.ConfigurationStore = (*fsm)(nil)

func newFSM(applyCh chan<- raftiface.ApplyMsg, stop <-chan struct{}) *fsm {
	return &fsm{applyCh: applyCh, stop: stop, caughtUp: make(chan struct{})}
}

// start delivers the entries of the saved snapshot. The service has already restored its content.
// NewRaft has called Restore with the snapshot, if there is one.
func (f *fsm) start() {
	f.started = true
	go func() {
		defer close(f.caughtUp)
		f.mu.Lock()
		tail := f.state.tail
		f.mu.Unlock()
		for _, e := range tail {
			f.deliver(e)
		}
	}()
}

// Apply implements [raft.FSM]. It responds with a receipt.
func (f *fsm) Apply(log *raft.Log) any {
	f.reached.Store(log.Index)
	return f.apply(log)
}

func (f *fsm) apply(log *raft.Log) receipt {
	f.take(entry{index: log.Index, term: log.Term, command: log.Data})
	return receipt{log.Index, string(log.Extensions)}
}

// StoreConfiguration implements [raft.ConfigurationStore].
func (f *fsm) StoreConfiguration(index uint64, configuration raft.Configuration) {
	f.take(entry{index: index, configuration: &configuration})
}

// batchingFSM is an fsm that receives committed entries in batches.
type batchingFSM struct{ *fsm }

var _ raft.BatchingFSM = batchingFSM{}

// ApplyBatch implements [raft.BatchingFSM]. The library then passes configurations in the batch, too.
func (f batchingFSM) ApplyBatch(logs []*raft.Log) []any {
	f.reached.Store(logs[0].Index)
	responses := make([]any, len(logs))
	for i, log := range logs {
		if log.Type == raft.LogConfiguration {
			f.StoreConfiguration(log.Index, raft.DecodeConfiguration(log.Data))
		} else {
			responses[i] = f.apply(log)
		}
	}
	return responses
}

func (f *fsm) take(e entry) {
	<-f.caughtUp
	f.mu.Lock()
	f.state.tail = append(f.state.tail, e)
	f.mu.Unlock()
	f.deliver(e)
}

// members returns the latest applied configuration.
func (f *fsm) members() members {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.membersBefore(len(f.state.tail))
}

// setContent records the service's state at an index. It returns false if the FSM already has a
// state at this index or a later one.
func (f *fsm) setContent(index uint64, content []byte) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.state.tail, func(e entry) bool { return e.index == index })
	if i < 0 {
		return false
	}
	f.state = f.state.advanced(i+1, content)
	return true
}

// Snapshot implements [raft.FSM]. The library regards the last applied index as the index of the
// snapshot.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state.index == 0 {
		return nil, raft.ErrNothingNewToSnapshot
	}
	s := f.state
	s.tail = slices.Clone(s.tail)
	return s, nil
}

// Restore implements [raft.FSM].
func (f *fsm) Restore(source io.ReadCloser) error {
	encoded, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	decoded, err := decodeSnapshot(encoded)
	if err != nil {
		return err
	}
	if !f.started {
		f.state = decoded
		return nil
	}
	<-f.caughtUp
	f.replace(decoded)
	return nil
}

// replace replaces the state by a snapshot from the leader. If the service already has the content,
// replace only delivers the entries that the service lacks.
func (f *fsm) replace(s snapshot) {
	f.mu.Lock()
	here := f.state.last()
	f.state = s
	f.mu.Unlock()
	if s.index > here || s.last() < here {
		f.send(raftiface.ApplyMsg{SnapshotValid: true, Snapshot: bytes.Clone(s.content), SnapshotIndex: int(s.index),
			SnapshotTerm: int(s.term), Membership: membershipOf(s.members.servers)})
		here = s.index
	}
	for _, e := range after(s.tail, here) {
		f.deliver(e)
	}
}

func (f *fsm) deliver(e entry) {
	switch {
	case e.index == bootstrapIndex:
	case e.configuration != nil:
		f.send(raftiface.ApplyMsg{
			MembershipValid: true, MembershipIndex: int(e.index), Membership: membershipOf(*e.configuration),
		})
	default:
		command := raftiface.DecodeCommand(e.command)
		f.send(raftiface.ApplyMsg{CommandValid: true, Command: command, CommandIndex: int(e.index)})
	}
}

// send sends a message to the service. It returns without sending if the replica is killed.
func (f *fsm) send(msg raftiface.ApplyMsg) {
	select {
	case f.applyCh <- msg:
	case <-f.stop:
	}
}

// Persist implements [raft.FSMSnapshot].
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s.encode()); err != nil {
		return err
	}
	return sink.Close()
}

// Release implements [raft.FSMSnapshot].
func (s snapshot) Release() {}
