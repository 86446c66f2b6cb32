package labrpc

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/digest"
	"github.com/raftcheck/raftcheck/internal/base/payload"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

const (
	// callLimit is how long a call waits for a reply at most. The labs' network has the
	// same limit.
	callLimit = 7 * time.Second
	// defaultFailWithin is the longest time until a call that cannot succeed returns
	// false. The labs' network has the same default. The time is drawn uniformly.
	defaultFailWithin = 100 * time.Millisecond
)

// Config describes a network. Replicas is required.
type Config struct {
	// Replicas is the number of replicas, at least 1.
	Replicas int
	// Seed determines what happens to every message.
	Seed uint64
	// Conditions are the initial conditions of all links.
	Conditions Conditions
	// AtMostOnce means that the request of a Call arrives at most once, even if the
	// conditions duplicate messages.
	AtMostOnce bool
	// CallsHang means that a call to an unreachable replica waits until that replica can be reached again, or for seven
	// seconds. Otherwise it usually fails within 100 ms.
	CallsHang bool
	// MaxMessage, if not 0, is the size in bytes of the largest request, reply or datagram. A larger one is lost at
	// once, and its call fails. What Read adds to [trace.Message.Size] does not count.
	MaxMessage int
	// Change may be nil. It is called with each message that is sent, and must not block or use the network. If it
	// changes the message, its result replaces the conditions, and the message also passes a cut link.
	Change func(from, to int, m *trace.Message) (delivery Delivery, changed bool)
	// Contents means that [trace.Message.Content] is set. This costs time and memory, and
	// does not change the run.
	Contents bool
	// Read may be nil. It is called with each message that is sent, and may set the fields
	// Raft and Unread, or increase Size. The content is the value that was sent, or the error that a handler
	// returned instead of a reply. Read must not keep references to it.
	Read func(m *trace.Message, content any)
	// Record may be nil. It is called with each event. It must not block or use the
	// network.
	Record func(trace.Event)
	// Report is called on any goroutine if a replica panics in a handler (*PanicError),
	// sends too many messages in a short time (*FloodError), sends a value that cannot be
	// sent, or calls a method that does not exist. It must not block. If Report is nil, the
	// network panics with the error.
	Report func(replica int, err error)
}

// Goexit is the Value of a [PanicError] if the handler did not panic, but called runtime.Goexit.
const Goexit = "ended its goroutine with runtime.Goexit instead of returning"

// PanicError reports that a handler panicked or called runtime.Goexit.
type PanicError struct {
	Method string
	Value  any
	Stack  []byte
}

// Error returns the method and the value of the panic.
func (e *PanicError) Error() string { return fmt.Sprintf("%s panicked: %v", e.Method, e.Value) }

// Network connects the replicas of a cluster. All methods are safe for concurrent use. A
// network that was made in a synctest bubble belongs to the bubble, and must be closed
// before the bubble ends.
type Network struct {
	config    Config
	schedule  *schedule
	bandwidth atomic.Int64 // of each link, in bytes per second

	mu          sync.Mutex // not held while a handler or Report runs
	links       [][]*Link  // by sender and receiver
	nodes       []*Node    // the latest of each replica
	deferred    []bool     // by replica; see DeferSends
	messages    []int      // by sender, without replies
	bytes       int        // of all messages and replies
	gobBytes    int        // the same; see GobBytes
	holds       []*Hold    // apart from those of the links, the oldest first
	failWithin  time.Duration
	busyUntil   time.Duration          // see BusyUntil
	leastDelay  time.Duration          // see SetMinDelay
	replacedAt  []time.Duration        // by replica; see Replace
	occurrences map[digest.Hash]uint64 // how often a content was sent on a link
}

