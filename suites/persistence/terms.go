package persistence

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/internal/check/view"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// slowElections changes leaders often while every save takes about as long as an election. It then adds crashes
// right after replies. Random partitions rarely make a replica save two terms at the same time, learn a term from
// AppendEntries, or get a stale request during a save, so the next phases aim at those states. In the last one, the
// save of a term fails.
func slowElections(c *cluster.Cluster) {
	c.Commit(c.Size())
	slowSave := c.Scaled(5 * c.Heartbeat())
	for i := range c.Size() {
		c.SlowStorage(i, slowSave)
	}
	c.StartClients(3, 4)
	for range 40 {
		partitionAndHeal(c, c.Sleep)
	}

	for i := range c.Size() {
		c.DeferSaves(i, slowSave)
	}
	crasher := newReplyCrasher(c, slowSave, c.Others()...)
	for range 10 {
		partitionAndHeal(c, crasher.run)
	}
	c.StopClients()
	healDisks(c, slowSave) // The next phases need quick elections.

	// Without the terms of replies, the result says that Term Monotonicity was not fully checked, and why.
	ifReadable := func(missed string) string {
		if rules.Ask(c.Observer(), (*rules.Checker).CannotReadReplies) {
			return ""
		}
		return missed
	}
	c.Play(
		round("two terms at once", twoTermRepeats, twoTermRounds, deliverTwoTerms,
			"no restarted follower received the requests of two newer terms at once"),
		round("missed election", missedElectionRepeats, missedElectionRounds,
			func(c *cluster.Cluster, r missedElectionRound) bool { return missElection(c, r, slowSave) },
			ifReadable("no replica replied in the term of an election that it had missed")))

	if c.Features().PreVote {
		c.Play(round("overtaken candidate", overtakenCandidateRepeats, []time.Duration{slowSave}, overtakeCandidate,
			ifReadable("no replica won a pre-vote and then replied to the leader of a later term")))
	}
	if c.HasUnlockedSaves() {
		// A correct Raft need not send the other kinds of requests: a candidate may win before it has asked the
		// follower, and a leader may keep enough entries to do without a snapshot.
		c.Play(
			staleAppend.round(slowSave, ifReadable("no follower replied to the delayed requests of two leaders")),
			staleVote.round(slowSave, ""),
			staleSnapshot.round(slowSave, ""))
	}
	if c.Features().SaveErrors {
		c.Play(round("failed save of a term", 1, failedTermRounds, failTermSave, ""))
	}

	missedReply := ifReadable("no replica replied in a new term while all disks were slow")
	c.Require(crasher.hasCrashedAny() || missedReply == "", "%s", missedReply)
}

// round returns a round that plays some variants in turn, each on a cluster that has just committed on all replicas.
func round[V any](
	name string, repeats int, variants []V, play func(*cluster.Cluster, V) (reached bool), missed string,
) cluster.Round {
	attempts := 0
	return cluster.Round{
		Name: name, Missed: missed, Attempts: repeats * len(variants), DelaysLocks: true,
		Run: func(c *cluster.Cluster) cluster.Outcome {
			variant := variants[attempts%len(variants)]
			attempts++
			c.CommitWithin(sim.SettleTimeout+c.Timeout(), c.Size())
			return cluster.ReachedIf(play(c, variant))
		},
	}
}

// healDisks makes all saves quick again, and waits for those in progress, which take at most slowSave.
func healDisks(c *cluster.Cluster, slowSave time.Duration) {
	for i := range c.Size() {
		c.SlowStorage(i, 0)
	}
	c.Sleep(slowSave)
}

// partitionAndHeal splits the replicas at random and reconnects them. It calls wait with a random time after each step.
func partitionAndHeal(c *cluster.Cluster, wait func(time.Duration)) {
	order := c.Rand.Perm(c.Size())
	n := 1 + c.Rand.IntN(c.Size()-1)
	c.Partition(order[:n], order[n:])
	wait(c.Scaled(upTo(c.Basic(), 1500*time.Millisecond)))
	c.Heal()
	wait(c.Scaled(upTo(c.Basic(), time.Second)))
}

// A twoTermRound says how a follower learns of two terms. It gets AppendEntries of both, and the fields let it get a
// term's RequestVote first.
type twoTermRound struct {
	votesInFirst, votesInSecond bool
}

