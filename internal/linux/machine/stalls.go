package machine

import (
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/labrpc"
)

// These faults hit single connections between servers, while their other connections work.

// A Stall interrupts the connection on which a machine sends a certain byte to another server.
type Stall struct {
	// Bytes is how many bytes pass first, on all connections together.
	Bytes int
	// For is how long the rest waits.
	For time.Duration
	// Fails means that the rest is lost, and both ends then get a reset. Otherwise the connection continues.
	Fails bool
	// Began is called when the stall begins, with the number of the write's bytes that have passed, and its size.
	Began func(c Connection, passed, size int)
}

// stalls are the faults of this file that a machine has.
type stalls struct {
	next         *Stall   // has not begun; its Bytes count down
	releases     []func() // of the stalls that have begun; each may be called again
	holdsReplies bool     // see [Machine.HoldReplies]
	replies      []heldStream
}

type heldStream struct {
	stream  *labrpc.Stream
	release func()
}

// StallConnection replaces the stall that has not begun yet, if there is one.
func (m *Machine) StallConnection(s Stall) {
	defer m.lock()()
	m.stalls.next = &s
}

// HoldReplies delays what other servers send on the connections that this machine has dialed, or dials later. It still
// gets their requests, and they get its requests.
func (m *Machine) HoldReplies() {
	defer m.lock()()
	wasHolding := m.stalls.holdsReplies
	m.stalls.holdsReplies = true
	if m.instance == nil || wasHolding {
		return
	}
	for _, e := range m.instance.remoteEndpoints() {
		if e.hasDialed() && e.peer != nil {
			e.holdRepliesIfDue()
		}
	}
}

// ReleaseReplies reverts [Machine.HoldReplies].
func (m *Machine) ReleaseReplies() {
	defer m.lock()()
	for _, held := range m.stalls.replies {
		held.release()
	}
	m.stalls.replies = nil
	m.stalls.holdsReplies = false
}

// PassReplies lets n packets through on each connection whose replies are held.
func (m *Machine) PassReplies(n int) {
	defer m.lock()()
	for _, held := range m.stalls.replies {
		held.stream.Pass(n)
	}
}

// EndStalls ends the stalls of the machine now, and cancels the one that has not begun.
func (m *Machine) EndStalls() {
	defer m.lock()()
	for _, release := range m.stalls.releases {
		release()
	}
	m.stalls.releases = nil
	m.stalls.next = nil
}

func (e *endpoint) hasDialed() bool { return e.socket > 0 }

func (e *endpoint) isBetweenServers() bool {
	return e.stream != nil && !e.isClient() && !e.peer.isClient()
}

// holdRepliesIfDue applies [Machine.HoldReplies] to the connection that an endpoint has dialed.
func (e *endpoint) holdRepliesIfDue() {
	if e.stalls.holdsReplies && e.isBetweenServers() {
		e.stalls.replies = append(e.stalls.replies, heldStream{e.peer.stream, e.peer.stream.Hold()})
	}
}

// sendOrStall sends the bytes of consecutive writes, and begins the next stall if its byte is among them.
func (e *endpoint) sendOrStall(data []byte) {
	s := e.stalls.next
	if s == nil || !e.isBetweenServers() {
		e.sendData(data)
		return
	}
	if s.Bytes >= len(data) {
		s.Bytes -= len(data)
		e.sendData(data)
		return
	}

	e.stalls.next = nil
	if s.Bytes > 0 {
		e.sendData(slices.Clip(data[:s.Bytes]))
	}
	e.stall(*s)
	e.sendData(data[s.Bytes:])
	e.runUnlocked(func() { s.Began(e.connection(), s.Bytes, len(data)) })
}

// stall holds what the endpoint sends from now on.
func (e *endpoint) stall(s Stall) {
	release := e.stream.Hold()
	end := sync.OnceFunc(func() {
		if s.Fails {
			e.connection().silence()
			e.connection().reset()
		}
		release()
	})
	e.stalls.releases = append(e.stalls.releases, end)
	e.cluster.net.AfterAs(uint64(e.number), s.For, func() {
		defer e.lock()()
		end()
	})
}

func (e *endpoint) connection() Connection {
	if e.hasDialed() {
		return Connection{dialer: e}
	}
	return Connection{dialer: e.peer}
}
