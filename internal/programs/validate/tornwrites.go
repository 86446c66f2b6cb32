package validate

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/programs/servers"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// A tear is a way to damage the last record of a log. The zero value leaves it intact.
type tear struct {
	shape    disk.Tear
	inHeader bool // With [disk.TearLength], the file ends in the record's first bytes instead of in its value.
}

// tears has a prime length, so that the seeds combine each tear with each cluster size.
var tears = []tear{
	{shape: disk.TearLastSector},
	{shape: disk.TearLength},
	{shape: disk.TearAllData},
	{shape: disk.TearLength, inHeader: true},
	{shape: disk.TearFirstSector},
}

// chooseTears returns the tears of a run. They depend only on the seed, so that no edit changes those of a replay.
func chooseTears(seed uint64) (first, second tear) {
	n := uint64(len(tears))
	return tears[(seed-1)%n], tears[seed%n]
}

// A tornWriteCheck checks [scenario.TornWrites]. A peer would restore what a faulty recovery has lost, so it tears the
// logs of the servers that two majorities share, writes at one majority, and reads at the other.
type tornWriteCheck struct {
	*Validator
	client  *workload.Client
	quorums quorums
	// logSync says which fsync of a write appends to the log, counting from 1. It has an entry for each shared server.
	logSync map[int]int
	// isComplete means that every step so far has had its intended effect, without which a pass is no evidence.
	isComplete bool
}

// checkTornWrites checks [scenario.TornWrites].
func (v *Validator) checkTornWrites(client *workload.Client) {
	v.sim.ExpectGuarantee(scenario.TornWrites)
	if !v.canKillAfterWrite(client) {
		return
	}
	v.workload.PauseClients()
	defer v.workload.ResumeClients()

	c := &tornWriteCheck{Validator: v, client: client, quorums: v.chooseQuorums(), logSync: map[int]int{}}
	first, second := chooseTears(v.sim.Seed())
	c.isComplete = true
	for _, server := range c.quorums.shared {
		foundLog := c.tearEachSync(server, first)
		c.isComplete = c.isComplete && foundLog
	}

	// The write of each round follows the previous tear, and precedes the round's own. Recovery must keep both kinds.
	for _, t := range []tear{first, second, {}} {
		v.awaitRecovery(client)
		checked := c.runRound(t)
		c.isComplete = c.isComplete && checked
	}
	c.countIfComplete()
	v.awaitRecovery(client)
}

func (c *tornWriteCheck) countIfComplete() {
	if c.isComplete {
		c.sim.CountGuarantee(scenario.TornWrites)
	}
}

// tearEachSync makes a server lose power in each of the first fsyncs of a write in turn, because it may sync other
// files before its log. It sets logSync, and reports whether it has covered all fsyncs and found one for the log.
func (c *tornWriteCheck) tearEachSync(server int, t tear) (foundLog bool) {
	const maxSyncs = 4 // a file of metadata, its directory, the log, and an attempt that finds no further fsync
	var candidates []int
	coveredAll := false
	for nth := 1; nth <= maxSyncs; nth++ {
		writable := c.awaitRecovery(c.client)
		c.awaitFollowers()

		syncsBefore := c.sim.Saves(server)
		w := c.tearWrite(writable, map[int]int{server: nth}, t)
		if !w.crashed {
			coveredAll = w.acknowledged && c.sim.Saves(server) > syncsBefore
			break
		}
		if w.isTorn {
			candidates = append(candidates, nth)
		}
	}

	if len(candidates) == 0 {
		c.logSync[server] = 1
		return false
	}
	c.logSync[server] = candidates[c.sim.Rand.IntN(len(candidates))]
	return coveredAll
}

