package programs

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/machine/supervisor"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// begin starts the clients and the servers, and waits until the cluster answers. So the faults hit a cluster that has
// formed.
func (c *Programs) begin() {
	c.startClients()
	client := c.newClient(usualTimeout)
	var lastStart time.Duration
	for i := range c.operator.size {
		c.initialize(i)
		c.SleepBriefly()
		c.Boot(i)
		lastStart = c.Now()
		if c.program.Joins && i == 0 || !c.program.Joins && i == c.operator.size-1 {
			c.setUp()
		}
		if c.program.Joins {
			c.awaitJoin(client, i)
		}
	}
	began := c.awaitFirstWrite(client, "after the servers started")
	if !c.wasAsked.Load() {
		c.Fail(rules.ContractProgram, "the client has acknowledged a write, but no server has got any data from it")
	}
	c.awaitReplication(client, began)
	c.hasFormed.Store(true)
	c.machines.ExcuseLacks()
	c.formation = c.Now() - lastStart
	if c.program.Joins {
		c.Sleep(votesWithin * c.timing.Election)
	}
	c.findSilentServers(client)
}

// initialize runs the command of [programiface.Program.Init]. It returns false if a fault has ended the command.
func (c *Programs) initialize(server int) (ok bool) {
	if c.program.Init == nil {
		return true
	}
	c.SleepBriefly()
	c.Boot(server)
	s := c.servers[server]
	if !c.Until(c.patience(), s.instance.Load().IsDown) {
		c.Fail(rules.ContractProgram, fmt.Sprintf("the command of Program.Init has not exited within %v", c.patience()),
			c.describeStart(server), quoteLog(fmt.Sprint("server ", server), c.lastLines(server, c.Now())))
	}
	s.machine.SyncDisk()
	s.update(func() { ok = s.hasExited })
	return ok
}

// isInit reports whether an instance runs the command of [programiface.Program.Init].
func (c *Programs) isInit(in *sim.Instance) bool { return c.program.Init != nil && c.startOf(in) == 1 }

// startOf returns the number of an instance among those with the present disk, from 1.
func (c *Programs) startOf(in *sim.Instance) (start int) {
	s := c.servers[in.Node]
	s.update(func() { start = in.Start - s.oldStarts })
	return start
}

// setUp calls [programiface.Connection.SetUp] at the running servers in turn, until it succeeds.
func (c *Programs) setUp() {
	client := c.newClient(max(usualTimeout, c.ElectionTimeout()))
	function, tries, got := setUp, 0, reply{}
	isDone := client.Retry(c.patience(), func() bool {
		for ; !c.hasStarted(tries % c.Size()); tries++ {
		}
		got = client.ask(request{Function: setUp, Server: tries % c.Size()})
		tries++
		client.Sleep(0)
		c.StopIfFailed()
		return !got.Failed
	})
	if got.NotSent {
		function = "Connect"
	}
	if len(got.Kinds) > 0 && !client.Has(checker.Put) && c.program.Generate != nil {
		c.Fail(rules.ContractProgram,
			fmt.Sprintf("Program.Connect returned a Connection with %v, but without Put", got.Kinds))
	}
	if !isDone {
		c.failLiveness(fmt.Sprintf("%s has failed for %v after the servers started", function, c.patience()))
	}
}

