package cluster

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Config describes a run.
type Config struct {
	Implementation raftiface.Implementation
	// Replicas is the number of replicas.
	Replicas int
	// Members is how many of them are voters at the start, counted from replica 0. The others are
	// running, too, and may join. 0 means all.
	Members int
	// Seed determines the run.
	Seed uint64
	// SnapshotEvery is after how many indexes the service of each replica takes a snapshot. 0
	// means never.
	SnapshotEvery int
	// Volatile means that the scenario must not crash replicas, because the Raft may not persist its state.
	Volatile bool
	// Changes make the run differ from the scenario.
	Changes []Change
	// Without has what the run leaves out.
	Without Omissions
	// Contents means that the trace has the contents of messages for people.
	Contents bool
	// Ignored are the message rules that are not checked.
	Ignored []rules.Property
	// Watch, if not nil, receives each event at once, also those before the end of the process. It gets the events
	// of one instant in any order.
	Watch func(trace.Event)
	// Limits are the limits for real time and memory.
	Limits bubble.Limits
	// MaxRaftState is [raftiface.ServerEnv.MaxRaftState] for [RunService]. 0 means never.
	MaxRaftState int
	// Groups is the number of groups for [RunService], each with that many Replicas. 0 means a service
	// without shards.
	Groups int
	// Date is what the clocks show at the start of [RunProgram].
	Date time.Time
	// StartsOld means that the servers of [RunProgram] start with the version [raftiface.Program.From].
	StartsOld bool

	clients   int     // nodes of the network that are clients
	groups    [][]int // the nodes of each group
	isProgram bool    // the servers are a whole program
}

// members returns the number of voters at the start.
func (c Config) members() int { return cmp.Or(c.Members, c.Replicas) }

// Cluster has replicas of the Raft under test, with a key-value service and its clients. A
// scenario calls its methods and those of [Sim], which has the faults: Crash, Restart, Disconnect,
// Partition and others.
type Cluster struct {
	*Sim
	delays   []serviceDelay // of the services, by replica
	commands atomic.Int64   // number of commands so far
	texts    sync.Map       // Command → its name in the trace
	started  sync.Map       // name of a command → the number of its operation in the history

	snapshotEvery    []atomic.Int64           // by replica
	lastProposal     atomic.Pointer[Proposal] // the last one of the latest term, or nil
	hasLargeCommands atomic.Bool
	reader           *Client // of the promise Busy, or nil
	upToDate         int     // an index that all members had applied at the last probe, or 0

	firstElection string // describes the first unexpected election, or ""; see [Cluster.CheckStays]
}

func newCluster(config Config) *Cluster {
	c := &Cluster{delays: make([]serviceDelay, config.Replicas)}
	c.Sim, c.snapshotEvery = newSim(config, c), make([]atomic.Int64, config.Replicas)
	c.resetSnapshots()
	return c
}

// observe does nothing: the clients of a Cluster do not use the network.
func (c *Cluster) observe(trace.Event) {}

// Run runs a scenario and checks the result. The methods of the cluster end the scenario at the
// first failure.
func Run(t *testing.T, config Config, scenario func(c *Cluster)) *rules.Result {
	c := newCluster(config)
	return c.inBubble(t, func() {
		c.play(func() { scenario(c) })
		c.completeHistory()
	})
}

// inBubble runs a function in virtual time and returns the result of the run.
func (s *Sim) inBubble(t *testing.T, run func()) *rules.Result {
	r := s.result(bubble.Run(t, s.config.Seed, s.config.Limits, s.progress, run))
	r.CheckHistory()
	s.reportPostponedCost(r)
	if r.Failure != nil {
		r.Failure = s.explain(r)
	}
	s.checkChanges(r)
	return r
}

// progress is called by the watchdog outside of the bubble.
func (s *Sim) progress() bubble.Progress {
	return bubble.Progress{
		Now: time.Duration(s.clock.Load()), Judged: s.isStopping(),
		Events: s.observer.Len(), Printed: int(s.printed.Load()),
	}
}

