package hashicorpraft

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/suites/storage"
)

// Stores are the stores of one replica.
type Stores struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Close     func() error // may be nil
}

// TestStores tests stores on a disk that loses power. The open function opens them in a directory, which is
// empty at first. TestStores calls them in the same order as the library. See [storage.Test].
func TestStores(t *testing.T, open func(dir string) (Stores, error), options ...storage.Option) {
	t.Helper()
	storage.Test(t, func(dir string) (storage.Store, error) {
		s, err := open(dir)
		store := &testedStores{Stores: s}
		if err == nil && (s.Log == nil || s.Stable == nil || s.Snapshots == nil) {
			err = errors.New("hashicorpraft.Stores needs Log, Stable and Snapshots, such as raft.NewFileSnapshotStore")
		}
		if err != nil {
			err = errors.Join(err, store.Close())
		}
		return store, err
	}, options...)
}

// testedStores has what the library also keeps in memory.
type testedStores struct {
	Stores
	term, vote, last uint64
}

// The library stores a vote in two calls. Here it is one call, so that a crash between them has no effect.
var termKey, voteKey = []byte("CurrentTerm"), []byte("LastVoteCand")

func (s *testedStores) Save(change storage.State) error {
	if change.Term != s.term {
		if err := s.Stable.SetUint64(termKey, change.Term); err != nil {
			return in("StableStore.SetUint64", err)
		}
		s.term, s.vote = change.Term, 0
	}
	if change.Vote != s.vote {
		if err := s.Stable.Set(voteKey, fmt.Appendf(nil, "%d %d", change.Term, change.Vote)); err != nil {
			return in("StableStore.Set", err)
		}
		s.vote = change.Vote
	}
	first, err := s.Log.FirstIndex()
	if err != nil {
		return in("LogStore.FirstIndex", err)
	}
	if e := change.Snapshot; e.Index > 0 {
		if err := s.saveSnapshot(e); err != nil {
			return in("SnapshotStore", err)
		}
		if e.Index > s.last && s.allowsGaps() {
			return nil // The library keeps the entries before a snapshot from a leader. So the next ones follow a gap.
		}
		return s.delete(first, min(e.Index, s.last))
	}
	if len(change.Entries) == 0 {
		return nil
	}
	next := change.Entries[0].Index
	stale := next
	if next > s.last+1 && !s.allowsGaps() {
		// A crash has interrupted the removal of the entries before a snapshot. The leader sends the snapshot again.
		stale = first
	}
	if err := s.delete(stale, s.last); err != nil {
		return err
	}
	var logs []*raft.Log
	for _, e := range change.Entries {
		logs = append(logs, logOf(e))
	}
	if err := s.Log.StoreLogs(logs); err != nil {
		return in("LogStore.StoreLogs", err)
	}
	s.last = logs[len(logs)-1].Index
	return nil
}

func (s *testedStores) allowsGaps() bool {
	m, ok := s.Log.(raft.MonotonicLogStore)
	return !ok || !m.IsMonotonic()
}

// logOf returns an entry for the library. Its other fields follow from the index, so that Load can check them.
func logOf(e storage.Entry) *raft.Log {
	log := &raft.Log{Index: e.Index, Term: e.Term, Data: e.Data}
	log.Type = []raft.LogType{raft.LogCommand, raft.LogCommand, raft.LogNoop, raft.LogBarrier}[e.Index%4]
	if e.Index%3 == 0 {
		log.Extensions = fmt.Appendf(nil, "extension %d", e.Index)
	}
	return log
}

func (s *testedStores) delete(first, last uint64) error {
	if first == 0 || first > last {
		return nil
	}
	return in(fmt.Sprintf("LogStore.DeleteRange(%d, %d)", first, last), s.Log.DeleteRange(first, last))
}

func (s *testedStores) saveSnapshot(e storage.Entry) error {
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, e.Index, e.Term, raft.Configuration{}, 0, nil)
	if err != nil {
		return err
	}
	if _, err := sink.Write(e.Data); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s *testedStores) Load() (state storage.State, err error) {
	var all []error
	check := func(method string, err error) {
		if err != nil && err.Error() != "not found" { // as the library compares it
			all = append(all, in(method, err))
		}
	}
	s.term, err = s.Stable.GetUint64(termKey)
	check("StableStore.GetUint64", err)
	vote, err := s.Stable.Get(voteKey)
	check("StableStore.Get", err)
	var term, candidate uint64
	if _, err := fmt.Sscan(string(vote), &term, &candidate); err == nil && term == s.term {
		s.vote = candidate
	}
	state.Term, state.Vote = s.term, s.vote
	state.Snapshot, err = s.loadSnapshot()
	check("SnapshotStore", err)
	first, err := s.Log.FirstIndex()
	check("LogStore.FirstIndex", err)
	s.last, err = s.Log.LastIndex()
	check("LogStore.LastIndex", err)
	for i := max(first, 1); i <= s.last; i++ {
		var log raft.Log
		err := s.Log.GetLog(i, &log)
		if errors.Is(err, raft.ErrLogNotFound) {
			continue // A log may have a gap before the end of the snapshot.
		}
		check(fmt.Sprintf("LogStore.GetLog(%d)", i), err)
		e := storage.Entry{Index: log.Index, Term: log.Term, Data: log.Data}
		if want := logOf(e); err == nil && (log.Type != want.Type || !bytes.Equal(log.Extensions, want.Extensions)) {
			all = append(all, fmt.Errorf("LogStore.GetLog(%d) returns Type %v and Extensions %q, want %v and %q",
				i, log.Type, log.Extensions, want.Type, want.Extensions))
		}
		state.Entries = append(state.Entries, e)
	}
	return state, errors.Join(all...)
}

// loadSnapshot returns the latest snapshot that can be read, as the library does.
func (s *testedStores) loadSnapshot() (e storage.Entry, err error) {
	all, err := s.Snapshots.List()
	for _, meta := range all {
		var content io.ReadCloser
		_, content, err = s.Snapshots.Open(meta.ID)
		if err != nil {
			continue
		}
		e = storage.Entry{Index: meta.Index, Term: meta.Term}
		e.Data, err = io.ReadAll(content)
		err = errors.Join(err, content.Close())
		if err == nil {
			break
		}
	}
	return e, err
}

func (s *testedStores) Close() error {
	if s.Stores.Close == nil {
		return nil
	}
	return s.Stores.Close()
}

// in names the method that failed.
func in(method string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", method, err)
}
