package hashicorpraft

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/suites/storage"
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

// A gaplessLog refuses entries that do not follow its last one.
type gaplessLog struct{ *raft.InmemStore }

func (gaplessLog) IsMonotonic() bool { return true }

func (l gaplessLog) StoreLogs(logs []*raft.Log) error {
	if last, _ := l.LastIndex(); last > 0 && logs[0].Index != last+1 {
		return fmt.Errorf("entry %d does not follow entry %d", logs[0].Index, last)
	}
	return l.InmemStore.StoreLogs(logs)
}

// TestNoGapAfterACrash has a crash between a snapshot from a leader and the removal of the old entries.
func TestNoGapAfterACrash(t *testing.T) {
	memory := raft.NewInmemStore()
	s := &testedStores{Stores: Stores{Log: gaplessLog{memory}, Stable: memory, Snapshots: raft.NewInmemSnapshotStore()}}
	require.NoError(t, s.Save(storage.State{Term: 1, Entries: []storage.Entry{{Index: 1, Term: 1}}}))
	require.NoError(t, s.saveSnapshot(storage.Entry{Index: 5, Term: 1}))
	next := []storage.Entry{{Index: 6, Term: 1}}
	require.NoError(t, s.Save(storage.State{Term: 1, Entries: next}))
	state, err := s.Load()
	require.NoError(t, err)
	require.Equal(t, next, state.Entries)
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
