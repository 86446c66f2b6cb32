package hashicorpraft

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A strictStore reports the writes that a production store may refuse. Returning an error instead would stall the
// follower, which looks like one of the library's known issues.
type strictStore struct {
	logStore
	report func(format string, args ...any)

	// staleEnd is the last index of a log that a crash, a failed deletion or a truncation has left behind, possibly
	// before the snapshot. The library cannot avoid a gap after it.
	staleEnd atomic.Uint64
}

func newStrictStore(store logStore, report func(format string, args ...any)) *strictStore {
	s := &strictStore{logStore: store, report: report}
	s.staleEnd.Store(s.last())
	return s
}

func (s *strictStore) last() uint64 {
	last, _ := s.LastIndex() // It never fails.
	return last
}

// StoreLog implements [raft.LogStore].
func (s *strictStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements [raft.LogStore].
func (s *strictStore) StoreLogs(logs []*raft.Log) error {
	last := s.last()
	if s.isMonotonic && len(logs) > 0 && last > 0 && logs[0].Index > last+1 && last != s.staleEnd.Load() {
		s.report("the library stores entry %d after entry %d, although its log store is monotonic", logs[0].Index, last)
	}
	return s.logStore.StoreLogs(logs)
}

// DeleteRange implements [raft.LogStore].
func (s *strictStore) DeleteRange(min, max uint64) error {
	if min > max {
		s.report("the library deletes the entries from %d to %d, which is not a range", min, max)
	}
	before := s.last()
	err := s.logStore.DeleteRange(min, max)
	if err != nil || max >= before {
		s.staleEnd.Store(s.last())
	}
	return err
}
