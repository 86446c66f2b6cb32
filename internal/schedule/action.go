package schedule

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/programs"
	"github.com/raftcheck/raftcheck/internal/services"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Kind is the kind of an [Action].
type Kind string

// These are the kinds of actions and their fields. An action without effect, such as the crash of a
// replica that is down, does nothing.
const (
	Network     Kind = "network"      // sets the Conditions of all links
	Cut         Kind = "cut"          // cuts the link From one replica To another, in that direction
	Mend        Kind = "mend"         // reverts Cut
	Hold        Kind = "hold"         // delays messages at the end of the link From one replica To another
	Release     Kind = "release"      // reverts Hold
	Partition   Kind = "partition"    // only replicas in the same group of Groups can communicate; groups may overlap
	Isolate     Kind = "isolate"      // disconnects a Replica from all others
	Connect     Kind = "connect"      // reverts Isolate; a former leader needs its number here
	Heal        Kind = "heal"         // reverts all faults above except Network
	Crash       Kind = "crash"        // crashes a Replica; it keeps its saved state
	Restart     Kind = "restart"      // restarts a Replica that is down
	CrashAll    Kind = "crash-all"    // crashes every replica
	RestartAll  Kind = "restart-all"  // restarts every replica that is down
	BeforeSave  Kind = "before-save"  // crashes a Replica just before its Count-th save from now
	AfterSave   Kind = "after-save"   // crashes a Replica just after its Count-th save from now
	Pause       Kind = "pause"        // pauses a Replica For a time
	SlowStorage Kind = "slow-storage" // delays every save of a Replica by up to For; "0s" reverts it
	SlowService Kind = "slow-service" // delays the service of a Replica by For at each message; "0s" reverts it
	Stall       Kind = "stall"        // delays one in Count calls of Lock on all replicas, For a time; "0s" reverts it
	Compact     Kind = "compact"      // lets the service of a Replica take a snapshot every Count indexes
	Transfer    Kind = "transfer"     // asks the leader to transfer its leadership to a Replica
	Join        Kind = "join"         // asks the leader to make a Replica a voter
	Learn       Kind = "learn"        // asks the leader to make a Replica a learner
	Remove      Kind = "remove"       // asks the leader to remove a Replica
	Change      Kind = "change"       // asks the leader for a configuration: Groups has the voters and the learners
	Propose     Kind = "propose"      // starts Count commands of at least Kilobytes KB on a Replica, leader or not
)

// CutOffClient is for services, and does nothing otherwise. It cuts off the client that sends the Count-th request for
// a write from now, For a time. That request still arrives.
const CutOffClient Kind = "cut-off-client"

// These kinds are for whole programs, and do nothing otherwise. For a program, Crash is a power loss, and a save is a
// sync. Stall delays locks by up to For, until the next Stall.
const (
	Kill        Kind = "kill"         // ends the process of a Replica like kill -9
	Shutdown    Kind = "shutdown"     // sends SIGTERM to a Replica; later actions wait until it has exited
	Upgrade     Kind = "upgrade"      // gives a Replica the main version, from its next start on
	BeforeWrite Kind = "before-write" // crashes a Replica just before its Count-th change of a file from now
	AfterAck    Kind = "after-ack"    // crashes all when the Count-th write from now is acknowledged, within For
	Reset       Kind = "reset"        // resets the connections of a Replica
	FillDisk    Kind = "fill-disk"    // leaves no space on the disk of a Replica
	FreeDisk    Kind = "free-disk"    // reverts FillDisk
	FailDisk    Kind = "fail-disk"    // makes the Count-th write or sync of a Replica from now fail
	Forward     Kind = "forward"      // moves the wall clock of a Replica forward by For, and resets its speed
	Back        Kind = "back"         // moves it back by For, and resets its speed
	Speed       Kind = "speed"        // lets the clocks of a Replica run at Count percent of the true speed
)

