package hashicorpraft

import (
	"io"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/suites/statemachine"
)

// A persisting FSM is its own snapshot.
type persisting struct {
	raft.FSM
	persist func(raft.SnapshotSink)
}

func (p persisting) Snapshot() (raft.FSMSnapshot, error) { return p, nil }
func (p persisting) Release()                            {}

func (p persisting) Persist(sink raft.SnapshotSink) error {
	p.persist(sink)
	return nil
}

func TestCanceledSink(t *testing.T) {
	persist := func(f func(raft.SnapshotSink)) error {
		write, err := machineOf(persisting{persist: f}, nil).Snapshot()
		require.NoError(t, err)
		return write(io.Discard)
	}
	require.ErrorIs(t, persist(func(s raft.SnapshotSink) { _, _ = s.Cancel(), s.Close() }), errCanceled)
	require.NoError(t, persist(func(s raft.SnapshotSink) { _, _ = s.Close(), s.Cancel() }))
}

// An indexing FSM answers each entry of a batch with its index.
type indexing struct{ raft.FSM }

func (indexing) ApplyBatch(logs []*raft.Log) (answers []any) {
	for _, log := range logs {
		answers = append(answers, log.Index)
	}
	return answers
}

func TestBatchingFSM(t *testing.T) {
	require.NotImplements(t, (*statemachine.Batcher)(nil), machineOf(persisting{}, nil))
	answers := machineOf(indexing{}, nil).(statemachine.Batcher).ApplyBatch(4, make([][]byte, 2))
	require.Equal(t, []any{uint64(4), uint64(5)}, answers)
}
