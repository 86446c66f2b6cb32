package etcdraft

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// memory is a persister in memory.
type memory struct {
	mu              sync.Mutex
	state, snapshot []byte
}

var _ raftiface.Persister = (*memory)(nil)

func (m *memory) Save(state, snapshot []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.snapshot = slices.Clone(state), slices.Clone(snapshot)
}

func (m *memory) ReadRaftState() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.state)
}

func (m *memory) ReadSnapshot() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.snapshot)
}

func (m *memory) RaftStateSize() int { return len(m.ReadRaftState()) }
func (m *memory) SnapshotSize() int  { return len(m.ReadSnapshot()) }

// rafts is a cluster whose service keeps all messages.
type rafts struct {
	*testing.T
	net   *labrpc.Network
	nodes []*labrpc.Node
	disks []*memory
	rafts []*Raft
	begin raftiface.Membership

	mu        sync.Mutex
	delivered [][]raftiface.ApplyMsg
}

// inCluster runs a test with a cluster in a bubble, and then kills all replicas. The bubble
// fails the test if a goroutine is left.
func inCluster(t *testing.T, replicas int, f func(w *rafts)) {
	inClusterOf(t, replicas, raftiface.AllVoters(replicas), f)
}

// inClusterOf is like inCluster, but only some of the replicas are members at first.
func inClusterOf(t *testing.T, replicas int, begin raftiface.Membership, f func(w *rafts)) {
	cryptotest.SetGlobalRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := &rafts{T: t, net: labrpc.New(labrpc.Config{Replicas: replicas, Conditions: labrpc.Reliable}), begin: begin,
			nodes: make([]*labrpc.Node, replicas), rafts: make([]*Raft, replicas),
			delivered: make([][]raftiface.ApplyMsg, replicas)}
		defer func() {
			for _, r := range w.rafts {
				r.Kill()
			}
			w.net.Sleep(10 * time.Second) // until all calls have returned
			w.net.Close()
		}()
		for i := range replicas {
			w.disks = append(w.disks, new(memory))
			w.boot(i)
		}
		f(w)
	})
}

func (w *rafts) boot(i int) {
	w.net.Sleep(0)
	applyCh := make(chan raftiface.ApplyMsg)
	w.nodes[i] = w.net.Boot(i)
	r, err := newRaft(raftiface.Env{Peers: w.nodes[i].Peers(), Me: i, Members: w.begin, Persister: w.disks[i],
		ApplyCh: applyCh, Rand: rand.New(rand.NewPCG(1, uint64(w.net.Now()))),
		Logf: func(string, ...any) {}}, variant{})
	require.NoError(w, err)
	require.NoError(w, w.nodes[i].Serve(r))
	w.rafts[i] = r
	w.forget(i)
	go func() {
		for {
			select {
			case msg := <-applyCh:
				w.mu.Lock()
				w.delivered[i] = append(w.delivered[i], msg)
				w.mu.Unlock()
			case <-r.killed:
				return
			}
		}
	}()
}

func (w *rafts) crash(i int) {
	w.nodes[i].Halt()
	w.rafts[i].Kill()
}

// leader waits until a replica leads, and returns it.
func (w *rafts) leader() *Raft { return w.leaderExcept(nil) }

// leaderExcept is like leader, but ignores the old leader.
func (w *rafts) leaderExcept(old *Raft) *Raft {
	for range 100 {
		w.net.Sleep(100 * time.Millisecond)
		for _, r := range w.rafts {
			if _, isLeader := r.GetState(); isLeader && r != old {
				return r
			}
		}
	}
	require.FailNow(w, "there is no leader after ten seconds")
	return nil
}

// me returns the number of a replica.
func (w *rafts) me(r *Raft) int { return slices.Index(w.rafts, r) }

// start passes a command to the leader and returns its index.
func (w *rafts) start(r *Raft, command any) int {
	index, _, ok := r.Start(command)
	require.True(w, ok)
	return index
}

// forget removes the messages that a replica has delivered.
func (w *rafts) forget(i int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delivered[i] = nil
}

// messages waits for a second and returns the messages that a replica has delivered.
func (w *rafts) messages(i int) []raftiface.ApplyMsg {
	w.net.Sleep(time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.delivered[i])
}

// commands is like messages, but returns only the commands, by index.
func (w *rafts) commands(i int) map[int]any {
	commands := map[int]any{}
	for _, msg := range w.messages(i) {
		if msg.CommandValid {
			commands[msg.CommandIndex] = msg.Command
		}
	}
	return commands
}
