package labrpc

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// The times after which a stream sends lost messages again. The first one is that of TCP on Linux.
const (
	firstRetry = 200 * time.Millisecond
	lastRetry  = 16 * firstRetry
)

// A Stream is one direction of a TCP connection. Its messages arrive in order, at most once, and all at one
// node. The stream retransmits lost messages with increasing delays. Its methods are safe for concurrent use.
type Stream struct {
	node    *Node
	to      int
	target  *Node // nil until a node of the receiver is known
	refused func()

	queue   []*datagram // sent and not delivered, in order
	lost    []*datagram // these wait for the next retry
	retryIn time.Duration
	closed  bool
	silent  bool // see Silence
	holds   int  // the number of holds that have not been released
}

// Transmit sends a packet to a replica, like UDP. The network does not look at its content, and sets the ID of m. It
// calls arrive for each copy that a node receives. This node needs no [Node.Serve].
func (node *Node) Transmit(to int, m *trace.Message, arrive func()) {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	node.net.sendLocked(&datagram{sender: node, from: node.replica, to: to, info: m, arrive: arrive})
}

// SetKernel says whether the machine of a halted node is still running, as after kill -9. Then the node's streams keep
// sending, and it refuses those of others. Otherwise these retransmit their messages until the replica has a new node.
func (node *Node) SetKernel(isRunning bool) {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	node.hasKernel = isRunning
}

// outlivesSender reports whether a message goes on although its sender has halted.
func (d *datagram) outlivesSender() bool { return d.stream != nil && d.sender.hasKernel }

// Stream returns a new stream to a replica. If a message finds that the receiver has forgotten the stream, the stream
// is closed, and refused is called on another goroutine.
func (node *Node) Stream(to int, refused func()) *Stream {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	s := &Stream{node: node, to: to, refused: refused, retryIn: firstRetry}
	if target := node.net.nodes[to]; !target.halted {
		s.target = target
	}
	return s
}

// Send is [Node.Transmit] on a stream.
func (s *Stream) Send(m *trace.Message, arrive func()) {
	n := s.node.net
	n.mu.Lock()
	defer n.mu.Unlock()
	d := &datagram{sender: s.node, from: s.node.replica, to: s.to, info: m, arrive: arrive, stream: s}
	d.isHeld = s.holds > 0
	s.queue = append(s.queue, d)
	if d.needsQueue() { // at once, so that the parts of a write leave in their order
		n.links[d.from][d.to].enqueueLocked(n.Now(), d)
	}
	n.sendLocked(d)
}

// Close makes the stream abandon the messages that are lost from now on, and those behind them.
func (s *Stream) Close() {
	s.node.net.mu.Lock()
	defer s.node.net.mu.Unlock()
	s.closed = true
}

// Silence loses all messages of the stream from now on, including those in flight. Other streams on its link still
// work.
func (s *Stream) Silence() {
	s.node.net.mu.Lock()
	defer s.node.net.mu.Unlock()
	s.silent = true
	s.closed = true
}

// Hold makes the messages that are sent from now on wait at the end of the link. They are delivered in order when all
// holds have been released. Call release once.
func (s *Stream) Hold() (release func()) {
	s.node.net.mu.Lock()
	defer s.node.net.mu.Unlock()
	s.holds++
	return s.release
}

func (s *Stream) release() {
	s.node.net.mu.Lock()
	defer s.node.net.mu.Unlock()
	s.holds--
	if s.holds == 0 {
		s.passLocked(len(s.queue))
	}
}

// Pass lets the first n messages of the stream through, in spite of its holds.
func (s *Stream) Pass(n int) {
	s.node.net.mu.Lock()
	defer s.node.net.mu.Unlock()
	s.passLocked(min(n, len(s.queue)))
}

func (s *Stream) passLocked(n int) {
	wasBlocked := n > 0 && s.queue[0].isHeld
	for _, d := range s.queue[:n] {
		d.isHeld = false
	}
	if wasBlocked {
		s.admitNextLocked()
	}
}

// retriesLocked is called when a message is lost. It reports whether the stream sends the message again.
func (s *Stream) retriesLocked(d *datagram, kind trace.Kind) bool {
	n := s.node.net
	if s.closed || s.node.halted && !d.outlivesSender() {
		return false
	}
	if receiver := n.nodes[s.to]; kind == trace.Unreachable && (!receiver.halted || receiver.hasKernel) {
		s.closed = true
		n.schedule.after(Reliable.Delay, d.info.ID, s.refused)
		return false
	}
	s.lost = append(s.lost, d)
	if len(s.lost) == 1 {
		n.busyUntil = max(n.busyUntil, n.Now()+s.retryIn)
		n.schedule.after(s.retryIn, d.info.ID, s.retry)
		s.retryIn = min(2*s.retryIn, lastRetry)
	}
	return true
}

func (s *Stream) retry() {
	n := s.node.net
	n.mu.Lock()
	defer n.mu.Unlock()
	lost := s.lost
	s.lost = nil
	for _, d := range lost {
		d.tries = d.tries + 1
		d.changed = false
		n.departLocked(d, n.Now())
	}
}

// isNextLocked reports whether a message that has arrived at a node may be delivered. Otherwise it waits for the
// messages before it.
func (s *Stream) isNextLocked(d *datagram, target *Node) bool {
	if s.queue[0] != d || d.isHeld {
		d.waitsAt = target
		return false
	}
	s.queue = slices.Delete(s.queue, 0, 1)
	s.target = target
	s.retryIn = firstRetry
	s.admitNextLocked()
	return true
}

// admitNextLocked lets the first message of the queue try again, if it is waiting at its receiver.
func (s *Stream) admitNextLocked() {
	if len(s.queue) == 0 || s.queue[0].waitsAt == nil {
		return
	}
	n := s.node.net
	next := s.queue[0]
	target := next.waitsAt
	next.waitsAt = nil
	n.schedule.after(0, next.info.ID, func() { n.deliver(next, n.admit(target, next)) })
}