// twoTermRounds has few rounds with a vote in the second term, because saving that vote also saves the right term.
var twoTermRounds = []twoTermRound{
	{},
	{votesInFirst: true},
	{votesInSecond: true},
}

// twoTermRepeats is how often each round is played. Chance decides which of the follower's saves finishes last.
const twoTermRepeats = 4

// deliverTwoTerms lets a follower receive the requests of two newer terms at once, and then restarts it. It must
// remember the second term, although that arrived while it was saving the first. Only the saves of a Raft that declares
// UnlockedSaves can take time; for others, the overlap depends on a delayed goroutine.
//
// It reports whether requests of both terms arrived, the older one first, and the follower entered the second term. If
// the messages are unreadable, it is enough that some were held in each term.
func deliverTwoTerms(c *cluster.Cluster, round twoTermRound) bool {
	follower := c.NextAfter(c.CheckOneLeader(), 1)
	others := c.Others(follower)

	c.Crash(follower) // If it kept running, its own elections could raise its term.
	held := c.Hold()
	first, second, heldBoth := holdTwoTerms(c, held, follower, round)
	c.Crash(others...) // Their new entries would make the follower save its term again.

	c.Restart(follower)
	c.Sleep(c.Heartbeat() / 2) // It might not serve requests immediately.

	// The saves must end before the follower's election timeout, because it would then save a new term. If a save
	// cannot wait, a slow disk would only hold back the requests of the second term.
	if c.HasUnlockedSaves() {
		c.SlowStorage(follower, c.Heartbeat()/2)
	}

	known := c.Term(follower)
	arrivals := c.WatchMessages(trace.Delivered, msg.To(follower))
	replies := c.WatchMessages(trace.Sent, msg.AppendReplies.From(follower))
	held.End(sim.Trickle)
	c.Sleep(2 * c.Heartbeat())

	newTerms, isComplete := countNewTerms(arrivals.Stop(), known)
	isInSecond := func(reply view.Event) bool { return reply.Message.Raft.Term >= second }
	enteredSecond := slices.ContainsFunc(replies.Stop(), isInSecond) || c.Term(follower) >= second
	c.Crash(follower)

	c.SlowStorage(follower, 0)
	c.Restart(follower)
	c.Sleep(c.Heartbeat() / 2)
	c.Term(follower) // The observer checks the term from its disk, before a leader can raise that.
	c.Restart(others...)

	receivedBoth := newTerms >= 2 || !isComplete && known < first && heldBoth
	return receivedBoth && enteredSecond
}

// holdTwoTerms lets the peers of a crashed follower elect two leaders in turn, and holds back their messages to it. It
// returns the leaders' terms, and whether messages were held in both.
func holdTwoTerms(
	c *cluster.Cluster, held *sim.Hold, follower int, round twoTermRound,
) (first, second int, heldBoth bool) {
	others := c.Others(follower)
	reelect(c, others) // Even if the follower campaigns right after its restart, the next two terms will be new to it.

	if round.votesInFirst {
		held.Select(sim.Keep, msg.To(follower))
	}
	first = reelect(c, others)
	if !round.votesInFirst {
		held.Select(sim.Keep, msg.To(follower))
	}
	c.Sleep(2 * c.Heartbeat()) // A heartbeat of each term must be among the held messages.
	heldInFirst := len(held.Messages())

	second = reelect(c, others)
	c.Sleep(2 * c.Heartbeat())
	heldBoth = first < second && 0 < heldInFirst && heldInFirst < len(held.Messages())
	if !round.votesInSecond {
		held.Drop(msg.VoteRequests.Where("of the second term", func(_, _ int, m *trace.Message) bool {
			return m.Raft != nil && m.Raft.Term > first
		}))
	}
	return first, second, heldBoth
}

// countNewTerms returns how often the arrival of a request has raised the term that a replica knew. The count is not
// complete if a message was unreadable.
func countNewTerms(arrivals []view.Event, known int) (n int, isComplete bool) {
	isComplete = true
	for _, e := range arrivals {
		isComplete = isComplete && e.Message.Raft != nil
		if msg.Any(msg.VoteRequests, msg.Appends).Matches(e.Event) && e.Message.Raft.Term > known {
			known = e.Message.Raft.Term
			n++
		}
	}
	return n, isComplete
}

// reelect restarts the voters, and returns the term of their next leader, or 0 if they elect none. A correct Raft may
// elect none while messages are held, because a candidate may wait for each reply before it asks the next voter.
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