// play runs a scenario in the bubble. Then it stops all nodes. After a
// failure, they are killed at another instant. Otherwise Go would choose which of them still act.
func (s *Sim) play(scenario func()) {
	s.open()
	defer s.net.Close()
	defer bubble.Receive(func(line string) { s.logf(labrpc.Current(), "%s", line) })()
	defer bubble.ReceiveAssignments(func(a bubble.Assignment) { s.observer.Assign(labrpc.Current(), a) })()
	bubble.CatchEnds(s.reportUncaught, s.reportExit)
	s.scheduleChanges()
	s.scheduleEnd()
	s.background.Go(s.watchCalls)
	s.background.Go(s.system.monitor)
	timeout := max(time.Hour, 720*s.timing.Election) // some scenarios have hundreds of elections
	ended := s.waitFor(func() {
		s.system.begin()
		s.begun = s.Now()
		s.stalls.begin()
		runSteps(scenario)
		s.system.settle()
	}, timeout, s.stopped)
	if !ended {
		s.report(rules.Harness, fmt.Sprintf("the scenario has not ended after %v", timeout))
	}
	if s.isStopping() {
		s.net.Sleep(0)
	}
	s.shutdown()
}

// begin starts one node after the other.
func (s *Sim) begin() {
	for _, n := range s.nodes {
		s.pauseBriefly()
		s.start(n)
	}
}

// waitFor calls f and waits until f ends or stopped is closed. After a failure, f may hang in the implementation.
// waitFor returns false if the timeout ends first.
func (s *Sim) waitFor(f func(), timeout time.Duration, stopped <-chan struct{}) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.guard(f)
	}()
	late, cancel := s.timer(0, timeout)
	defer cancel()
	select {
	case <-done:
	case <-stopped:
	case <-late:
		return false
	}
	return true
}

// settleTimeout is how much longer a cluster may take to commit on all replicas after the faults
// stop. It is enough for every correct Raft.
const settleTimeout = 45 * time.Second

// settle ends every scenario: the faults stop, all replicas run, and the cluster must commit a new
// command on all of them. Then a client reads every key, so that the history shows lost writes.
func (c *Cluster) settle() {
	c.stopIfFailed()
	c.scenario.Wait()
	c.StopClients()
	c.step()
	c.fault("settle: faults stop, all replicas are up")
	c.stopFaults(Deliver)
	for i := range c.delays {
		c.delays[i].set(c.Sim, 0)
	}
	c.RestartAll()
	timeout := settleTimeout + c.Timeout()
	c.commitWithin(timeout, "", c.everyMember)
	if c.Members().Joint() {
		c.checkLeavesJoint()
		c.commitWithin(settleTimeout+c.Timeout(), "", c.everyMember)
	}
	if !c.mayVoteAlone() {
		c.checkMessages()
	}
	if c.config.Implementation.ElectionsOnly {
		return
	}
	reader := c.NewClient()
	for k := range scenarioKeys {
		c.readAtEnd(reader, fmt.Sprintf("k%d", k))
	}
	keys := map[string]bool{}
	for _, op := range c.recorder.History() {
		if op.Client != scenarioClient {
			keys[op.Input.Key] = true
		}
	}
	for _, key := range sortedKeys(keys) {
		c.readAtEnd(reader, key)
	}
}

// readAtEnd reads a key after the faults have stopped. Without an answer, a lost write would go unnoticed.
func (c *Cluster) readAtEnd(reader *Client, key string) {
	timeout := settleTimeout + c.Timeout()
	answered := c.Until(timeout, func() bool {
		_, ok := reader.Get(key)
		return ok
	})
	c.CheckProgress(answered, "no replica answered a read of key %s within %v, after the faults stopped", key, timeout)
}

// killGrace is how long goroutines of a killed replica may run: longer than any call takes, and
// longer than its election timer.
func (s *Sim) killGrace() time.Duration { return max(10*time.Second, s.ElectionTimeout()) }

// shutdown kills all replicas and waits. Then no goroutine of this package is left, except for those
// that wait for the implementation.
func (s *Sim) shutdown() {
	s.ended.Store(int64(s.Now()))
	s.StopStalls()
	s.stalls.thaw(s.Others())
	for _, n := range s.nodes {
		if in := n.latest.Load(); in != nil {
			s.crash(in)
		}
	}
	for _, p := range s.processes.list() { // those of clients
		p.Kill()
	}
	s.net.Sleep(s.killGrace())
	close(s.closing)
	s.waitFor(s.background.Wait, s.killGrace(), nil)
}

// TrailingEntries returns how many entries before a snapshot the replicas keep on purpose.
func (c *Cluster) TrailingEntries() int { return c.config.Implementation.TrailingEntries }

// checkMessages checks at the end of a scenario that the nodes have communicated. A run without
// messages shows nothing, whatever the replicas say.
func (s *Sim) checkMessages() {
	if messages, _ := s.Traffic(); messages == 0 {
		f := s.failure(rules.SharedState,
			"the nodes have sent no message in the whole run, so they cannot have elected a leader or copied a command")
		f.Causes = []string{rules.SharedMemory}
		s.failWith(f)
	}
}
