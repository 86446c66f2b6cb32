package cluster

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// A Client is a client of the key-value store of a [Cluster], or of the service under test. Its operations are recorded
// in the history. It is used by one goroutine at a time.
//
// Its methods return false if no answer came in time. Then a write may still take effect at any later time, or never.
// The client of a service waits for the answer, and fails the run if none comes.
type Client struct {
	sim      *Sim
	id       int
	rand     *rand.Rand
	executor executor
}

// An executor is a [storeClient] or a [serviceClient].
type executor interface {
	// execute executes an operation and records it in the history.
	execute(replica int, input checker.Input) (output checker.Output, ok bool)
	// random returns the client's n-th random operation, for one of some keys.
	random(keys, n int) checker.Input
}

// anyReplica lets the client find a replica that executes its operation.
const anyReplica = -1

// clients are the clients of a run.
type clients struct {
	count   atomic.Int64
	stopped atomic.Bool    // by StopClients
	running sync.WaitGroup // those of StartClients
}

// StartClients starts n clients that read and write random keys until StopClients. keys is the number of keys.
func (s *Sim) StartClients(n, keys int) {
	s.stopIfFailed()
	s.clients.stopped.Store(false)
	for range n {
		cl := s.system.NewClient()
		s.clients.running.Go(func() {
			s.guard(func() {
				for n := 1; !s.clients.stopped.Load(); n++ {
					cl.sleep(10*time.Millisecond + time.Duration(cl.rand.IntN(int(40*time.Millisecond))))
					input := cl.executor.random(keys, n)
					if cl.Do(input); !s.clients.stopped.Load() {
						cl.FollowUp(input.Key)
					}
				}
			})
		})
	}
}

// Get reads a key.
func (cl *Client) Get(key string) (output checker.Output, ok bool) {
	return cl.GetFrom(anyReplica, key)
}

// Put writes a key.
func (cl *Client) Put(key, value string) (ok bool) { return cl.PutTo(anyReplica, key, value) }

// Append appends to the value of a key.
func (cl *Client) Append(key, value string) (output checker.Output, ok bool) {
	return cl.Do(checker.Input{Kind: checker.Append, Key: key, Value: value})
}

// Do executes an operation.
func (cl *Client) Do(input checker.Input) (output checker.Output, ok bool) {
	return cl.DoAt(anyReplica, input)
}

// GetFrom is Get at one replica. See [Client.DoAt].
func (cl *Client) GetFrom(replica int, key string) (output checker.Output, ok bool) {
	return cl.DoAt(replica, checker.Input{Kind: checker.Get, Key: key})
}

// PutTo is Put at one replica. See [Client.DoAt].
func (cl *Client) PutTo(replica int, key, value string) (ok bool) {
	_, ok = cl.DoAt(replica, checker.Input{Kind: checker.Put, Key: key, Value: value})
	return ok
}

// DoAt tries an operation once, at one replica, which need not be leader. The client of a service chooses its servers
// itself, so it ignores the replica.
func (cl *Client) DoAt(replica int, input checker.Input) (output checker.Output, ok bool) {
	cl.pause() // an operation that begins in the instant in which another one ends would count as concurrent
	output, ok = cl.executor.execute(replica, input)
	if ok && input.Kind != checker.Get {
		cl.sim.cues.acknowledge(cl.sim.Now(), replica)
	}
	cl.sim.stopIfFailed()
	return output, ok
}

// pause gives the client an instant of its own.
func (cl *Client) pause() { cl.sim.Sleep(time.Duration(cl.rand.IntN(int(time.Millisecond)))) }

// sleep waits. Several clients may call it at the same instant.
func (cl *Client) sleep(d time.Duration) { cl.sim.sleepAs(uint64(cl.id)+1, d) }
