package validate

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/programs/servers"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// Each of these faults makes recovery harder than it is after a single torn record. It gets a round of its own in a
// [tornWriteCheck], because it could hide the bugs that a plain round finds. Whether it takes effect depends on how the
// program batches and restarts, so each is counted separately.
const (
	noRecoveryFault   sim.Guarantee = ""
	interruptedRepair sim.Guarantee = "interrupted-repair" // The power fails again while the server repairs its log.
	tornBatch         sim.Guarantee = "torn-batch"         // Intact records follow the damaged one.
	unsyncedRecord    sim.Guarantee = "unsynced-record"    // The server restarts with a record that is not durable.
	unsyncedRename    sim.Guarantee = "unsynced-rename"    // Likewise, if it stores records by renaming a file.
)

// maxStartSyncs is how many fsyncs of a start are interrupted in turn. Each one costs a restart.
const maxStartSyncs = 16

// deliveryTime is long enough for the messages of a write to arrive, and too short for an election.
const deliveryTime = 30 * time.Millisecond

// checkRecoveryFault runs the rounds for the recovery fault of a tear, if it has one.
func (c *tornWriteCheck) checkRecoveryFault(t tear) {
	if t.recoveryFault == noRecoveryFault {
		return
	}
	c.sim.ExpectGuarantee(t.recoveryFault)
	if c.needsAllPeers {
		return
	}

	logSync := slices.Max(c.logSyncs)
	switch t.recoveryFault {
	case interruptedRepair:
		c.checkTear(logSync, t)
	case tornBatch:
		w := c.checkTear(logSync, t)
		// Group commit often stores the first write alone, and the others together.
		if w.isTorn && !c.isBatch(w) {
			secondLogSync := 2 * logSync // Any fsyncs after that of the log wait for the commit.
			c.checkTear(secondLogSync, t)
		}
	case unsyncedRecord:
		c.check(unsyncedRecord, func() {
			c.expect(!c.hasGuessedLog)
			c.runUnsyncedRound(logSync, disk.LoseAllData)
		})
		for _, nth := range c.renameSyncs {
			c.check(unsyncedRename, func() { c.runUnsyncedRound(nth, disk.LoseMetadata) })
		}
	}
}

// checkTear tears a write in its nth fsync, with the recovery fault of the tear. A plain round follows at once, because
// a leader would restore what the server loses at any other restart.
func (c *tornWriteCheck) checkTear(nth int, t tear) (w tornWrite) {
	c.check(t.recoveryFault, func() {
		w = c.runRound(nth, t, t.recoveryFault)
		c.expect(w.isTorn)
		c.runPlainRound()
	})
	return w
}

// isBatch reports whether a tear has hit a change that is clearly larger than that of a single write.
func (c *tornWriteCheck) isBatch(w tornWrite) bool {
	return exceedsOneWrite(w.tornBytes, c.bytesPerWrite, int64(c.mediumValueSize()))
}

func exceedsOneWrite(tornBytes, bytesPerWrite, valueBytes int64) bool {
	if valueBytes == 0 { // The test generates its own operations.
		return bytesPerWrite > 0 && tornBytes > bytesPerWrite+bytesPerWrite/2
	}
	return tornBytes >= 2*valueBytes && tornBytes > bytesPerWrite+valueBytes/2
}

// An injectedFault is a recovery fault that has taken effect.
type injectedFault struct {
	name sim.Guarantee
	at   time.Duration
}

// expectFault is like expect for the step that injects a recovery fault. It also records the fault.
func (c *tornWriteCheck) expectFault(tookEffect bool) {
	c.expect(tookEffect)
	if c.isComplete {
		c.recoveryFaults = append(c.recoveryFaults, injectedFault{name: c.guarantee, at: c.sim.Now()})
	}
}

// recoveryFaultBefore returns the latest recovery fault before the failure of a run, if it has one. A bad recovery can
// lose both earlier and later writes.
func (v *Validator) recoveryFaultBefore(r *rules.Result) sim.Guarantee {
	for _, fault := range slices.Backward(v.recoveryFaults) {
		if r.Failure != nil && fault.at <= v.scopeOf(r).to {
			return fault.name
		}
	}
	return noRecoveryFault
}

