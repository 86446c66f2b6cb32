package hashicorpraft

import (
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/storage"
)

// A forgetfulLog changes each entry that it returns.
type forgetfulLog struct {
	*raft.InmemStore
	forget func(*raft.Log)
}

func (l forgetfulLog) GetLog(index uint64, log *raft.Log) error {
	err := l.InmemStore.GetLog(index, log)
	l.forget(log)
	return err
}

func TestLoadChecksAllFields(t *testing.T) {
	load := func(forget func(*raft.Log)) error {
		memory := raft.NewInmemStore()
		s := &testedStores{Stores: Stores{
			Log: forgetfulLog{memory, forget}, Stable: memory, Snapshots: raft.NewInmemSnapshotStore(),
		}}
		entries := []storage.Entry{{Index: 1, Term: 1}, {Index: 2, Term: 1}, {Index: 3, Term: 1}}
		require.NoError(t, s.Save(storage.State{Term: 1, Entries: entries}))
		_, err := s.Load()
		return err
	}
	require.NoError(t, load(func(*raft.Log) {}))
	require.ErrorContains(t, load(func(l *raft.Log) { l.Type = raft.LogCommand }), "GetLog(2) returns Type LogCommand")
	require.ErrorContains(t, load(func(l *raft.Log) { l.Extensions = nil }), `and Extensions "", want`)
}
