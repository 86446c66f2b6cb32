package raft

import (
	"encoding/gob"
	"slices"
	"sync"

	"github.com/raftcheck/raftcheck/raftiface"
)

// command is the type of the commands in these tests.
type command struct {
	Client, Seq int
	Op          string
	Value       string
}

func init() { gob.RegisterName("command", command{}) }

// storage is a raftiface.Persister.
type storage struct {
	mu              sync.Mutex
	state, snapshot []byte
	saves           int
}

var _ raftiface.Persister = (*storage)(nil)

// clone returns a copy for the next instance. Later saves of the old instance are
// lost.
func (s *storage) clone() *storage {
	return &storage{state: s.ReadRaftState(), snapshot: s.ReadSnapshot()}
}

func (s *storage) Save(state, snapshot []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state, s.snapshot = slices.Clone(state), slices.Clone(snapshot)
	s.saves++
}

func (s *storage) ReadRaftState() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.state)
}

func (s *storage) ReadSnapshot() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.snapshot)
}

func (s *storage) RaftStateSize() int { return len(s.ReadRaftState()) }

func (s *storage) SnapshotSize() int { return len(s.ReadSnapshot()) }
