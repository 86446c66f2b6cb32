package services

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/payload"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// A port executes the operations of a client with the client under test. It waits for each answer, and fails the run if
// none comes.
type port struct {
	*clients.Client
	c        *Services
	calls    clients.Calls       // of the client under test
	locker   serviceiface.Locker // the client under test, or nil
	controls bool                // belongs to a Controller
	doing    atomic.Value        // the current operation as a string; "" between operations
	contacts []contact           // by server
	answerer atomic.Int64        // the server that replied last, or -1

	operations atomic.Int64 // how many have begun
	writes     atomic.Bool  // the current operation is a write
	isAbsent   atomic.Bool  // see [Services.CutOffClient]
}

// A contact is what a client has exchanged with a server during the current operation.
type contact struct {
	requests atomic.Int64
	reply    atomic.Value // the last one as a string, or ""
	repeats  atomic.Int64 // how many replies in a row were equal to the last one
	missing  atomic.Int64 // how many replies said that the key does not exist
	sent     atomic.Int64 // the time of the last request
	slowed   atomic.Bool  // a request has waited, see [clientPeer.slowDown]

	begun, ended atomic.Int64 // the calls of all operations
}

const (
	// manyRequests is how many requests an operation may send to a server at any rate.
	manyRequests = 100
	// requestGap is the least time between further requests.
	requestGap = 50 * time.Millisecond
)

// NewClient returns a client. Each client starts at another time, because it may take its ID from the clock.
func (c *Services) NewClient() *clients.Client {
	c.Sleep(time.Microsecond)
	cl, env := c.newClient(false)
	tested := c.service.NewClient(env)
	c.BootIfRemote(c.Size()+cl.ID, tested)
	cl.calls = clients.CallsOfClient(tested)
	cl.locker, _ = tested.(serviceiface.Locker)
	return cl.Client
}

// newClient returns a client without the code under test, and its links.
func (c *Services) newClient(controls bool) (cl *port, env serviceiface.ClientEnv) {
	client := c.pool.Add()
	id := client.ID
	if id >= maxClients {
		c.Fail(rules.Harness, fmt.Sprintf("the scenario has more than %d clients", maxClients))
	}
	cl = &port{Client: client, c: c, controls: controls, contacts: make([]contact, c.Size())}
	client.Port = cl
	cl.doing.Store("")
	hooks.EnterReplica(c.Size() + id)
	c.byID[id].Store(cl)
	links := c.links(c.Network().Boot(c.Size() + id))
	for g, group := range c.groups {
		for i, node := range group {
			links[g][i] = clientPeer{links[g][i], cl, node}
		}
	}
	random := rand.New(rand.NewPCG(c.Seed(), 0xc11e47+uint64(id)))
	return cl, serviceiface.ClientEnv{Servers: links[0], Groups: links, Rand: random}
}

// A clientPeer is a client's link to a server. Clients repeat their requests for ever, so a call after
// the run ends the goroutine.
type clientPeer struct {
	raftiface.Peer
	client *port
	server int
}

func (p clientPeer) Call(method string, args, reply any) bool {
	contact := &p.client.contacts[p.server]
	if contact.requests.Add(1) > manyRequests {
		p.slowDown(contact)
	}
	contact.sent.Store(int64(p.client.c.Now()))
	request := method + payload.Render(args) // the client may change args during the call
	noReply := p.client.watchCall(p.server, method)
	afterRequest := p.client.beginAbsence()
	contact.begun.Add(1)
	ok := p.Peer.Call(method, args, reply)
	contact.ended.Add(1)
	afterRequest()
	if p.client.c.HasEnded() {
		runtime.Goexit()
	}
	answer := "no reply"
	if ok {
		answer = payload.Render(reply)
		if contact.reply.Swap(answer) != answer {
			contact.repeats.Store(0)
		}
		contact.repeats.Add(1)
		mayRepeat := p.client.controls || p.client.c.service.Locks // these have code above the clerk
		if strings.Contains(answer, "ErrNoKey") && contact.missing.Add(1) == manyRequests && !mayRepeat {
			p.client.c.ignoredAnswer.Store(new(fmt.Sprintf("server %d has answered %s of client %d with ErrNoKey %d "+
				"times, but the client asks again. It must return when a key does not exist",
				p.server, p.client.doing.Load(), p.client.ID, manyRequests)))
		}
		p.client.answerer.Store(int64(p.server))
	} else {
		noReply()
	}
	c := p.client.c
	line := fmt.Sprintf("to client %d: %s for %s", p.client.ID, answer, request)
	c.Record(trace.Printed, p.server, trace.Event{Text: line})
	return ok
}

