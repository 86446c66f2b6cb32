package hashicorpraft

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
)

// slowDisk is a persister in memory. Its saves take time, and it ignores them after a crash.
type slowDisk struct {
	raftState, snapshot []byte
	saves               int
	delay               atomic.Int64 // nanoseconds
	crashed             bool
}

func (p *slowDisk) Save(raftState, snapshot []byte) {
	if p.crashed {
		return
	}
	p.saves++
	p.raftState, p.snapshot = bytes.Clone(raftState), bytes.Clone(snapshot)
	time.Sleep(time.Duration(p.delay.Load()))
}
func (p *slowDisk) ReadRaftState() []byte { return bytes.Clone(p.raftState) }
func (p *slowDisk) ReadSnapshot() []byte  { return bytes.Clone(p.snapshot) }
func (p *slowDisk) RaftStateSize() int    { return len(p.raftState) }
func (p *slowDisk) SnapshotSize() int     { return len(p.snapshot) }

func open(t *testing.T, p *slowDisk) (*disk, logStore, stableStore, snapshotStore) {
	d, err := openDisk(p)
	require.NoError(t, err)
	return d, logStore{disk: d}, stableStore{disk: d}, snapshotStore{disk: d}
}

func logEntry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: []byte{byte(index), byte(term)},
		Extensions: []byte("mark"), AppendedAt: time.Unix(1, int64(index))}
}

// indexes returns the indexes of all entries in the log, and checks the entries.
func indexes(t *testing.T, s logStore, term func(uint64) uint64) (all []uint64) {
	first, err := s.FirstIndex()
	require.NoError(t, err)
	last, err := s.LastIndex()
	require.NoError(t, err)
	for i := first; i <= last && i > 0; i++ {
		var log raft.Log
		if err := s.GetLog(i, &log); err != nil {
			require.ErrorIs(t, err, raft.ErrLogNotFound)
			continue
		}
		require.Equal(t, *logEntry(i, term(i)), log)
		all = append(all, i)
	}
	return all
}

func one(uint64) uint64 { return 1 }

func TestLogIsSaved(t *testing.T) {
	p := &slowDisk{}
	steps := []struct {
		do   func(s logStore) error
		want []uint64
		term func(uint64) uint64
	}{
		{func(s logStore) error { return s.DeleteRange(0, 9) }, nil, one},
		{func(s logStore) error {
			return s.StoreLogs([]*raft.Log{logEntry(1, 1), logEntry(2, 1), logEntry(3, 1)})
		}, []uint64{1, 2, 3}, one},
		{func(s logStore) error { return s.StoreLog(logEntry(4, 1)) }, []uint64{1, 2, 3, 4}, one},
		{func(s logStore) error { return s.DeleteRange(3, 4) }, []uint64{1, 2}, one},
		{func(s logStore) error { return s.StoreLogs([]*raft.Log{logEntry(3, 2), logEntry(4, 2)}) },
			[]uint64{1, 2, 3, 4}, func(i uint64) uint64 { return 1 + i/3 }},
		{func(s logStore) error { return s.StoreLog(logEntry(4, 1)) }, []uint64{1, 2, 3, 4},
			func(i uint64) uint64 { return 1 + i%2*(i/3) }},
		{func(s logStore) error { return s.DeleteRange(1, 3) }, []uint64{4}, one},
		{func(s logStore) error { return s.StoreLog(logEntry(9, 1)) }, []uint64{4, 9}, one},
		{func(s logStore) error { return s.StoreLog(logEntry(6, 1)) }, []uint64{4, 6, 9}, one},
		{func(s logStore) error { return s.DeleteRange(5, 7) }, []uint64{4, 9}, one},
		{func(s logStore) error { return s.DeleteRange(4, 9) }, nil, one},
	}
	_, logs, _, _ := open(t, p)
	for _, step := range steps {
		before := p.saves
		require.NoError(t, step.do(logs))
		require.Equal(t, before+1, p.saves, "each operation is one save")
		require.Equal(t, step.want, indexes(t, logs, step.term))
		_, again, _, _ := open(t, p)
		require.Equal(t, step.want, indexes(t, again, step.term), "after a restart")
	}
}

