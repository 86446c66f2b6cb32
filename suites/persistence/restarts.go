package persistence

import (
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// hangingStorage lets the disk of a leader hang. Its heartbeats may go on, so the others may elect
// no other leader until the disk works again.
func hangingStorage(c *cluster.Cluster) {
	const hang = 10 * time.Second
	reached := false
	for range 3 {
		c.Commit(c.Size())
		leader := c.CheckOneLeader()
		c.SlowStorage(leader, hang)
		if len(c.StartMany(leader, 3)) > 0 {
			reached = true
		}
		c.Sleep(hang)
		c.SlowStorage(leader, 0)
		c.Sleep(hang) // the last save may still hang
	}
	c.Commit(c.Size())
	c.Require(reached, "the leader with the hanging disk never accepted a command")
}

// slowElections changes leaders often while every save takes about as long as an election. Random partitions
// rarely make a replica save two terms at the same time, so a second phase forces that overlap.
func slowElections(c *cluster.Cluster) {
	c.Commit(c.Size())
	slowSave := c.Scaled(5 * c.Heartbeat())
	for i := range c.Size() {
		c.SlowStorage(i, slowSave)
	}
	c.StartClients(3, 4)
	for range 40 {
		order := c.Rand.Perm(c.Size())
		n := 1 + c.Rand.IntN(c.Size()-1)
		c.Partition(order[:n], order[n:])
		c.Sleep(c.Scaled(upTo(c, 1500*time.Millisecond)))
		c.Heal()
		c.Sleep(c.Scaled(upTo(c, time.Second)))
	}
	c.StopClients()

	for i := range c.Size() {
		c.SlowStorage(i, 0) // The next phase needs quick elections.
	}
	reached := false
	for round := range 8 { // Chance decides which of two saves finishes last.
		c.Sleep(slowSave) // A slow save may still be in progress.
		c.CommitWithin(sim.SettleTimeout+c.Timeout(), c.Size())
		voteFirst := round%2 == 0
		if deliverTwoTerms(c, slowSave, voteFirst) {
			reached = true
		}
	}
	c.Require(reached, "no follower with a slow disk received the messages of two newer terms at once")
}

// deliverTwoTerms lets a follower with a slow disk receive the requests of two newer terms at once. If it saves both
// terms concurrently, the older one may overwrite the newer one. Only the saves of a Raft that declares UnlockedSaves
// take time; for others, the overlap depends on a delayed goroutine.
//
// The follower learns of the older term from RequestVote if voteFirst is set, and from AppendEntries otherwise.
// deliverTwoTerms reports whether messages of both terms were held for the follower, and it reached the second.
func deliverTwoTerms(c *cluster.Cluster, slowSave time.Duration, voteFirst bool) bool {
	follower := c.NextAfter(c.CheckOneLeader(), 1)
	others := c.Others(follower)
	before := c.Term(follower)

	var held atomic.Int64
	holdRequests := func() {
		c.BlockTo(follower, "all messages to this replica", func(from int, _ *trace.Message) bool {
			held.Add(1)
			return from != follower
		})
	}

	c.Crash(follower) // If it kept running, its own elections could raise its term.
	if voteFirst {
		holdRequests()
	}
	first := reelect(c, others)
	if !voteFirst {
		holdRequests()
	}
	c.Sleep(2 * c.Heartbeat()) // A heartbeat of each term must be among the held messages.
	heldInFirst := held.Swap(0)
	second := reelect(c, others)
	c.Sleep(2 * c.Heartbeat())
	heldBoth := heldInFirst > 0 && held.Load() > 0

	c.Restart(follower)
	c.Sleep(c.Heartbeat()) // It might not serve requests immediately.
	c.SlowStorage(follower, slowSave)
	c.Unblock(sim.Trickle)
	c.Sleep(2 * slowSave)
	c.SlowStorage(follower, 0)

	caughtUp := c.Until(c.ElectionTimeout(), func() bool { return c.Term(follower) >= second })
	c.Reboot(follower) // The term may have gone back only on disk.
	return before < first && first < second && heldBoth && caughtUp
}

// reelect restarts the voters, and returns the term of their next leader, or 0 if they elect none. That is no failure
// while messages are held, because a candidate may wait for each reply before it asks the next voter.
func reelect(c *cluster.Cluster, voters []int) (term int) {
	c.Reboot(voters...)
	c.Until(c.ElectionTimeout(), func() bool {
		leader, elected := c.Leader()
		if elected {
			term = c.Term(leader)
		}
		return elected
	})
	return term
}

// replacedFirst restarts a follower whose log has one entry after its snapshot. A new
// leader overwrites this entry. Everything that the follower stores from then on must
// survive another crash.
func replacedFirst(c *cluster.Cluster) {
	reached := false
	for range 5 {
		c.Commit(c.Size())
		stale := c.CheckOneLeader()
		term := c.Term(stale)
		follower := c.NextAfter(stale, 1)
		others := c.Others(stale, follower)
		c.Reboot(follower)
		c.Partition([]int{stale, follower}, others)
		_, first := c.Start(stale)
		newer := c.CheckLeaderAfter(term, others...)
		c.Partition([]int{stale, follower}) // entries from newer are in no snapshot yet
		_, second := c.Start(newer)
		reached = reached || first && second

		c.SlowService(follower, c.Timeout()) // and it takes no snapshot of them
		c.Heal()
		c.Commit(c.Size() - 1)
		c.Sleep(2 * c.Heartbeat())
		c.Crash(follower)
		c.SlowService(follower, 0)
		c.Restart(follower)
	}
	c.Require(reached, "two leaders never accepted different commands")
}

// saves is how many saves of a replica, one after another, are crash points.
const saves = 6

// everySnapshotSave crashes a replica before and after each of its next saves, while all replicas take snapshots and
// one of them needs a snapshot to catch up.
func everySnapshotSave(c *cluster.Cluster) {
	const many = 4 * snapshotEvery
	reached := false
	for k := 1; k <= saves; k++ {
		for _, crashAt := range []func(replica, k int){c.CrashBeforeSave, c.CrashAfterSave} {
			for n := range c.Size() {
				c.Commit(3)
				leader := c.CheckOneLeader()
				behind := c.NextAfter(leader, 1)
				c.Crash(behind)
				for range many {
					c.Commit(2)
				}
				c.Restart(behind)
				victim := c.NextAfter(leader, n)
				crashAt(victim, k)
				for i := 0; i < many && c.IsUp(victim); i++ {
					c.StartMany(leader, 1)
					c.Sleep(upTo(c, c.Heartbeat()/4))
				}
				reached = reached || !c.IsUp(victim)
				c.Reboot(victim)
			}
		}
	}
	c.Commit(3)
	c.Require(reached, "no replica reached a crash point")
	c.RequireInstall()
}
