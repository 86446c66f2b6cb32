package cluster

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/base/syncmap"
	"github.com/raftcheck/raftcheck/internal/check/explain"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/check/view"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/audit"
	"github.com/raftcheck/raftcheck/internal/sim/clients"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Cluster has replicas of the Raft under test, with a key-value store and its clients. A scenario calls its methods and
// those of [sim.Sim], which has the faults: Crash, Restart, Disconnect, Partition and others.
type Cluster struct {
	*sim.Sim
	*Leaders
	config   sim.Config
	timing   raftiface.Timing
	replicas []atomic.Pointer[replica] // the latest one of each node
	delays   []serviceDelay            // by replica
	view     *view.View                // guarded by the observer's lock
	auditor  *audit.Auditor            // nil if the run has no audit
	pool     *clients.Pool
	proposer *clients.Client // records the commands that the scenario starts itself
	reader   *clients.Client // reads for the Busy guarantee; nil until first used

	commands         atomic.Int64                    // number of commands so far
	texts            syncmap.Map[Command, string]    // Command → its name in the trace
	started          syncmap.Map[string, int]        // name of a command → the number of its operation in the history
	snapshots        syncmap.Map[string, int]        // the name of each snapshot that a service has taken → its index
	failedRepeat     atomic.Pointer[string]          // describes a repeated call of Snapshot that panicked, or is nil
	awaited          atomic.Int64                    // the index of the last command that replicas should apply
	lastProposal     atomic.Pointer[Proposal]        // the last proposal of the highest term, or nil
	noOp             atomic.Pointer[outcome.Failure] // for the first [Foreign] command that was skipped, or nil
	hasLargeCommands atomic.Bool
	rounds           atomic.Pointer[[]outcome.Round] // never nil; atomic, because a hung scenario may outlive its run

	defaultSnapshotEvery int            // the snapshot interval that was passed to [Run]
	snapshotEvery        []atomic.Int64 // by replica
	upToDate             int            // an index that all members had applied at the last probe, or 0
	firstElection        string         // describes the first unexpected election, or ""; see [Cluster.CheckStays]
}

// Run runs a scenario on replicas of a Raft, and returns the checked result. The service of each replica takes a
// snapshot every few indexes, or never if snapshotEvery is 0.
func Run(t *testing.T, config sim.Config, snapshotEvery int, scenario func(c *Cluster)) *record.Result {
	c := &Cluster{
		config:               config,
		timing:               config.Implementation.Timing.WithDefaults(),
		defaultSnapshotEvery: snapshotEvery,
		replicas:             make([]atomic.Pointer[replica], config.Replicas),
		delays:               make([]serviceDelay, config.Replicas),
		snapshotEvery:        make([]atomic.Int64, config.Replicas),
		texts:                syncmap.New[Command, string](),
		started:              syncmap.New[string, int](),
		snapshots:            syncmap.New[string, int](),
		view:                 view.New(config.Replicas),
	}
	c.rounds.Store(new([]outcome.Round))

	c.Sim = sim.New(config, sim.Hooks{
		Boot:          c.boot,
		Monitor:       c.monitor,
		Settle:        c.settle,
		BeforeSave:    c.noteOverwrite,
		Audit:         c.audit,
		End:           c.completeHistory,
		History:       func() checker.History { return c.pool.Recorder.History() },
		AddConditions: c.addConditions,
		SnapshotIndex: c.snapshotIndex,
		Explain:       c.explain,
		CanPad:        true,
		CallsHang:     config.Demands(sim.HangingCalls) && config.Pick(string(sim.HangingCalls), 2) == 0,
	})

	c.Leaders = NewLeaders(c.Sim, c.stateIfUp, 0)
	c.Observer().Subscribe(c.view.Observe)
	if config.Demands(sim.DiskAudit) && !config.Volatile && !config.Implementation.ElectionsOnly {
		c.auditor = audit.New(c.Sim, config.Implementation)
	}
	c.pool = clients.NewPool(c.Sim, clients.DefaultBehavior, c.NewClient)
	c.proposer = c.pool.Add()
	c.resetSnapshots()

	r := c.Sim.Run(t, func() { scenario(c) })
	r.Rounds = *c.rounds.Load()
	if c.noOp.Load() != nil {
		r.Hints = append(r.Hints, noOpNote)
	}
	return r
}

func (c *Cluster) noteOverwrite(node int) {
	if c.auditor != nil {
		c.auditor.NoteOverwrite(node)
	}
}

func (c *Cluster) audit() {
	if c.auditor != nil {
		c.auditor.Run()
	}
}

// monitor asks all replicas for their state again and again.
func (c *Cluster) monitor() {
	c.PollStates(func(i int) {
		if r := c.running(i); r != nil {
			c.poll(r)
		}
	})
}

// addConditions says which command the scenario waits for, and which services are slow.
func (c *Cluster) addConditions(now *explain.Conditions) {
	now.Awaited = int(c.awaited.Load())
	for i := range c.delays {
		delay := c.delays[i].latest.Load()
		now.IsSlow = append(now.IsSlow, delay != nil && delay.takes > 0)
	}
}

// Features returns the features that the Raft declares.
func (c *Cluster) Features() raftiface.Features { return c.config.Implementation.Features }

// TrailingEntries returns how many entries before a snapshot the replicas keep on purpose.
func (c *Cluster) TrailingEntries() int { return c.config.Implementation.TrailingEntries }

// HasFollowerReads reports whether the Raft declares that its followers answer reads.
func (c *Cluster) HasFollowerReads() bool { return c.config.Implementation.Features.FollowerReads }

// HasUnlockedSaves reports whether the Raft declares that it saves without holding a lock, so that a save can wait.
func (c *Cluster) HasUnlockedSaves() bool { return c.config.Implementation.UnlockedSaves }

// IsElectionsOnly reports whether the Raft has no log yet, and cannot restart.
func (c *Cluster) IsElectionsOnly() bool { return c.config.Implementation.ElectionsOnly }

// settle ends every scenario: the faults stop, all replicas run, and the cluster must commit a new
// command on all of them. Then a client reads every key, so that the history shows lost writes, and the cluster
// must offer the rest of its service.
func (c *Cluster) settle() {
	c.StopIfFailed()
	c.WaitForScenario()
	c.StopClients()
	c.BeginSettling("replicas")
	c.speedUpServices()
	c.RestartAll()

	timeout := sim.SettleTimeout + c.Timeout()
	c.upToDate = c.commitWithin(timeout, newValue, c.memberCount)
	if c.Members().Joint() {
		c.checkLeavesJoint()
		c.upToDate = c.commitWithin(sim.SettleTimeout+c.Timeout(), newValue, c.memberCount)
	}
	if !c.mayVoteAlone() {
		c.CheckMessages()
	}
	if c.IsElectionsOnly() {
		return
	}

	timeout = sim.SettleTimeout + c.Timeout()
	reader := c.NewClient()
	for k := range scenarioKeys { // These reads make the leader commit several entries, also after a quiet scenario.
		reader.Get(fmt.Sprintf("k%d", k))
	}

	key, ok := reader.ReadAll(clients.AnyServer, timeout)
	c.CheckProgress(ok, "no replica answered a read of key %s within %v after the faults stopped", key, timeout)

	c.checkWholeService()
}
