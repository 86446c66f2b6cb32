package programs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
)

const (
	// usualTimeout is how long a client waits for one operation, unless it has its own time.
	usualTimeout = 2 * time.Second
	// lateBy is how much longer the test waits for a function of the client that ignores its context.
	lateBy = 100 * time.Millisecond
	// errorPause is how long a client waits after an error.
	errorPause = 100 * time.Millisecond
	// firstKey is the key of the operations that wait for the cluster.
	firstKey = "start"
)

// requests are those that the process of the clients has got.
type requests struct {
	mu         sync.Mutex
	count      int
	waiting    map[int]chan machine.Reply // by ID
	unread     []byte
	log        []string       // the output of the process
	errors     []*clientError // in the order of their first times
	lastWriter int            // the server that has answered the latest write
	can        abilities      // of the connection that has answered last
	acksLeft   int            // until the power fails; 0 means never
	acksUntil  time.Duration  // ends this crash point
}

// A clientError is an error that the client has returned for a server, perhaps several times.
type clientError struct {
	server  int
	text    string // of the latest time
	pattern string // the text without its long numbers
	times   int
	last    time.Duration
}

// startClients starts the process of the clients. Its machine never fails.
func (c *Programs) startClients() {
	r := &c.requests
	r.waiting = map[int]chan machine.Reply{}
	dir, _ := os.Getwd()
	command := machine.Command{
		Path: c.program.Binaries.Client, Args: append([]string{"client"}, c.program.ClientArgs...),
		Dir: dir, Environ: c.program.Environ,
	}
	host, nothing := c.machines.Machine(c.Size()), func() {}
	err := host.Start(c.Network(), c.Network().Boot(c.Size()), command, machine.Events{
		Changing: nothing, Syncing: nothing, Synced: nothing, Affected: nothing, Received: r.receive,
		Printed: func(line string) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.log = append(r.log, fmt.Sprintf("%12.6fs  %s", c.Now().Seconds(), line))
		},
		Exited: func(exit machine.Exit) {
			host.Kill()
			c.Report(c.failureOfClients(exit))
		},
	})
	if err != nil {
		c.Fail(rules.Harness, err.Error())
	}
}

// receive gives each complete reply to the client that waits for it.
func (r *requests) receive(data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unread = append(r.unread, data...)
	for {
		line, rest, isComplete := bytes.Cut(r.unread, []byte("\n"))
		if !isComplete {
			return
		}
		var reply machine.Reply
		if r.unread = rest; json.Unmarshal(line, &reply) == nil && r.waiting[reply.ID] != nil {
			r.waiting[reply.ID] <- reply
		}
	}
}

// A port executes the operations of a client in the process of the clients. It tries each one once.
type port struct {
	*clients.Client
	c       *Programs
	server  int // the next operation goes there, unless it names a server
	stays   bool
	timeout time.Duration
	values  int
}

// NewClient returns a client. It tries each operation once, and asks the next server after an error.
func (c *Programs) NewClient() *clients.Client { return c.newClient(usualTimeout).Client }

func (c *Programs) newClient(timeout time.Duration) *port {
	cl := &port{Client: c.pool.Add(), c: c, timeout: timeout}
	cl.Port, cl.server = cl, cl.ID%c.Size()
	return cl
}

// abilities are the optional operations of a connection.
type abilities struct{ deletes, swaps bool }