// slowDown delays a request of a client that retries without a pause. Such a client is correct, but its requests until
// the timeout would take minutes of real time.
func (p clientPeer) slowDown(contact *contact) {
	c := p.client.c
	if wait := time.Duration(contact.sent.Load()) + requestGap - c.Now(); wait > 0 {
		contact.slowed.Store(true)
		over := make(chan struct{})
		c.Network().AfterAs(p.client.Caller()<<32|uint64(p.server), wait, func() { close(over) })
		<-over
	}
}

// Has implements [clients.Port].
func (cl *port) Has(kind checker.Kind) bool { return cl.calls[kind] != nil }

// A WrongResult is the error of an adapter that has seen a wrong result of a lab's clerk. The history would not show
// this result, so the error itself fails the run.
type WrongResult string

func (w WrongResult) Error() string { return string(w) }

// Try implements [clients.Port].
func (cl *port) Try(op clients.Operation) clients.Answer {
	c, input := cl.c, op.Input
	c.Observer().Write(cl.ID, input.Key, input.Value)
	cl.writes.Store(input.Kind != checker.Get)
	stopRepeats := cl.allowRepeats(input)
	var output checker.Output
	err, answered := cl.call(input, func() (err error) {
		output, err = cl.calls[input.Kind](context.Background(), input)
		return err
	})
	if wrong, ok := errors.AsType[WrongResult](err); ok {
		c.Report(c.Failure(rules.ClerkResult, fmt.Sprintf("client %d: %v", cl.ID, wrong)))
		answered = false
	}
	mayRepeat := stopRepeats()
	switch {
	case !answered || mayRepeat: // The result may be that of any execution.
		return clients.Answer{Outcome: checker.Unknown, Server: clients.AnyServer}
	case errors.Is(err, serviceiface.ErrRefused):
		return clients.Answer{Outcome: checker.NeverHappened, Server: clients.AnyServer}
	case err != nil:
		return clients.Answer{Outcome: checker.Unknown, Server: clients.AnyServer}
	}
	c.Observer().CheckRead(cl.ID, input.Key, output.Value)
	return clients.Answer{Outcome: checker.Done, Output: output, Server: int(cl.answerer.Load())}
}

// call calls the client under test and waits for the answer, unless the run fails meanwhile.
func (cl *port) call(what any, f func() error) (err error, answered bool) {
	c := cl.c
	for i := range cl.contacts {
		cl.contacts[i].requests.Store(0)
		cl.contacts[i].reply.Store("")
		cl.contacts[i].slowed.Store(false)
		cl.contacts[i].missing.Store(0)
	}
	cl.operations.Add(1)
	cl.answerer.Store(-1)
	cl.doing.Store(fmt.Sprint(what))
	defer cl.doing.Store("")
	done := make(chan error, 1)
	go func() {
		hooks.EnterReplica(c.Size() + cl.ID)
		returned := false
		defer func() {
			switch v := recover(); {
			case v != nil:
				c.ReportPanic(v, debug.Stack(), "client %d panicked during %v: %v", cl.ID, what, v)
			case !returned && !c.HasEnded():
				c.ReportPanic(nil, debug.Stack(), "client %d %s during %v", cl.ID, labrpc.Goexit, what)
			}
		}()
		err := f()
		returned = true
		done <- err
	}()
	return cl.await(what, done)
}

