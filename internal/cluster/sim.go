package cluster

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/fields"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// pollEvery is how often conditions are checked and replicas are asked for their state.
const pollEvery = 10 * time.Millisecond

// A Sim runs nodes in virtual time, with a network, disks and faults.
//
// Methods that check something end the scenario at the first failure. They may be called on
// the goroutine of the scenario and on those started with [Sim.Go].
type Sim struct {
	// Rand is for random choices of the scenario. It follows from the seed, and is not safe
	// for concurrent use.
	Rand *rand.Rand

	observer *rules.Observer
	stopped  <-chan struct{} // closed at the first failure
	begun    time.Duration   // when all replicas had started
	config   Config
	timing   raftiface.Timing
	net      *labrpc.Network
	nodes    []*node
	system   system
	places   sync.Map // method name → where its code is
	calls    sync.Map // *pendingCall → nil
	stalls   stalls
	changes  changes
	injected injected
	evidence evidence

	processes processes

	isSupervised bool                  // nodes may end and start by themselves
	scene        atomic.Pointer[scene] // of the first failure, if the Sim reported it

	lastLine   atomic.Pointer[trace.Event]   // that a replica printed
	firstCrash atomic.Pointer[rules.Failure] // a panic or an exit, also after another failure

	ignoredAnswer atomic.Pointer[string] // describes a client that asks again and again for a missing key

	mistakes []string // the hints about encodings and clients, after the run

	cues      cues
	victims   []int // of the last Block since the last probe
	spares    [mostSpares]spareClient
	lastSpare int     // counts the operations of spare clients
	prober    *Client // of probes, or nil

	recorder   *checker.Recorder // of the operations of clients
	clients    clients
	scenario   sync.WaitGroup // goroutines of the scenario
	goroutines atomic.Int64   // number of goroutines that the scenario has started
	closing    chan struct{}  // closed when background goroutines must end
	background sync.WaitGroup // goroutines of this package
	clock      atomic.Int64   // the virtual time, for the watchdog outside of the bubble
	ended      atomic.Int64   // the virtual time at the end of the scenario, or 0
	printed    atomic.Int64   // bytes that replicas printed
	outageEnd  atomic.Int64   // the time of the latest fault or repair, or the end of an allowed outage
	awaited    atomic.Int64   // the index of the last command that replicas should apply
}

// A system is what runs on the nodes of a [Sim]: a [Cluster], [Services] or [Programs].
type system interface {
	Workload
	NewClient() *Client
	// begin starts the nodes.
	begin()
	// boot starts the program on a node, and sets the functions of the instance.
	boot(in *instance)
	// monitor records the terms and leaders until the run ends.
	monitor()
	// observe receives each event of the network, also of clients. It must not block.
	observe(e trace.Event)
	// settle ends every scenario that has not failed.
	settle()
}

func newSim(config Config, system system) *Sim {
	s := &Sim{
		Rand: rand.New(rand.NewPCG(config.Seed, 0x5c)),
		observer: rules.Observe(rules.Config{
			Replicas: config.Replicas, Members: raftiface.AllVoters(config.members()),
			Groups: config.groups, Clients: config.clients, Compacts: config.MaxRaftState > 0 || config.isProgram,
			Bytes: config.isProgram, Efficient: config.Implementation.Efficient,
			Features: config.Implementation.Features, Ignored: config.Ignored, Watch: config.Watch,
		}),
		config:  config,
		system:  system,
		changes: changes{made: make([]atomic.Bool, len(config.Changes))},
		timing:  config.Implementation.Timing.WithDefaults(),
	}
	for i := range config.Replicas {
		n := &node{number: i}
		n.storage.saved = func() { s.record(trace.Saved, i, trace.Event{}) }
		s.nodes = append(s.nodes, n)
	}
	return s
}

