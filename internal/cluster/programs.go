package cluster

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/program"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Program is a description of a program with its compiled parts.
type Program struct {
	raftiface.Program
	Binaries program.Binaries
	// ClientArgs make the binary of the client reach its test, and Environ is the environment of that test.
	ClientArgs, Environ []string
}

// Programs has servers that are processes of a whole program, and a machine with their clients. A scenario also calls
// the methods of [Sim]. Crash is a power loss, and a save is a sync.
//
//	programstart.go    how the cluster forms, and the mistakes in a test that prevent it
//	programs.go        the start and the end of servers, and the end of a run
//	programfaults.go   the faults that only a real machine has
//	programclients.go  the clients, and what they ask
//	programreport.go   what a failure says about the program
type Programs struct {
	*Sim
	program  Program
	machines *program.Cluster
	servers  []*server
	requests requests
	keys     keys
	asker    *programClient // asks for the leader; nil before the first question

	isAnsweredByAll bool // each server has answered a read before the faults
	hasFormed       atomic.Bool
	notes           []string
}

// A server is what is known about the processes on a machine. Each field is changed at an instant of its own.
type server struct {
	mu          sync.Mutex
	binary      string
	isStopping  bool   // after SIGTERM
	changesLeft int    // until the power fails; 0 means never
	count       func() // counts a fault of the disk or of locks, once
	log         []trace.Event
	losses      []loss
	stacks      string
	args        []string      // of the latest process
	heardAt     time.Duration // when data from another server last arrived
}

// RunProgram runs a scenario on servers of a program and returns the result, like [Run].
func RunProgram(t *testing.T, p Program, config Config, scenario func(c *Programs)) *rules.Result {
	config.Implementation, config.clients = p.Implementation(), 1
	config.Implementation.MayLeak = true
	if p.Joins {
		config.Members = 1
	}
	config.groups, config.isProgram = [][]int{raftiface.AllVoters(config.Replicas).Voters}, true
	machines, err := program.NewCluster(program.Config{
		Servers: config.Replicas, Seed: config.Seed, Date: config.Date, Contents: config.Contents,
		Timeout: config.Limits.Timeout / 2, Decode: p.Decode, Members: raftiface.AllVoters(config.members()),
	})
	if err != nil {
		f := &rules.Failure{Property: rules.Harness, What: []string{err.Error()}, External: true}
		return &rules.Result{Replicas: config.Replicas, Failure: f, Trace: &trace.Log{}}
	}
	defer machines.Close()
	// Only one goroutine or process runs at a time. More processors would only be woken in vain.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	c := &Programs{program: p, machines: machines}
	c.keys.seen = lastSeen{}
	c.Sim = newSim(config, c)
	c.isSupervised = true
	for i, n := range c.nodes {
		n.machine = machines.Machine(i)
		binary := p.Binaries.Main
		if config.StartsOld {
			binary = cmp.Or(p.Binaries.From, binary)
		}
		c.servers = append(c.servers, &server{binary: binary, count: func() {}})
	}
	r := c.inBubble(t, func() { c.play(func() { scenario(c) }) })
	if !r.Abandoned {
		r.Hints = slices.Concat(r.Hints, machines.Limits(), c.notes, c.describeDecoding(r))
		r.Rules.Unread = nil
		r.Files = c.files(config.Contents)
	}
	return r
}

// patience is how long a cluster without faults may take to answer.
func (c *Programs) patience() time.Duration { return settleTimeout + c.ElectionTimeout() }

// retry calls a function until it succeeds, and reports whether it did within the time.
func (c *Programs) retry(within time.Duration, try func() bool) bool {
	for deadline := c.Now() + within; !try(); c.Sleep(2 * errorPause) {
		if c.Now() > deadline {
			return false
		}
	}
	return true
}

// awaitWrite waits until one of the servers has accepted a write. It returns when this write began.
func (c *Programs) awaitWrite(client *programClient, when string) (began time.Duration) {
	wasRead := false
	written := c.retry(c.patience(), func() bool {
		_, ok := client.Get(firstKey) // A write that fails makes the history harder to check.
		wasRead, began = wasRead || ok, c.Now()
		return ok && client.Put(firstKey, client.nextValue())
	})
	switch {
	case !wasRead:
		c.checkGetOfMissingKey(client)
		c.failLiveness(fmt.Sprintf("no server has answered a read within %v %s", c.patience(), when))
	case !written:
		c.failLiveness(fmt.Sprintf("no server has accepted a write within %v %s", c.patience(), when))
	}
	return began
}

// boot starts the process of a server.
func (c *Programs) boot(in *instance) {
	s, machine := c.servers[in.number], c.nodes[in.number].machine
	command := c.commandOf(in)
	s.update(func() { command.Path, s.args, s.isStopping, s.changesLeft = s.binary, command.Args[1:], false, 0 })
	in.crashed, in.kill = func() { c.losePower(in) }, func() {}
	err := machine.Start(c.net, in.net, command, program.Events{
		Printed:  func(line string) { c.print(in.number, line) },
		Changing: func() { c.beforeChange(in) },
		Syncing:  in.disk.beginSave,
		Synced:   func() { in.disk.Save(nil, nil) },
		Affected: func() { s.countFault() },
		Received: func([]byte) {},
		Exited:   func(exit program.Exit) { c.guard(func() { c.exited(in, exit) }) },
	})
	if err != nil {
		c.fail(rules.Harness, err.Error())
	}
}