// commandOf asks the functions of the test for the command of a process.
func (c *Programs) commandOf(in *sim.Instance) (command machine.Command) {
	defer func() {
		if v := recover(); v != nil {
			f := c.Failure(rules.ContractProgram, fmt.Sprintf(
				"Args, Init, Env or Files panicked for server %d in a cluster of %d: %v", in.Node, c.Size(), v))
			f.Detail = string(debug.Stack())
			f.Places = bubble.Culprit(f.Detail)
			f.Causes = []string{"if the program does not support this number of servers, set Program.Sizes"}
			c.FailWith(f)
		}
	}()
	node, start, s := nodeOf(in.Node, c.members()), c.startOf(in), c.servers[in.Node]
	node.Restarted = start > 2 || start == 2 && c.program.Init == nil
	s.update(func() { node.Joining, node.Old = s.isJoining || c.program.Joins && in.Node > 0, s.isOld })
	args := c.program.Args
	if c.isInit(in) {
		args = c.program.Init
	}
	command.Args = append([]string{c.program.Name}, args(node)...)
	command.IsNative = c.program.isNative()
	command.Path = c.program.Binaries.Main
	if node.Old {
		command.Path = c.program.Binaries.From
	}
	if c.program.Command != "" { // Many programs find their other files by this name.
		command.Args[0] = command.Path
	}
	if c.program.Env != nil {
		command.Env = c.program.Env(node)
	}
	if c.program.Binaries.Race { // Main has its temporary files on its disk.
		command.Env = append(slices.Clone(command.Env), "TMPDIR="+supervisor.Root)
	}
	if c.program.Files != nil && start == 1 {
		command.Files = c.program.Files(node)
		s.update(func() { s.files = command.Files })
	}
	return command
}

// hasStarted reports whether a server has ever had a process. Servers that join start one after the other.
func (c *Programs) hasStarted(server int) bool { return c.servers[server].instance.Load() != nil }

// awaitJoin waits until a server that has just started is likely to be a member.
func (c *Programs) awaitJoin(client *port, server int) {
	var got reply
	if server > 0 {
		joined := client.Retry(c.patience(), func() bool {
			got = client.ask(request{Function: join, Other: server})
			return !got.Failed
		})
		if !joined {
			c.failLiveness(fmt.Sprintf("Join of server %d has failed for %v", server, c.patience()))
		}
	}
	if got.Lacking { // Nothing shows when a server has joined by itself.
		c.Sleep(c.timing.Election / 2)
	}
	c.awaitFirstWrite(client, fmt.Sprintf("after server %d started", server))
}

// observe notices that a server gets data or a snapshot from another one.
func (c *Programs) observe(e trace.Event) {
	if e.Kind == trace.Sent && e.From == c.Size() && e.Message.Size > 0 {
		c.clientSentAt.Store(int64(e.At))
	}
	if e.Kind == trace.Delivered && e.From == c.Size() && e.To < c.Size() && e.Message.Size > 0 {
		c.wasAsked.Store(true)
		s := c.servers[e.To]
		s.update(func() { s.askedAt = e.At })
	}
	if e.Kind == trace.Sent && e.From < c.Size() && e.Message.Size > 0 {
		c.observeSending(e)
	}
	if e.Kind != trace.Delivered || max(e.From, e.To) >= c.Size() {
		return
	}
	if m := e.Message.Raft; m != nil && m.Kind == raftiface.MessageInstallSnapshot {
		c.evidence.add(rules.ProgramEvidence{Snapshots: 1})
	}
	if s := c.servers[e.To]; e.Message.Size > 0 {
		s.update(func() { s.heardAt = e.At })
		s.advance(progress{bytes: e.Message.Size})
	}
}

// observeSending notices that a server sends data.
func (c *Programs) observeSending(e trace.Event) {
	s := c.servers[e.From]
	s.mu.Lock()
	defer s.mu.Unlock()

	c.startup.CompareAndSwap(0, int64(e.At-s.startedAt))
	if e.To == c.Size() {
		s.repliedAt = e.At
	}
}

// AwaitStartup gives servers that have just restarted the time that the program needed at its first start. It returns
// at once for a program that starts quickly.
func (c *Programs) AwaitStartup() {
	const quick = 500 * time.Millisecond
	if startup := time.Duration(c.startup.Load()); startup > quick {
		c.Sleep(startup)
	}
}

