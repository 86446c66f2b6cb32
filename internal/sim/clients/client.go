package clients

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// A Port carries the operations of one client to the system under test.
type Port interface {
	// Has reports whether the system has a kind of operation.
	Has(checker.Kind) bool
	// Try executes an operation of a supported kind once. The caller has a virtual instant of its own.
	Try(Operation) Answer
}

// AnyServer lets the port find a server that executes an operation.
const AnyServer = -1

// An Operation is what a client asks of its port.
type Operation struct {
	ID     int // in the history
	Server int // or [AnyServer]
	checker.Input
}

// IsWritten reports whether the operation has changed its key, if it is done with this result.
func (op Operation) IsWritten(out checker.Output) bool {
	return op.Kind != checker.Get && (op.Kind != checker.CompareAndSet || out.Swapped)
}

// An Answer is what a port has learned about an operation.
type Answer struct {
	Outcome checker.Outcome
	Output  checker.Output // valid if Outcome is Done
	Index   int            // the operation's log index, or 0 if unknown
	Server  int            // the server that got the request, or [AnyServer]
	Pause   time.Duration  // how long the client must wait before its next operation
}

// A Client executes operations through its port, and records them in the history. It is used by one goroutine at a
// time.
//
// Its methods return false if no answer came in time. Then a write may still take effect at any later time, or never.
type Client struct {
	ID   int // in the history
	Rand *rand.Rand
	Port Port
	// Replace, if not nil, may choose another operation for one that the client wants to execute.
	Replace func(checker.Input) (other checker.Input, isReplaced bool)
	// ReadsOnly keeps a busy client from writing, so that no stuck write delays its reads.
	ReadsOnly bool
	*Workload

	pool       *Pool
	private    privateKeys
	lastFailed bool // The latest operation got no answer.
	lastServer int  // the server that has answered last
}

// Get reads a key.
func (cl *Client) Get(key string) (output checker.Output, ok bool) { return cl.GetFrom(AnyServer, key) }

// Put writes a key.
func (cl *Client) Put(key, value string) (ok bool) { return cl.PutTo(AnyServer, key, value) }

// Append appends to the value of a key.
func (cl *Client) Append(key, value string) (output checker.Output, ok bool) {
	return cl.Do(checker.Input{Kind: checker.Append, Key: key, Value: value})
}

// Do executes an operation.
func (cl *Client) Do(input checker.Input) (output checker.Output, ok bool) {
	return cl.DoAt(AnyServer, input)
}

// GetFrom is Get at one server. See [Client.DoAt].
func (cl *Client) GetFrom(server int, key string) (output checker.Output, ok bool) {
	return cl.DoAt(server, checker.Input{Kind: checker.Get, Key: key})
}

// PutTo is Put at one server. See [Client.DoAt].
func (cl *Client) PutTo(server int, key, value string) (ok bool) {
	_, ok = cl.DoAt(server, checker.Input{Kind: checker.Put, Key: key, Value: value})
	return ok
}

// DoAt tries an operation once, at one server, which need not be the leader. The client of a service chooses its
// servers itself, so it ignores the server. An operation that the system does not support is replaced by a similar one.
func (cl *Client) DoAt(server int, input checker.Input) (output checker.Output, ok bool) {
	cl.Step() // If another operation ended at this instant, Go's scheduler would decide which of them came first.
	input = cl.adapt(input)
	op := cl.Begin(server, input)
	answer := cl.Port.Try(op)
	cl.End(op, answer)

	ok = answer.Outcome == checker.Done
	cl.lastFailed = !ok
	if ok {
		cl.lastServer = answer.Server
		cl.Saw(op.Input, answer.Output)
		if op.IsWritten(answer.Output) {
			cl.pool.sim.Triggers().NoteAcknowledgement(cl.pool.sim.Now(), server)
		}
	}

	if answer.Pause > 0 {
		cl.Sleep(answer.Pause)
	}
	cl.pool.sim.StopIfFailed()
	return answer.Output, ok
}

// retryPause is the time between the tries of [Client.Retry].
const retryPause = 200 * time.Millisecond

// Retry calls a function until it succeeds, and reports whether it did within the time.
func (cl *Client) Retry(within time.Duration, try func() (ok bool)) (ok bool) {
	deadline := cl.pool.sim.NewDeadline(within)
	for {
		if ok := try(); ok {
			return true
		}
		if deadline.Missed() {
			return false
		}
		cl.Sleep(retryPause)
	}
}

// ReadAll makes the last reads of a run at a server, so that the history shows lost writes. It reads each key of the
// history until it gets an answer. If that takes longer than the timeout, it returns false and the key.
func (cl *Client) ReadAll(server int, timeout time.Duration) (unread string, ok bool) {
	return cl.ReadEach(cl.pool.Keys(), server, timeout)
}

// ReadEach is [Client.ReadAll] for some keys.
func (cl *Client) ReadEach(keys []string, server int, timeout time.Duration) (unread string, ok bool) {
	for _, key := range keys {
		answered := cl.Retry(timeout, func() bool {
			_, ok := cl.GetFrom(server, key)
			return ok
		})
		if !answered {
			return key, false
		}
	}
	return "", true
}

// Repeat tries a write like an earlier one until it gets an answer, each time with a new value. It returns false if
// that takes longer than the timeout.
func (cl *Client) Repeat(write checker.Input, timeout time.Duration) (ok bool) {
	return cl.Retry(timeout, func() bool {
		write.Value = cl.Make(write.Kind, write.Key).Value
		_, ok := cl.Do(write)
		return ok
	})
}

// Begin records that the client begins an operation. Only a system that bypasses the port calls it.
func (cl *Client) Begin(server int, input checker.Input) Operation {
	id := cl.pool.Recorder.Call(cl.ID, server, input)
	return Operation{ID: id, Server: server, Input: input}
}

// End records the answer to an operation of Begin.
func (cl *Client) End(op Operation, answer Answer) {
	recorder := cl.pool.Recorder
	recorder.AnsweredBy(op.ID, answer.Server)
	switch answer.Outcome {
	case checker.Done:
		recorder.Return(op.ID, answer.Output, answer.Index)
	case checker.NeverHappened:
		recorder.NeverHappened(op.ID)
	default:
		recorder.Unknown(op.ID)
	}
}

// Between returns a random duration with a log-uniform distribution. Both bounds must be positive.
func (cl *Client) Between(low, high time.Duration) time.Duration {
	return time.Duration(float64(low) * math.Pow(float64(high)/float64(low), cl.Rand.Float64()))
}

// Step sleeps for a random time below a millisecond, and returns at a virtual instant at which no other goroutine runs.
func (cl *Client) Step() { cl.pool.sim.Sleep(time.Duration(cl.Rand.IntN(int(time.Millisecond)))) }

// Sleep lets virtual time pass. Clients that would wake at the same instant wake in the order of their IDs.
func (cl *Client) Sleep(d time.Duration) { cl.pool.sim.SleepAs(cl.Caller(), d) }

// Caller returns the number that orders the timers of the client among those of other clients. The scenario has 0.
func (cl *Client) Caller() uint64 { return uint64(cl.ID) + 1 }

// Yield moves the client to a virtual instant of its own, without a random delay. Clients that were woken at the same
// instant call it before they touch shared state, so that their order does not depend on Go's scheduler.
func (cl *Client) Yield() { cl.Sleep(0) }
