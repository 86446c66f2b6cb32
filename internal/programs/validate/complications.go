package validate

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/programs/servers"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// A complication is a way to make recovery harder than it is after a single torn record. It gets a round of its own in
// a [tornWriteCheck], because it could hide the bugs that a plain round finds. Whether it takes effect depends on how
// the program batches and restarts, so the check counts either way.
type complication int

const (
	noComplication    complication = iota
	interruptedRepair              // The power fails again while the server repairs its log.
	tornBatch                      // Intact records follow the damaged one.
	unsyncedRecord                 // The server restarts with a record that is only in the page cache.
)

// deliveryTime is long enough for the messages of a write to arrive, and too short for an election.
const deliveryTime = 30 * time.Millisecond

// runComplication runs the rounds for the complication of a tear, if it has one. A plain round follows each tear at
// once, because a leader would restore what the server loses at any other restart.
func (c *tornWriteCheck) runComplication(t tear) {
	if c.needsAllPeers {
		return
	}
	logSync := slices.Max(c.logSyncs)
	switch t.complication {
	case interruptedRepair:
		c.runRound(logSync, t, interruptedRepair)
		c.runPlainRound()
	case tornBatch:
		w := c.runRound(logSync, t, tornBatch)
		c.runPlainRound()
		if w.isTorn && !w.isBatch { // Group commit often stores the first write alone, and the others together.
			secondLogSync := 2 * logSync // Any fsyncs after that of the log wait for the commit.
			c.runRound(secondLogSync, t, tornBatch)
			c.runPlainRound()
		}
	case unsyncedRecord:
		c.runUnsyncedRound(logSync)
	}
}

// startWriters leaves only the writers running, and returns one that accepts writes. If the complication needs it, the
// shared server first misses some writes, so that it cannot be the leader.
func (c *tornWriteCheck) startWriters(with complication) (writable int, ok bool) {
	q := c.quorums
	c.awaitRecovery(c.client)
	needsFollower := with == tornBatch || with == unsyncedRecord
	if !needsFollower || !q.canDependOnFollower() {
		return c.killMinority(c.client, q, 0)
	}

	follower := q.shared[0]
	otherWriters := slices.DeleteFunc(slices.Clone(q.writers), func(server int) bool { return server == follower })
	c.faults.Kill(follower)
	if _, unmet := c.awaitWrites(c.client, slices.Concat(otherWriters, q.minority)); unmet != "" {
		return 0, false
	}

	for _, server := range q.minority {
		c.faults.Kill(server)
	}
	c.sim.Restart(follower)
	accepted, unmet := c.awaitWrites(c.client, otherWriters)
	return accepted.Server, unmet == ""
}

// canDependOnFollower reports whether the majorities share a single server, which need not be their leader.
func (q quorums) canDependOnFollower() bool { return len(q.shared) == 1 && len(q.minority) > 0 }

// interruptRepairs makes each shared server lose power in the first fsyncs of its start in turn, while no peer is up
// to restore its log. This finds a repair that is not atomic, such as truncating the log and writing it again.
func (c *tornWriteCheck) interruptRepairs() {
	for _, server := range c.quorums.writers {
		c.faults.Kill(server)
	}
	for _, server := range c.quorums.shared {
		for nth := 1; nth <= maxSyncs; nth++ {
			c.sim.Restart(server)
			c.cluster.Servers[server].SetTear(disk.TearAllData)
			c.sim.CrashBeforeSave(server, nth)

			crashed := c.sim.Until(c.cluster.FormationTime(), func() bool { return !c.sim.IsUp(server) })
			if !crashed { // The repair may not sync at all.
				c.sim.RemoveCrashPoint(server)
				c.loseUnsyncedData(server)
				break
			}
		}
	}
}

// loseUnsyncedData cuts the power of a server, so that only the names and lengths of its files are up to date.
func (c *tornWriteCheck) loseUnsyncedData(server int) {
	s := c.cluster.Servers[server]
	c.sim.Step()
	s.SetTear(disk.LoseAllData)
	c.sim.CrashNow(server)
	s.SetTear(disk.NoTear) // The simulator may have omitted the crash.
}

