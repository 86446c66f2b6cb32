package services

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/base/syncmap"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/paths"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/clients"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// A Setup says how a service is deployed.
type Setup struct {
	serviceiface.Service
	// MaxRaftState is [serviceiface.ServerEnv.MaxRaftState]. 0 means no snapshots.
	MaxRaftState int
	// Groups is the number of groups that store shards, each with [sim.Config.Replicas] servers. 0 means a service
	// without shards.
	Groups int
}

// Services is a running cluster of a service, with its clients. A scenario sees only the results of the clients and
// the messages between the servers. It also calls the methods of [sim.Sim].
type Services struct {
	*sim.Sim
	service Setup
	groups  [][]int // the nodes of each group, which are consecutive

	pool         *clients.Pool
	ports        [maxClients]atomic.Value // see portOf
	spareKeys    *clients.Keys            // the keys that [Services.Write] chooses from
	probeClients int                      // the number of new clients that probes have created
	cutoffs      cutoffs

	lockHolders   syncmap.Map[string, int] // name of a lock → ID of the client that holds it
	unanswered    unanswered
	states        states
	paths         *paths.Recorder        // gets the values of messages only if the run has [sim.Config.Contents]
	ignoredAnswer atomic.Pointer[string] // describes a client that keeps asking for a missing key, or is nil
}

const (
	// maxClients is how many clients a run may have.
	maxClients = 24
	// answerTimeout is how long a client waits for an answer after a fault was last injected or healed. A scenario
	// whose faults prevent answers for longer calls [sim.Sim.AllowOutage].
	answerTimeout = time.Minute
)

// portOf returns the port of a client, or nil until the client exists. With an atomic.Pointer, every package that
// imports this one would compile wrappers for all the methods that a port embeds.
func (c *Services) portOf(id int) *port {
	p, _ := c.ports[id].Load().(*port)
	return p
}

// Run runs a scenario on servers of a service, and returns the checked result.
func Run(t *testing.T, config sim.Config, service Setup, scenario func(c *Services)) *record.Result {
	c := &Services{service: service, spareKeys: clients.NewKeys("s", len(spareKeyNames), 0)}
	c.lockHolders = syncmap.New[string, int]()
	c.unanswered.handling = map[*trace.Message]trace.Event{}
	c.states.first = map[snapshotID]*savedState{}
	c.groups, config.Replicas = service.assignNodes(config.Replicas)
	c.paths = paths.NewRecorder(c.groups)
	config.Implementation = service.Implementation()
	c.Sim = sim.New(config, sim.Hooks{
		Rules:      rules.Config{Groups: c.groups, Clients: maxClients, Compacts: service.MaxRaftState > 0},
		AreServers: true,
		Boot:       c.boot,
		Monitor:    func() { c.FollowMessages() },
		Observe:    c.observe,
		Read:       c.paths.Read,
		Settle:     c.settle,
		History:    func() checker.History { return c.pool.Recorder.History() },
		Explain:    c.explain,
	})
	workload := clients.DefaultBehavior
	workload.TestsState = true
	c.pool = clients.NewPool(c.Sim, workload, c.NewClient)
	return c.Sim.Run(t, func() { scenario(c) })
}

// boot implements [sim.Hooks.Boot]. It starts the user's server on a node.
func (c *Services) boot(in *sim.Instance) (crashed, kill func()) {
	group, me := c.groupOf(in.Node)
	links := c.links(in.Net)
	env := serviceiface.ServerEnv{
		Peers:        links[group],
		Groups:       links,
		Group:        group,
		Me:           me,
		Persister:    c.diskOf(in),
		MaxRaftState: cmp.Or(c.service.MaxRaftState, -1), // As in the labs, -1 means no snapshots.
		Rand:         in.Rand(),
		Chooser:      in.Choose,
		Logf:         in.Logf,
	}

	c.paths.Boot(c.Now(), in.Node, in.Disk.ReadSnapshot())

	var server serviceiface.Server
	var err error
	in.Call("Start", func() {
		server, err = c.service.Start(env)
		c.BootIfRemote(in.Node, server)
	})
	if err != nil || server == nil {
		what := fmt.Sprintf("Start of server %d (start %d) returned no server, with the error: %v",
			in.Node, in.Start, err)
		c.FailWith(c.FailureFrom(outcome.ContractMake, err, what))
	}

	if stopper, ok := server.(raftiface.Shutdowner); ok {
		in.Shutdown = stopper.Shutdown
	}
	in.Serve(server.Receivers()...)
	return nil, server.Kill
}

