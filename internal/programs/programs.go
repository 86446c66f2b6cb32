package programs

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// A Setup is a description of a program with its compiled parts.
type Setup struct {
	programiface.Program
	Binaries machine.Binaries
	// ClientArgs make the binary of the client reach its test, and Environ is the environment of that test.
	ClientArgs, Environ []string
	// StartsOld means that the servers start with the version [programiface.Program.UpgradeFrom].
	StartsOld bool
	// HasNativeClient means that the binary of the client is not built for the simulation.
	HasNativeClient bool
}

// isNative reports whether the servers run under a supervisor.
func (s Setup) isNative() bool { return s.Command != "" || s.Binaries.Race }

// Programs has servers that are processes of a whole program, and a machine with their clients. A scenario also calls
// the methods of [sim.Sim]. Crash is a power loss, and a save is a sync.
type Programs struct {
	*sim.Sim
	config   sim.Config
	timing   raftiface.Timing
	pool     *clients.Pool
	program  Setup
	machines *machine.Cluster
	servers  []*server
	requests requests
	operator operator
	watches  watches
	model    model
	keys     *clients.Keys
	asker    *port // asks for the leader; nil before the first question
	hasty    *port // or nil
	loaders  []*port
	loaded   []string // the keys of the last Load, until a probe has read some

	pauseEnd        time.Duration // of the latest pause
	largestValue    int           // in bytes; 0 means that all values are short
	isAnsweredByAll bool          // each server has answered a read before the faults
	wasAsked        atomic.Bool   // A server has got data from a client.
	clientSentAt    atomic.Int64  // the virtual time of the clients' latest packet with data
	startup         atomic.Int64  // how long the first server that sent data had run by then; 0 until then
	hasFormed       atomic.Bool
	formation       time.Duration            // from the start of the last server until all have got data
	failedRecovery  atomic.Pointer[recovery] // the first failed start of the run
	wrongCopy       atomic.Pointer[int]      // the server that has violated Equal Copies
	evidence        evidence
	notes           []string
}

// A server is what is known about the processes on a machine. Each field is changed at an instant of its own.
type server struct {
	machine  *machine.Machine
	instance atomic.Pointer[sim.Instance] // the latest one, or nil
	patient  *port                        // or nil
	admin    *port                        // or nil

	mu             sync.Mutex
	isOld          bool          // It has the version [programiface.Program.UpgradeFrom].
	lostPowerAt    time.Duration // the last time
	oldStarts      int           // with earlier disks
	isJoining      bool          // see [programiface.Node.Joining]
	mayExit        bool          // It may not be a member.
	isStopping     bool          // after SIGTERM
	isKilled       bool          // The latest process ends without a loss of power.
	hasExited      bool          // The latest process has ended by itself.
	wasRestarted   bool          // Only [programiface.Program.RestartOnExit] has excused one of its exits.
	isAdministered bool          // An operation of the administrator is in progress.
	recovery       recovery
	changesLeft    int // until the power fails; 0 means never
	wait           wait
	exits          int    // by itself, of the latest processes in a row
	count          func() // counts a fault of the disk or of locks, once
	log            log
	losses         []loss
	stacks         string
	files          map[string]string // see [programiface.Program.Files]
	args           []string          // of the latest process
	startedAt      time.Duration     // of the latest process
	answeredAt     time.Duration     // the call of the latest operation that it has answered
	heardAt        time.Duration     // when data from another server last arrived
	askedAt        time.Duration     // when data from a client last arrived
	repliedAt      time.Duration     // when it last sent data to a client
}

// Run runs a scenario on servers of a program, and returns the checked result.
func Run(t *testing.T, config sim.Config, p Setup, scenario func(c *Programs)) *rules.Result {
	r, _ := run(t, config, p, scenario, false)
	return r
}