// open starts the network. It is called in the bubble, to which its channels belong.
func (s *Sim) open() {
	s.stalls.sim = s
	bubble.DelayLocks(s.stalls.delay)
	s.closing = make(chan struct{})
	s.net = labrpc.New(labrpc.Config{
		Replicas:   s.config.Replicas + s.config.clients,
		Seed:       s.config.Seed,
		Conditions: labrpc.Reliable,
		AtMostOnce: s.config.Implementation.CallsAtMostOnce,
		Change:     s.changeMessage,
		Contents:   s.config.Contents,
		Read:       s.reader(),
		Record:     s.recordNetwork,
		Report:     s.reportRPC,
	})
	s.stopped = s.observer.Begin(s.net.Now)
	s.recorder = checker.NewRecorder(s.Now)
}

// reader returns the function that reads messages. If the trace has contents, it also finds the
// code that sends a message.
func (s *Sim) reader() func(m *trace.Message, content any) {
	read := fields.Reader(s.config.Implementation.Translate)
	if !s.config.Contents {
		return read
	}
	return func(m *trace.Message, content any) {
		read(m, content)
		if m.Request == nil {
			m.Place = bubble.Foreign(string(debug.Stack()))
		} else if place, ok := s.places.Load(m.Method); ok {
			m.Place = place.(string)
		}
	}
}

// serve answers messages to an instance with the methods of the receivers.
func (s *Sim) serve(in *instance, receivers ...any) {
	if s.config.Contents {
		for _, r := range receivers {
			s.placeMethods(r)
		}
	}
	if err := in.net.Serve(receivers...); err != nil {
		s.fail(rules.ContractMake, err.Error())
	}
}

// placeMethods finds the code of the methods that answer messages.
func (s *Sim) placeMethods(receiver any) {
	t := reflect.TypeOf(receiver)
	name := t.Name()
	if t.Kind() == reflect.Pointer {
		name = t.Elem().Name()
	}
	for m := range t.Methods() {
		f := runtime.FuncForPC(m.Func.Pointer())
		if file, line := f.FileLine(f.Entry()); strings.HasSuffix(file, ".go") { // not a method of an embedded type
			s.places.Store(name+"."+m.Name, fmt.Sprintf("%s (%s:%d)", f.Name(), file, line))
		}
	}
}

// Seed returns the seed of the run.
func (s *Sim) Seed() uint64 { return s.config.Seed }

// Now returns the virtual time since the run began.
func (s *Sim) Now() time.Duration { return s.net.Now() }

// Size returns the number of nodes.
func (s *Sim) Size() int { return len(s.nodes) }

// Others returns all nodes except the given ones.
func (s *Sim) Others(except ...int) (rest []int) {
	for i := range s.nodes {
		if !slices.Contains(except, i) {
			rest = append(rest, i)
		}
	}
	return rest
}

// NextAfter returns the n-th node after the given one. Node 0 follows the last node.
func (s *Sim) NextAfter(node, n int) int { return (node + n) % s.Size() }

// ElectionTimeout returns how long a scenario waits for an election: twice the longest time that
// the implementation declares, because a correct Raft may have some split votes.
func (s *Sim) ElectionTimeout() time.Duration { return 2 * s.timing.Election }

// Heartbeat returns the longest time between two messages of a leader to a follower that the
// implementation declares. If it declares none, this is the default, or the measured time if that is
// longer.
func (s *Sim) Heartbeat() time.Duration {
	if s.config.Implementation.Timing.Heartbeat > 0 {
		return s.timing.Heartbeat
	}
	return max(s.timing.Heartbeat, min(rules.Ask(s.observer, (*rules.Checker).Heartbeat), s.timing.Election/10))
}

// Sleep lets virtual time pass.
func (s *Sim) Sleep(d time.Duration) { s.sleepAs(0, d) }

// sleepAs is Sleep for callers that may call it at the same instant.
func (s *Sim) sleepAs(caller uint64, d time.Duration) {
	s.stopIfFailed()
	over, _ := s.timer(caller, d)
	select {
	case <-over:
	case <-s.stopped:
	}
	s.stopIfFailed()
}

