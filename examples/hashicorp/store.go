package main

import (
	"encoding/json"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// A store is the state machine. It implements raft.FSM.
type store struct {
	mu   sync.Mutex
	data map[string]string
}

// A write is the command of an entry.
type write struct{ Key, Value string }

func newStore() *store { return &store{data: map[string]string{}} }

func (s *store) get(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data[key]
}

func (s *store) Apply(entry *raft.Log) any {
	var w write
	if err := json.Unmarshal(entry.Data, &w); err != nil {
		panic(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data[w.Key] = w.Value
	return nil
}

// Snapshot encodes the state at once, because the library calls Apply while it saves the snapshot.
func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, err := json.Marshal(s.data)
	return snapshot(data), err
}

func (s *store) Restore(source io.ReadCloser) error {
	var restored map[string]string
	if err := json.NewDecoder(source).Decode(&restored); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data = restored
	return nil
}

// A snapshot is an encoded state. It implements raft.FSMSnapshot.
type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return err
	}
	return sink.Close()
}

func (s snapshot) Release() {}
