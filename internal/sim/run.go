package sim

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// life has the state of a run from its beginning to its end.
type life struct {
	stopped    <-chan struct{} // closed at the first failure
	closing    chan struct{}   // closed when background goroutines must end
	scenario   sync.WaitGroup  // goroutines of the scenario
	goroutines atomic.Int64    // number of goroutines that the scenario has started
	background sync.WaitGroup  // goroutines of raftcheck that outlast the scenario
	begun      time.Duration   // when all nodes had started
	ended      atomic.Int64    // the virtual time at the end of the scenario, or 0
	clock      atomic.Int64    // the virtual time, for the watchdog outside of the bubble
	printed    atomic.Int64    // bytes that nodes printed
}

// Run starts the nodes, runs a scenario in virtual time, and returns the checked result. The first failure ends the
// scenario.
func (s *Sim) Run(t *testing.T, scenario func()) *rules.Result {
	r := s.result(bubble.Run(t, s.config.Seed, s.config.Limits, s.progress, func() {
		if s.play(scenario); s.system.End != nil {
			s.system.End()
		}
	}))
	s.preferUnexcused(r, s.failures.firstCrash.Load())
	s.checkHistory(r)
	if s.system.Check != nil && !r.Abandoned {
		s.system.Check(r)
	}
	s.addWarnings(r)
	if r.Failure != nil {
		r.Failure = s.Explain(r)
	}
	s.checkChanges(r)
	return r
}

// HasEnded reports whether the scenario is over. The nodes are killed then.
func (s *Sim) HasEnded() bool { return s.life.ended.Load() != 0 }

// Daemon runs f on a goroutine that outlasts the scenario and the nodes. f must return when closing is closed.
func (s *Sim) Daemon(f func(closing <-chan struct{})) {
	s.life.background.Go(func() { f(s.life.closing) })
}

// progress is called by the watchdog outside of the bubble.
func (s *Sim) progress() bubble.Progress {
	if s.config.Progress != nil {
		s.config.Progress(time.Duration(s.life.clock.Load()))
	}
	return bubble.Progress{
		Now: time.Duration(s.life.clock.Load()), Judged: s.IsStopping(),
		Events: s.observer.Len(), Printed: int(s.life.printed.Load()),
	}
}

// play runs a scenario in the bubble. Then it stops all nodes. After a
// failure, they are killed at another instant. Otherwise Go would choose which of them still act.
func (s *Sim) play(scenario func()) {
	s.open()
	defer s.net.Close()
	defer bubble.Receive(func(line string) { s.logf(hooks.CurrentReplica(), "%s", line) })()
	defer bubble.ReceiveAssignments(func(a bubble.Assignment) { s.observer.Assign(hooks.CurrentReplica(), a) })()
	bubble.CatchEnds(s.reportUncaught, s.reportExit)
	s.scheduleChanges()
	s.scheduleEnd()
	s.life.background.Go(s.watchCalls)
	if s.system.Monitor != nil {
		s.life.background.Go(s.system.Monitor)
	}
	timeout := max(time.Hour, 720*s.timing.Election) // some scenarios have hundreds of elections
	ended := s.waitUnless(func() {
		s.begin()
		s.life.begun = s.Now()
		s.stalls.begin()
		runSteps(scenario)
		s.system.Settle()
	}, timeout, s.life.stopped)
	if !ended {
		s.Report(s.Failure(rules.Harness, fmt.Sprintf("the scenario has not ended after %v", timeout)))
	}
	if s.IsStopping() {
		s.net.Sleep(0)
	}
	s.shutdown()
}

// begin starts the nodes.
func (s *Sim) begin() {
	if s.system.Begin != nil {
		s.system.Begin()
		return
	}
	for i := range s.nodes {
		s.SleepBriefly()
		s.Boot(i)
	}
}

// SettleTimeout is how much longer a cluster may take to commit on all replicas after the faults
// stop. It is enough for every correct Raft.
const SettleTimeout = 45 * time.Second

// BeginSettling ends all faults for the rest of the run, except that nodes are down. The trace calls them by the noun.
func (s *Sim) BeginSettling(noun string) {
	s.Step()
	s.Note("settle: faults stop, all %s are up", noun)
	s.stopFaults(Deliver)
}

// killGrace is how long goroutines of a killed replica may run: longer than any call takes, and
// longer than its election timer.
func (s *Sim) killGrace() time.Duration { return max(10*time.Second, s.ElectionTimeout()) }

// shutdown kills all replicas and waits. Then no goroutine of this package is left, except for those
// that wait for the implementation.
func (s *Sim) shutdown() {
	s.life.ended.Store(int64(s.Now()))
	s.StopStalls()
	s.stalls.thaw(s.Others())
	for _, n := range s.nodes {
		if in := n.latest.Load(); in != nil {
			in.Crash()
		}
	}
	for _, p := range s.remotes.list() { // those of clients
		p.Kill()
	}
	s.net.Sleep(s.killGrace())
	close(s.life.closing)
	s.waitUnless(s.life.background.Wait, s.killGrace(), nil)
}

// CheckMessages checks at the end of a scenario that the nodes have communicated. A run without
// messages shows nothing, whatever the replicas say.
func (s *Sim) CheckMessages() {
	if messages, _ := s.Traffic(); messages == 0 {
		f := s.Failure(rules.SharedState,
			"the nodes have sent no message in the whole run, so they cannot have elected a leader or copied a command")
		f.Causes = []string{rules.SharedMemory}
		s.FailWith(f)
	}
}