// timer returns a channel that is closed after d, unless cancel is called before. Callers at
// the same instant need different numbers.
func (s *Sim) timer(caller uint64, d time.Duration) (fired chan struct{}, cancel func() bool) {
	fired = make(chan struct{})
	return fired, s.net.AfterAs(caller, d, func() { close(fired) })
}

// step moves the caller to an instant of its own. The scenario may have woken up in an instant
// in which a replica acts, and Go chooses their order.
func (s *Sim) step() { s.Sleep(0) }

// pauseBriefly is step with a random wait of up to two milliseconds. The wait follows from the
// present instant, which no other goroutine of the scenario shares.
func (s *Sim) pauseBriefly() { s.Sleep(s.drawn(2*time.Millisecond, int(s.Now()))) }

// drawn returns a duration in [0, most) that follows from the seed and the numbers.
func (s *Sim) drawn(most time.Duration, numbers ...int) time.Duration {
	h := fnv.New64a()
	fmt.Fprint(h, s.config.Seed, numbers)
	return time.Duration(h.Sum64() % uint64(most))
}

// Scaled returns d, or a multiple of it if the replicas wait longer than usual before they start
// an election. Scenarios use it for times that must be about as long as an election. They choose d
// for election timeouts of 300 to 600 ms. Before the first election, Scaled returns d: wait for a
// leader first.
func (s *Sim) Scaled(d time.Duration) time.Duration {
	firstMessage := rules.Ask(s.observer, (*rules.Checker).FirstMessage)
	for wait := firstMessage - s.begun; wait >= 600*time.Millisecond; wait /= 2 {
		d *= 2
	}
	return d
}

// Until waits until a condition holds, and reports whether it did within the time. The
// condition is checked every ten milliseconds, or less often: see [Sim.pollAfter].
func (s *Sim) Until(within time.Duration, condition func() bool) bool {
	begin := s.Now()
	for deadline := begin + within; ; s.Sleep(s.pollAfter(s.Now() - begin)) {
		s.stopIfFailed()
		if condition() {
			return true
		}
		if s.Now() >= deadline {
			return false
		}
	}
}

// pollAfter returns the time until the next look at a condition. Runs that follow cues are long and wait often, so
// they look less often the longer they have waited.
func (s *Sim) pollAfter(waited time.Duration) time.Duration {
	if s.cues.isOn.Load() {
		return max(pollEvery, min(waited/4, 20*pollEvery))
	}
	return pollEvery
}

// Go runs f on another goroutine, from an instant of its own on. The scenario ends after f.
func (s *Sim) Go(f func()) {
	begin := s.drawn(2*time.Millisecond, int(s.goroutines.Add(1)))
	s.scenario.Go(func() {
		s.guard(func() {
			s.Sleep(begin)
			runSteps(f)
		})
	})
}

// InBackground runs functions at the same time, each like [Sim.Go], and returns a function that waits for them.
func (s *Sim) InBackground(functions ...func()) (wait func()) {
	var running sync.WaitGroup
	for _, f := range functions {
		running.Add(1)
		s.Go(func() {
			defer running.Done()
			f()
		})
	}
	return running.Wait
}

// Traffic returns the number of messages and bytes so far. A request and its reply count as
// one message.
func (s *Sim) Traffic() (messages, bytes int) { return s.net.Total() }

// Sent returns the number of messages that a node has sent so far, without replies.
func (s *Sim) Sent(node int) (messages int) { return s.net.Sent(node) }

// record records an event of a node that happens now. -1 stands for no node.
func (s *Sim) record(kind trace.Kind, node int, e trace.Event) {
	e.At, e.Kind, e.From, e.To = s.Now(), kind, node, -1
	if kind == trace.Fault {
		s.AllowOutage(0)
	}
	s.cues.watch(e)
	s.observer.Add(e)
}

func isClosed(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// lastShown returns the last state that a replica has shown.
func (s *Sim) lastShown(replica int) rules.State {
	return rules.Ask(s.observer, func(c *rules.Checker) rules.State { return c.StateOf(replica) })
}