// runRound has one majority acknowledge a write, tears the next write, and reads both at the other majority. It
// reports whether all of that has happened.
func (c *tornWriteCheck) runRound(t tear) (checked bool) {
	writable, ok := c.killMinority(c.client, c.quorums)
	if !ok {
		return false
	}
	key, ok := c.writeBefore(t, writable)
	if !ok {
		return false
	}
	var torn tornWrite
	if t.shape != disk.NoTear {
		torn = c.tearWrite(writable, c.logSync, t)
	}

	c.switchToReaders(c.quorums)
	read, ok := c.readAtAny(c.client, c.quorums.readers, key)
	if !ok {
		return false
	}
	if read.Value == "" { // Servers that have lost their logs can flood each other, which is slow to run.
		c.countIfComplete() // A replay must then complete the check to confirm a fix.
		c.sim.Fail(rules.Linearizability, "an acknowledged write was missing after the servers had restarted")
	}
	if t.shape == disk.NoTear {
		return true
	}

	// A server that has accepted the damaged record has the longest log, so its copy is the one that clients get.
	_, ok = c.readAtAny(c.client, c.quorums.readers, torn.key)
	return ok && torn.isTorn
}

// A tornWrite is the outcome of a write for which servers had crash points.
type tornWrite struct {
	key          string
	acknowledged bool
	crashed      bool // A server has reached its crash point.
	isTorn       bool // That has damaged a change that was large enough to contain the value.
}

// tearWrite writes a fresh key. Each server in nthSync loses power in the given fsync, if it gets that far.
func (c *tornWriteCheck) tearWrite(writable int, nthSync map[int]int, t tear) tornWrite {
	restore := c.client.UseValueSize(c.valueSize(t))
	defer restore()

	began := c.sim.Now()
	victims := slices.Sorted(maps.Keys(nthSync))
	for _, server := range victims {
		c.cluster.Servers[server].SetTear(t.shape)
		c.sim.CrashBeforeSave(server, nthSync[server])
	}

	var w tornWrite
	w.key, w.acknowledged = c.client.PutFreshKey(writable)
	allCrashed := func() bool { return !slices.ContainsFunc(victims, c.sim.IsUp) }
	c.sim.Until(c.cluster.Election/5, allCrashed) // Give up soon, because there may be no such fsync.

	minBytes := int64(c.valueSize(t) / 2) // The program may compress the value.
	hitsValue := func(l servers.Loss) bool { return l.At >= began && l.IsTorn && l.MaxUnsynced >= minBytes }
	for _, server := range victims {
		s := c.cluster.Servers[server]
		c.sim.RemoveCrashPoint(server)
		s.SetTear(disk.NoTear)
		w.crashed = w.crashed || s.Status().LostPowerAt >= began
		w.isTorn = w.isTorn || slices.ContainsFunc(s.Status().Losses, hitsValue)
	}
	return w
}

// valueSize returns the size of the values whose writes are torn, or 0 for short ones. If the program allows it, a
// record spans several sectors, or several pages if the file is to end within its value.
func (c *tornWriteCheck) valueSize(t tear) int {
	p := c.cluster.Program
	if t.shape == disk.TearLength && !t.inHeader && p.Generate == nil {
		return min(disk.PageSize, cmp.Or(p.MaxValueSize, disk.PageSize))
	}
	return c.mediumValueSize()
}

// awaitFollowers gives all servers time to finish the fsyncs of an acknowledged write.
func (c *tornWriteCheck) awaitFollowers() { c.sim.Sleep(c.cluster.Election / commitsPerElection) }

// writeBefore makes the writes that precede a tear, and returns the key of the last one if it was acknowledged. A power
// loss can only cut a write short at a page boundary, so the log may need padding to put one into the next record.
func (c *tornWriteCheck) writeBefore(t tear, writable int) (key string, ok bool) {
	valueBytes := c.valueSize(t)
	if t.shape != disk.TearLength || valueBytes >= disk.PageSize {
		return c.writeAndWait(writable, 0)
	}

	m := c.cluster.Servers[c.quorums.shared[0]].Machine
	p := newPadding(valueBytes, t.inHeader)
	c.awaitFollowers()
	for {
		before := m.DurableSizes()
		key, ok = c.writeAndWait(writable, p.nextValueBytes)
		needsMore := p.record(before, m.DurableSizes())
		if !ok || !needsMore {
			return key, ok
		}
	}
}

// writeAndWait writes a fresh key with a value of the given size, and waits until all servers have stored it.
func (c *tornWriteCheck) writeAndWait(writable, valueBytes int) (key string, ok bool) {
	restore := c.client.UseValueSize(valueBytes)
	defer restore()

	key, ok = c.client.PutFreshKey(writable)
	c.awaitFollowers()
	return key, ok
}