// run can also return the system calls of the native programs.
func run(
	t *testing.T, config sim.Config, p Setup, scenario func(c *Programs), logsCalls bool,
) (*rules.Result, []machine.Call) {
	config.Implementation = p.Implementation()
	config.Implementation.MayLeak = true
	if config.Limits.Memory > 0 { // The disks are in this process, and the servers are not.
		config.Limits.Memory += 2 * config.Replicas * machine.DiskMemory >> 20 // Half of the limit is for garbage.
	}
	members := raftiface.AllVoters(cmp.Or(config.Members, config.Replicas)).Voters
	if p.Joins {
		config.Members = 1
	}
	machines, err := machine.NewCluster(machine.Config{
		Servers: config.Replicas, Seed: config.Seed, Date: config.Date, Contents: config.Contents,
		Timeout: config.Limits.Timeout / 2, Decode: p.Decode, LogsCalls: logsCalls,
		Members: raftiface.AllVoters(cmp.Or(config.Members, config.Replicas)),
	})
	if err != nil {
		f := &rules.Failure{Property: rules.Harness, What: []string{err.Error()}, External: true}
		return &rules.Result{Replicas: config.Replicas, Failure: f, Trace: &trace.Log{}}, nil
	}
	defer machines.Close()
	// Only one goroutine or process runs at a time. More processors would only be woken in vain.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	if p.isNative() {
		defer machine.Pin()()
	}

	c := &Programs{config: config, timing: p.Timing.WithDefaults(), program: p, machines: machines}
	c.evidence.written, c.operator.members, c.operator.size = map[string]bool{}, members, len(members)
	c.model.values = map[int]porcupine.Operation{}
	c.keys = clients.NewKeys("k", keysInUse, writesPerKey)
	all := raftiface.AllVoters(config.Replicas).Voters
	c.Sim = sim.New(config, sim.Hooks{
		Rules: rules.Config{Groups: [][]int{all}, Clients: 1, Compacts: true, Bytes: true}, IsSupervised: true,
		Begin: c.begin, Boot: c.boot, Monitor: c.monitor, Observe: c.observe, FindLeaders: c.findLeaders,
		Pause: c.standStill, Check: c.check,
		Settle: c.settle, History: func() checker.History { return c.pool.Recorder.History() },
		LoggedNear: c.loggedNear, Explain: c.explain,
	})
	c.pool = clients.NewPool(c.Sim, clients.Behavior{
		ShortestPause: 2 * time.Millisecond, LongestPause: c.timing.Election / 8, ErrorPause: errorPause,
		Values: "%d-%d", TestsState: true,
	}, c.NewClient)
	for i := range all {
		isOld := p.StartsOld && p.Binaries.From != ""
		c.servers = append(c.servers, &server{machine: machines.Machine(i), isOld: isOld, count: func() {}})
	}
	for _, i := range c.Others(members...) {
		c.SetRetired(i, true)
	}
	r := c.Sim.Run(t, func() { scenario(c) })
	if r.Abandoned {
		c.blameLimit(r)
	} else {
		r.Hints = slices.Concat(r.Hints, machines.Limits(), c.notes, c.describeRestarts(), c.describeDecoding(r))
		r.Rules.Unread = nil
		c.addEvidence(r)
		r.Files = c.files(config.Contents)
		c.withholdVerdict(r)
	}
	return r, machines.Calls()
}

// patience is how long a cluster without faults may take to answer. It grows with the time that the cluster needed to
// form.
func (c *Programs) patience() time.Duration {
	return sim.SettleTimeout + c.ElectionTimeout() + 2*c.formation
}