// New returns a network without running replicas. The caller must close it. New panics if
// the configuration has no replicas or invalid conditions.
func New(config Config) *Network {
	if config.Replicas < 1 {
		panic(fmt.Sprintf("labrpc: Config.Replicas must be at least 1, got %d", config.Replicas))
	}
	config.Conditions.mustBeValid()
	if config.Report == nil {
		config.Report = func(replica int, err error) { panic(fmt.Sprintf("labrpc: replica %d: %v", replica, err)) }
	}
	n := &Network{
		config:      config,
		schedule:    newSchedule(),
		deferred:    make([]bool, config.Replicas),
		messages:    make([]int, config.Replicas),
		replacedAt:  make([]time.Duration, config.Replicas),
		failWithin:  defaultFailWithin,
		occurrences: map[digest.Hash]uint64{},
	}
	n.SetBandwidth(defaultBandwidth)
	for from := range config.Replicas {
		n.nodes = append(n.nodes, &Node{net: n, replica: from, halted: true})
		row := make([]*Link, config.Replicas)
		for to := range row {
			row[to] = &Link{net: n, hold: Hold{net: n}, from: from, to: to, conditions: config.Conditions}
		}
		n.links = append(n.links, row)
	}
	return n
}

// Close stops the network and its goroutines, except for handlers that are running.
// Messages in flight do not arrive, functions given to After are not called, and calls of
// Call and Sleep do not return.
func (n *Network) Close() { n.schedule.close() }

// Now returns the time since the network was made.
func (n *Network) Now() time.Duration { return n.schedule.now() }

// Sent returns the number of messages that a replica has sent, without replies and without the copies
// that the network makes.
func (n *Network) Sent(replica int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.messages[replica]
}

// Total returns the sum of Sent for all replicas, and the bytes of these messages and of their replies.
func (n *Network) Total() (messages, bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, sent := range n.messages {
		messages += sent
	}
	return messages, n.bytes
}

// GobBytes returns the bytes of [Network.Total] as the labs' network counts them. It encodes each message with
// encoding/gob, together with the description of its types. The result is an estimate, usually within a tenth.
func (n *Network) GobBytes() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gobBytes
}

// Link returns the link from one replica to another. It panics if there is no such replica.
func (n *Network) Link(from, to int) *Link { return n.links[from][to] }

// SetConditions sets the conditions of all links. It panics if they are not valid.
func (n *Network) SetConditions(c Conditions) {
	for _, row := range n.links {
		for _, l := range row {
			l.SetConditions(c)
		}
	}
}

// SetMinDelay makes each later message take at least d, under all conditions, unless [Config.Change] changes it.
func (n *Network) SetMinDelay(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leastDelay = d
}

// Stall cuts a replica off from the network for d, like a process that waits for its disk
// or is not scheduled. Messages to and from it wait. A second call can only prolong the
// time. A crash ends it, and the waiting messages are lost.
func (n *Network) Stall(replica int, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	node := n.nodes[replica]
	node.stalledUntil = max(node.stalledUntil, n.Now()+d)
	n.busyUntil = max(n.busyUntil, node.stalledUntil)
}

// DeferSends delays the messages of a replica by an instant from now on. Call it before
// Stall is called on a goroutine of the replica, such as in a save. Then all messages that
// the replica sends in that instant wait, in whatever order its goroutines run.
func (n *Network) DeferSends(replica int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.deferred[replica] = true
}

// After calls f on another goroutine after d, or up to a millisecond later. No other event
// is at this instant, even modulo a millisecond. If a scenario uses After and Sleep for all
// its actions, these do not coincide with the timers of replicas. cancel prevents the call
// and reports whether it was in time.
//
// Functions that are due at one instant are called in the order of the calls to After. If
// several goroutines may call After at the same instant, use AfterAs.
func (n *Network) After(d time.Duration, f func()) (cancel func() bool) { return n.AfterAs(0, d, f) }

// AfterAs is After for callers that may call it at the same instant. The function of the
// caller with the smaller number is called first.
func (n *Network) AfterAs(caller uint64, d time.Duration, f func()) (cancel func() bool) {
	t := n.schedule.after(d, caller, f)
	return func() bool { return n.schedule.cancel(t) }
}

// Sleep returns after d, or up to a millisecond later, at an instant without any other
// event. See After.
func (n *Network) Sleep(d time.Duration) {
	done := make(chan struct{})
	n.schedule.after(d, 0, func() { close(done) })
	<-done
}

func (n *Network) record(e trace.Event) {
	if n.config.Record != nil {
		n.config.Record(e)
	}
}

// describe completes the description of a message that is being sent.
func (n *Network) describe(m *trace.Message, content any) *trace.Message {
	if n.config.Contents {
		m.Content = payload.RenderUnobserved(content)
	}
	if n.config.Read != nil {
		n.config.Read(m, content)
	}
	return m
}
