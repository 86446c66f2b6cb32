package contract

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

var errInjected = errors.New("injected error")

// An environment injects faults into the stores and the FSM, and counts what the library has to release.
type environment struct {
	faults         sync.Map    // from the name of an operation to a func() error
	isFaultPending atomic.Bool // the latest fault has not happened yet
	open           atomic.Int64
}

// fail makes an operation fail until heal.
func (e *environment) fail(operation string) {
	e.isFaultPending.Store(true)
	e.faults.Store(operation, func() error { return errInjected })
}

// slow makes an operation take time until heal.
func (e *environment) slow(operation string, d time.Duration) {
	e.isFaultPending.Store(true)
	e.faults.Store(operation, func() error {
		time.Sleep(d)
		return nil
	})
}

func (e *environment) heal() { e.faults.Clear() }

// attempt applies the fault of an operation, if it has one.
func (e *environment) attempt(operation string) error {
	fault, ok := e.faults.Load(operation)
	if !ok {
		return nil
	}
	e.isFaultPending.Store(false)
	return fault.(func() error)()
}

// A resource counts as open until its first Close.
type resource func()

func (e *environment) acquire() resource {
	e.open.Add(1)
	return sync.OnceFunc(func() { e.open.Add(-1) })
}

func (release resource) Close() error {
	release()
	return nil
}

// A store is a log store and a stable store.
type store struct {
	*environment
	*raft.InmemStore
	isMonotonic bool
	staged      atomic.Uint64 // the commit index for the next StoreLogs
	commit      atomic.Uint64
	writes      atomic.Int64 // the number of calls of StoreLogs
}

func (s *store) IsMonotonic() bool               { return s.isMonotonic }
func (s *store) GetCommitIndex() (uint64, error) { return s.commit.Load(), nil }

func (s *store) StageCommitIndex(index uint64) error {
	s.staged.Store(index)
	return nil
}

func (s *store) FirstIndex() (uint64, error) {
	if err := s.attempt("FirstIndex"); err != nil {
		return 0, err
	}
	return s.InmemStore.FirstIndex()
}

func (s *store) LastIndex() (uint64, error) {
	if err := s.attempt("LastIndex"); err != nil {
		return 0, err
	}
	return s.InmemStore.LastIndex()
}

func (s *store) GetLog(index uint64, log *raft.Log) error {
	if err := s.attempt(fmt.Sprint("GetLog ", index)); err != nil {
		return err
	}
	return s.InmemStore.GetLog(index, log)
}

func (s *store) StoreLogs(logs []*raft.Log) error {
	if err := s.attempt("StoreLogs"); err != nil {
		return err
	}
	s.writes.Add(1)
	s.commit.Store(s.staged.Load())
	var copies []*raft.Log // The originals would keep their futures alive.
	for _, log := range logs {
		copies = append(copies, new(*log))
	}
	return s.InmemStore.StoreLogs(copies)
}

func (s *store) DeleteRange(first, last uint64) error {
	if err := s.attempt("DeleteRange"); err != nil {
		return err
	}
	if first > last {
		return fmt.Errorf("invalid range from %d to %d", first, last)
	}
	return s.InmemStore.DeleteRange(first, last)
}

func (s *store) Get(key []byte) ([]byte, error) {
	if err := s.attempt("Get " + string(key)); err != nil {
		return nil, err
	}
	return s.InmemStore.Get(key)
}

// GetUint64 reports a missing key as raft-boltdb does.
func (s *store) GetUint64(key []byte) (uint64, error) {
	if err := s.attempt("Get " + string(key)); err != nil {
		return 0, err
	}
	if value, _ := s.InmemStore.GetUint64(key); value != 0 {
		return value, nil
	}
	return 0, errors.New("not found")
}

func (s *store) Set(key, value []byte) error {
	if err := s.attempt("Set " + string(key)); err != nil {
		return err
	}
	return s.InmemStore.Set(key, value)
}

func (s *store) SetUint64(key []byte, value uint64) error {
	if err := s.attempt("Set " + string(key)); err != nil {
		return err
	}
	return s.InmemStore.SetUint64(key, value)
}

// A snapshotStore keeps the snapshot that was completed last.
type snapshotStore struct {
	*environment
	latest atomic.Pointer[sink]
}

func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration,
	membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if err := s.attempt("Create"); err != nil {
		return nil, err
	}
	return &sink{store: s, resource: s.acquire(), meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprint(index), Index: index, Term: term,
		Configuration: members, ConfigurationIndex: membersIndex,
	}}, nil
}

func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	latest := s.latest.Load()
	if err := s.attempt("List"); err != nil || latest == nil {
		return nil, err
	}
	return []*raft.SnapshotMeta{&latest.meta}, nil
}

func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := s.attempt("Open"); err != nil {
		return nil, nil, err
	}
	latest := s.latest.Load()
	if latest == nil || latest.ID() != id {
		return nil, nil, fmt.Errorf("no snapshot %q", id)
	}
	return &latest.meta, source{bytes.NewReader(latest.content), s.acquire()}, nil
}

type source struct {
	io.Reader
	resource
}

type sink struct {
	store    *snapshotStore
	resource resource
	meta     raft.SnapshotMeta
	content  []byte
}

func (s *sink) ID() string    { return s.meta.ID }
func (s *sink) Cancel() error { return s.resource.Close() }

func (s *sink) Write(p []byte) (int, error) {
	s.content = append(s.content, p...)
	s.meta.Size += int64(len(p))
	return len(p), s.store.attempt("Write")
}

func (s *sink) Close() error {
	defer s.resource.Close()
	if err := s.store.attempt("Close"); err != nil {
		return err
	}
	s.store.latest.Store(s)
	return nil
}