// A verb has the required fields of a kind of action, and the function that performs it.
type verb struct {
	replica, link, groups, count, conditions bool // required fields
	form, fate                               bool // whether Messages (with With) or Earlier is required
	cues, promises                           bool // whether On and Count, or Promises are allowed
	waits                                    bool // The time of the schedule stands still during the action.
	span, size                               bool // whether For or Kilobytes is allowed
	do                                       func(c target, a Action, replica int)
}

// A target is what the actions change: a cluster of Rafts, the servers of a service, or those of a whole program.
type target struct {
	*sim.Sim
	rafts    *cluster.Cluster   // or nil
	services *services.Services // or nil
	programs *programs.Programs // or nil
	leader   func() (replica int, ok bool)
	workload
}

// A workload has the clients and the probe of a subject.
type workload interface {
	NewClient() *clients.Client
	// Write starts n writes, and Read starts some reads. Neither waits for the results.
	Write(n int)
	Read()
	// Probe ends all faults, and checks that the subject works and keeps some promises.
	Probe(promises []sim.Promise)
}

var verbs = map[Kind]verb{
	Network:    {conditions: true, do: func(c target, a Action, _ int) { c.SetNetwork(a.Conditions.network()) }},
	Cut:        {link: true, do: func(c target, a Action, _ int) { c.CutLink(*a.From, *a.To) }},
	Mend:       {link: true, do: func(c target, a Action, _ int) { c.MendLink(*a.From, *a.To) }},
	Hold:       {link: true, do: func(c target, a Action, _ int) { c.HoldLink(*a.From, *a.To) }},
	Release:    {link: true, do: func(c target, a Action, _ int) { c.ReleaseLink(*a.From, *a.To) }},
	Partition:  {groups: true, do: func(c target, a Action, _ int) { c.Partition(a.Groups...) }},
	Isolate:    {replica: true, do: func(c target, _ Action, replica int) { c.Disconnect(replica) }},
	Connect:    {replica: true, do: func(c target, _ Action, replica int) { c.Connect(replica) }},
	Heal:       {do: func(c target, _ Action, _ int) { c.Heal() }},
	Crash:      {replica: true, do: whenUp(func(c target, _ Action, replica int) { c.Crash(replica) })},
	Restart:    {replica: true, do: restart},
	CrashAll:   {do: func(c target, _ Action, _ int) { c.CrashAll() }},
	RestartAll: {do: func(c target, _ Action, _ int) { c.RestartAll() }},
	BeforeSave: {replica: true, count: true, do: whenUp(func(c target, a Action, replica int) {
		c.CrashBeforeSave(replica, a.Count)
	})},
	AfterSave: {replica: true, count: true, do: whenUp(func(c target, a Action, replica int) {
		c.CrashAfterSave(replica, a.Count)
	})},
	Pause: {replica: true, span: true, do: func(c target, a Action, replica int) {
		c.Pause(replica, time.Duration(a.For))
	}},
	SlowStorage: {replica: true, span: true, do: func(c target, a Action, replica int) {
		if c.programs != nil {
			c.programs.SlowSyncs(replica, time.Duration(a.For))
		} else {
			c.SlowStorage(replica, time.Duration(a.For))
		}
	}},
	SlowService: {replica: true, span: true, do: onRafts(func(c *cluster.Cluster, a Action, replica int) {
		c.SlowService(replica, time.Duration(a.For))
	})},
	Stall: {count: true, span: true, do: func(c target, a Action, _ int) {
		if c.programs != nil {
			c.programs.DelayLocks(a.Count, time.Duration(a.For))
		} else {
			c.StallLocks(a.Count, time.Duration(a.For))
		}
	}},
	Await:   {span: true, cues: true, waits: true, do: await},
	Block:   {replica: true, form: true, fate: true, do: block},
	Unblock: {fate: true, do: func(c target, a Action, _ int) { c.Unblock(a.Earlier) }},
	Freeze:  {count: true, span: true, do: func(c target, a Action, _ int) { c.Freeze(a.Count, time.Duration(a.For)) }},
	Thaw:    {replica: true, do: func(c target, _ Action, replica int) { c.Thaw(replica) }},
	Write:   {count: true, do: func(c target, a Action, _ int) { c.Write(a.Count) }},
	Read:    {do: func(c target, _ Action, _ int) { c.Read() }},
	Probe:   {promises: true, waits: true, do: func(c target, a Action, _ int) { c.Probe(a.Promises) }},

	Compact: {replica: true, count: true, do: onRafts(func(c *cluster.Cluster, a Action, replica int) {
		c.SnapshotEvery(replica, a.Count)
	})},
	Transfer: {replica: true, do: onRafts(transfer)},
	Join: {replica: true, do: asksLeader(func(m raftiface.Membership, _ Action, replica int) raftiface.Membership {
		return m.WithVoter(replica)
	})},
	Learn: {replica: true, do: asksLeader(func(m raftiface.Membership, _ Action, replica int) raftiface.Membership {
		return m.WithLearner(replica)
	})},
	Remove: {replica: true, do: asksLeader(func(m raftiface.Membership, _ Action, replica int) raftiface.Membership {
		return m.Without(replica)
	})},
	Change: {groups: true, do: asksLeader(func(_ raftiface.Membership, a Action, _ int) raftiface.Membership {
		return a.membership()
	})},
	Propose: {replica: true, count: true, size: true, do: onRafts(func(c *cluster.Cluster, a Action, replica int) {
		c.StartLarge(replica, a.Count, a.Kilobytes<<10)
	})},

	CutOffClient: {count: true, span: true, do: func(c target, a Action, _ int) {
		if c.services != nil {
			c.services.CutOffClient(a.Count, time.Duration(a.For))
		}
	}},

	Kill:     onServer((*programs.Programs).Kill),
	Shutdown: onServer((*programs.Programs).Shutdown),
	Upgrade:  onServer((*programs.Programs).Upgrade),
	Reset:    onServer((*programs.Programs).ResetConnections),
	FillDisk: onServer((*programs.Programs).FillDisk),
	FreeDisk: onServer((*programs.Programs).FreeDisk),
	BeforeWrite: {replica: true, count: true, do: onPrograms(func(c *programs.Programs, a Action, server int) {
		c.CrashAtWrite(server, a.Count)
	})},
	AfterAck: {count: true, span: true, do: onPrograms(func(c *programs.Programs, a Action, _ int) {
		c.CrashAllAfterAck(a.Count, time.Duration(a.For))
	})},
	FailDisk: {replica: true, count: true, do: onPrograms(func(c *programs.Programs, a Action, server int) {
		c.FailDisk(server, a.Count)
	})},
	Forward: {replica: true, span: true, do: onPrograms(func(c *programs.Programs, a Action, server int) {
		c.SetClock(server, time.Duration(a.For), 100)
	})},
	Back: {replica: true, span: true, do: onPrograms(func(c *programs.Programs, a Action, server int) {
		c.SetClock(server, -time.Duration(a.For), 100)
	})},
	Speed: {replica: true, count: true, do: onPrograms(func(c *programs.Programs, a Action, server int) {
		c.SetClock(server, 0, a.Count)
	})},
}