// observe receives the events of the network.
func (c *Services) observe(e trace.Event) {
	c.paths.Observe(e)
	switch {
	case max(e.From, e.To) >= c.Size(): // One end is a client.
		c.followRequest(e)
	case e.Kind == trace.Delivered && e.Message.Request == nil && e.Message.Raft == nil &&
		c.areInOneGroup(e.From, e.To):
		c.NoteInstall() // a message that cannot be read may be a snapshot
		c.states.hasUnreadable.Store(true)
	}
}

// mustFinish calls wait, and fails the run if it takes too long although all faults are healed.
func (c *Services) mustFinish(wait func(), what string) {
	timeout := sim.SettleTimeout + c.ElectionTimeout()
	if !c.WaitFor(wait, c.AfterOutage(timeout)) {
		facts := []string{sim.Sprintf("%s had not finished %v after the faults stopped", what, timeout)}
		for id := range c.ports {
			if cl := c.portOf(id); cl != nil && cl.operation.Load() != "" {
				facts = append(facts,
					fmt.Sprintf("client %d is still waiting for an answer to %v. %s",
						id, cl.operation.Load(), cl.describeRequests()))
				break
			}
		}
		c.Fail(outcome.ServiceLiveness, strings.Join(facts, ": "))
	}
	c.StopIfFailed()
}

// settle ends every scenario: the faults stop, all servers run, and all clients must get their answers.
// Then a client reads every key, so that the history shows lost writes.
func (c *Services) settle() {
	c.StopIfFailed()
	c.BeginSettling("servers")
	c.healCutoffs()
	c.RestartAll()
	c.mustFinish(c.WaitForScenario, "the scenario's operations")
	c.StopClients()
	reader := c.NewClient()
	c.mustFinish(func() { c.finalReads(reader) }, "reads of all keys")
	c.CheckMessages()
	c.checkAnswered()
}

// finalReads reads every key. If a kind of write has only returned errors so far, it must succeed now, because errors
// alone are always linearizable.
func (c *Services) finalReads(reader *clients.Client) {
	if len(c.pool.Recorder.History()) == 0 { // A shrunk schedule may have no operation.
		reader.Get("k0")
	}
	if key, ok := reader.ReadAll(clients.AnyServer, sim.SettleTimeout); !ok {
		c.failOnlyErrors("read of key " + key)
	}

	unproven, hasWritten := c.pool.UnprovenWrites()
	if unproven != nil && !hasWritten {
		c.NoteNotReached(outcome.AcknowledgedWrite, "every write in the scenario returned an error")
	}
	for _, op := range unproven {
		writer := c.portOf(op.Client) // another client than the reader, which must ask the servers
		if !writer.Repeat(op.Input, sim.SettleTimeout) {
			c.failOnlyErrors(fmt.Sprintf("%s of key %s", clients.FunctionOf(op.Input.Kind), op.Input.Key))
		}
		c.mustRead(reader, op.Input.Key)
	}
}

// MustWrite repeats a write until it returns no error, each time with another value. The run fails if that takes too
// long. So the scenario calls it only while no fault is in effect, and no other client writes the key.
func (c *Services) MustWrite(client *clients.Client, write checker.Input) {
	value := write.Value
	tries := 0
	try := func() bool {
		tries++
		if tries > 1 {
			write.Value = fmt.Sprintf("%s (try %d)", value, tries)
		}
		_, ok := client.Do(write)
		return ok
	}
	if !client.Retry(sim.SettleTimeout, try) {
		c.failOnlyErrors("write of key " + write.Key)
	}
}

// mustRead repeats a read until it returns no error. No fault may be in effect.
func (c *Services) mustRead(client *clients.Client, key string) {
	try := func() bool {
		_, ok := client.Get(key)
		return ok
	}
	if !client.Retry(sim.SettleTimeout, try) {
		c.failOnlyErrors("read of key " + key)
	}
}

// failOnlyErrors fails the run because each try of an operation has failed. A history of errors is linearizable, but it
// shows nothing.
func (c *Services) failOnlyErrors(operation string) {
	c.Fail(outcome.ServiceLiveness,
		fmt.Sprintf("the client returned an error for every %s for %v without a fault", operation, sim.SettleTimeout))
}
