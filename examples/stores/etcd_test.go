package stores

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	etcdstorage "go.etcd.io/etcd/server/v3/storage"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/raftcheck/raftcheck/suites/storage"
)

func TestEtcd(t *testing.T) {
	wal.SegmentSizeBytes = 64 << 10
	open := func(dir string) (storage.Store, error) { return openEtcd(dir) }
	storage.Test(t, open, storage.Skip("ReadErrors")) // see docs/findings.md
}

// An etcdStore has etcd's write-ahead log and snapshots. It uses them as etcd's server does.
type etcdStore struct {
	etcdstorage.Storage
	state    storage.State // after open
	isLoaded bool
	last     uint64 // the index of the last entry
}

func openEtcd(dir string) (*etcdStore, error) {
	log := zap.NewNop()
	snapDir := filepath.Join(dir, "snap")
	walDir := filepath.Join(dir, "wal")
	if err := os.MkdirAll(snapDir, 0o700); err != nil {
		return nil, err
	}
	snapshots := snap.New(log, snapDir)
	if !wal.Exist(walDir) {
		w, err := wal.Create(log, walDir, nil)
		return &etcdStore{Storage: etcdstorage.NewStorage(log, w, snapshots)}, err
	}
	valid, err := wal.ValidSnapshotEntries(log, walDir)
	if err != nil {
		return nil, err
	}
	latest, err := snapshots.LoadNewestAvailable(valid)
	if err != nil && !errors.Is(err, snap.ErrNoSnapshot) {
		return nil, err
	}
	s, start := &etcdStore{}, &walpb.Snapshot{}
	if latest != nil {
		start.Index, start.Term = latest.Metadata.Index, latest.Metadata.Term
		s.state.Snapshot = storage.Entry{Index: start.GetIndex(), Term: start.GetTerm(), Data: latest.Data}
	}
	for repaired := false; ; repaired = true {
		w, err := wal.Open(log, walDir, start)
		if err != nil {
			return nil, err
		}
		_, hard, entries, err := w.ReadAll()
		if errors.Is(err, io.ErrUnexpectedEOF) && !repaired {
			if err := w.Close(); err != nil { // Repair would wait for its lock forever.
				return nil, err
			}
			if wal.Repair(log, walDir) {
				continue
			}
		}
		if err != nil {
			return nil, errors.Join(err, w.Close())
		}
		s.Storage = etcdstorage.NewStorage(log, w, snapshots)
		s.state.Term = hard.GetTerm()
		s.state.Vote = hard.GetVote()
		s.state.Commit = hard.GetCommit()
		term := start.GetTerm()
		for _, e := range entries {
			if e.GetTerm() < term {
				break // A later leader has overwritten the rest: etcd issue 22442.
			}
			term = e.GetTerm()
			s.state.Entries = append(s.state.Entries, storage.Entry{Index: e.GetIndex(), Term: term, Data: e.Data})
		}
		s.last = s.state.Snapshot.Index + uint64(len(s.state.Entries))
		return s, nil
	}
}

// Load works only once, because etcd reads its log only at the start.
func (s *etcdStore) Load() (storage.State, error) {
	if s.isLoaded {
		return storage.State{}, errors.ErrUnsupported
	}
	s.isLoaded = true
	return s.state, nil
}

func (s *etcdStore) Save(change storage.State) error {
	if err := s.save(change); err != nil {
		panic(err) // etcd's server ends
	}
	return nil
}

func (s *etcdStore) save(change storage.State) error {
	hard := &raftpb.HardState{Term: &change.Term, Vote: &change.Vote, Commit: &change.Commit}
	var entries []*raftpb.Entry
	for _, e := range change.Entries {
		entries = append(entries, &raftpb.Entry{Index: &e.Index, Term: &e.Term, Data: e.Data})
		s.last = e.Index
	}
	if change.Snapshot.Index <= s.last { // otherwise a leader has sent the snapshot, and etcd stores this first
		if err := s.Storage.Save(hard, entries); err != nil || change.Snapshot.Index == 0 {
			return err
		}
	}
	s.last = max(s.last, change.Snapshot.Index)
	snapshot := &raftpb.Snapshot{Data: change.Snapshot.Data, Metadata: &raftpb.SnapshotMetadata{
		Index: &change.Snapshot.Index, Term: &change.Snapshot.Term, ConfState: &raftpb.ConfState{Voters: []uint64{1}},
	}}
	if err := s.SaveSnap(snapshot); err != nil {
		return err
	}
	if err := s.Storage.Save(hard, nil); err != nil {
		return err
	}
	if err := s.Sync(); err != nil {
		return err
	}
	return s.Release(snapshot)
}
