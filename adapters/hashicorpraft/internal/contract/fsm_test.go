package contract

import (
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// An fsm concatenates its commands, and responds with the result.
type fsm struct {
	*environment
	state        atomic.Pointer[string] // nil means ""
	membersIndex atomic.Uint64          // of the latest configuration that it has received
}

func (f *fsm) String() string {
	if state := f.state.Load(); state != nil {
		return *state
	}
	return ""
}

func (f *fsm) Apply(log *raft.Log) any {
	if log.Type != raft.LogCommand {
		panic(fmt.Sprintf("the FSM receives an entry of type %v", log.Type))
	}
	_ = f.attempt("Apply") // It can only be slow.
	f.state.Store(new(f.String() + string(log.Data)))
	return f.String()
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if err := f.attempt("Snapshot"); err != nil {
		return nil, err
	}
	return fsmSnapshot{f.String(), f.acquire()}, nil
}

func (f *fsm) Restore(source io.ReadCloser) error {
	if err := f.attempt("Restore"); err != nil {
		return err
	}
	content, err := io.ReadAll(source)
	f.state.Store(new(string(content)))
	return err
}

type fsmSnapshot struct {
	state   string
	release resource
}

func (s fsmSnapshot) Release() { s.release() }

// Persist leaves it to the library to close or cancel the sink.
func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := io.WriteString(sink, s.state)
	return err
}

type configurationStore struct{ *fsm }

func (f configurationStore) StoreConfiguration(index uint64, _ raft.Configuration) {
	f.membersIndex.Store(index)
}

type batchingFSM struct {
	*fsm
	maxBatch int
}

func (f batchingFSM) ApplyBatch(logs []*raft.Log) []any {
	if len(logs) == 0 || len(logs) > f.maxBatch {
		panic(fmt.Sprintf("a batch has %d entries, want 1 to MaxAppendEntries (%d)", len(logs), f.maxBatch))
	}
	responses := make([]any, len(logs))
	for i, log := range logs {
		if log.Type == raft.LogConfiguration {
			f.membersIndex.Store(log.Index)
		} else {
			responses[i] = f.Apply(log)
		}
	}
	return responses
}