func TestLogCopiesEntries(t *testing.T) {
	_, logs, _, _ := open(t, &slowDisk{})
	given := logEntry(1, 1)
	require.NoError(t, logs.StoreLog(given))
	given.Data[0] = 77
	var got raft.Log
	require.NoError(t, logs.GetLog(1, &got))
	require.Equal(t, *logEntry(1, 1), got)
	got.Data[0] = 77
	require.Equal(t, []uint64{1}, indexes(t, logs, one))
}

func TestValuesAreSaved(t *testing.T) {
	p := &slowDisk{}
	_, _, values, _ := open(t, p)
	n, err := values.GetUint64([]byte("term"))
	require.NoError(t, err)
	require.Zero(t, n)
	require.NoError(t, values.SetUint64([]byte("term"), 7))
	require.NoError(t, values.Set([]byte("vote"), []byte("2")))
	require.NoError(t, values.SetUint64([]byte("term"), 7))
	require.Equal(t, 2, p.saves, "an unchanged value is not saved")

	_, _, values, _ = open(t, p)
	n, err = values.GetUint64([]byte("term"))
	require.NoError(t, err)
	require.Equal(t, uint64(7), n)
	vote, err := values.Get([]byte("vote"))
	require.NoError(t, err)
	require.Equal(t, []byte("2"), vote)
	_, err = values.GetUint64([]byte("vote"))
	require.Error(t, err)
}

// pair is a configuration with a voter and a learner.
var pair = raft.Configuration{
	Servers: []raft.Server{{ID: "0", Address: "0"}, {ID: "1", Address: "1", Suffrage: raft.Nonvoter}},
}

func write(t *testing.T, s snapshotStore, index, term uint64, content snapshot) raft.SnapshotSink {
	sink, err := s.Create(1, index, term, pair, 1, nil)
	require.NoError(t, err)
	_, err = sink.Write(content.encode())
	require.NoError(t, err)
	return sink
}

func TestSnapshotIsVisibleAfterClose(t *testing.T) {
	p := &slowDisk{}
	_, _, _, snapshots := open(t, p)
	content := snapshot{index: 5, term: 2, content: []byte("state"), members: members{3, pair},
		tail: []entry{{index: 6, term: 2, command: []byte("put")}, {index: 8, configuration: &pair}}}
	sink := write(t, snapshots, 8, 2, content)
	list, err := snapshots.List()
	require.NoError(t, err)
	require.Empty(t, list)
	require.Zero(t, p.saves)

	require.NoError(t, sink.Close())
	require.NoError(t, sink.Close())
	require.Equal(t, 1, p.saves)
	require.Equal(t, []byte("state"), p.snapshot, "the service restores its state from this")

	_, _, _, snapshots = open(t, p)
	list, err = snapshots.List()
	require.NoError(t, err)
	require.Len(t, list, 1)
	meta, source, err := snapshots.Open(list[0].ID)
	require.NoError(t, err)
	require.Equal(t, uint64(8), meta.Index)
	require.Equal(t, uint64(2), meta.Term)
	require.Len(t, meta.Configuration.Servers, 2)
	encoded, err := io.ReadAll(source)
	require.NoError(t, err)
	require.Len(t, encoded, int(meta.Size))
	got, err := decodeSnapshot(encoded)
	require.NoError(t, err)
	require.Equal(t, content, got)

	require.NoError(t, write(t, snapshots, 4, 2, snapshot{index: 4, term: 2}).Close())
	require.NoError(t, write(t, snapshots, 9, 3, snapshot{index: 9, term: 3}).Cancel())
	list, err = snapshots.List()
	require.NoError(t, err)
	require.Equal(t, uint64(8), list[0].Index, "an older or cancelled snapshot does not replace the latest one")
	_, _, err = snapshots.Open("2-4")
	require.Error(t, err)
}

