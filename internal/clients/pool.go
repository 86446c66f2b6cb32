package clients

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// Behavior say how the clients of a subject behave.
type Behavior struct {
	// Values is the format of values, see [NewWorkload].
	Values string
	// A busy client waits between these times before each operation.
	ShortestPause, LongestPause time.Duration
	// ErrorPause, if not 0, is its further pause after an error. It then only reads until it gets an answer, because
	// each write that fails makes the history harder to check.
	ErrorPause time.Duration
	// TestsState means that the state machine is a part of the subject. See [Client.Perform].
	TestsState bool
	// Deletes is the percentage of the writes of a busy client that are deletes, besides those that follow up.
	Deletes int
}

// DefaultBehavior are those for a subject that runs in raftcheck's process. The checker needs the brackets to find the
// appends in a value.
var DefaultBehavior = Behavior{Values: "<%d.%d>", ShortestPause: 15 * time.Millisecond, LongestPause: 50 * time.Millisecond}

// A Pool has the clients of a run, and their history.
type Pool struct {
	// Recorder has the history.
	Recorder *checker.Recorder

	sim       *sim.Sim
	habits    Behavior
	newClient func() *Client
	count     atomic.Int64
	stopped   atomic.Bool // by Stop
	isResting atomic.Bool
	running   sync.WaitGroup // the functions of Go
	spares    [MaxSpares]spare
	spared    int     // counts the operations of spare clients
	prober    *Client // or nil
}

// NewPool returns a pool without clients. newClient is the subject's way to make one; it calls [Pool.Add].
func NewPool(s *sim.Sim, habits Behavior, newClient func() *Client) *Pool {
	return &Pool{Recorder: checker.NewRecorder(s.Now), sim: s, habits: habits, newClient: newClient}
}

// Add returns the next client. The caller sets its port.
func (p *Pool) Add() *Client {
	id := int(p.count.Add(1)) - 1
	r := rand.New(rand.NewPCG(p.sim.Seed(), uint64(id)))
	return &Client{ID: id, Rand: r, Workload: NewWorkload(id, p.habits.Values, r), pool: p}
}

// Keys returns the keys of the history, in order.
func (p *Pool) Keys() []string {
	keys := map[string]bool{}
	for _, op := range p.Recorder.History() {
		if op.Input.Kind.HasKey() {
			keys[op.Input.Key] = true
		}
	}
	return slices.Sorted(maps.Keys(keys))
}

// Prober returns the client of the probes. They share one, because the number of clients may be limited.
func (p *Pool) Prober() *Client {
	if p.prober == nil {
		p.prober = p.newClient()
	}
	return p.prober
}

// Start starts n new clients that execute random operations until Stop.
func (p *Pool) Start(n int, keys *Keys) {
	p.sim.StopIfFailed()
	p.stopped.Store(false)
	for range n {
		p.KeepBusy(p.newClient(), keys)
	}
}

// KeepBusy lets a client execute random operations until Stop.
func (p *Pool) KeepBusy(cl *Client, keys *Keys) {
	p.Go(func() {
		for cl.hasFailed = true; !p.IsStopped(); {
			pause, mix := cl.Between(p.habits.ShortestPause, p.habits.LongestPause), usualMix
			if cl.hasFailed && p.habits.ErrorPause > 0 {
				pause, mix = pause+p.habits.ErrorPause, Reads
			}
			cl.Pause(pause)
			input := cl.Generate(mix, keys)
			mayDelete := p.habits.Deletes > 0 && input.Kind != checker.Get && cl.Port.Has(checker.Delete)
			if mayDelete && cl.Rand.IntN(100) < p.habits.Deletes {
				input = cl.Make(checker.Delete, input.Key)
			}
			if cl.Do(input); !p.IsStopped() && keys.isInUse(input.Key) {
				cl.followUp(input.Key)
			}
		}
	})
}

// Pause is [Client.Sleep] for a busy client. It takes longer while these rest.
func (cl *Client) Pause(d time.Duration) {
	for cl.Sleep(d); cl.pool.isResting.Load() && !cl.pool.IsStopped(); {
		cl.Sleep(retryPause)
	}
}

// SetWorkload changes the habits, before the busy clients start.
func (p *Pool) SetWorkload(change func(*Behavior)) { change(&p.habits) }

// SetResting says whether the busy clients pause after their present operations. The caller has an instant of its own.
func (p *Pool) SetResting(is bool) { p.isResting.Store(is) }

// Go runs f on another goroutine. f must return soon after Stop.
func (p *Pool) Go(f func()) { p.running.Go(func() { p.sim.Guard(f) }) }

// Stop stops the busy clients and the functions of Go. It returns a function that waits for their last operations.
func (p *Pool) Stop() (wait func()) {
	p.stopped.Store(true)
	return p.running.Wait
}

// IsStopped reports whether Stop was called after the last Start.
func (p *Pool) IsStopped() bool { return p.stopped.Load() }

// UnprovenWrites returns one write of each kind that clients have tried, and that has never got an answer. A history of
// errors is linearizable, but it shows nothing. So the subject must answer such a write when the faults have stopped.
func (p *Pool) UnprovenWrites() (unproven []checker.Operation, hasWritten bool) {
	examples := map[checker.Kind]checker.Operation{}
	for _, op := range p.Recorder.History() {
		if op.Input.Kind != checker.Get && examples[op.Input.Kind].Outcome != checker.Done {
			examples[op.Input.Kind] = op
		}
	}
	for _, k := range kinds {
		if op, isTried := examples[k.Kind]; op.Outcome == checker.Done {
			hasWritten = true
		} else if isTried {
			unproven = append(unproven, op)
		}
	}
	return unproven, hasWritten
}

// A spare is a client for single operations, for which the scenario does not wait.
type spare struct {
	*Client
	isBusy atomic.Bool
}

// MaxSpares limits the spare clients of a run. More concurrent operations make histories hard to check.
const MaxSpares = 12

// OnSpare gives an operation to an idle spare client. It does nothing if the first few of them are busy.
func (p *Pool) OnSpare(few int, operation func(cl *Client)) {
	p.sim.Step()
	p.spared++
	for n := range few {
		spare := &p.spares[(p.spared+n)%few]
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
