package labrpc

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/payload"
	"github.com/raftcheck/raftcheck/internal/base/stack"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Node is a replica from its start to its crash. Its methods are safe for concurrent use.
type Node struct {
	net          *Network
	replica      int
	methods      map[string]method // nil until Serve
	stalledUntil time.Duration
	halted       bool
	haltedAt     time.Duration
	hasKernel    bool // see SetKernel
	flood        flood
	flooded      atomic.Bool   // sent too many messages
	gone         chan struct{} // closed when the node halts
}

// Boot starts a node for a replica that is down. The node can send at once, and receives
// messages after Serve. Boot panics if the replica is up.
func (n *Network) Boot(replica int) *Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.nodes[replica].halted {
		panic(fmt.Sprintf("labrpc: replica %d is already up", replica))
	}
	node := &Node{net: n, replica: replica, gone: make(chan struct{})}
	n.nodes[replica] = node
	n.resetOutagesLocked(replica)
	n.record(trace.Event{At: n.Now(), Kind: trace.Booted, From: replica, To: -1})
	return node
}

// Replace says that a replica which is down will come back as another machine. Requests and datagrams that were sent to
// it so far are lost, whereas they can still arrive after an ordinary restart.
func (n *Network) Replace(replica int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replacedAt[replica] = n.Now()
}

// Serve sets the receivers whose methods answer calls. A method of a type T is called
// "T.Method". It must be exported, take arguments (or a pointer to them) and a pointer to
// the reply, and return nothing or an error. The method for a datagram takes only a pointer
// to the content. Serve fails if a receiver is nil or has no such method, if two receivers
// have the same method, or if it was called before.
//
// If the handler of a call returns an error, an empty reply is sent, and Call returns false
// when it arrives. The error of a handler for datagrams is ignored.
func (node *Node) Serve(receivers ...any) error {
	methods, err := collectMethods(receivers)
	if err != nil {
		return err
	}
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	if node.methods != nil {
		return fmt.Errorf("labrpc: replica %d is already serving; give Serve all receivers at once", node.replica)
	}
	node.methods = methods
	return nil
}

// Halt disconnects the node: its messages and replies are dropped from this instant on,
// and its calls return false.
func (node *Node) Halt() {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	if !node.halted {
		node.halted = true
		node.haltedAt = node.net.Now()
		close(node.gone)
		node.net.resetOutagesLocked(node.replica)
		node.net.record(trace.Event{At: node.haltedAt, Kind: trace.Halted, From: node.replica, To: -1})
	}
}

func (node *Node) isHalted() bool {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	return node.halted
}

// haltedBefore reports whether the node halted before a time, not at it.
func (node *Node) haltedBefore(t time.Duration) bool { return node.halted && node.haltedAt < t }

// acceptsLocked reports whether the node can receive a message now.
func (node *Node) acceptsLocked(d *datagram) bool {
	if node.halted || d.target != nil && d.target != node {
		return false
	}
	if s := d.stream; s != nil && s.target != nil {
		return s.target == node
	}
	if d.stream == nil && d.sent < node.net.replacedAt[node.replica] {
		return false
	}
	return d.isReply() || d.arrive != nil || node.methods != nil
}

// handle runs the handler of a message. It reports false if there is no such handler, or if
// it panics.
func (node *Node) handle(d *datagram) (a answer, ok bool) {
	m, err := node.methodFor(d)
	if err != nil {
		node.net.config.Report(d.from, err)
		return answer{}, false
	}
	hooks.EnterReplica(node.replica)
	returned := false
	defer func() {
		if !returned && !node.isHalted() { // Code of a killed replica may end like its process.
			node.net.config.Report(node.replica, &PanicError{Method: m.name, Value: Goexit, Stack: debug.Stack()})
		}
	}()
	a, err = m.invoke(d.content)
	returned = true
	if err != nil {
		node.net.config.Report(node.replica, err)
		return answer{}, false
	}
	return a, true
}

func (node *Node) methodFor(d *datagram) (method, error) {
	m, known := node.methods[d.info.Method]
	if !known {
		return method{}, unknownMethod(d.info.Method, node.replica, node.methods)
	}
	return m, m.checkTypes(d.content.Type(), d.replyType)
}

