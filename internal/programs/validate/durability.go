package validate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/programs/servers"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// checkDurability checks [scenario.Durability]. It produces a history in which a lost write would show, and leaves
// that verdict to the linearizability check.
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
	shape := chooseTear(v.sim.Seed(), len(v.cluster.Program.Implementation().Sizes))
	tornServers := 0
	for _, server := range members {
		torn := v.tearWrites(client, server, shape)
		if torn {
			tornServers++
		}
	}
	v.awaitRecovery(client)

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

// chooseTear returns the shape of a seed's torn writes. It is the same on all servers, because one that recovers
// correctly would restore what the others lose. Consecutive seeds have each of the program's cluster sizes in turn, so
// each size starts with another shape, and gets the next one in each turn.
func chooseTear(seed uint64, sizes int) disk.Tear {
	shapes := []disk.Tear{disk.TearLastSector, disk.TearAllData, disk.TearLength}
	turn := (seed - 1) / uint64(sizes)
	sizeIndex := (seed - 1) % uint64(sizes)
	return shapes[(turn+sizeIndex)%uint64(len(shapes))]
}

// tearWrites makes a server lose power in each of the first fsyncs of a write in turn, because it may sync other files
// before its log. It reports whether that has covered all fsyncs, and torn a change that could contain the value.
func (v *Validator) tearWrites(client *workload.Client, server int, shape disk.Tear) (torn bool) {
	const maxSyncs = 4 // a file of metadata, its directory, the log, and an attempt that finds no further fsync
	s := v.cluster.Servers[server]
	lossesBefore := len(s.Status().Losses)
	outcome := crashedInSync
	for nth := 1; outcome == crashedInSync && nth <= maxSyncs; nth++ {
		outcome = v.crashInSync(client, s, nth, shape)
	}
	if outcome != storedWrite { // The log may have a later fsync.
		return false
	}

	minBytes := int64(v.tornValueSize(shape) / 2) // The program may compress the value.
	return slices.ContainsFunc(s.Status().Losses[lossesBefore:], func(l servers.Loss) bool {
		return l.IsTorn && l.MaxUnsynced >= minBytes
	})
}

// tornValueSize returns the size of the values whose writes are torn, or 0 for short ones. If the program allows it, a
// record spans several sectors, or several pages if the file is to end within it.
func (v *Validator) tornValueSize(shape disk.Tear) int {
	p := v.cluster.Program
	if shape == disk.TearLength && p.Generate == nil {
		return min(disk.PageSize, cmp.Or(p.MaxValueSize, disk.PageSize))
	}
	return v.mediumValueSize()
}

// A crashOutcome says what a server with a crash point has done with a write.
type crashOutcome int

const (
	crashedInSync crashOutcome = iota
	storedWrite                // The write was acknowledged, and the server synced without reaching its crash point.
	missedWrite                // Nothing shows that the write has reached the server's disk.
)

// crashInSync writes a key, and tears the server's unsynced writes in its nth fsync, if it gets that far.
func (v *Validator) crashInSync(client *workload.Client, s *servers.Server, nth int, shape disk.Tear) crashOutcome {
	writable := v.awaitRecovery(client)
	v.awaitFollowers()

	valueSize := v.tornValueSize(shape)
	restore := client.UseValueSize(valueSize)
	defer restore()
	if shape == disk.TearLength && valueSize < disk.PageSize {
		v.fillPage(client, s, writable)
	}

	instance := s.Instance()
	s.SetTear(shape)
	v.sim.CrashBeforeSave(s.ID, nth)
	syncsBefore := v.sim.Saves(s.ID)
	_, acknowledged := client.PutFreshKey(writable)
	v.sim.Until(v.cluster.Election/5, instance.IsDown) // Give up soon, because there may be no such fsync.
	v.sim.RemoveCrashPoint(s.ID)
	s.SetTear(disk.NoTear)

	switch {
	case instance.IsDown():
		return crashedInSync
	case acknowledged && v.sim.Saves(s.ID) > syncsBefore:
		return storedWrite
	}
	return missedWrite
}

// awaitFollowers gives all servers time to sync a write that a majority has acknowledged.
func (v *Validator) awaitFollowers() { v.sim.Sleep(v.cluster.Election / commitsPerElection) }

// fillPage writes keys until the next record in a server's log will span two pages. A power loss cannot cut short a
// record that was appended in one write, unless it does.
func (v *Validator) fillPage(client *workload.Client, s *servers.Server, writable int) {
	const minRecordBytes = 16
	for range disk.PageSize / minRecordBytes {
		before := s.Machine.DurableSizes()
		_, acknowledged := client.PutFreshKey(writable)
		v.awaitFollowers()
		if !acknowledged || !needsPadding(before, s.Machine.DurableSizes()) {
			return
		}
	}
}

// needsPadding reports whether a log's next record will fit into its last page, while a later one would not. The
// arguments are the sizes of the files before and after a write, and the log is the file that has grown the most.
func needsPadding(before, after map[string]int64) bool {
	var logBytes, recordBytes int64
	for _, path := range slices.Sorted(maps.Keys(after)) {
		oldSize, existed := before[path]
		if growth := after[path] - oldSize; existed && growth > recordBytes {
			logBytes = after[path]
			recordBytes = growth
		}
	}
	if recordBytes == 0 { // The log is preallocated or was just compacted, or each record has its own file.
		return false
	}

	room := disk.PageSize - logBytes%disk.PageSize
	isAligned := disk.PageSize%recordBytes == 0 && room%recordBytes == 0 // No record of this size spans two pages.
	return recordBytes <= room && !isAligned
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

	writable, ok := v.killMinority(client, members[:minoritySize], writers)
	if !ok {
		return read, false
	}
	key, ok := v.changeNewKey(kind, writable)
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

// killMinority kills a minority of a cluster that has recovered, and returns a server of the majority that then accepts
// writes. The run fails if the program must tolerate losing that minority, but no server accepts a write.
func (v *Validator) killMinority(client *workload.Client, minority, majority []int) (writable int, ok bool) {
	for _, server := range minority {
		v.faults.Kill(server)
	}

	allKilled := !slices.ContainsFunc(minority, v.sim.IsUp) // The simulator may have omitted a kill.
	allVote := v.operator.TimeUntilPromotion() <= 0
	allIntact := len(v.cluster.IntactIDs()) == len(v.cluster.MemberIDs())
	mustAccept := allKilled && allVote && allIntact && v.canTolerate(minority)

	accepted, unmet := v.awaitWrites(client, majority)
	if unmet != "" && mustAccept {
		v.failMajority(slices.Sorted(slices.Values(majority)), slices.Sorted(slices.Values(minority)), unmet)
	}
	return accepted.Server, unmet == ""
}

// changeNewKey creates a key at a server, and then changes it with a write of the given kind. It reports whether that
// write was acknowledged.
func (v *Validator) changeNewKey(kind checker.Kind, server int) (key string, ok bool) {
	writer := v.workload.AddClient(workload.DefaultTimeout)
	key = fmt.Sprint("durable-", writer.ID)
	write, ok := prepareWrite(writer, kind, key, server)
	if !ok {
		return "", false
	}
	_, ok = writer.DoAt(server, write)
	return key, ok
}
