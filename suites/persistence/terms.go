package persistence

import (
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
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

	receivedTwoTerms := playRounds(c, twoTermRepeats*len(twoTermRounds), func(i int) bool {
		return deliverTwoTerms(c, twoTermRounds[i%len(twoTermRounds)])
	})
	crashedAfterMissing := playRounds(c, missedElectionRepeats*len(missedElectionRounds), func(i int) bool {
		return missElection(c, missedElectionRounds[i%len(missedElectionRounds)], slowSave)
	})

	missedCandidate := false
	if c.Features().PreVote {
		overtake := func(int) bool { return overtakeCandidate(c, slowSave) }
		missedCandidate = !playRounds(c, overtakenCandidateRepeats, overtake)
	}
	missedStaleRequest := false
	if c.HasUnlockedSaves() {
		missedStaleRequest = !refuseStaleRequests(c, slowSave)
	}
	if c.Features().SaveErrors {
		for _, round := range failedTermRounds {
			c.CommitWithin(sim.SettleTimeout+c.Timeout(), c.Size())
			failTermSave(c, round)
		}
	}

	c.Require(receivedTwoTerms, "no restarted follower received the requests of two newer terms at once")
	if rules.Ask(c.Observer(), (*rules.Checker).CannotReadReplies) {
		return // The result says that Term Monotonicity was not fully checked, and why.
	}
	c.Require(crasher.hasCrashedAny(), "no replica replied in a new term while all disks were slow")
	c.Require(crashedAfterMissing, "no replica replied in the term of an election that it had missed")
	c.Require(!missedCandidate, "no replica won a pre-vote and then replied to the leader of a later term")
	c.Require(!missedStaleRequest, "no follower replied to the delayed requests of two leaders")
}

// playRounds plays n rounds, each on a cluster that has just committed on all replicas. It reports whether any of them
// has reached its target state.
func playRounds(c *cluster.Cluster, n int, play func(round int) (reached bool)) (anyReached bool) {
	for round := range n {
		c.CommitWithin(sim.SettleTimeout+c.Timeout(), c.Size())
		reached := play(round)
		anyReached = anyReached || reached
	}
	return anyReached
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
	wait(c.Scaled(upTo(c, 1500*time.Millisecond)))
	c.Heal()
	wait(c.Scaled(upTo(c, time.Second)))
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
	first, second, heldBoth := holdTwoTerms(c, follower, round)
	c.Crash(others...) // Their new entries would make the follower save its term again.

	c.Restart(follower)
	c.Sleep(c.Heartbeat() / 2) // It might not serve requests immediately.

	// The saves must end before the follower's election timeout, because it would then save a new term. If a save
	// cannot wait, a slow disk would only hold back the requests of the second term.
	if c.HasUnlockedSaves() {
		c.SlowStorage(follower, c.Heartbeat()/2)
	}

	known := c.Term(follower)
	w := &termWatcher{replica: follower, receivedTerm: known}
	c.Observer().Subscribe(w.record)
	c.Unblock(sim.Trickle)
	c.Sleep(2 * c.Heartbeat())

	seen := rules.Ask(c.Observer(), func(*rules.Checker) termWatcher { return *w })
	enteredSecond := seen.sentTerm >= second || c.Term(follower) >= second
	c.Crash(follower)

	c.SlowStorage(follower, 0)
	c.Restart(follower)
	c.Sleep(c.Heartbeat() / 2)
	c.Term(follower) // The observer checks the term from its disk, before a leader can raise that.
	c.Restart(others...)

	receivedBoth := seen.newTerms >= 2 || seen.hasUnreadable && known < first && heldBoth
	return receivedBoth && enteredSecond
}

// holdTwoTerms lets the peers of a crashed follower elect two leaders in turn, and holds back their messages to it. It
// returns the leaders' terms, and whether messages were held in both.
func holdTwoTerms(c *cluster.Cluster, follower int, round twoTermRound) (first, second int, heldBoth bool) {
	others := c.Others(follower)
	reelect(c, others) // Even if the follower campaigns right after its restart, the next two terms will be new to it.

	var held atomic.Int64
	holdMessages := func() {
		c.BlockTo(follower, "all messages to this replica", func(from int, _ *trace.Message) bool {
			if from == follower {
				return false
			}
			held.Add(1)
			return true
		})
	}

	if round.votesInFirst {
		holdMessages()
	}
	first = reelect(c, others)
	if !round.votesInFirst {
		holdMessages()
	}
	c.Sleep(2 * c.Heartbeat()) // A heartbeat of each term must be among the held messages.
	heldInFirst := held.Swap(0)

	second = reelect(c, others)
	c.Sleep(2 * c.Heartbeat())
	if !round.votesInSecond {
		c.DropHeld(sim.MessageClass{Name: "vote requests of the second term", Contains: func(m *trace.Message) bool {
			return m.Raft != nil && m.Raft.Kind == raftiface.MessageRequestVote && m.Raft.Term > first
		}})
	}
	return first, second, first < second && heldInFirst > 0 && held.Load() > 0
}

// A termWatcher follows the terms in a replica's messages. The observer's lock guards it.
type termWatcher struct {
	replica int

	receivedTerm  int  // the highest term that the replica had at the start, or has received in a request since
	newTerms      int  // how often a request has raised receivedTerm
	hasUnreadable bool // a message with an unknown term has arrived, so newTerms may be too low
	sentTerm      int  // the highest term of its replies to AppendEntries
}

func (w *termWatcher) record(e trace.Event) {
	switch {
	case e.Kind == trace.Delivered && e.To == w.replica:
		w.recordArrival(e.Message.Raft)
	case e.Kind == trace.Sent && e.From == w.replica:
		if m := e.Message.Raft; m != nil && m.Kind == raftiface.MessageAppendEntriesReply {
			w.sentTerm = max(w.sentTerm, m.Term)
		}
	}
}

func (w *termWatcher) recordArrival(m *raftiface.Message) {
	if m == nil {
		w.hasUnreadable = true
		return
	}

	setsTerm := m.Kind == raftiface.MessageRequestVote || m.Kind == raftiface.MessageAppendEntries
	if setsTerm && m.Term > w.receivedTerm {
		w.receivedTerm = m.Term
		w.newTerms++
	}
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
