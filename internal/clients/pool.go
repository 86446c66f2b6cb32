package clients

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// A Pool has the clients of a run, and their history.
type Pool struct {
	// Recorder has the history.
	Recorder *checker.Recorder
	// Spared counts the operations of spare clients.
	Spared int

	sim       *sim.Sim
	newClient func() *Client
	count     atomic.Int64
	stopped   atomic.Bool    // by Stop
	running   sync.WaitGroup // the functions of Go
	spares    [MostSpares]spare
	prober    *Client // or nil
}

// NewPool returns a pool without clients. newClient is the subject's way to make one; it calls [Pool.Add].
func NewPool(s *sim.Sim, newClient func() *Client) *Pool {
	return &Pool{Recorder: checker.NewRecorder(s.Now), sim: s, newClient: newClient}
}

// Add returns the next client. The caller sets its port.
func (p *Pool) Add() *Client {
	id := int(p.count.Add(1)) - 1
	return &Client{ID: id, Rand: rand.New(rand.NewPCG(p.sim.Seed(), uint64(id))), pool: p}
}

// Prober returns the client of the probes. They share one, because the number of clients may be limited.
func (p *Pool) Prober() *Client {
	if p.prober == nil {
		p.prober = p.newClient()
	}
	return p.prober
}

// Start starts n clients that read and write random keys until Stop. keys is the number of keys.
func (p *Pool) Start(n, keys int) {
	p.sim.StopIfFailed()
	p.stopped.Store(false)
	for range n {
		cl := p.newClient()
		p.Go(func() {
			for n := 1; !p.IsStopped(); n++ {
				cl.Sleep(10*time.Millisecond + time.Duration(cl.Rand.IntN(int(40*time.Millisecond))))
				input := cl.Port.Random(keys, n)
				if cl.Do(input); !p.IsStopped() {
					cl.FollowUp(input.Key)
				}
			}
		})
	}
}

// Go runs f on another goroutine. f must return soon after Stop.
func (p *Pool) Go(f func()) { p.running.Go(func() { p.sim.Guard(f) }) }

// Stop stops the clients of Start and Go. It returns a function that waits for their last operations.
func (p *Pool) Stop() (wait func()) {
	p.stopped.Store(true)
	return p.running.Wait
}

// IsStopped reports whether Stop was called after the last Start.
func (p *Pool) IsStopped() bool { return p.stopped.Load() }

// A spare is a client for single operations, for which the scenario does not wait.
type spare struct {
	*Client
	isBusy atomic.Bool
}

// MostSpares limits the spare clients of a run. More concurrent operations make histories hard to check.
const MostSpares = 12

// InBackground gives an operation to an idle spare client. It does nothing if the first few of them are busy.
func (p *Pool) InBackground(few int, operation func(cl *Client)) {
	p.sim.Step()
	p.Spared++
	for n := range few {
		spare := &p.spares[(p.Spared+n)%few]
		if spare.Client == nil {
			spare.Client = p.newClient()
		}
		if !spare.isBusy.Swap(true) {
			p.sim.Go(func() {
				defer spare.isBusy.Store(false)
				operation(spare.Client)
			})
			return
		}
	}
}