func (s *server) update(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *server) countFault() {
	var count func()
	s.update(func() { count = s.count })
	count()
}

func (c *Programs) print(server int, line string) {
	c.logf(server, "%s", line)
	s := c.servers[server]
	s.update(func() { s.log = append(s.log, trace.Event{At: c.Now(), Text: line}) })
}

// losePower ends the process of an instance, and destroys some of what it has not synced.
func (c *Programs) losePower(in *instance) {
	machine := c.nodes[in.number].machine
	if c.ended.Load() != 0 { // The report has the files as they were.
		machine.Kill()
		return
	}
	s := c.servers[in.number]
	if lost := machine.LosePower(); len(lost) > 0 {
		l := loss{c.Now(), program.DescribeLosses(lost)}
		c.fault("server %d loses %s", in.number, l.Lines[0])
		s.update(func() { s.losses = append(s.losses, l) })
	}
	c.keys.retireAll()
}

// kill ends the process of an instance, whose machine keeps running.
func (c *Programs) kill(in *instance) {
	in.crashed = c.nodes[in.number].machine.Kill
	c.crash(in)
	c.keys.retireAll()
}

// killOrReboot ends a process. After a failed sync, the kernel has pages that the disk lacks, so the machine reboots.
func (c *Programs) killOrReboot(in *instance) {
	if _, syncFailed := c.nodes[in.number].machine.DiskErrors(); syncFailed {
		c.crash(in)
	} else {
		c.kill(in)
	}
}

// restartDelay is how long a supervisor waits before it starts a server again.
const restartDelay = time.Second

// exited handles a process that has ended by itself.
func (c *Programs) exited(in *instance, exit program.Exit) {
	var wasAsked bool
	c.servers[in.number].update(func() { wasAsked = c.servers[in.number].isStopping })
	isExcused := exit.DiskFailed || exit.Crash == "" && (wasAsked || c.program.Supervised)
	if exit.Err != nil || exit.Hung || exit.Killed || !isExcused {
		f := c.failureOf(fmt.Sprint("server ", in.number), c.lastLines(in.number, c.Now()), exit)
		if f.Property == rules.ServerError && !f.External {
			f.Causes = append(f.Causes, c.explainExit(in.number))
		}
		c.submit(f, rules.Explanation{})
		c.kill(in)
		return
	}
	c.fault("server %d exits with status %d", in.number, exit.Status)
	c.killOrReboot(in)
	if n := c.nodes[in.number]; !wasAsked {
		c.net.AfterAs(uint64(in.number), restartDelay, func() {
			if n.latest.Load() == in && c.ended.Load() == 0 && !c.isStopping() {
				c.fault("the supervisor restarts server %d", in.number)
				c.guard(func() { c.start(n) })
			}
		})
	}
}

// monitor records the terms and leaders in decoded messages. Without these, only a request shows the state of a server.
func (c *Programs) monitor() {
	if c.program.Decode != nil {
		c.followMessages()
	}
}

// settle ends every scenario: the faults stop, all servers run, and the cluster must accept a write. Then a client
// reads every key from every server, so that the history shows lost writes and servers that differ.
func (c *Programs) settle() {
	c.stopIfFailed()
	c.scenario.Wait()
	c.step()
	c.fault("settle: faults stop, all servers are up")
	c.stopFaults(Deliver)
	c.repairMachines()
	for i, n := range c.nodes { // A program may refuse all work after an error of its disk.
		if failed, _ := n.machine.DiskErrors(); failed {
			c.fault("the operator restarts server %d, because its disk has returned an error", i)
			c.killOrReboot(n.latest.Load())
		}
	}
	c.RestartAll()
	c.clients.stopped.Store(true)
	c.clients.running.Wait()
	client := c.newClient(usualTimeout)
	c.awaitWrite(client, "after the faults stopped")
	keys := map[string]bool{}
	for _, op := range c.recorder.History() {
		keys[op.Input.Key] = true
	}
	if c.isAnsweredByAll {
		for server := range c.nodes {
			c.readAll(client, server, sortedKeys(keys))
		}
	} else {
		c.readAll(client, anyReplica, sortedKeys(keys))
		c.notes = append(c.notes, "some servers did not answer reads before the faults, so the last reads asked "+
			"only a server that answered")
	}
}

func (c *Programs) readAll(client *programClient, server int, keys []string) {
	for _, key := range keys {
		if !c.retry(c.patience(), func() bool { _, ok := client.GetFrom(server, key); return ok }) {
			who := fmt.Sprintf("server %d has not", server)
			if server == anyReplica {
				who = "no server has"
			}
			c.failLiveness(fmt.Sprintf("%s answered a read of key %s within %v after the faults stopped",
				who, key, c.patience()))
		}
	}
}
