package clients

import (
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// Start starts n new busy clients, which execute random operations until Stop.
func (p *Pool) Start(n int, keys *Keys) {
	p.sim.StopIfFailed()
	p.stopped.Store(false)
	for range n {
		p.KeepBusy(p.newClient(), keys)
	}
}

// KeepBusy makes an existing client a busy client.
func (p *Pool) KeepBusy(cl *Client, keys *Keys) {
	p.Go(func() {
		cl.lastFailed = true // Until its first answer, the client is as careful as after an error.
		var b burst
		for !p.IsStopped() {
			cl.doRandomOperation(keys)
			cl.restAfterBurst(&b)
		}
	})
}

// doRandomOperation is one iteration of a busy client: a pause, an operation and its follow-up.
func (cl *Client) doRandomOperation(keys *Keys) {
	behavior := &cl.pool.behavior
	pause := cl.Between(behavior.ShortestPause, behavior.LongestPause)
	mix := defaultMix
	if cl.ReadsOnly {
		mix = Reads
	}
	if cl.lastFailed && behavior.ErrorPause > 0 {
		pause += behavior.ErrorPause
		mix = Reads
	}
	cl.Pause(pause)

	input := cl.Generate(mix, keys)
	if behavior.Deletes > 0 && input.Kind != checker.Get && cl.Port.Has(checker.Delete) {
		if percentile := cl.Rand.IntN(100); percentile < behavior.Deletes {
			input = cl.Make(checker.Delete, input.Key)
		}
	}
	cl.Do(input)

	if !cl.ReadsOnly && !cl.pool.IsStopped() && keys.isInUse(input.Key) {
		cl.followUp(input.Key)
	}
}

// Pause is [Client.Sleep] for a busy client. It keeps sleeping while the pool is paused.
func (cl *Client) Pause(d time.Duration) {
	cl.Sleep(d)
	for cl.pool.paused.Load() && !cl.pool.IsStopped() {
		cl.Sleep(retryPause)
	}
}

// SetPaused pauses the busy clients after their current operations, or resumes them. The caller must have a virtual
// instant of its own.
func (p *Pool) SetPaused(paused bool) { p.paused.Store(paused) }