// ask sends a request to the process of the clients, and waits for the reply. The caller needs an instant of its own,
// and shares the instant of the reply with other clients.
func (cl *port) ask(request machine.Request) machine.Reply {
	c, r, replied := cl.c, &cl.c.requests, make(chan machine.Reply, 1)
	r.mu.Lock()
	r.count++
	request.ID, request.Client, request.Servers, request.Timeout = r.count, cl.ID, c.Size(), cl.timeout
	r.waiting[request.ID] = replied
	r.mu.Unlock()

	line, _ := json.Marshal(request)
	c.machines.Machine(c.Size()).Send(append(line, '\n'))
	reply, ok := sim.Receive(c.Sim, cl.Caller(), replied, cl.timeout+lateBy)
	if reply.Failed = reply.Failed || !ok; !ok && !c.IsStopping() {
		reply.Error = "the function has not returned when its context ended"
	}
	if reply.Ended {
		cl.Sleep(0)
		c.Fail(rules.ContractProgram, fmt.Sprintf("Connect or %s has ended its goroutine, as t.Fatal and require do. "+
			"Return an error instead", request.Verb), quoteLog(theClients, c.lastLinesOfClients()))
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, request.ID)
	if !reply.Failed && !reply.Lacking { // Otherwise the process may not have used a connection.
		r.can = abilities{deletes: reply.Deletes, swaps: reply.Swaps}
	}
	if reply.Error != "" && request.Verb != machine.IsLeader {
		r.addError(request.Server, fmt.Sprintf("%s: %s", request.Verb, reply.Error), c.Now())
	}
	return reply
}

// longNumber matches ports and IDs, which differ each time that an error occurs. A status such as 503 is shorter.
var longNumber = regexp.MustCompile(`\d{4,}`)

func (r *requests) addError(server int, text string, now time.Duration) {
	pattern := longNumber.ReplaceAllString(text, "")
	for _, e := range r.errors {
		if e.server == server && e.pattern == pattern {
			e.text, e.times, e.last = text, e.times+1, now
			return
		}
	}
	r.errors = append(r.errors, &clientError{server, text, pattern, 1, now})
}

// verbs are the functions of a connection for the kinds of operations.
var verbs = map[checker.Kind]machine.Verb{
	checker.Get: machine.Get, checker.Put: machine.Put,
	checker.Delete: machine.Delete, checker.CompareAndSet: machine.CompareAndSet,
}

func (r *requests) abilities() abilities {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.can
}

// Has implements [clients.Port].
func (cl *port) Has(kind checker.Kind) bool {
	can := cl.c.requests.abilities()
	return kind == checker.Get || kind == checker.Put ||
		kind == checker.Delete && can.deletes || kind == checker.CompareAndSet && can.swaps
}

// Try implements [clients.Port].
func (cl *port) Try(op clients.Operation) clients.Answer {
	c, server, input := cl.c, op.Server, op.Input
	request := machine.Request{
		Server: server, Verb: verbs[input.Kind], Key: input.Key, Old: input.Expect, Value: input.Value,
	}
	if server == clients.AnyServer {
		request.Server = cl.server
	}
	var output checker.Output
	reply, outcome := cl.ask(request), checker.Done
	switch {
	case reply.Lacking:
		c.Fail(rules.ContractProgram, fmt.Sprintf("Program.Connect returned a Connection without %s", request.Verb))
	case reply.NotSent || reply.Failed && request.Verb == machine.Get:
		outcome = checker.NeverHappened
	case reply.Failed:
		outcome = checker.Unknown
	case input.Kind == checker.CompareAndSet:
		output = clients.OutputOfSwap(input, reply.Swapped)
	default:
		output = checker.Output{Value: reply.Value, Found: reply.Value != ""}
	}
	cl.Sleep(0) // Several replies may have come in one step.
	if reply.Failed && server == clients.AnyServer && !cl.stays {
		if cl.server = c.NextAfter(cl.server, 1); !c.hasStarted(cl.server) {
			cl.server = 0
		}
	}
	if !reply.Failed {
		c.keys.note(input, output)
	}
	if !reply.Failed && input.Kind != checker.Get && !output.Hidden {
		c.afterAck(request.Server)
	}
	return clients.Answer{Outcome: outcome, Output: output, Server: request.Server}
}

func (cl *port) nextValue() string {
	cl.values++
	return fmt.Sprintf("%d-%d", cl.ID, cl.values)
}

