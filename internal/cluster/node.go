package cluster

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/program"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A node is a machine: its disk survives crashes.
type node struct {
	number  int
	storage storage
	machine *program.Machine // nil unless the node runs a whole program
	starts  int
	wiped   bool                     // it lost its disk while it was down
	latest  atomic.Pointer[instance] // nil before the first start

	disconnected atomic.Bool // by Disconnect
	restorations sync.Map    // the times of its restarts from a snapshot → nil
}

// running returns the node's instance, or nil if it is down or still starting.
func (n *node) running() *instance {
	if in := n.latest.Load(); in != nil && in.state.Load() == up {
		return in
	}
	return nil
}

// An instance is a node from a start to the next crash.
type instance struct {
	number int // the node's
	start  int // counts the node's instances, from 1
	disk   *disk
	net    *labrpc.Node
	state  atomic.Int32

	restored time.Duration // when it restarted from a snapshot, or 0

	program any // what runs on the node: a *replica in a [Cluster]

	// crashed is called in the instant of the crash. It must not wait or call the
	// implementation, because the crash may happen while the implementation saves.
	crashed func()
	// kill stops the implementation. It is called once, on its own goroutine.
	kill func()
}

// The states of an instance.
const (
	starting int32 = iota
	up
	down
)

func (in *instance) isDown() bool { return in.state.Load() == down }

// start starts an instance of a node with what its disk contains.
func (s *Sim) start(n *node) {
	n.starts++
	in := &instance{number: n.number, start: n.starts, disk: n.storage.open(), net: s.net.Boot(n.number)}
	if n.starts > 1 && len(in.disk.ReadSnapshot()) > 0 {
		in.restored = s.Now()
		n.restorations.Store(in.restored, nil)
	}
	n.latest.Store(in)
	s.system.boot(in)
	if !in.state.CompareAndSwap(starting, up) { // it crashed meanwhile
		s.stop(in)
	}
}

// crash disconnects an instance from the network and its disk. It returns false if the
// instance was down before.
func (s *Sim) crash(in *instance) bool {
	before := in.state.Swap(down)
	if before == down {
		return false
	}
	if s.ended.Load() == 0 {
		s.countFault()
	}
	in.disk.close()
	in.net.Halt()
	if before == up {
		in.crashed()
		s.stop(in)
	}
	return true
}

func (s *Sim) stop(in *instance) { go s.callNow(in.number, "Kill", in.kill) }

const (
	// callTimeout is how long a call of the implementation may take that must return
	// immediately.
	callTimeout = 5 * time.Second
	// stalledTimeout is the same while locks are delayed. A goroutine that waits for a lock
	// also waits for the delays of those before it.
	stalledTimeout = time.Minute
	// readTimeout is how long ReadIndex may take: longer than any RPC.
	readTimeout = 20 * time.Second
)

// A pendingCall is a call of the implementation that has not returned.
type pendingCall struct {
	node     int
	instance *instance
	name     string
	since    time.Duration
	timeout  time.Duration
}

// overdue describes a call that should have returned.
func (c *pendingCall) overdue() string {
	obligation := "it must return in bounded time"
	switch c.timeout {
	case callTimeout:
		obligation = "it must return immediately"
	case stalledTimeout:
		obligation = "it must return immediately, except for injected delays of locks"
	}
	return fmt.Sprintf("%s of replica %d was called at %.6fs and has not returned after %v; %s",
		c.name, c.node, c.since.Seconds(), c.timeout, obligation)
}

// callNow calls a function of the implementation that must return immediately. A panic in it is a
// failure.
func (s *Sim) callNow(node int, name string, f func()) {
	timeout := callTimeout
	if s.stalls.areLong() {
		timeout = stalledTimeout
	}
	s.call(timeout, node, name, f)
}

// call is callNow for a function that may take some time.
func (s *Sim) call(timeout time.Duration, node int, name string, f func()) {
	labrpc.Enter(node)
	c := &pendingCall{node, s.nodes[node].latest.Load(), name, s.Now(), timeout}
	s.calls.Store(c, nil)
	defer s.calls.Delete(c)
	returned := false
	defer func() {
		switch v := recover(); {
		case v != nil:
			s.reportPanic(v, debug.Stack(), "replica %d panicked in %s: %v", node, name, v)
		case !returned && !s.nodes[node].latest.Load().isDown(): // A peer may end the goroutines of a killed replica.
			s.reportPanic(nil, debug.Stack(), "%s of replica %d %s", name, node, labrpc.Goexit)
		}
	}()
	f()
	returned = true
}

// overdueCall returns the oldest call that should have returned, or nil.
func (s *Sim) overdueCall() (oldest *pendingCall) {
	for key := range s.calls.Range {
		c := key.(*pendingCall)
		if c.instance.isDown() && c.name != "Kill" { // A crash ends all other calls.
			continue
		}
		if s.Now()-c.since >= c.timeout && (oldest == nil || c.compare(oldest) < 0) {
			oldest = c
		}
	}
	return oldest
}

func (c *pendingCall) compare(other *pendingCall) int {
	return cmp.Or(cmp.Compare(c.since, other.since), cmp.Compare(c.node, other.node), cmp.Compare(c.name, other.name))
}

// watchEvery is how often pending calls are checked. It is not a multiple of pollEvery, so
// that the two loops do not meet.
const watchEvery = 95 * time.Millisecond

// watchCalls fails the run if a call does not return while virtual time goes on. It also shows
// the watchdog that time goes on.
func (s *Sim) watchCalls() {
	for !isClosed(s.closing) {
		s.net.Sleep(watchEvery)
		s.clock.Store(int64(s.Now()))
		bubble.CollectGarbage()
		c := s.overdueCall()
		if c == nil || s.isStopping() {
			continue
		}
		f := s.failure(rules.ContractStuck, c.overdue())
		if where := bubble.Inside(c.name); where.Text != "" {
			f.What, f.Places = append(f.What, "its goroutine is in state "+where.Text), where.Places
		}
		f.Detail = bubble.Others()
		s.submit(f, rules.Explanation{})
	}
}

// logf records a line that a node prints.
func (s *Sim) logf(node int, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.printed.Add(int64(len(text)))
	s.lastLine.Store(&trace.Event{At: s.Now(), Text: text})
	s.record(trace.Printed, node, trace.Event{Text: text})
}
