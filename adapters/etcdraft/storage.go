package etcdraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftcheck/raftcheck/raftiface"
)

// chooseStorage returns the library's view of a disk.
func chooseStorage(c raftiface.Chooser, d *disk) raft.Storage {
	d.compactsLater = raftiface.Choose(c, "BackgroundCompaction", false, true)
	if d.compactsLater {
		return &backgroundStorage{Storage: d.log, disk: d}
	}
	return d.log
}

// A backgroundStorage behaves as if another goroutine compacted the log and prepared snapshots, with the worst timing
// that [raft.Storage] allows. The caller of its methods holds Raft.mu.
type backgroundStorage struct {
	raft.Storage
	disk       *disk
	isPrepared bool // a snapshot has been requested before
}

// Entries discards the entries that a snapshot covers just when the library, which has seen them, wants to read them.
func (s *backgroundStorage) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	first, err := s.FirstIndex()
	must(err)
	if base := s.disk.base.GetIndex(); first <= lo && lo <= base {
		must(s.disk.log.Compact(base))
	}
	return s.Storage.Entries(lo, hi, maxSize)
}

// Snapshot fails the first time, so the library has to ask again.
func (s *backgroundStorage) Snapshot() (*raftpb.Snapshot, error) {
	if !s.isPrepared {
		s.isPrepared = true
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return s.Storage.Snapshot()
}