// onPrograms returns a function that does nothing except for a whole program.
func onPrograms(do func(*programs.Programs, Action, int)) func(target, Action, int) {
	return func(c target, a Action, server int) {
		if c.programs != nil {
			do(c.programs, a, server)
		}
	}
}

// onServer returns the verb for a fault that needs only a server of a whole program.
func onServer(do func(*programs.Programs, int)) verb {
	return verb{replica: true, do: onPrograms(func(c *programs.Programs, _ Action, server int) { do(c, server) })}
}

// whenUp returns a function that does nothing if the replica is down.
func whenUp(do func(target, Action, int)) func(target, Action, int) {
	return func(c target, a Action, replica int) {
		if c.IsUp(replica) {
			do(c, a, replica)
		}
	}
}

// onRafts returns a function that does nothing except for a cluster of Rafts.
func onRafts(do func(*cluster.Cluster, Action, int)) func(target, Action, int) {
	return func(c target, a Action, replica int) {
		if c.rafts != nil {
			do(c.rafts, a, replica)
		}
	}
}

func transfer(c *cluster.Cluster, _ Action, replica int) {
	if leader, ok := c.Leader(); ok && c.IsUp(leader) { // it can crash while another replica answers
		c.Transfer(leader, replica)
	}
}

func restart(c target, _ Action, replica int) {
	if !c.IsUp(replica) {
		c.Restart(replica)
	}
}