func TestCrashKeepsSavedData(t *testing.T) {
	p := &slowDisk{}
	_, logs, values, _ := open(t, p)
	require.NoError(t, logs.StoreLog(logEntry(1, 1)))
	p.crashed = true
	require.NoError(t, logs.StoreLog(logEntry(2, 1)))
	require.NoError(t, values.SetUint64([]byte("term"), 1))
	_, logs, values, _ = open(t, p)
	require.Equal(t, []uint64{1}, indexes(t, logs, one))
	n, err := values.GetUint64([]byte("term"))
	require.NoError(t, err)
	require.Zero(t, n)
}

func TestOnlyWritersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &slowDisk{}
		p.delay.Store(int64(time.Second))
		_, logs, values, _ := open(t, p)
		begin := time.Now()
		done := make(chan time.Duration, 2)
		go func() {
			values.SetUint64([]byte("term"), 1)
			done <- time.Since(begin)
		}()
		synctest.Wait()
		go func() {
			logs.StoreLog(logEntry(1, 1))
			done <- time.Since(begin)
		}()
		synctest.Wait()
		n, err := values.GetUint64([]byte("term"))
		require.NoError(t, err)
		require.Zero(t, n, "the change is not saved yet")
		require.Zero(t, time.Since(begin))
		require.Equal(t, time.Second, (<-done).Truncate(atOnce))
		require.Equal(t, 2*time.Second, (<-done).Truncate(atOnce))
	})
}

func FuzzDecodeState(f *testing.F) {
	p := &slowDisk{}
	d, err := openDisk(p)
	require.NoError(f, err)
	logs := logStore{disk: d}
	logs.StoreLogs([]*raft.Log{logEntry(1, 1), logEntry(2, 1)})
	stableStore{disk: d}.SetUint64([]byte("term"), 3)
	f.Add(p.raftState, p.snapshot)
	sink, _ := snapshotStore{disk: d}.Create(1, 2, 1,
		raft.Configuration{Servers: []raft.Server{{ID: "0", Address: "0"}}}, 1, nil)
	sink.Write(snapshot{
		index: 1, term: 1, content: []byte("x"), tail: []entry{{index: 2, term: 1, command: []byte("y")}},
	}.encode())
	sink.Close()
	f.Add(p.raftState, p.snapshot)
	f.Add([]byte{0, 1}, []byte{})
	f.Fuzz(func(t *testing.T, raftState, content []byte) {
		s, err := decodeState(raftState, content)
		if err != nil || len(raftState) == 0 {
			return
		}
		again, err := decodeState(s.append(nil), s.snapshot.content)
		require.NoError(t, err)
		require.Equal(t, s.log.indexes, again.log.indexes)
		require.Equal(t, len(s.values), len(again.values))
		require.Equal(t, s.meta, again.meta)
	})
}

func TestStrictStoreReportsForbiddenWrites(t *testing.T) {
	reports := func(isMonotonic bool, write func(*strictStore)) (n int) {
		_, logs, _, _ := open(t, &slowDisk{})
		logs.isMonotonic = isMonotonic
		s := newStrictStore(logs, func(string, ...any) { n++ })
		require.NoError(t, s.StoreLogs([]*raft.Log{logEntry(1, 1), logEntry(2, 1)}))
		write(s)
		return n
	}
	skip := func(s *strictStore) { require.NoError(t, s.StoreLog(logEntry(9, 1))) }
	require.Equal(t, 1, reports(true, skip))
	require.Zero(t, reports(false, skip))
	require.Zero(t, reports(true, func(s *strictStore) {
		require.NoError(t, s.DeleteRange(1, 2))
		skip(s)
	}))
	require.Equal(t, 1, reports(false, func(s *strictStore) { require.NoError(t, s.DeleteRange(2, 1)) }))
}
