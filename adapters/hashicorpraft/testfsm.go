package hashicorpraft

import (
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/suites/statemachine"
)

// TestFSM tests a state machine for the library without a Raft; see [statemachine.Test]. The start function returns a
// new one with an empty state, state returns its whole state as a value that can be compared, and command returns the
// data of a random log entry.
func TestFSM[F raft.FSM](t *testing.T, start func() F, state func(F) any, command func(*rand.Rand) []byte) {
	t.Helper()
	statemachine.Test(t, func() statemachine.Machine { return machineOf(start(), state) }, command)
}

func machineOf[F raft.FSM](fsm F, state func(F) any) statemachine.Machine {
	m := machine[F]{fsm, state}
	if batching, ok := any(fsm).(raft.BatchingFSM); ok {
		return batcher[F]{m, batching}
	}
	return m
}

// A machine calls an FSM as the library does.
type machine[F raft.FSM] struct {
	fsm   F
	state func(F) any
}

func (m machine[F]) Apply(index uint64, command []byte) any {
	return m.fsm.Apply(commandAt(index, command))
}

func commandAt(index uint64, command []byte) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: command}
}

func (m machine[F]) Snapshot() (write func(io.Writer) error, err error) {
	snapshot, err := m.fsm.Snapshot()
	if err != nil {
		return nil, err
	}
	return func(w io.Writer) error {
		defer snapshot.Release()
		sink := &writerSink{to: w}
		if err := snapshot.Persist(sink); err != nil || !sink.isCanceled {
			return err
		}
		return errCanceled
	}, nil
}

func (m machine[F]) Restore(r io.Reader) error { return m.fsm.Restore(io.NopCloser(r)) }

func (m machine[F]) State() any { return m.state(m.fsm) }

func (m machine[F]) Close() error {
	if c, ok := any(m.fsm).(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// A batcher is a machine with ApplyBatch. The library prefers that method to Apply.
type batcher[F raft.FSM] struct {
	machine[F]
	batching raft.BatchingFSM
}

func (b batcher[F]) ApplyBatch(first uint64, commands [][]byte) []any {
	logs := make([]*raft.Log, len(commands))
	for i, command := range commands {
		logs[i] = commandAt(first+uint64(i), command)
	}
	return b.batching.ApplyBatch(logs)
}

var errCanceled = errors.New("the snapshot cancels its sink in Persist, but returns no error, " +
	"so the library removes log entries that no snapshot contains")

// A writerSink is a snapshot that goes to a writer. As in the library, the first call of Close or Cancel decides.
type writerSink struct {
	to                   io.Writer
	isClosed, isCanceled bool
}

func (s *writerSink) Write(b []byte) (int, error) {
	if s.isClosed {
		return 0, errors.New("the snapshot writes to its sink after Close or Cancel")
	}
	return s.to.Write(b)
}

func (s *writerSink) Cancel() error {
	s.isCanceled = s.isCanceled || !s.isClosed
	return s.Close()
}

func (s *writerSink) Close() error {
	s.isClosed = true
	return nil
}

func (*writerSink) ID() string { return "raftcheck" }
