package clients

import (
	"math/rand/v2"
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// A Port carries the operations of one client to the subject.
type Port interface {
	// Has reports whether the subject has a kind of operation.
	Has(checker.Kind) bool
	// Try executes an operation of such a kind once. The caller has an instant of its own.
	Try(Operation) Answer
	// Random returns the client's n-th random operation, for one of some keys.
	Random(keys, n int) checker.Input
}

// AnyServer lets the port find a server that executes an operation.
const AnyServer = -1

// An Operation is what a client asks of its port.
type Operation struct {
	ID     int // in the history
	Server int // or [AnyServer]
	checker.Input
}

// An Answer is what a port has learned about an operation.
type Answer struct {
	Outcome checker.Outcome
	Output  checker.Output // of an operation that is done
	Index   int            // at which it is in the log, or 0
	Server  int            // that was asked, or [AnyServer]
	Pause   time.Duration  // of the client after this operation
}

// A Client executes operations through its port, and records them in the history. It is used by one goroutine at a
// time.
//
// Its methods return false if no answer came in time. Then a write may still take effect at any later time, or never.
type Client struct {
	ID   int // in the history
	Rand *rand.Rand
	Port Port

	pool *Pool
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

// DoAt tries an operation once, at one server, which need not be leader. The client of a service chooses its servers
// itself, so it ignores the server. If the subject lacks the operation, another one replaces it.
func (cl *Client) DoAt(server int, input checker.Input) (output checker.Output, ok bool) {
	cl.Step() // an operation that begins in the instant in which another one ends would count as concurrent
	op := cl.Begin(server, cl.adapt(input))
	answer := cl.Port.Try(op)
	cl.End(op, answer)
	if answer.Pause > 0 {
		cl.Sleep(answer.Pause)
	}
	if ok = answer.Outcome == checker.Done; ok && input.Kind != checker.Get {
		cl.pool.sim.NoteAcknowledgement(server)
	}
	cl.pool.sim.StopIfFailed()
	return answer.Output, ok
}

// adapt returns an operation that the subject has. A put replaces another write, and a get replaces a delete.
func (cl *Client) adapt(in checker.Input) checker.Input {
	switch {
	case cl.Port.Has(in.Kind) && (in.Kind != checker.CompareAndSet || in.Expect != "" || cl.Port.Has("")):
		return in
	case in.Kind == checker.Delete:
		return checker.Input{Kind: checker.Get, Key: in.Key}
	}
	return checker.Input{Kind: checker.Put, Key: in.Key, Value: in.Value}
}

// Begin records that the client begins an operation. Only a subject that bypasses the port calls it.
func (cl *Client) Begin(server int, input checker.Input) Operation {
	return Operation{cl.pool.Recorder.Call(cl.ID, server, input), server, input}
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

// FollowUp executes some optional operations after a random one on a key, if the port has such operations.
func (cl *Client) FollowUp(key string) {
	if port, ok := cl.Port.(interface{ FollowUpOn(key string) }); ok {
		port.FollowUpOn(key)
	}
}

// Step gives the client an instant of its own.
func (cl *Client) Step() { cl.pool.sim.Sleep(time.Duration(cl.Rand.IntN(int(time.Millisecond)))) }

// Sleep waits. Several clients may call it at the same instant.
func (cl *Client) Sleep(d time.Duration) { cl.pool.sim.SleepAs(cl.Caller(), d) }

// Caller returns the number that orders the timers of the client among those of other clients.
func (cl *Client) Caller() uint64 { return uint64(cl.ID) + 1 }

// OutputOfSwap returns the result of a compare-and-set whose client only knows whether it swapped.
func OutputOfSwap(in checker.Input, swapped bool) checker.Output {
	if swapped {
		return checker.Output{Value: in.Expect, Found: true, Swapped: true}
	}
	return checker.Output{Hidden: true}
}

// LastSeen has the latest value of each key that was read or written, or "". A compare-and-set expects it.
type LastSeen map[string]string

// Note records the result of an operation.
func (seen LastSeen) Note(in checker.Input, out checker.Output) {
	switch {
	case in.Kind == checker.Get:
		seen[in.Key] = out.Value
	case in.Kind == checker.Put || out.Swapped:
		seen[in.Key] = in.Value
	default:
		delete(seen, in.Key)
	}
}
