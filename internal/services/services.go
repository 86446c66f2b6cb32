package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// A Setup says how a service is deployed.
type Setup struct {
	serviceiface.Service
	// MaxRaftState is [serviceiface.ServerEnv.MaxRaftState]. 0 means never.
	MaxRaftState int
	// Groups is the number of groups that store shards, each with [sim.Config.Replicas] servers. 0 means a service
	// without shards.
	Groups int
}

// Services has complete servers with their own clients. A scenario knows only the results of clients
// and the messages between servers. It also calls the methods of [sim.Sim].
type Services struct {
	*sim.Sim
	service   Setup
	groups    [][]int // the nodes of each group
	pool      *clients.Pool
	spareKeys *clients.Keys                    // of [Services.Write]
	byID      [maxClients]atomic.Pointer[port] // of the clients

	holders       sync.Map // name of a lock → ID of the client that holds it
	unanswered    unanswered
	absences      absences
	states        states
	newClients    int                    // of the probes
	ignoredAnswer atomic.Pointer[string] // describes a client that asks again and again for a missing key
}

const (
	// maxClients is how many clients a run may have.
	maxClients = 24
	// answerTimeout is how long a client waits for an answer after the last fault or repair. A scenario whose faults
	// prevent answers for longer calls [sim.Sim.AllowOutage].
	answerTimeout = time.Minute
)

// Run runs a scenario on servers of a service, and returns the checked result.
func Run(t *testing.T, config sim.Config, service Setup, scenario func(c *Services)) *rules.Result {
	c := &Services{service: service, spareKeys: clients.NewKeys("s", 2, 0)}
	c.unanswered.handling = map[*trace.Message]trace.Event{}
	c.states.first = map[[2]int]*savedState{}
	c.groups, config.Replicas = service.arrange(config.Replicas)
	config.Implementation = service.Implementation()
	c.Sim = sim.New(config, sim.System{
		Rules: rules.Config{Groups: c.groups, Clients: maxClients, Compacts: service.MaxRaftState > 0},
		Boot:  c.boot, Monitor: func() { c.FollowMessages() }, Observe: c.observe, Settle: c.settle,
		History: func() checker.History { return c.pool.Recorder.History() }, Explain: c.explain,
	})
	habits := clients.UsualHabits
	habits.TestsState = true
	c.pool = clients.NewPool(c.Sim, habits, c.NewClient)
	return c.Sim.Run(t, func() { scenario(c) })
}

// boot starts a server on a node.
func (c *Services) boot(in *sim.Instance) (crashed, kill func()) {
	group, me := c.place(in.Node)
	links := c.links(in.Net)
	env := serviceiface.ServerEnv{
		Peers: links[group], Groups: links, Group: group, Me: me, Persister: c.diskOf(in),
		MaxRaftState: cmp.Or(c.service.MaxRaftState, -1),
		Rand:         in.Rand(),
		Logf:         in.Logf,
	}
	var server serviceiface.Server
	var err error
	in.Call("Start", func() {
		server, err = c.service.Start(env)
		c.BootIfRemote(in.Node, server)
	})
	if err != nil || server == nil {
		what := fmt.Sprintf("Start of server %d (start %d) returned no server, with the error: %v",
			in.Node, in.Start, err)
		c.FailWith(c.FailureFrom(rules.ContractMake, err, what))
	}
	if stopper, ok := server.(raftiface.Shutdowner); ok {
		in.Shutdown = stopper.Shutdown
	}
	in.Serve(server.Receivers()...)
	return nil, server.Kill
}

// observe receives the events of the network.
func (c *Services) observe(e trace.Event) {
	switch {
	case max(e.From, e.To) >= c.Size():
		c.followRequest(e)
	case e.Kind == trace.Delivered && e.Message.Request == nil && e.Message.Raft == nil &&
		c.areInOneGroup(e.From, e.To):
		c.NoteInstall() // a message that cannot be read may be a snapshot
		c.states.isUnread.Store(true)
	}
}

// Leader returns the server that sent messages as the leader of the latest term. ok is false if it is
// down, or if the messages cannot be read.
func (c *Services) Leader() (leader int, ok bool) { return c.LeaderOf(0) }

// LeaderOf is Leader for a group of a service with shards.
func (c *Services) LeaderOf(group int) (leader int, ok bool) {
	c.Step()
	term := 0
	for _, i := range c.groups[group] {
		if led := c.lastLed(i); led > term {
			leader, term = i, led
		}
	}
	return leader, term > 0 && c.IsUp(leader)
}

// LoseReplies makes the clients receive no replies of a server, or again all of them. The server
// executes their operations.
func (c *Services) LoseReplies(server int, lose bool) {
	c.setLoss(lose, "replies", server, fmt.Sprintf("receive replies of server %d", server),
		func(client int) *labrpc.Link { return c.Network().Link(server, client) })
}

// LoseRequests makes the requests of all clients to a server get lost, or again arrive.
func (c *Services) LoseRequests(server int, lose bool) {
	c.setLoss(lose, "requests", server, fmt.Sprintf("reach server %d", server),
		func(client int) *labrpc.Link { return c.Network().Link(client, server) })
}