// Random ignores the number of keys, because the keys change during a run.
func (cl *port) Random(_, _ int) checker.Input {
	if cl.Rand.IntN(2) == 0 {
		return checker.Input{Kind: checker.Get, Key: cl.c.keys.toRead(cl.Rand)}
	}
	keys, can := &cl.c.keys, cl.c.requests.abilities()
	if can.deletes && cl.Rand.IntN(10) == 0 {
		return checker.Input{Kind: checker.Delete, Key: keys.toDelete(cl.Rand)}
	}
	input := checker.Input{Kind: checker.Put, Key: keys.toWrite(cl.Rand), Value: cl.nextValue()}
	if can.swaps && cl.Rand.IntN(3) == 0 {
		input.Kind, input.Expect = checker.CompareAndSet, keys.lastSeen(input.Key)
	}
	return input
}

// between draws a duration whose logarithm is uniformly distributed.
func (cl *port) between(least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), cl.Rand.Float64()))
}

// StartBusyClients starts n clients that read and write until the faults stop.
//
// Each server has a client that stays with it and waits long, so a server that is cut off or paused gets requests. The
// other clients give up soon and move on, so the servers that can answer stay busy.
func (c *Programs) StartBusyClients(n int) {
	c.StopIfFailed()
	for i := range n {
		cl := c.newClient(0)
		cl.server, cl.stays = i/2%c.Size(), i%2 == 1
		if cl.timeout = cl.between(c.timing.Election/20, c.timing.Election/5); cl.stays {
			cl.timeout = cl.between(c.timing.Election/5, 3*c.timing.Election/2)
		}
		c.pool.Go(cl.keepBusy)
	}
}

func (cl *port) keepBusy() {
	for works := false; !cl.c.pool.IsStopped(); {
		pause := cl.between(2*time.Millisecond, cl.c.timing.Election/8)
		if !works {
			pause += errorPause
		}
		cl.Sleep(pause)
		input := checker.Input{Kind: checker.Get, Key: cl.c.keys.toRead(cl.Rand)}
		if works { // Each write that fails makes the history harder to check.
			input = cl.Random(0, 0)
		}
		if input.Kind == checker.Delete { // It must not hide that the last value is lost.
			if _, works = cl.Get(input.Key); !works {
				continue
			}
		}
		_, works = cl.Do(input)
	}
}

// keys are the keys of the busy clients. A few are in use at a time. A key retires after some writes, and when a server
// ends. So later writes do not hide the loss of its last value, and the history of each key is short.
type keys struct {
	mu      sync.Mutex
	count   int
	current [3]struct{ number, writes int } // number is 0 before the first write
	seen    clients.LastSeen
}

const writesPerKey = 30

func (k *keys) toWrite(r *rand.Rand) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	key := &k.current[r.IntN(len(k.current))]
	if key.number == 0 || key.writes >= writesPerKey {
		k.count++
		key.number, key.writes = k.count, 0
	}
	key.writes++
	return fmt.Sprint("k", key.number)
}

// toRead returns a key that is in use, or sometimes a recent one.
func (k *keys) toRead(r *rand.Rand) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	number := k.current[r.IntN(len(k.current))].number
	if number == 0 || r.IntN(5) == 0 {
		number = max(1, k.count-r.IntN(3*len(k.current)))
	}
	return fmt.Sprint("k", number)
}

// toDelete returns a key that is in use or a recent one. A recent key stays deleted, also if a server that is away
// has its last value. Two of three keys are never deleted.
func (k *keys) toDelete(r *rand.Rand) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return fmt.Sprint("k", max(3, (k.count/3-r.IntN(3))*3))
}

func (k *keys) note(in checker.Input, out checker.Output) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seen.Note(in, out)
}

func (k *keys) lastSeen(key string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seen[key]
}

func (k *keys) retireAll() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range k.current {
		k.current[i].writes = writesPerKey
	}
}
