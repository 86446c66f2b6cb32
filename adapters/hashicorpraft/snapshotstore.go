package hashicorpraft

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// snapshotStore stores the latest snapshot. A snapshot is visible after its sink is closed and
// saved.
type snapshotStore struct {
	disk    *disk
	closing func(*raft.SnapshotMeta, snapshot) // sees each snapshot before it is saved; may be nil
}

var _ raft.SnapshotStore = snapshotStore{}

// Create implements [raft.SnapshotStore].
func (s snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &sink{store: s, meta: &raft.SnapshotMeta{
		Version: version, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term,
		Configuration: configuration.Clone(), ConfigurationIndex: configurationIndex,
	}}, nil
}

// List implements [raft.SnapshotStore].
func (s snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	st := s.disk.read()
	if st.meta == nil {
		return nil, nil
	}
	return []*raft.SnapshotMeta{cloneMeta(st.meta)}, nil
}

var errNoSnapshot = errors.New("hashicorpraft: no snapshot")

// Open implements [raft.SnapshotStore].
func (s snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	st := s.disk.read()
	if st.meta == nil || st.meta.ID != id {
		return nil, nil, fmt.Errorf("%w %s", errNoSnapshot, id)
	}
	return cloneMeta(st.meta), io.NopCloser(bytes.NewReader(st.snapshot.encode())), nil
}

func cloneMeta(m *raft.SnapshotMeta) *raft.SnapshotMeta {
	c := *m
	c.Configuration = m.Configuration.Clone()
	return &c
}

// sink receives the bytes of a snapshot. Close saves them.
type sink struct {
	store  snapshotStore
	meta   *raft.SnapshotMeta
	buffer bytes.Buffer
	closed bool
}

// ID implements [raft.SnapshotSink].
func (s *sink) ID() string { return s.meta.ID }

// Write implements [raft.SnapshotSink].
func (s *sink) Write(p []byte) (int, error) {
	if s.closed {
		return 0, errors.New("hashicorpraft: write to a closed snapshot")
	}
	return s.buffer.Write(p)
}

// Cancel implements [raft.SnapshotSink].
func (s *sink) Cancel() error {
	s.closed = true
	return nil
}

// Close implements [raft.SnapshotSink]. It keeps the newer one of two snapshots. The library's
// own store does the same, in any order of writes.
func (s *sink) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	content, err := decodeSnapshot(s.buffer.Bytes())
	if err != nil {
		return err
	}
	s.meta.Size = int64(s.buffer.Len())
	if s.store.closing != nil {
		s.store.closing(s.meta, content)
	}
	return s.store.disk.change(mayFail, func(st *state) bool {
		if st.meta != nil && newer(st.meta, s.meta) {
			return false
		}
		st.meta, st.snapshot = s.meta, content
		return true
	})
}

// newer reports whether snapshot a is newer than b.
func newer(a, b *raft.SnapshotMeta) bool {
	return a.Term > b.Term || a.Term == b.Term && a.Index > b.Index
}
