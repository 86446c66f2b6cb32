package persistence

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A replyCrasher restarts replicas shortly after their first reply in a term. Figure 2 requires the term to be saved
// before any reply, even one that refuses, so the replica must come back in that term. Term Monotonicity checks that.
type replyCrasher struct {
	c        *cluster.Cluster
	slowSave time.Duration // how long the saves of a restarted replica take at most
	handled  []int         // by replica, the latest term for which run has decided whether to crash it
	crashed  [][]int       // by replica, the terms of the replies after which it has crashed
}

// newReplyCrasher returns a crasher for the replies in terms that are new to their senders. All replicas must be
// running.
func newReplyCrasher(c *cluster.Cluster, slowSave time.Duration) *replyCrasher {
	r := &replyCrasher{c: c, slowSave: slowSave, crashed: make([][]int, c.Size())}
	for i := range c.Size() {
		r.handled = append(r.handled, c.Term(i))
	}
	return r
}

// run lets a time pass, in which it restarts replicas after their replies. All replicas must be running.
func (r *replyCrasher) run(d time.Duration) {
	c := r.c
	replicas := c.Others()
	anyHasNewReply := func() bool { return slices.ContainsFunc(replicas, r.hasNewReply) }

	deadline := c.Now() + d
	for c.Now() < deadline && c.Until(deadline-c.Now(), anyHasNewReply) {
		for _, replica := range replicas {
			if r.hasNewReply(replica) {
				r.handleReply(replica, r.repliedTerm(replica))
			}
		}
	}
}

func (r *replyCrasher) hasNewReply(replica int) bool {
	return r.repliedTerm(replica) > r.handled[replica]
}

func (r *replyCrasher) repliedTerm(replica int) int {
	return rules.Ask(r.c.Observer(), func(checker *rules.Checker) int { return checker.RepliedTerm(replica) })
}

// handleReply decides whether to restart a replica that has replied in a new term. GetState returns the saved term, so
// a lower one is a good reason. Otherwise, chance decides after the replica's first crash, because elections should
// also go on without crashes.
func (r *replyCrasher) handleReply(replica, term int) {
	c := r.c
	r.handled[replica] = term
	isUnsaved := c.Term(replica) < term
	if !isUnsaved && len(r.crashed[replica]) > 0 && c.Rand.IntN(2) == 0 {
		return
	}

	c.Crash(replica)
	r.crashed[replica] = append(r.crashed[replica], term)
	c.Sleep(time.Millisecond) // The checks only learn of the crash when its instant is over.

	c.SlowStorage(replica, 0) // Make may save, and must still return promptly.
	c.Restart(replica)
	c.Term(replica) // The observer checks the term from its disk, before a leader can raise that.
	c.DeferSaves(replica, r.slowSave)
}

// hasCrashedAny reports whether a replica has crashed after a reply.
func (r *replyCrasher) hasCrashedAny() bool {
	return slices.ContainsFunc(r.crashed, func(terms []int) bool { return len(terms) > 0 })
}

// A missedElectionRound says which replica misses an election.
type missedElectionRound struct {
	wasLeader bool // it is the leader, and is disconnected; otherwise it is a follower that is down
	lags      bool // it also misses a command, so it may have to reject the new leader's first request
}

var missedElectionRounds = []missedElectionRound{{}, {lags: true}, {wasLeader: true}}

// missedElectionRepeats is how often each round is played. Chance decides how long a save takes.
const missedElectionRepeats = 3

// missElection lets a replica with a slow disk learn a term from its leader instead of a candidate, and crashes it
// after its reply. It reports whether that replica crashed after a reply in the term that it had missed.
func missElection(c *cluster.Cluster, round missedElectionRound, slowSave time.Duration) (reached bool) {
	leader := c.CheckOneLeader()
	term := c.Term(leader)
	absent := leader
	if round.wasLeader {
		c.Disconnect(absent)
	} else {
		absent = c.NextAfter(leader, 1)
		c.Crash(absent) // If it kept running, its own elections could raise its term.
	}

	others := c.Others(absent)
	if round.lags {
		c.Commit(len(others))
	}
	c.Reboot(others...)
	missedTerm := c.Term(c.CheckLeaderAfter(term, others...))

	if round.wasLeader {
		// The replies to its heartbeats would bring it the new term.
		c.BlockTo(absent, "replies to this replica", func(_ int, m *trace.Message) bool { return sim.IsReply(m) })
		c.Connect(absent)
	} else {
		c.Restart(absent)
	}
	c.DeferSaves(absent, slowSave)
	crasher := newReplyCrasher(c, slowSave)
	crasher.run(2*c.Heartbeat() + slowSave)

	c.Unblock(sim.Lose)
	healDisks(c, slowSave)
	return slices.Contains(crasher.crashed[absent], missedTerm)
}