// startWriters leaves only the writers running, and returns one that accepts writes. If the recovery fault needs it,
// the shared server first misses some writes, so that it cannot be the leader.
func (c *tornWriteCheck) startWriters(with sim.Guarantee) (writable int, ok bool) {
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

// interruptRepairs makes the shared servers lose power while they start, and while no peer is up to restore their logs.
// This finds a repair that is not atomic, such as truncating the log and writing it again.
func (c *tornWriteCheck) interruptRepairs() {
	for _, server := range c.quorums.writers {
		c.faults.Kill(server)
	}
	for _, server := range c.quorums.shared {
		coveredAll := c.interruptEachSync(server)
		c.expect(coveredAll)
	}
}

// interruptEachSync starts a server repeatedly, and cuts its power one fsync later each time. It reports whether it got
// past the last fsync of the start.
func (c *tornWriteCheck) interruptEachSync(server int) (coveredAll bool) {
	for nth := 1; nth <= maxStartSyncs; nth++ {
		c.sim.Restart(server)
		began := c.sim.Now()
		c.cluster.Servers[server].SetTear(disk.TearAllData)
		c.sim.CrashBeforeSave(server, nth)

		crashed := c.sim.Until(c.cluster.FormationTime(), func() bool { return !c.sim.IsUp(server) })
		if !crashed { // The repair may not sync at all.
			c.sim.RemoveCrashPoint(server)
			c.losePower(server, disk.LoseAllData)
		}
		c.expect(c.cluster.Servers[server].Status().LostPowerAt >= began)
		if !crashed {
			return true
		}
	}
	return false
}

// losePower cuts the power of a server at once, with the given outcome for its disk.
func (c *tornWriteCheck) losePower(server int, outcome disk.Tear) {
	s := c.cluster.Servers[server]
	c.sim.Step()
	s.SetTear(outcome)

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

// runUnsyncedRound kills a follower in the nth fsync of a write that needs its acknowledgement, and restarts it. The
// follower must sync the record that it finds before it acknowledges it, because its power fails right afterwards.
func (c *tornWriteCheck) runUnsyncedRound(nth int, outcome disk.Tear) {
	if c.needsAllPeers || !c.quorums.canDependOnFollower() {
		c.expect(false)
		return
	}
	writable, ok := c.startWriters(unsyncedRecord)
	c.expect(ok)
	if !ok {
		return
	}
	follower := c.quorums.shared[0]
	writer := c.connectWriter(writable, max(workload.DefaultTimeout, c.cluster.RecoveryTime()))

	if outcome == disk.LoseMetadata { // The check only counts for a rename that this write makes.
		c.expect(!c.cluster.Servers[follower].Machine.HasUnsyncedRename())
	}

	var key string
	var acknowledged bool
	var returnedAt time.Duration
	c.faults.KillAtSync(follower, nth)
	awaitWrite := c.sim.InBackground(func() {
		key, acknowledged = writer.PutFreshKey(writable)
		returnedAt = c.sim.Now()
	})
	wasKilled := c.sim.Until(c.cluster.Election/5, func() bool { return !c.sim.IsUp(follower) })
	c.sim.RemoveCrashPoint(follower)
	if outcome == disk.LoseMetadata {
		c.expect(c.cluster.Servers[follower].Machine.HasUnsyncedRename())
	}
	c.sim.Sleep(deliveryTime) // An acknowledgement by the killed process would be a different bug.
	c.sim.Restart(follower)
	awaitWrite()
	c.expect(acknowledged)
	if !acknowledged {
		return
	}

	c.losePower(follower, outcome)
	status := c.cluster.Servers[follower].Status()
	tookEffect := wasKilled && returnedAt > status.StartedAt && status.LostPowerAt >= returnedAt
	c.expectFault(tookEffect)

	minBytes := max(1, int64(c.mediumValueSize()/2)) // The program may compress the value.
	hitsRecord := func(l servers.Loss) bool { return l.At >= returnedAt && l.MaxInherited >= minBytes }
	if tookEffect && slices.ContainsFunc(status.Losses, hitsRecord) {
		c.unsynced = &unsyncedWrite{
			key: key, follower: follower, restartedAt: status.StartedAt, lostAt: status.LostPowerAt,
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