// Peers returns the node's connections to all replicas, including itself.
func (node *Node) Peers() []raftiface.Peer {
	peers := make([]raftiface.Peer, node.net.config.Replicas)
	for to := range peers {
		peers[to] = &peer{node: node, to: to}
	}
	return peers
}

// A peer is a node's connection to one replica.
type peer struct {
	node *Node
	to   int
}

var _ raftiface.Peer = (*peer)(nil)

// Send implements [raftiface.Peer].
func (p *peer) Send(svcMeth string, args any) {
	if p.node.flooded.Load() {
		<-p.node.gone
		// Halt releases an endless loop without advancing virtual time, so recording its messages would exhaust memory.
		return
	}
	d, err := p.request(svcMeth, args)
	if err != nil {
		p.report(fmt.Errorf("labrpc: send %s: %w", svcMeth, err))
		return
	}
	n := p.node.net
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sendLocked(d)
}

// Call implements [raftiface.Peer].
func (p *peer) Call(svcMeth string, args, reply any) bool {
	if p.node.flooded.Load() {
		// Unlike Send, Call need not return here: it fails after a delay, so a loop lets virtual time advance.
		<-p.node.gone
	}
	stack.Grow()
	to := reflect.ValueOf(reply)
	if to.Kind() != reflect.Pointer || to.IsNil() {
		p.report(fmt.Errorf("labrpc: call %s: reply must be a non-nil pointer, got %T", svcMeth, reply))
		return false
	}
	d, err := p.request(svcMeth, args)
	if err != nil {
		p.report(fmt.Errorf("labrpc: call %s: %w", svcMeth, err))
		return false
	}
	d.replyType = to.Type().Elem()
	answer := p.node.net.call(d)
	if answer == nil {
		return false
	}
	if err := answer.CopyTo(to.Elem()); err != nil {
		p.report(fmt.Errorf("labrpc: call %s: copy reply %T: %w", svcMeth, reply, err))
		return false
	}
	return true
}

func (p *peer) request(svcMeth string, args any) (*datagram, error) {
	content, err := payload.New(args)
	if err != nil {
		return nil, err
	}
	info := p.node.net.describe(&trace.Message{Method: svcMeth, Size: content.Size}, args)
	return &datagram{sender: p.node, from: p.node.replica, to: p.to, content: content, info: info}, nil
}

func (p *peer) report(err error) { p.node.net.config.Report(p.node.replica, err) }

// A node may send floodLimit messages within floodWindow. A cluster with thousands of
// commands in progress needs far fewer.
const (
	floodLimit  = 10_000
	floodWindow = 100 * time.Millisecond
)

// FloodError reports that a replica sent too many messages in a short time. From then on,
// Send and Call on the node's peers block until it halts, and Send then drops its message.
// Otherwise the messages would fill the memory.
type FloodError struct {
	// Method is the method of the latest message.
	Method   string
	Messages int
	// Within is the virtual time in which they were sent. It is 0 if a loop sends
	// without blocking.
	Within time.Duration
}

// Error returns the number of messages and the time.
func (e *FloodError) Error() string {
	within := "in one instant"
	if e.Within > 0 {
		within = fmt.Sprintf("within %v", e.Within)
	}
	return fmt.Sprintf("sent %d messages %s, the latest to %s", e.Messages, within, e.Method)
}

// A flood counts the latest messages of a node.
type flood struct {
	begin   time.Duration // of the window
	sent    int           // messages in the window
	instant time.Duration // of the latest message
	earlier int           // messages in the window before that instant
}

// count counts a message. It returns an error for the first message that is too many.
func (f *flood) count(now time.Duration, method string) *FloodError {
	if f.sent == 0 || now-f.begin >= floodWindow {
		f.begin, f.sent = now, 0
	}
	if now != f.instant {
		f.instant = now
		f.earlier = f.sent
	}
	f.sent++
	switch {
	case f.sent != floodLimit:
		return nil
	case f.earlier < floodLimit/2:
		return &FloodError{Method: method, Messages: f.sent - f.earlier}
	}
	return &FloodError{Method: method, Messages: f.sent, Within: now - f.begin}
}