// asksLeader returns a function that asks the leader to change the latest known configuration. It
// does nothing if no voter would remain.
func asksLeader(change func(raftiface.Membership, Action, int) raftiface.Membership) func(target, Action, int) {
	return onRafts(func(c *cluster.Cluster, a Action, replica int) {
		to := change(c.Members(), a, replica)
		if leader, ok := c.Leader(); ok && c.IsUp(leader) && len(to.Voters) > 0 { // it can crash while it answers
			c.AskChange(leader, to)
		}
	})
}

// membership returns the configuration of a [Change].
func (a Action) membership() raftiface.Membership {
	return raftiface.Membership{Voters: a.Groups[0], Learners: a.Groups[1]}
}

// perform performs the action. It does nothing if the action needs a role that no replica has.
func (a Action) perform(c target) {
	replica := -1
	if a.Replica != nil {
		var ok bool
		if replica, ok = c.replicaOf(*a.Replica); !ok {
			return
		}
	}
	verbs[a.Do].do(c, a, replica)
}

// validate returns an error if a field is missing, not allowed or invalid.
func (a Action) validate(replicas int) error {
	v, known := verbs[a.Do]
	if !known {
		return errors.New("unknown action")
	}
	for _, field := range []struct {
		name          string
		has, required bool
	}{
		{"replica", a.Replica != nil, v.replica},
		{"from", a.From != nil, v.link},
		{"to", a.To != nil, v.link},
		{"groups", a.Groups != nil, v.groups},
		{"count", a.Count != 0 && !v.cues, v.count},
		{"messages", a.Messages != "", v.form},
		{"earlier", a.Earlier != "", v.fate},
		{"with", a.With != nil && !v.form, false},
		{"on", a.On != nil && !v.cues, false},
		{"promises", a.Promises != nil && !v.promises, false},
		{"conditions", a.Conditions != nil, v.conditions},
	} {
		switch {
		case field.required && !field.has:
			return fmt.Errorf("the field %q is missing", field.name)
		case field.has && !field.required:
			return fmt.Errorf("the field %q is not allowed here", field.name)
		}
	}
	if a.For != 0 && !v.span {
		return errors.New("the field \"for\" is not allowed here")
	}
	if a.Kilobytes != 0 && !v.size {
		return errors.New("the field \"kilobytes\" is not allowed here")
	}
	if a.Kilobytes < 0 {
		return fmt.Errorf("kilobytes is %d, want at least 0", a.Kilobytes)
	}
	if err := a.validateNames(); err != nil {
		return err
	}
	if a.Count < 0 {
		return fmt.Errorf("count is %d, want at least 1", a.Count)
	}
	if v.conditions {
		if err := a.Conditions.network().Validate(); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(a.replicas(), func(i int) bool { return i < 0 || i >= replicas }); i >= 0 {
		return fmt.Errorf("unknown replica %d, want 0 to %d", a.replicas()[i], replicas-1)
	}
	if a.Do == Change {
		if len(a.Groups) != 2 {
			return fmt.Errorf("got %d groups, want two: voters and learners", len(a.Groups))
		}
		if err := a.membership().Validate(replicas); err != nil {
			return err
		}
	}
	if v.link && *a.From == *a.To {
		return errors.New("a replica cannot have a link to itself")
	}
	return nil
}

// replicas returns all replicas in the action's fields.
func (a Action) replicas() (all []int) {
	if a.Replica != nil && *a.Replica >= 0 {
		all = append(all, int(*a.Replica))
	}
	for _, end := range []*int{a.From, a.To} {
		if end != nil {
			all = append(all, *end)
		}
	}
	return slices.Concat(all, a.With, slices.Concat(a.Groups...))
}