// boot starts the process of a server.
func (c *Programs) boot(in *sim.Instance) (crashed, kill func()) {
	s := c.servers[in.Node]
	s.instance.Store(in)
	command := c.commandOf(in)
	s.update(func() {
		s.args, s.startedAt = command.Args[1:], c.Now()
		s.isStopping, s.isKilled, s.hasExited, s.changesLeft = false, false, false, 0
	})
	err := s.machine.Start(c.Network(), in.Net, command, machine.Events{
		Printed:  func(line string) { c.print(in, line) },
		Changing: func() { c.beforeChange(in) },
		Syncing:  in.BeginSave,
		Synced:   func() { in.Disk.Save(nil, nil); s.advance(progress{syncs: 1}) },
		Affected: func() { s.countFault() },
		Received: func([]byte) {},
		Exited:   func(exit machine.Exit) { c.Guard(func() { c.exited(in, exit) }) },
	})
	if err != nil {
		c.Fail(rules.Harness, err.Error())
	}
	return func() { c.crashed(in) }, nil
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

func (c *Programs) print(in *sim.Instance, line string) {
	in.Logf("%s", line)
	s := c.servers[in.Node]
	s.update(func() { s.log.add(c.Now(), line) })
}

// crashed ends the process of an instance. Unless it was killed, its power has failed, which destroys some of what it
// has not synced.
func (c *Programs) crashed(in *sim.Instance) {
	s, isKilled := c.servers[in.Node], false
	if report := s.machine.SanitizerReport(); report != "" {
		c.Report(c.failureOfSanitizer(fmt.Sprint("server ", in.Node), report))
	}
	c.noteInterruption(s)
	s.endWait()
	s.update(func() { isKilled = s.isKilled; c.noteCrash(s) })
	if isKilled || c.HasEnded() { // The report has the files as they were.
		s.machine.Kill()
		return
	}
	s.update(func() { s.lostPowerAt = c.Now() })
	if lost := s.machine.LosePower(); len(lost) > 0 {
		l := loss{c.Now(), machine.DescribeLosses(lost)}
		c.Note("server %d loses %s", in.Node, l.Lines[0])
		s.update(func() { s.losses = append(s.losses, l) })
	}
	c.keys.RetireAll()
}

// kill ends the process of an instance, whose machine keeps running.
func (c *Programs) kill(in *sim.Instance) {
	s := c.servers[in.Node]
	s.update(func() { s.isKilled = true })
	in.Crash()
	c.keys.RetireAll()
}

// killOrReboot ends a process. After a failed sync, the kernel has pages that the disk lacks, so the machine reboots.
func (c *Programs) killOrReboot(in *sim.Instance) {
	if _, syncFailed := c.servers[in.Node].machine.DiskErrors(); syncFailed {
		in.Crash()
	} else {
		c.kill(in)
	}
}

// restartDelay returns how long a supervisor waits after some exits in a row. It backs off, as Kubernetes does.
func restartDelay(exits int) time.Duration { return time.Second << min(max(0, exits-4), 3) }

// exited handles a process that has ended by itself.
func (c *Programs) exited(in *sim.Instance, exit machine.Exit) {
	s, wasAsked, mayExit, exits := c.servers[in.Node], false, false, 0
	s.update(func() {
		if wasAsked = s.isStopping; wasAsked || c.Now()-s.startedAt > c.timing.Election {
			s.exits = 0
		}
		s.exits++
		exits, mayExit = s.exits, s.mayExit
	})
	isExcused := exit.DiskFailed || exit.Crash == "" && (wasAsked || mayExit || c.program.RestartOnExit)
	if c.isInit(in) {
		isExcused = exit.Status == 0 || exit.DiskFailed || wasAsked && exit.Crash == ""
	}
	c.noteExit(in.Node, exit)
	if exit.IsForced() || !isExcused {
		c.reportRecovery(in.Node) // Only the first failure counts.
		f := c.failureOf(fmt.Sprint("server ", in.Node), c.lastLines(in.Node, c.Now()), exit)
		if f.Property == rules.ServerError && !f.External {
			f.Causes = append(f.Causes, c.explainExit(in)...)
		}
		c.Report(f)
		c.kill(in)
		return
	}
	c.Note("server %d exits with status %d", in.Node, exit.Status)
	if c.isInit(in) {
		s.update(func() { s.isKilled, s.exits, s.hasExited = true, 0, exit.Status == 0 })
		in.End()
		return
	}
	if wasAsked || exit.DiskFailed {
		c.killOrReboot(in)
	} else { // No fault has ended the process, so none is counted.
		s.update(func() {
			s.isKilled = true
			s.wasRestarted = s.wasRestarted || !mayExit
		})
		in.End()
		c.keys.RetireAll()
	}
	if !wasAsked {
		c.Network().AfterAs(uint64(in.Node), restartDelay(exits), func() {
			if c.servers[in.Node].instance.Load() == in && !c.IsRetired(in.Node) && !c.HasEnded() && !c.IsStopping() {
				c.Note("server %d has exited, and is started again", in.Node)
				c.Guard(func() { c.Boot(in.Node) })
			}
		})
	}
}

// describeRestarts returns a note if a server has exited, and [programiface.Program.RestartOnExit] has excused that.
func (c *Programs) describeRestarts() []string {
	if !slices.ContainsFunc(c.servers, func(s *server) bool { return s.wasRestarted }) {
		return nil
	}
	return []string{"a server exited by itself and was restarted, which Program.RestartOnExit allows"}
}

// monitor records the terms and leaders in decoded messages. Without these, only a request shows the state of a server.
func (c *Programs) monitor() {
	if c.program.Decode != nil {
		c.FollowMessages()
	}
}

// settle ends every scenario: the faults stop, all servers run, and the cluster must accept writes. Then a client
// reads the keys from the servers, so that the history shows lost writes and servers that differ.
func (c *Programs) settle() {
	c.StopIfFailed()
	c.WaitForScenario()
	c.BeginSettling("servers")
	c.repairMachines(nil)
	c.awaitOperator()
	c.pool.Stop()()
	client := c.newClient(usualTimeout)
	c.awaitAll(client)
	unproven, _ := c.pool.UnprovenWrites()
	for _, op := range unproven {
		if !client.Repeat(op.Input, c.patience()) {
			c.failLiveness(fmt.Sprintf("each %s has returned an error, also for %v after the faults stopped",
				clients.FunctionOf(op.Input.Kind), c.patience()))
		}
	}
	c.proveOwn(client)
	c.readBack(client, c.keysAt)
	if c.watchAll(client); c.proveAdmin() {
		c.readBack(client, c.keysAt)
	}
	if !c.isAnsweredByAll {
		c.notes = append(c.notes, "some servers did not answer reads before the faults, so the last reads asked "+
			"only a server that answered")
		c.notes = append(c.notes, c.describeSilentServers()...)
	}
	c.proveLeader()
}

// check implements [sim.Hooks.Check]. A violation that a known issue excuses never hides one that counts.
func (c *Programs) check(r *rules.Result) {
	defer func() {
		if v := recover(); v != nil {
			fact := fmt.Sprint("the check of the history panicked: ", v)
			r.Failure = &rules.Failure{Property: rules.Harness, What: []string{fact}, Detail: string(debug.Stack())}
		}
	}()
	found := slices.DeleteFunc(checkWatches(r.History), func(v violation) bool {
		if slices.Contains(c.config.Ignored, v.Property) {
			return true
		}
		return v.Anomaly == string(checker.StaleRead) && r.Check.Verdict == checker.Illegal // Porcupine has it.
	})
	found = append(found, c.furtherDuplicates(r, found)...)
	found = append(found, c.checkModel(r)...)
	isSafety := func(f *rules.Failure) bool { return f.Property.Class() == rules.Safety }
	for _, v := range found {
		before, f := r.Failure, &v.Failure
		switch {
		case before == nil:
		case !c.IsExcused(v.resultIn(*r)) && (c.IsExcused(r) || isSafety(f) && !isSafety(before)):
			f.Context = append(f.Context, "the run also failed with: "+before.String())
		default:
			before.Context = append(before.Context, "the run also failed with: "+rules.Headline(f.Property, "", f.At))
			continue
		}
		r.Failure, r.Check.Contradiction, r.Check.Key = f, v.contradiction, ""
	}
}

// A violation is a failure that the history shows.
type violation struct {
	rules.Failure
	contradiction *checker.Contradiction // or nil
}

// resultIn returns the result that a run would have if it failed with the violation.
func (v violation) resultIn(r rules.Result) *rules.Result {
	r.Failure = &v.Failure
	r.Check.Contradiction = v.contradiction
	return &r
}

func violationOf(p rules.Property, c *checker.Contradiction) violation {
	return violation{rules.Failure{Property: p, Anomaly: string(c.Anomaly), At: c.At, What: []string{c.String()}}, c}
}