// queueWrites pauses the shared servers briefly, and starts writes that they can store with one fsync when they resume.
// It returns a function that waits for those writes.
func (c *tornWriteCheck) queueWrites(writable int) (wait func()) {
	const queuedWrites = 2
	var writes []func()
	for range queuedWrites {
		writer := c.connectWriter(writable, workload.DefaultTimeout)
		writes = append(writes, func() { writer.PutFreshKey(writable) })
	}

	for _, server := range c.quorums.shared {
		c.sim.Pause(server, deliveryTime)
	}
	return c.sim.InBackground(writes...)
}

// connectWriter returns a new client with medium values, which is already connected to a server.
func (c *tornWriteCheck) connectWriter(server int, timeout time.Duration) *workload.Client {
	writer := c.workload.AddClient(timeout)
	writer.UseValueSize(c.mediumValueSize())
	writer.GetProbeKey(server)
	c.awaitFollowers() // The read may go through the log.
	return writer
}

// runUnsyncedRound kills a follower in the fsync of a write that needs its acknowledgement, and restarts it. The
// follower must sync the record that it finds before it acknowledges it, because its power fails right afterwards.
func (c *tornWriteCheck) runUnsyncedRound(logSync int) {
	if !c.quorums.canDependOnFollower() {
		return
	}
	writable, ok := c.startWriters(unsyncedRecord)
	if !ok {
		return
	}
	follower := c.quorums.shared[0]
	writer := c.connectWriter(writable, max(workload.DefaultTimeout, c.cluster.RecoveryTime()))

	var key string
	var acknowledged bool
	var returnedAt time.Duration
	c.faults.KillAtSync(follower, logSync)
	awaitWrite := c.sim.InBackground(func() {
		key, acknowledged = writer.PutFreshKey(writable)
		returnedAt = c.sim.Now()
	})
	wasKilled := c.sim.Until(c.cluster.Election/5, func() bool { return !c.sim.IsUp(follower) })
	c.sim.RemoveCrashPoint(follower)
	c.sim.Sleep(deliveryTime) // An acknowledgement by the killed process would be a different bug.
	c.sim.Restart(follower)
	awaitWrite()
	if !acknowledged {
		return
	}

	c.loseUnsyncedData(follower)
	status := c.cluster.Servers[follower].Status()
	if wasKilled && returnedAt > status.StartedAt {
		c.evidence.WritesAcrossKills++
		minBytes := max(1, int64(c.mediumValueSize()/2)) // The program may compress the value.
		hitsRecord := func(l servers.Loss) bool { return l.At >= returnedAt && l.MaxInherited >= minBytes }
		if slices.ContainsFunc(status.Losses, hitsRecord) {
			c.unsynced = &unsyncedWrite{
				key: key, follower: follower, restartedAt: status.StartedAt, lostAt: status.LostPowerAt,
			}
		}
	}
	c.requireAtReaders(key)
}

// An unsyncedWrite was acknowledged by a restarted follower, which then lost what its previous process had not synced.
type unsyncedWrite struct {
	key                 string
	follower            int
	restartedAt, lostAt time.Duration
}

// explains detects [raftiface.FactUnsyncedAfterRestart]. It is false if w is nil.
func (w *unsyncedWrite) explains(r *rules.Result) bool {
	if w == nil {
		return false
	}

	// Decoded messages can reveal the loss in the next election, before a client can miss the write.
	if p := r.Failure.Property; p == rules.AcknowledgedEntries || p == rules.ElectionRestriction {
		invalid := r.Rules.First
		if invalid == nil || invalid.Rule != p || invalid.Event.From != w.follower || len(invalid.Against) == 0 {
			return false
		}
		acknowledgedAt := invalid.Against[0].At
		return w.restartedAt <= acknowledgedAt && acknowledgedAt <= w.lostAt && w.lostAt < invalid.Event.At
	}

	hasOtherKey := func(op checker.Operation) bool { return op.Input.Key != w.key }
	return mayBeStaleRead(r) && !slices.ContainsFunc(r.Check.Contradiction.Operations, hasOtherKey)
}