// awaitReplication waits until each server has got data from another one since a write began. Without this check, a
// single server would pass as a cluster if the others have failed to join it.
func (c *Programs) awaitReplication(client *port, since time.Duration) {
	var silent []int
	areAllMembers := func() bool {
		silent = slices.DeleteFunc(c.members(), func(i int) (hasHeard bool) {
			c.servers[i].update(func() { hasHeard = c.servers[i].heardAt > since })
			return hasHeard
		})
		return c.Size() == 1 || len(silent) == 0
	}
	if c.Until(c.timing.Election, areAllMembers) {
		return
	}
	for deadline := c.Now() + c.patience(); c.Now() < deadline; {
		client.putFirstKey(clients.AnyServer) // Some programs are silent while they have no writes.
		if c.Until(c.timing.Election, areAllMembers) {
			return
		}
	}
	f := c.Failure(rules.ContractProgram, fmt.Sprintf("the servers are not one cluster: a write has succeeded, "+
		"but the servers %v have got no data from any other server for %v", silent, c.patience()))
	f.Causes = []string{
		"each server must get the addresses of the others, from Node.Hosts or Node.List. " +
			"If a server can only join a cluster that has a leader, set Program.Joins",
		c.describeSockets(since),
	}
	for _, i := range silent {
		f.Causes = append(f.Causes, quoteLog(fmt.Sprint("server ", i), c.lastLines(i, c.Now())))
	}
	c.FailWith(f)
}

// checkGetOfMissingKey fails the run if reads only fail because their key does not exist yet.
func (c *Programs) checkGetOfMissingKey(client *port) {
	for _, op := range c.pool.Recorder.History() {
		if op.Input.Kind != checker.Get {
			return
		}
	}
	errors := c.describeErrors(c.Now() - c.patience()/2)
	for i := range c.servers {
		if c.IsUp(i) && client.putFirstKey(i) {
			if _, ok := client.GetFrom(i, firstKey); ok {
				f := c.Failure(rules.ContractProgram,
					`Get returns an error for a key that does not exist. Want "" and no error`)
				f.Causes = []string{errors}
				c.FailWith(f)
			}
		}
	}
}

// explainExit has the start of a server that has exited before the cluster worked.
func (c *Programs) explainExit(in *sim.Instance) []string {
	switch {
	case c.isInit(in):
		return []string{"this was the command of Program.Init: " + c.describeStart(in.Node)}
	case c.hasFormed.Load():
		return nil
	}
	return []string{c.describeStart(in.Node)}
}

// describeStart has the arguments of a server, and the beginning of its log. A program prints an error about a flag
// first, and then its long usage.
func (c *Programs) describeStart(server int) (text string) {
	s := c.servers[server]
	s.update(func() {
		text = fmt.Sprintf("server %d has the arguments %q", server, s.args)
		if before := min(quotedLines, len(s.log.last)); before > 0 {
			text += ", and its first output was:"
			for _, e := range s.log.first[:before] {
				text += "\n" + quoteLine(e)
			}
		}
	})
	return text
}

// describeSockets says where the servers listen, and which connections were refused since a time.
func (c *Programs) describeSockets(since time.Duration) string {
	var lines []string
	for i, s := range c.servers {
		if c.IsUp(i) {
			lines = append(lines, fmt.Sprintf("server %d %s", i, s.machine.DescribeListeners()))
		}
	}
	refusals := c.machines.DescribeRefusals(since)
	return strings.Join(slices.Concat(refusals[:min(len(refusals), mostErrors)], lines), "\n")
}

// awaitFirstWrite waits until one of the servers has accepted a write. It returns when this write began.
func (c *Programs) awaitFirstWrite(client *port, when string) (began time.Duration) {
	wasRead := false
	written := client.Retry(c.patience(), func() bool {
		_, ok := client.Get(firstKey) // A write that fails makes the history harder to check.
		wasRead, began = wasRead || ok, c.Now()
		return ok && client.putFirstKey(clients.AnyServer)
	})
	switch {
	case !wasRead:
		f := c.failureOfLiveness(fmt.Sprintf("no server has answered %s within %v %s",
			client.describeRead(""), c.patience(), when))
		c.checkGetOfMissingKey(client) // Its requests must not count as those of the wait.
		c.FailWith(f)
	case !written:
		c.failLiveness(fmt.Sprintf("no server has accepted a write within %v %s", c.patience(), when))
	}
	return began
}

// describeRead names the read of a key, or of any key if it is "". A service without Get has got another operation.
func (cl *port) describeRead(key string) string {
	switch {
	case !cl.Has(checker.Get) && (cl.Has(checker.Watch) || cl.c.program.Generate != nil):
		return "an operation"
	case key == "":
		return "a read"
	}
	return "a read of key " + key
}
