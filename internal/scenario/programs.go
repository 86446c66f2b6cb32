package scenario

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/clients"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/internal/sim/disk"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Programs is a running cluster of a program, as a scenario sees it. Package programs implements and documents
// the methods. The interface keeps the simulated machines out of the test binary of a Raft.
type Programs interface {
	ProgramServers
	ProgramWorkload
	ProgramFaults

	// Probe heals all faults, and checks that the cluster recovers and keeps the given guarantees.
	Probe(guarantees []sim.Guarantee)
	// Corrupt corrupts a file of a server, and checks that the server does not serve wrong data.
	Corrupt(server int, kind disk.CorruptionKind)
	// Basic returns the cluster for a [Scenario.Basic]. The program must be a library with a status.
	Basic() cluster.Basic
}

// ProgramServers observes the servers of a program, and changes their versions and the membership.
type ProgramServers interface {
	Leader() (server int, ok bool)
	GuessLeader() (server int)
	Members() raftiface.Membership
	AwaitStartup()
	AwaitSyncs(server, syncs int, within time.Duration)
	AwaitData(server, bytes int, within time.Duration)

	Join(server int)
	Remove(server int)
	Destroy(server int)
	Upgrade(server int)
}

// ProgramWorkload controls the clients of a program.
type ProgramWorkload interface {
	NewClient() *clients.Client
	SetWorkload(pausePercent, deletes, burst int)
	BurstAround(at time.Duration)
	UseLargeValues(maxBytes int)
	StartBusyClients(n int)
	StartWatchers(n int)
	PauseClients()

	Write(n int)
	Read()
	Load(keys, valueBytes int, within time.Duration)
	Administer(server int, operation string)
	AimAtAdmin()
}

// ProgramFaults injects the faults that need a simulated machine. [sim.Sim] has partitions and power losses.
type ProgramFaults interface {
	Kill(server int)
	Shutdown(server int)
	CrashAtWrite(server, k int)
	ResetConnections(server int)
	StallConnection(server, bytes int, d time.Duration)
	BreakConnection(server, bytes int, d time.Duration)
	HoldReplies(server int)
	PassReplies(n int)
	ReleaseReplies()
	SlowSyncs(server int, maxDelay time.Duration)
	FillDisk(server int)
	FreeDisk(server int)
	FailDisk(server, k int)
	SetClock(server int, jump time.Duration, speedPercent int)
	DelayUpdates(oneIn int, maxDelay time.Duration)
	DelayLocks(oneIn int, maxDelay time.Duration)
}

// Minorities is the guarantee that a program stays available without any minority of its servers. The probe
// disconnects one maximal minority after another, so that every server is needed for a quorum at least once. This
// finds a server that has not rejoined the cluster.
const Minorities sim.Guarantee = "minorities"

// Reconnects is the guarantee that a majority becomes available again if one of its TCP connections drops all packets,
// while other connections and new ones work.
const Reconnects sim.Guarantee = "reconnects"

// Retries is the guarantee that a write takes effect only once if a server forwards it, and loses the reply (§8).
// Likewise, the late reply to a forwarded read must not answer a newer read.
const Retries sim.Guarantee = "retries"

// DurableRetries is like [Retries] for a write that is repeated after the other servers have restarted.
const DurableRetries sim.Guarantee = "durable-retries"

// Durability is the guarantee that each kind of write survives if the majority that has acknowledged it is killed at
// once, and a different majority restarts first.
const Durability sim.Guarantee = "durability"

// TornWrites is like [Durability] for the writes before and after a torn write. It finds a server whose recovery
// discards too much, accepts the incomplete record, or leaves it in front of later records.
const TornWrites sim.Guarantee = "torn-writes"

// ProgramGuarantees are those that the probe of a program can check. For [sim.Spare], servers that are down or
// disconnected count as victims too.
var ProgramGuarantees = []sim.Guarantee{
	sim.Spare, Minorities, Reconnects, Retries, DurableRetries, Durability, TornWrites,
}
