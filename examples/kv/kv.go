// Package kv is a replicated key-value service. It shows what suites.RunService needs to test a
// service. It runs on any Raft that implements package raftiface.
package kv

import (
	"encoding/gob"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// Service describes the service on the reference Raft to the suites.
func Service() serviceiface.Service { return On(raft.Implementation()) }

// On describes the service on another Raft, which must support snapshots.
func On(impl raftiface.Implementation) serviceiface.Service {
	return serviceiface.Service{
		Name: "kv on " + impl.Name, Version: impl.Version,
		Options: raftiface.Options{
			Timing: impl.Timing, Translate: impl.Translate, WallTimeout: impl.WallTimeout, MayLeak: impl.MayLeak,
			MaxMessage: impl.MaxMessage, Efficient: impl.Efficient,
		},
		State: stateOf,
		Start: func(env serviceiface.ServerEnv) (serviceiface.Server, error) { return start(env, impl) },
		NewClient: func(env serviceiface.ClientEnv) serviceiface.Client {
			return &Client{servers: env.Servers, id: env.Rand.Int64()}
		},
	}
}

// An Op is an operation of a client, which numbers its operations.
type Op struct {
	Client           int64
	Number           int
	Kind, Key, Value string
	Old              string `json:",omitempty"` // the value that a compare-and-set expects
}

func init() { gob.Register(Op{}) }

// A Reply is the answer of a server. OK is false if the client must try another server.
type Reply struct {
	OK    bool
	Value string
}

// A Server executes the committed operations.
type Server struct {
	env    serviceiface.ServerEnv
	raft   snapshotter
	killed chan struct{}
	stops  bool // The Raft declares Shutdown.

	mu      sync.Mutex
	state   state
	waiting map[int]chan answer // by log index
}

type snapshotter interface {
	raftiface.Raft
	raftiface.Snapshotter
}

// state is what a snapshot contains.
type state struct {
	Index   int
	Data    map[string]string
	Answers map[int64]answer // the latest answer of each client
	Shards  shards           `json:",omitzero"` // of a group that stores shards
}

// stateOf is [serviceiface.Service.State]. A snapshot has nothing that is local, and its keys are in order.
func stateOf(snapshot []byte) (index int, text string, err error) {
	var head struct{ Index int }
	err = json.Unmarshal(snapshot, &head)
	return head.Index, string(snapshot), err
}

// An answer is the result of an operation.
type answer struct {
	Op    Op
	Value string
}

func start(env serviceiface.ServerEnv, impl raftiface.Implementation) (serviceiface.Server, error) {
	s := &Server{
		env:     env,
		state:   state{Data: map[string]string{}, Answers: map[int64]answer{}},
		waiting: map[int]chan answer{},
		killed:  make(chan struct{}),
	}
	if err := s.restore(env.Persister.ReadSnapshot()); err != nil {
		return nil, err
	}
	var reads Op
	if env.Group > 0 {
		reads = readChanges(env.Rand)
	}
	applied := make(chan raftiface.ApplyMsg)
	r, err := impl.Make(raftiface.Env{
		Peers: env.Peers, Me: env.Me, Members: raftiface.AllVoters(len(env.Peers)), Persister: env.Persister,
		ApplyCh: applied, Rand: env.Rand, Chooser: env.Chooser, Logf: env.Logf, Warnf: env.Logf,
	})
	if err != nil {
		return nil, err
	}
	s.raft, s.stops = r.(snapshotter), impl.Features.Shutdown
	go s.applyAll(applied)
	if env.Group > 0 {
		go s.moveShards(reads)
	}
	return s, nil
}

// Receivers implements [serviceiface.Server].
func (s *Server) Receivers() []any {
	if r, ok := s.raft.(raftiface.Wrapper); ok {
		return append(r.Receivers(), s)
	}
	return []any{s.raft, s}
}

// Kill implements [serviceiface.Server].
func (s *Server) Kill() {
	s.raft.Kill()
	close(s.killed)
}

// Shutdown implements [raftiface.Shutdowner].
func (s *Server) Shutdown() {
	if s.stops {
		s.raft.(raftiface.Shutdowner).Shutdown()
	}
}

// Do is the RPC of clients.
func (s *Server) Do(op *Op, reply *Reply) {
	s.mu.Lock()
	index, _, isLeader := s.raft.Start(*op)
	if !isLeader {
		s.mu.Unlock()
		return
	}
	done := make(chan answer, 1)
	s.waiting[index] = done
	s.mu.Unlock()
	select {
	case a := <-done:
		reply.OK, reply.Value = a.Op == *op, a.Value // another leader may have replaced the entry
	case <-time.After(time.Second): // this server is probably no longer leader
	}
}

// Local returns the value of a key in the state of this server, which may be old.
func (s *Server) Local(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Data[key]
}

func (s *Server) applyAll(applied <-chan raftiface.ApplyMsg) {
	for {
		select {
		case m := <-applied:
			s.apply(m)
		case <-s.killed:
			return
		}
	}
}

func (s *Server) apply(m raftiface.ApplyMsg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.SnapshotValid {
		if err := s.restore(m.Snapshot); err != nil {
			panic(err)
		}
		return
	}
	s.state.Index = m.CommandIndex
	a := s.execute(m.Command.(Op))
	if done := s.waiting[m.CommandIndex]; done != nil {
		done <- a
		delete(s.waiting, m.CommandIndex)
	}
	if limit := s.env.MaxRaftState; limit >= 0 && s.env.Persister.RaftStateSize() > limit {
		snapshot, err := json.Marshal(s.state) // which sorts the keys, so that runs are deterministic
		if err != nil {
			panic(err)
		}
		s.raft.Snapshot(m.CommandIndex, snapshot)
	}
}

// execute executes an operation, unless the client has sent it again.
func (s *Server) execute(op Op) answer {
	if s.env.Group > 0 && !s.state.executeInShards(op, s.env.Group) {
		return answer{}
	}
	last, known := s.state.Answers[op.Client]
	if known && op.Number <= last.Op.Number {
		return last
	}
	a := answer{Op: op}
	switch op.Kind {
	case "delete":
		delete(s.state.Data, op.Key)
	case "cas":
		a.Value = s.state.Data[op.Key]
		if a.Value == op.Old {
			s.state.Data[op.Key] = op.Value
		}
	case "get":
		a.Value = s.state.Data[op.Key]
	case "put":
		s.state.Data[op.Key] = op.Value
	case "append":
		s.state.Data[op.Key] += op.Value
	}
	s.state.Answers[op.Client] = a
	return a
}

func (s *Server) restore(snapshot []byte) error {
	if len(snapshot) == 0 {
		return nil
	}
	var restored state
	if err := json.Unmarshal(snapshot, &restored); err != nil {
		return fmt.Errorf("kv: read snapshot: %w", err)
	}
	s.state = restored
	return nil
}

// A Client sends its operations to one server after the other until one answers.
type Client struct {
	servers []raftiface.Peer
	id      int64
	number  int
	leader  int // the server that answered last
}

// Get implements [serviceiface.Client].
func (c *Client) Get(key string) (value string, err error) { return c.do("get", key, ""), nil }

// Put implements [serviceiface.Client].
func (c *Client) Put(key, value string) error { c.do("put", key, value); return nil }

// Append implements [serviceiface.Appender].
func (c *Client) Append(key, value string) error { c.do("append", key, value); return nil }

// Delete implements [serviceiface.Deleter].
func (c *Client) Delete(key string) error { c.do("delete", key, ""); return nil }

// CompareAndSet implements [serviceiface.Swapper].
func (c *Client) CompareAndSet(key, old, value string) (swapped bool, err error) {
	return c.send(Op{Kind: "cas", Key: key, Old: old, Value: value}) == old, nil
}

func (c *Client) do(kind, key, value string) string {
	return c.send(Op{Kind: kind, Key: key, Value: value})
}

func (c *Client) send(op Op) string {
	c.number++
	op.Client, op.Number = c.id, c.number
	for tries := 1; ; tries++ {
		var reply Reply
		if c.servers[c.leader].Call("Server.Do", &op, &reply) && reply.OK {
			return reply.Value
		}
		c.leader = (c.leader + 1) % len(c.servers)
		if tries%len(c.servers) == 0 {
			time.Sleep(50 * time.Millisecond)
		}
	}
}
