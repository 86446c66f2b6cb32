package hashicorpraft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// stableStore stores the library's term and vote.
type stableStore struct {
	disk *disk
	// reportsMissing makes a missing key an error, as in raft-boltdb. Otherwise it has the zero value.
	reportsMissing bool
}

// errKeyNotFound has the text by which the library recognizes a missing key.
var errKeyNotFound = errors.New("not found")

var _ raft.StableStore = stableStore{}

// Set implements [raft.StableStore]. It does not save unchanged values, because NewRaft writes
// the term that it has just read, and Make must not wait for the disk.
func (s stableStore) Set(key, val []byte) error {
	// The library deliberately panics if it cannot save its term. That is a crash before a save, which is tested
	// anyway.
	isFallible := string(key) != "CurrentTerm"
	return s.disk.change(isFallible, func(st *state) bool {
		if old, ok := st.values[string(key)]; ok && bytes.Equal(old, val) {
			return false
		}
		st.values = maps.Clone(st.values)
		st.values[string(key)] = bytes.Clone(val)
		return true
	})
}

// Get implements [raft.StableStore].
func (s stableStore) Get(key []byte) ([]byte, error) {
	val, ok := s.disk.read().values[string(key)]
	if !ok && s.reportsMissing {
		return nil, errKeyNotFound
	}
	return bytes.Clone(val), nil
}

// SetUint64 implements [raft.StableStore].
func (s stableStore) SetUint64(key []byte, val uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, val))
}

// GetUint64 implements [raft.StableStore].
func (s stableStore) GetUint64(key []byte) (uint64, error) {
	val, err := s.Get(key)
	switch len(val) {
	case 0:
		return 0, err
	case 8:
		return binary.BigEndian.Uint64(val), nil
	}
	return 0, errMalformed
}

// logStore stores the library's log. It calls stored before it saves entries, unless it is nil.
type logStore struct {
	disk   *disk
	stored func([]*raft.Log)
	// finished, if not nil, receives the result of each StoreLogs.
	finished func([]*raft.Log, error)
	// lag is the time that StoreLogs takes. Commands queue up meanwhile, and the library commits them as a group.
	lag         time.Duration
	isMonotonic bool
	truncation  *truncation // may be nil
}

var _ raft.LogStore = logStore{}

// IsMonotonic implements [raft.MonotonicLogStore]. The library asks after it has installed a snapshot, and then
// deletes the whole log. If the log was longer than the snapshot, the library later panics on its own goroutine, which
// would end a plain go test. So the store denies being monotonic in just that case. See docs/findings.md.
func (s logStore) IsMonotonic() bool {
	saved := s.disk.read()
	return s.isMonotonic && saved.meta != nil &&
		!slices.ContainsFunc(saved.log.indexes, func(index uint64) bool { return index > saved.meta.Index })
}

// FirstIndex implements [raft.LogStore].
func (s logStore) FirstIndex() (uint64, error) {
	if all := s.disk.read().log.indexes; len(all) > 0 {
		return all[0], nil
	}
	return 0, nil
}

// LastIndex implements [raft.LogStore].
func (s logStore) LastIndex() (uint64, error) {
	if all := s.disk.read().log.indexes; len(all) > 0 {
		return all[len(all)-1], nil
	}
	return 0, nil
}

// GetLog implements [raft.LogStore].
func (s logStore) GetLog(index uint64, log *raft.Log) error {
	err := s.disk.read().log.get(index, log)
	if err != nil {
		s.truncation.missed()
	}
	return err
}

// StoreLog implements [raft.LogStore].
func (s logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements [raft.LogStore].
func (s logStore) StoreLogs(logs []*raft.Log) error {
	if s.stored != nil {
		s.stored(logs)
	}
	time.Sleep(s.lag)
	err := s.disk.change(mayFail, func(st *state) bool {
		for _, log := range logs {
			st.log = st.log.put(log)
		}
		return true
	})
	if len(logs) > 0 {
		s.truncation.stored(logs[0].Index, s.disk.read().snapshot.last(), err)
	}
	if s.finished != nil {
		s.finished(logs, err)
	}
	return err
}

// DeleteRange implements [raft.LogStore].
func (s logStore) DeleteRange(min, max uint64) error {
	err := s.disk.change(mayFail, func(st *state) bool {
		st.log = st.log.remove(min, max)
		return true
	})
	if err == nil {
		s.truncation.deleted(min, max, s.disk.read().snapshot.last())
	}
	return err
}
