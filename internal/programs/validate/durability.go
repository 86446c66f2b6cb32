package validate

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/programs/servers"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// checkDurability checks [scenario.Durability]. It only produces a history in which a lost write would show, and leaves
// the verdict to the linearizability check.
func (v *Validator) checkDurability(client *workload.Client) {
	v.sim.ExpectGuarantee(scenario.Durability)
	if !v.canKillAfterWrite(client) {
		return
	}
	v.workload.PauseClients()
	defer v.workload.ResumeClients()

	// Each kind has its own round, because a later write could flush an earlier one. A program with few kinds still
	// needs several rounds, since each tests either the leader or a follower.
	const minRounds = 3
	kinds := kindsOfWrites(client)
	for round := range max(minRounds, len(kinds)) {
		_, checked := v.killAfterWrite(client, kinds[round%len(kinds)])
		if checked {
			v.sim.CountGuarantee(scenario.Durability)
		}
		v.awaitRecovery(client)
	}
}

// checkTornWrites checks [scenario.TornWrites]. It tears a write on every server, because one with an intact log would
// restore what the others have lost.
func (v *Validator) checkTornWrites(client *workload.Client) {
	v.sim.ExpectGuarantee(scenario.TornWrites)
	if !v.canKillAfterWrite(client) {
		return
	}
	v.workload.PauseClients()
	defer v.workload.ResumeClients()

	members := v.cluster.MemberIDs()
	tornServers := 0
	for _, server := range members {
		torn := v.tearWrites(client, server)
		if torn {
			tornServers++
		}
	}
	v.awaitRecovery(client)
	if tornServers == 0 {
		return
	}

	// A lost write is always a violation, but a surviving one is only evidence if no log was intact.
	read, checked := v.killAfterWrite(client, checker.Put)
	if checked && tornServers == len(members) {
		v.sim.CountGuarantee(scenario.TornWrites)
	}
	if checked && read.Value == "" { // Servers that have lost their logs can flood each other, which is slow to run.
		v.sim.Fail(rules.Linearizability, "an acknowledged write was missing after the servers had restarted")
	}
	v.awaitRecovery(client)
}

// tearWrites makes a server lose power in each of the first fsyncs of a write in turn, because it may sync other files
// before its log. It reports whether that has covered all fsyncs, and torn a change that could contain the value.
func (v *Validator) tearWrites(client *workload.Client, server int) (torn bool) {
	const maxSyncs = 4 // a file of metadata, its directory, the log, and an attempt that finds no further fsync
	s := v.cluster.Servers[server]
	lossesBefore := len(s.Status().Losses)
	crashed := true
	for nth := 1; crashed && nth <= maxSyncs; nth++ {
		crashed = v.crashInSync(client, s, nth)
	}
	if crashed { // The log may have a later fsync.
		return false
	}

	minBytes := int64(v.tornValueSize() / 2) // The program may compress the value.
	return slices.ContainsFunc(s.Status().Losses[lossesBefore:], func(l servers.Loss) bool {
		return l.IsTorn && l.MaxUnsynced >= minBytes
	})
}

// tornValueSize returns the size of the values whose writes are torn, or 0 for short ones. It alternates between seeds,
// because a record of several sectors keeps its header, while a short one usually becomes zeros.
func (v *Validator) tornValueSize() int {
	if v.sim.Seed()%2 == 0 {
		return 0
	}
	return v.mediumValueSize()
}

// crashInSync writes a key, and tears the server's unsynced writes in its nth fsync, if it gets that far.
func (v *Validator) crashInSync(client *workload.Client, s *servers.Server, nth int) (crashed bool) {
	writable := v.awaitRecovery(client)
	v.sim.Sleep(v.cluster.Election / commitsPerElection) // A follower may still be syncing the previous write.

	restore := client.UseValueSize(v.tornValueSize())
	defer restore()

	instance := s.Instance()
	s.SetTearsWrites(true)
	v.sim.CrashBeforeSave(s.ID, nth)
	client.PutFreshKey(writable)
	v.sim.Until(v.cluster.Election/5, instance.IsDown) // Give up soon, because there may be no such fsync.
	v.sim.RemoveCrashPoint(s.ID)
	s.SetTearsWrites(false)
	return instance.IsDown()
}

// canKillAfterWrite reports whether the client can read and write, and the program's quorums are majorities.
func (v *Validator) canKillAfterWrite(client *workload.Client) bool {
	return !v.cluster.Program.DynamicQuorum && client.Has(checker.Get) && client.Has(checker.Put)
}

// killAfterWrite writes at one majority, kills it right after the acknowledgement, and reads at another. The two share
// as few servers as possible, so that a server that has stored the write cannot cover for one that has not.
func (v *Validator) killAfterWrite(client *workload.Client, kind checker.Kind) (read checker.Output, ok bool) {
	members := slices.Clone(v.cluster.MemberIDs())
	v.sim.Rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	minoritySize := v.cluster.FaultTolerance()
	writers := members[minoritySize:]
	readers := members[:len(members)-minoritySize]

	for _, server := range members[:minoritySize] {
		v.faults.Kill(server)
	}
	key, ok := v.changeNewKey(client, kind, writers)
	if !ok {
		return read, false
	}
	for _, server := range writers {
		v.faults.Kill(server)
	}

	for _, server := range readers {
		if !v.sim.IsUp(server) { // The simulator may have omitted the kill.
			v.sim.Restart(server)
		}
	}

	// A program may wait for all its peers when it starts, so no answer is required. The final reads include the key.
	targets := rotation{servers: readers}
	answered := client.Retry(v.cluster.RecoveryTime(), func() bool {
		targets.advance()
		read, ok = client.GetFrom(targets.current(), key)
		return ok
	})
	return read, answered
}

// changeNewKey creates a key at one of the given servers, and then changes it with a write of the given kind. It
// reports whether that write was acknowledged.
func (v *Validator) changeNewKey(client *workload.Client, kind checker.Kind, among []int) (key string, ok bool) {
	accepted, unmet := v.awaitWrites(client, among)
	if unmet != "" {
		return "", false
	}

	writer := v.workload.AddClient(workload.DefaultTimeout)
	key = fmt.Sprint("durable-", writer.ID)
	write, ok := prepareWrite(writer, kind, key, accepted.Server)
	if !ok {
		return "", false
	}
	_, ok = writer.DoAt(accepted.Server, write)
	return key, ok
}