// setLoss changes a link of each client. The text of the fault says what clients do without the loss.
func (c *Services) setLoss(lose bool, kind string, server int, text string, link func(client int) *labrpc.Link) {
	conditions := labrpc.Reliable
	if lose {
		conditions.Loss, text = 1, "do not "+text
	}
	c.InjectUnless(!lose, kind, []int{server}, "clients "+text, func() {
		if lose {
			c.CountFault()
		}
		for i := range c.byID {
			if cl := c.byID[i].Load(); cl == nil || !cl.controls {
				link(c.Size() + i).SetConditions(conditions)
			}
		}
	})
}

// WaitForLeader waits for a leader other than the given servers, and returns it. If no server becomes leader in
// time, the scenario fails. If no message names a leader, it returns any other server: perhaps the messages
// cannot be read, or the first term is 0.
func (c *Services) WaitForLeader(except ...int) (leader int) {
	elected := c.Eventually(c.ElectionTimeout(), func() (ok bool) {
		leader, ok = c.Leader()
		return ok && !slices.Contains(except, leader)
	})
	if !slices.ContainsFunc(c.Others(), func(i int) bool { return c.lastLed(i) > 0 }) {
		return c.Others(except...)[0]
	}
	if !elected {
		c.Fail(rules.ElectionLiveness,
			fmt.Sprintf("for %v, no server except %v has sent a message as leader", c.ElectionTimeout(), except))
	}
	return leader
}

// within fails the run if something takes too long although no faults are left.
func (c *Services) within(wait func(), what string) {
	timeout := sim.SettleTimeout + c.ElectionTimeout()
	if !c.WaitFor(wait, c.AfterOutage(timeout)) {
		facts := []string{fmt.Sprintf("%s have not ended %v after the faults stopped", what, timeout)}
		for id := range c.byID {
			if cl := c.byID[id].Load(); cl != nil && cl.doing.Load() != "" {
				facts = append(facts,
					fmt.Sprintf("client %d still waits for an answer to %v. %s", id, cl.doing.Load(), cl.asked()))
				break
			}
		}
		c.Fail(rules.ServiceLiveness, strings.Join(facts, ": "))
	}
	c.StopIfFailed()
}

// settle ends every scenario: the faults stop, all servers run, and all clients must get their answers.
// Then a client reads every key, so that the history shows lost writes.
func (c *Services) settle() {
	c.StopIfFailed()
	c.BeginSettling("servers")
	c.endAbsences()
	c.RestartAll()
	c.within(c.WaitForScenario, "the operations of the scenario")
	c.StopClients()
	reader := c.NewClient()
	c.within(func() {
		if len(c.pool.Recorder.History()) == 0 { // A shrunk schedule may have no operation.
			reader.Get("k0")
		}
		if key, ok := reader.ReadAll(clients.AnyServer, sim.SettleTimeout); !ok {
			c.failErrors("read of key " + key)
		}
		unproven, hasWritten := c.pool.UnprovenWrites()
		if unproven != nil && !hasWritten {
			c.NoteNotReached("each write of the scenario returned an error")
		}
		for _, op := range unproven {
			writer := c.byID[op.Client].Load() // another client than the reader, which must ask the servers
			if !writer.Repeat(op.Input, sim.SettleTimeout) {
				c.failErrors(fmt.Sprintf("%s of key %s", clients.FunctionOf(op.Input.Kind), op.Input.Key))
			}
			c.mustRead(reader, op.Input.Key)
		}
	}, "reads of all keys")
	c.CheckMessages()
	c.checkAnswered()
}

// MustWrite repeats a write until it returns no error, each time with another value. The run fails if that takes too
// long. So the scenario calls it only while no fault is in effect, and no other client writes the key.
func (c *Services) MustWrite(client *clients.Client, write checker.Input) {
	value, tries := write.Value, 0
	try := func() bool {
		if tries++; tries > 1 {
			write.Value = fmt.Sprintf("%s (try %d)", value, tries)
		}
		_, ok := client.Do(write)
		return ok
	}
	if !client.Retry(sim.SettleTimeout, try) {
		c.failErrors("write of key " + write.Key)
	}
}

// mustRead repeats a read until it returns no error. No fault may be in effect.
func (c *Services) mustRead(client *clients.Client, key string) {
	if !client.Retry(sim.SettleTimeout, func() bool { _, ok := client.Get(key); return ok }) {
		c.failErrors("read of key " + key)
	}
}

// failErrors fails the run because each try of an operation has failed. A history of errors is linearizable, but it
// shows nothing.
func (c *Services) failErrors(operation string) {
	c.Fail(rules.ServiceLiveness,
		fmt.Sprintf("the client returned an error for each %s for %v without a fault", operation, sim.SettleTimeout))
}

// lastLed returns the latest term in which a server sent a message as leader, or 0.
func (c *Services) lastLed(server int) (term int) {
	return rules.Ask(c.Observer(), func(c *rules.Checker) int { return c.Led(server) })
}
