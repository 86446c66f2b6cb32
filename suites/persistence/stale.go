package persistence

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A staleRequest is a kind of request that a follower gets from an old term.
type staleRequest struct {
	class sim.MessageClass
	// hold starts and ends with the follower down. It leaves such a request of the older term held for the follower,
	// and AppendEntries of the newer one.
	hold func(c *cluster.Cluster, follower int) (older, newer int)
}

var (
	staleAppend   = staleRequest{class: appends, hold: holdStaleAppend}
	staleVote     = staleRequest{class: voteRequests, hold: holdStaleVote}
	staleSnapshot = staleRequest{class: snapshots, hold: holdStaleSnapshot}
)

// staleRequestRepeats is how often a follower gets a stale request of each kind during a save.
const staleRequestRepeats = 3

// refuseStaleRequests plays the rounds for each kind of stale request, and reports whether one with AppendEntries has
// reached its target state. A correct Raft need not send the other kinds: a candidate may win before it has asked the
// follower, and a leader may keep enough entries to do without a snapshot.
func refuseStaleRequests(c *cluster.Cluster, slowSave time.Duration) (reached bool) {
	play := func(stale staleRequest) bool {
		return playRounds(c, staleRequestRepeats, func(int) bool { return refuseStaleRequest(c, stale, slowSave) })
	}

	reached = play(staleAppend)
	play(staleVote)
	if c.Features().Snapshots {
		play(staleSnapshot)
	}
	return reached
}

// refuseStaleRequest lets a follower receive a request of an old term while it is saving a new one, which needs
// UnlockedSaves. If it refuses that request, its reply carries the new term, and so must wait for the save.
//
// It reports whether the requests of both terms were delivered, and the follower crashed after a reply in the new term.
func refuseStaleRequest(c *cluster.Cluster, stale staleRequest, slowSave time.Duration) (reached bool) {
	follower := c.NextAfter(c.CheckOneLeader(), 1)
	c.Crash(follower)
	older, newer := stale.hold(c, follower)

	c.Restart(follower)
	c.Sleep(c.Heartbeat() / 2) // It might not serve requests immediately.
	c.DeferSaves(follower, slowSave)
	crasher := newReplyCrasher(c, slowSave, follower)
	deliveredNewer := deliverRequests(c, follower, appends, newer)
	deliveredOlder := deliverRequests(c, follower, stale.class, older)
	crasher.run(2*c.Heartbeat() + slowSave)

	c.Unblock(sim.Lose)
	healDisks(c, slowSave)
	return older < newer && deliveredNewer && deliveredOlder && slices.Contains(crasher.crashed[follower], newer)
}

func holdStaleAppend(c *cluster.Cluster, follower int) (older, newer int) {
	older, newer, _ = holdTwoTerms(c, follower, twoTermRound{})
	return older, newer
}

func holdStaleVote(c *cluster.Cluster, follower int) (older, newer int) {
	older, newer, _ = holdTwoTerms(c, follower, twoTermRound{votesInFirst: true})
	return older, newer
}

// missedEntries is how far a follower falls behind, beyond [cluster.Cluster.TrailingEntriesToMiss]. It leaves room for
// a leader that keeps some entries before its snapshot without declaring them.
const missedEntries = 20

// holdStaleSnapshot lets the others commit and compact entries without the follower. The follower then runs for a
// while, because a leader may wait for its rejection before it sends a snapshot.
func holdStaleSnapshot(c *cluster.Cluster, follower int) (older, newer int) {
	others := c.Others(follower)
	for _, i := range others {
		c.SnapshotEvery(i, 1)
	}
	for range missedEntries + c.TrailingEntriesToMiss() {
		c.Commit(len(others))
	}
	for _, i := range others {
		c.SnapshotEvery(i, 0)
	}

	var heldTerm atomic.Int64
	c.BlockTo(follower, "snapshots for this replica", func(_ int, m *trace.Message) bool {
		if !snapshots.Contains(m) {
			return false
		}
		heldTerm.Store(int64(m.Raft.Term))
		return true
	})
	c.Restart(follower)
	c.Until(c.ElectionTimeout(), func() bool { return heldTerm.Load() > 0 })
	c.Crash(follower)

	what := []string{fmt.Sprint("all messages to replica ", follower)}
	c.BlockIf(what, func(_, to int, _ *trace.Message) bool { return to == follower })
	newer = reelect(c, others)
	c.Sleep(2 * c.Heartbeat()) // A heartbeat of the newer term must be among the held messages.
	return int(heldTerm.Load()), newer
}

// deliverRequests delivers the requests of one class and term that are held for a follower, and reports whether there
// were any.
func deliverRequests(c *cluster.Cluster, follower int, class sim.MessageClass, term int) (delivered bool) {
	requests := sim.MessageClass{
		Name: fmt.Sprint(class.Name, " of term ", term),
		Contains: func(m *trace.Message) bool {
			matches := class.Contains(m) && m.Raft.Term == term
			delivered = delivered || matches
			return matches
		},
	}
	deliverFromPeers(c, requests, follower)
	return delivered
}
