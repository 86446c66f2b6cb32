package labrpc

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A testNetwork is a network on which every replica has a server. Replica 0 calls the others.
type testNetwork struct {
	*Network
	recorder
	t *testing.T

	mu      sync.Mutex
	nodes   []*Node
	servers []*server
	reports []error
}

// steady delays each message by a millisecond.
var steady = Conditions{Delay: time.Millisecond}

// withNetwork runs f in a bubble with a network. It fails the test if the network reports an
// error that f does not take with takeReports.
func withNetwork(t *testing.T, config Config, f func(w *testNetwork)) {
	synctest.Test(t, func(t *testing.T) {
		w := &testNetwork{t: t}
		if config.Replicas == 0 {
			config.Replicas = 2
		}
		config.Report = func(_ int, err error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.reports = append(w.reports, err)
		}
		config.Record = w.keep
		w.Network = New(config)
		w.nodes, w.servers = make([]*Node, config.Replicas), make([]*server, config.Replicas)
		for i := range config.Replicas {
			w.boot(i)
		}
		defer w.Close()
		f(w)
		require.Empty(t, w.takeReports())
	})
}

// A recorder records the events of a network.
type recorder struct {
	mu  sync.Mutex
	log trace.Log
}

func (r *recorder) keep(e trace.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log.Add(e)
}

func (r *recorder) events() []trace.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Events()
}

func (r *recorder) hash() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Hash()
}

func (w *testNetwork) boot(replica int) {
	node, server := w.Boot(replica), &server{}
	require.NoError(w.t, node.Serve(server))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[replica], w.servers[replica] = node, server
}

func (w *testNetwork) restart(replica int) {
	w.node(replica).Halt()
	w.boot(replica)
}

// node returns the current instance of a replica.
func (w *testNetwork) node(replica int) *Node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[replica]
}

func (w *testNetwork) server(replica int) *server {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.servers[replica]
}

func (w *testNetwork) peer(from, to int) raftiface.Peer { return w.node(from).Peers()[to] }

// ping calls replica 1 from replica 0. It returns the number in the reply and the duration of the
// call.
func (w *testNetwork) ping(number int) (doubled int, ok bool, took time.Duration) {
	begin := w.Now()
	var reply pong
	ok = w.peer(0, 1).Call("server.Ping", &ping{Number: number}, &reply)
	return reply.Doubled, ok, w.Now() - begin
}

func (w *testNetwork) takeReports() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []string
	for _, err := range w.reports {
		all = append(all, err.Error())
	}
	w.reports = nil
	return all
}

// eventKinds returns the kinds of all message events. Those of replies are in parentheses.
func (w *testNetwork) eventKinds() string {
	var kinds []string
	for _, e := range w.events() {
		switch {
		case e.Message == nil:
		case e.Message.Request != nil:
			kinds = append(kinds, "("+e.Kind.String()+")")
		default:
			kinds = append(kinds, e.Kind.String())
		}
	}
	return strings.Join(kinds, " ")
}

type ping struct {
	Number int
	List   []int
}

type pong struct {
	Doubled int
	List    []int
}

type note struct{ Text string }

// server has the RPC handlers of a replica. Its hooks run after the default behaviour.
type server struct {
	onPing func(args *ping, reply *pong)
	onNote func(n *note)

	mu    sync.Mutex
	pings []int
	notes []string
}

func (s *server) Ping(args *ping, reply *pong) {
	s.mu.Lock()
	s.pings = append(s.pings, args.Number)
	s.mu.Unlock()
	reply.Doubled = 2 * args.Number
	if s.onPing != nil {
		s.onPing(args, reply)
	}
}

func (s *server) Note(n *note) {
	s.mu.Lock()
	s.notes = append(s.notes, n.Text)
	s.mu.Unlock()
	if s.onNote != nil {
		s.onNote(n)
	}
}

func (s *server) pinged() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pings)
}

func (s *server) noted() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.notes...)
}
