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

// unsyncedAttempts is how often a run checks [unsyncedRecord]. The bug stays hidden whenever the follower receives
// another entry before it acknowledges the record, which happens to etcd in about half of the attempts.
const unsyncedAttempts = 3

// killInEachSync runs an unsynced round for the fsync of the log, and for each later one that precedes the follower's
// acknowledgement. Such an fsync may be that of a header which commits the record.
func (c *tornWriteCheck) killInEachSync() {
	c.expect(!c.hasGuessedLog)
	logSync := slices.Max(c.logSyncs)
	hasMore := c.runUnsyncedRound(logSync, disk.LoseAllData)
	for nth := logSync + 1; hasMore && nth <= c.syncsPerWrite; nth++ {
		if !slices.Contains(c.renameSyncs, nth) {
			hasMore = c.runUnsyncedRound(nth, disk.LoseAllData)
		}
	}
}

// runUnsyncedRound kills a follower in the nth fsync of a write that needs its acknowledgement, and restarts it. The
// follower must sync the record that it finds before it acknowledges it, because its power fails right afterwards.
// The result reports whether the write had to wait for the restart.
func (c *tornWriteCheck) runUnsyncedRound(nth int, outcome disk.Tear) (hasWaited bool) {
	if c.needsAllPeers || !c.quorums.canDependOnFollower() {
		c.expect(false)
		return false
	}
	writable, ok := c.startWriters(unsyncedRecord)
	c.expect(ok)
	if !ok {
		return false
	}

	follower := c.quorums.shared[0]
	machine := c.cluster.Servers[follower].Machine
	writer := c.connectWriter(writable, max(workload.DefaultTimeout, c.cluster.RecoveryTime()))
	isLaterSync := outcome == disk.LoseAllData && nth > slices.Max(c.logSyncs)
	minBytes := int64(1)
	if !isLaterSync {
		minBytes = max(1, int64(c.mediumValueSize()/2)) // The program may compress the value.
	}
	if outcome == disk.LoseMetadata { // The check only counts for a rename that this write makes.
		c.expect(!machine.HasUnsyncedRename())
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
	switch {
	case outcome == disk.LoseMetadata:
		c.expect(machine.HasUnsyncedRename())
	case len(c.renameSyncs) > 0 && !isLaterSync: // The next process ignores a record in a temporary file.
		c.expect(wasKilled && machine.MaxUnsyncedUpdate() >= minBytes)
	}
	c.sim.Sleep(deliveryTime) // An acknowledgement by the killed process would be a different bug.

	// The follower may soon store another entry, whose fsync would make the record durable before the power fails.
	c.faults.SlowSyncs(follower, deliveryTime)
	c.sim.Restart(follower)
	awaitWrite()
	machine.SetSyncTime(0)
	c.expect(acknowledged)
	if !acknowledged {
		return false
	}

	hasWaited = wasKilled && returnedAt > c.cluster.Servers[follower].Status().StartedAt
	if isLaterSync && !hasWaited { // A record is acknowledged before this fsync, if it has one.
		return false
	}

	c.losePower(follower, outcome)
	status := c.cluster.Servers[follower].Status()
	tookEffect := hasWaited && status.LostPowerAt >= returnedAt
	c.expectFault(tookEffect)

	hitsRecord := func(l servers.Loss) bool { return l.At >= returnedAt && l.MaxInherited >= minBytes }
	if tookEffect && slices.ContainsFunc(status.Losses, hitsRecord) {
		c.unsynced = &unsyncedWrite{
			key: key, follower: follower, restartedAt: status.StartedAt, lostAt: status.LostPowerAt,
		}
	}
	c.requireAtReaders(key)
	return hasWaited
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