// await waits for the answer. The timeout starts again with each fault and each repair.
func (cl *port) await(what any, done <-chan error) (err error, answered bool) {
	c := cl.c
	begin, timeout := c.Now(), answerTimeout+c.ElectionTimeout()
	for deadline := c.NewDeadline(timeout); !deadline.Missed(); {
		err, answered = sim.Receive(c.Sim, cl.Caller(), done, deadline.Left())
		if answered || c.IsStopping() {
			return err, answered
		}
		deadline.Renew(timeout - c.SinceOutage())
	}
	waited := (c.Now() - begin).Round(time.Second)
	fact := fmt.Sprintf("client %d has received no answer to %v for %v", cl.ID, what, waited)
	if waited > timeout {
		fact += fmt.Sprintf(". The last fault, repair or change was %v ago", timeout)
	}
	c.Fail(rules.ServiceLiveness, fact, "in this time, "+cl.asked())
	return nil, false
}

// PendingCalls returns a condition that holds when the present calls of a client to a server have ended.
func (c *Services) PendingCalls(client *clients.Client, server int) (haveEnded func() bool) {
	contact := &c.byID[client.ID].Load().contacts[server]
	begun := contact.begun.Load()
	return func() bool { return contact.ended.Load() >= begun }
}

// asked says which servers the client has asked during the current operation, and what they replied.
func (cl *port) asked() string {
	var requests []string
	servers := map[string][]string{} // by reply
	for i := range cl.contacts {
		if n := cl.contacts[i].requests.Load(); n > 0 {
			requests = append(requests, fmt.Sprintf("%d to server %d", n, i))
			reply := cl.contacts[i].reply.Load().(string)
			servers[reply] = append(servers[reply], fmt.Sprint("server ", i))
		}
	}
	text := "it has sent these requests: " + strings.Join(requests, ", ")
	switch {
	case len(requests) == 0:
		return "it has sent no request"
	case len(requests) == 1 && cl.c.Size() > 1:
		text = "it has sent all its requests to one server, " + requests[0]
	}
	for _, reply := range slices.Sorted(maps.Keys(servers)) {
		if names := strings.Join(servers[reply], ", "); reply == "" {
			text += fmt.Sprintf("\n  no reply of %s arrived before the call ended", names)
		} else {
			text += fmt.Sprintf("\n  the last reply of %s: %s", names, reply)
		}
	}
	if absent := cl.c.Others(cl.c.AllConnected()...); len(absent) > 0 {
		text += fmt.Sprintf("\n  down or disconnected: servers %v", absent)
	}
	return text + cl.describeRetries()
}

// describeRetries returns a line about a client that was slowed down, with its most frequent reply, or "".
func (cl *port) describeRetries() string {
	server, most := -1, int64(1)
	for i := range cl.contacts {
		if contact := &cl.contacts[i]; contact.slowed.Load() && contact.repeats.Load() > most {
			server, most = i, contact.repeats.Load()
		}
	}
	if server < 0 {
		return ""
	}
	return fmt.Sprintf("\n  server %d gave the reply %s %d times in a row. The client retries so often that "+
		"raftcheck slowed it down to one request in %v", server, cl.contacts[server].reply.Load(), most, requestGap)
}

// StartClients starts n clients that read and write random keys until StopClients. keys is the number of keys.
func (c *Services) StartClients(n, keys int) {
	c.pool.Start(n, clients.NewKeys("", keys, 0)) // Some services choose the shard by the first letter.
}

// StopClients stops the clients of StartClients and waits for their last operations. Without faults,
// each must end soon.
func (c *Services) StopClients() {
	c.StopIfFailed()
	c.within(c.pool.Stop(), "the last operations of the clients")
}
