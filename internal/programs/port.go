package programs

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

const (
	// usualTimeout is how long a client waits for one operation, unless it has its own time.
	usualTimeout = 2 * time.Second
	// lateBy is how much longer the test waits for a function of the client that ignores its context.
	lateBy = 100 * time.Millisecond
	// errorPause is how long a client waits after an error.
	errorPause = 100 * time.Millisecond
	// keysInUse is the number of keys of the busy clients. Each retires after writesPerKey, and when a server ends.
	keysInUse, writesPerKey = 3, 30
	// firstKey is the key of the operations that wait for the cluster.
	firstKey = "start"
)

// requests are those that the process of the clients has got.
type requests struct {
	mu         sync.Mutex
	count      int
	waiting    map[int]chan reply                    // by ID
	watching   map[int]func(programiface.WatchEvent) // by ID
	unread     []byte
	log        log            // the output of the process
	errors     []*clientError // in the order of their first times
	lastWriter int            // the server that has answered the latest write
	kinds      []checker.Kind // of the connection that has answered last
	silence    string         // the error of the latest failed request if that was [ErrSilentClient], or ""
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
	r.waiting, r.watching = map[int]chan reply{}, map[int]func(programiface.WatchEvent){}
	dir, _ := os.Getwd()
	command := machine.Command{
		Path: c.program.Binaries.Client, Args: append([]string{"client"}, c.program.ClientArgs...),
		Dir: dir, Environ: c.program.Environ,
	}
	if c.program.HasNativeClient {
		command.Env, command.Environ, command.IsNative, command.HasControl = command.Environ, nil, true, true
	}
	host, nothing := c.machines.Machine(c.Size()), func() {}
	err := host.Start(c.Network(), c.Network().Boot(c.Size()), command, machine.Events{
		Changing: nothing, Syncing: nothing, Synced: nothing, Affected: nothing, Received: r.receive,
		Printed: func(line string) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.log.add(c.Now(), line)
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
		var got reply
		switch r.unread = rest; {
		case json.Unmarshal(line, &got) != nil || r.waiting[got.ID] == nil:
		case got.Change != nil:
			r.watching[got.ID](*got.Change)
		default:
			r.waiting[got.ID] <- got
			delete(r.waiting, got.ID)
		}
	}
}

// A port executes the operations of a client in the process of the clients. It tries each one once.
type port struct {
	*clients.Client
	c        *Programs
	server   int  // the next operation goes there, unless it names a server
	isBusy   bool // see [Programs.StartBusyClients]
	isProber bool
	stays    bool
	timeout  time.Duration

	deliver   func(programiface.WatchEvent) // of its present watch
	own       ownOperations
	freshKeys int         // that it has written
	isTaken   atomic.Bool // A goroutine uses this patient client or administrator.
}

// NewClient returns a client. It tries each operation once, and asks the next server after an error.
func (c *Programs) NewClient() *clients.Client { return c.newClient(usualTimeout).Client }

func (c *Programs) newClient(timeout time.Duration) *port {
	cl := &port{Client: c.pool.Add(), c: c, timeout: timeout}
	cl.Port, cl.Replace, cl.server = cl, cl.replace, cl.ID%c.Size()
	if c.largestValue > 0 {
		cl.Suffix = func() string { return c.drawSize(cl.Client) }
	}
	return cl
}

// ask sends a request to the process of the clients, and waits for the reply. The caller needs an instant of its own,
// and shares the instant of the reply with other clients.
func (cl *port) ask(asked request) reply {
	c, r, replied := cl.c, &cl.c.requests, make(chan reply, 1)
	r.mu.Lock()
	r.count++
	asked.ID, asked.Client, asked.Members, asked.Timeout = r.count, cl.ID, c.members(), cl.timeout
	r.waiting[asked.ID], r.watching[asked.ID] = replied, cl.deliver
	r.mu.Unlock()

	line, _ := json.Marshal(asked)
	c.machines.Machine(c.Size()).Send(append(line, '\n'))
	got, ok := sim.Receive(c.Sim, cl.Caller(), replied, cl.timeout+lateBy)
	if got.Failed = got.Failed || !ok; !ok && !c.IsStopping() {
		got.Error = "the function has not returned when its context ended"
	}
	if got.Ended {
		cl.Sleep(0)
		c.Fail(rules.ContractProgram, fmt.Sprintf("Connect or %s has ended its goroutine, as t.Fatal and require do. "+
			"Return an error instead", asked.Function), quoteLog(theClients, c.lastLinesOfClients()))
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, asked.ID)
	delete(r.watching, asked.ID)
	if got.Kinds != nil {
		r.kinds = got.Kinds
	}
	if got.Error != "" && asked.Function != isLeader {
		r.addError(asked.Server, fmt.Sprintf("%s: %s", cmp.Or(asked.Name, asked.Function), got.Error), c.Now())
		r.silence = ""
		if got.Silent {
			r.silence = got.Error
		}
	}
	return got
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

// Has implements [clients.Port].
func (cl *port) Has(kind checker.Kind) bool {
	r := &cl.c.requests
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.kinds, kind)
}

// replace implements [clients.Client.Replace]. Scenarios read and write keys, but a service may lack that. A log gets a
// write in place of a read, and a service with a model gets one of its own operations.
func (cl *port) replace(in checker.Input) (other checker.Input, isReplaced bool) {
	switch {
	case cl.c.program.Generate != nil && (cl.own.isOnly || !cl.Has(checker.Put)):
		return cl.drawOwn(), true
	case in.Kind == checker.Get && cl.Has(checker.Watch) && !cl.Has(checker.Get):
		return cl.Make(checker.Put, in.Key), true
	}
	return in, false
}

// Try implements [clients.Port].
func (cl *port) Try(op clients.Operation) clients.Answer {
	c, answer := cl.c, clients.Answer{Outcome: checker.Done, Server: op.Server}
	if op.Server == clients.AnyServer {
		answer.Server = cl.server
	}
	function := clients.FunctionOf(op.Kind)
	s, calledAt := c.servers[answer.Server], c.Now()
	if op.Kind == checker.Do {
		cl.beginOwn(op.ID)
	}
	got := cl.ask(request{Server: answer.Server, Function: function, Input: op.Input, Encoded: cl.own.encoded})
	if !got.Failed {
		s.update(func() { s.answeredAt = max(s.answeredAt, calledAt) })
	}
	switch answer.Output = got.Output; {
	case got.Lacking:
		c.Fail(rules.ContractProgram, "Program.Connect returned a Connection without "+function)
	case got.NotSent || got.Refused || got.Failed && op.Kind == checker.Get:
		answer.Outcome = checker.NeverHappened
	case got.Failed:
		answer.Outcome = checker.Unknown
	}
	cl.Sleep(0) // Several replies may have come in one step.
	if op.Kind == checker.Do {
		cl.endOwn(op.ID, got, &answer)
	}
	if got.Failed && op.Server == clients.AnyServer && !cl.stays {
		if cl.server = c.NextAfter(cl.server, 1); !c.hasStarted(cl.server) {
			cl.server = 0
		}
	}
	if !got.Failed && op.IsWritten(got.Output) {
		c.evidence.acknowledge(op.Input, c.FaultsInEffect(), cl)
		c.requests.mu.Lock()
		defer c.requests.mu.Unlock()
		c.requests.lastWriter = answer.Server
	}
	return answer
}

// putFirstKey writes a new value to firstKey.
func (cl *port) putFirstKey(server int) (ok bool) {
	_, ok = cl.DoAt(server, cl.Make(checker.Put, firstKey))
	return ok
}

// SetWorkload sets the pauses of the busy clients in percent of the usual ones, and [clients.Behavior.Deletes].
func (c *Programs) SetWorkload(pauses, deletes int) {
	c.pool.SetWorkload(func(h *clients.Behavior) {
		h.ShortestPause = h.ShortestPause * time.Duration(pauses) / 100
		h.LongestPause, h.Deletes = h.LongestPause*time.Duration(pauses)/100, deletes
	})
}

// StartBusyClients starts n clients that read and write until the faults stop.
//
// Each server has a client that stays with it and waits long, so a server that is cut off or paused gets requests. The
// other clients give up soon and move on, so the servers that can answer stay busy.
func (c *Programs) StartBusyClients(n int) {
	c.StopIfFailed()
	for i := range n {
		cl := c.newClient(0)
		cl.server, cl.stays, cl.isBusy, c.evidence.hasBusy = i/2%c.Size(), i%2 == 1, true, true
		cl.own.isOnly = i%4 >= 2
		if cl.timeout = cl.Between(c.timing.Election/20, c.timing.Election/5); cl.stays {
			cl.timeout = cl.Between(c.timing.Election/5, 3*c.timing.Election/2)
		}
		c.pool.KeepBusy(cl.Client, c.keys)
	}
}
