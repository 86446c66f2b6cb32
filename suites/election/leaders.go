package election

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/sim/cluster"
)

// muteLeader cuts all links from the leader. The others elect a new leader, and the old
// one learns of the new term from them.
func muteLeader(c *cluster.Cluster) {
	for range 5 {
		c.StartClients(2, 4)
		c.Sleep(200 * time.Millisecond)
		leader := c.CheckOneLeader()
		term := c.Term(leader)
		for _, i := range c.Others(leader) {
			c.CutLink(leader, i)
		}
		c.CheckLeaderAfter(term, c.Others(leader)...)
		c.CheckStepsDown(leader, term, "the others elected a leader in a later term; it receives their messages")
		c.Commit(2)
		c.Heal()
		c.StopClients()
		c.Commit(c.Size())
	}
}

// bridge leaves the leader one follower. The other two replicas reach this follower too
// and need it for a quorum.
func bridge(c *cluster.Cluster) {
	s := newStage(c, laterTermAtLeader)
	reached := false
	for range 3 {
		c.Commit(c.Size())
		leader := c.CheckOneLeader()
		term := c.Term(leader)
		for _, i := range c.Others(leader, c.NextAfter(leader, 1)) {
			c.CutLink(leader, i)
			c.CutLink(i, leader)
		}
		// The follower may refuse to vote while it receives heartbeats (§6). Then
		// nothing happens. Once it is in a later term, its replies contain that term.
		if c.Until(c.ElectionTimeout(), func() bool { return c.Term(c.NextAfter(leader, 1)) > term }) {
			reached = true
			// The old leader takes part in the elections as soon as it learns of them,
			// so the first few may fail.
			replaced := c.Until(6*c.ElectionTimeout(), func() bool { return leadsAfter(c, term, c.Others(leader)...) })
			c.CheckProgress(replaced,
				"no replica became leader of a later term within %v after the leader of term %d, replica %d, "+
					"lost its quorum",
				6*c.ElectionTimeout(), term, leader)
			c.CheckStepsDown(leader, term,
				"the others elected a leader in a later term; it receives messages from replica %d",
				c.NextAfter(leader, 1))
		}

		// From here on the leader may change at any time.
		c.StartClients(1, 4)
		c.Sleep(c.ElectionTimeout() / 4)
		c.Heal()
		c.StopClients()
		c.Commit(c.Size())
	}

	if s.usesPreVote() {
		for _, lead := range []int{1, 1, manyTerms} {
			name := fmt.Sprint("follower ahead by ", lead)
			round := s.round(name, func(c *stage) { stageFollowerInLaterTerm(c, lead) })
			round.Attempts = 1
			round.Prepare = nil // The previous round ends with a commit.
			c.Play(round)
		}
	}
	c.Require(s.hasReached(reached), "no leader received a message of a later term")
}

// leadsAfter reports whether one of the replicas is leader of a later term than the given
// one.
func leadsAfter(c *cluster.Cluster, term int, replicas ...int) bool {
	return slices.ContainsFunc(replicas, func(i int) bool { return c.IsLeader(i) && c.Term(i) > term })
}

// staleHeartbeats disconnects a leader, so that it does not notice the new leader. After the new
// leader is disconnected, too, the others receive only the old leader's heartbeats.
func staleHeartbeats(c *cluster.Cluster) {
	reached := false
	for range 5 {
		c.Commit(c.Size())
		stale := c.CheckOneLeader()
		term := c.Term(stale)
		others, first := c.Others(stale), term
		c.Disconnect(stale)
		c.CheckLeaderAfter(term, others...)
		c.Commit(c.Size() - 1)                       // all others know a newer leader
		newer := c.CheckLeaderAfter(term, others...) // it may have been replaced meanwhile
		term = c.Term(newer)

		reached = reached || c.IsLeader(stale)
		c.Disconnect(newer)
		rest := c.Others(stale, newer)
		for _, i := range rest {
			c.HealLink(stale, i)
		}
		elected := c.Until(6*c.ElectionTimeout(), func() bool { return leadsAfter(c, term, rest...) })
		c.CheckProgress(elected, "none of replicas %[4]v became leader within %[1]v after replica %[3]d, "+
			"the leader of term %[2]d, was disconnected; they only receive heartbeats of an older term "+
			"from replica %[5]d",
			6*c.ElectionTimeout(), term, newer, rest, stale)
		if c.IsElectionsOnly() { // Other scenarios test this with commands.
			follower := c.Others(stale, newer, c.CheckLeaderAfter(term, rest...))[0]
			c.HealLink(follower, stale)
			c.CheckStepsDown(stale, first, "it began to receive replies from replica %d", follower)
		}
		c.Heal()
	}
	c.Require(reached, "the disconnected leader always stepped down, so it sent no old heartbeats")
}

// votesOfTwoTerms lets a candidate reach one voter and then, in a later term, another
// one. With its own vote it has three of five votes, but not in one term.
func votesOfTwoTerms(c *cluster.Cluster) {
	s := newStage(c, votesInTwoTerms)
	seemsReached := false
	for range 10 {
		c.Commit(c.Size())
		if s.usesPreVote() {
			stageVotesInTwoTerms(s)
			continue
		}

		leader := c.CheckOneLeader()
		candidate := c.NextAfter(leader, 1)
		first := c.NextAfter(leader, 2)
		second := c.NextAfter(leader, 3)
		c.Partition([]int{candidate, first}, c.Others(candidate, first))
		term := c.Term(candidate)
		c.Until(c.ElectionTimeout(), func() bool { return c.Term(candidate) > term })
		c.Sleep(c.Heartbeat() / 10) // until the vote arrives
		c.Partition(c.Others(candidate))
		voted := c.Term(candidate) // the first voter has not voted in a later term
		if c.Until(c.ElectionTimeout(), func() bool { return c.Term(candidate) > voted }) && !c.IsLeader(second) {
			c.Partition([]int{candidate, second}, c.Others(candidate, first, second))
			c.CheckNoLeader(candidate, second)
			seemsReached = true
		}
		c.Heal()
		c.CheckOneLeader()
	}
	c.Require(s.hasReached(seemsReached),
		"no candidate received votes from different replicas in two terms")
}

// isolatedReplicaReturns disconnects a follower for half a minute. With PreVote its term
// does not increase. Then it disconnects the leader, which must step down because of
// CheckQuorum.
func isolatedReplicaReturns(c *cluster.Cluster) {
	c.StartClients(2, 4)
	for range 3 {
		c.CheckTerms()
		leader := c.CheckOneLeader()
		term := c.Term(leader)
		follower := c.NextAfter(leader, 1)
		c.Disconnect(follower)
		c.Sleep(30 * time.Second)
		c.CheckStays(leader, term, "while replica %d was disconnected, although it always had a quorum", follower)
		leader = c.CheckOneLeader()
		term = c.Term(leader)
		c.Connect(follower)
		c.Sleep(c.ElectionTimeout())
		c.CheckStays(leader, term, "after replica %d reconnected, although it always had a quorum", follower)

		// Now the leader does fail, and the followers must elect a new one in time.
		leader = c.CheckOneLeader()
		term = c.Term(leader)
		c.Disconnect(leader)
		c.CheckLeaderAfter(term, c.Others(leader)...)
		c.Commit(2)
		c.CheckStepsDown(leader, term, "it was disconnected from all others")
		c.Connect(leader)
	}
}

func initialElection(c cluster.Basic) {
	var leader, term int
	var idle time.Duration
	stays := c.Until(c.ElectionTimeout(), func() bool { // another candidate may have started an election
		leader, term = c.CheckOneLeader(), c.CheckTerms()
		idle = c.Scaled(2 * time.Second) // several election timeouts
		c.Sleep(idle)
		return c.IsLeader(leader) && c.Term(leader) == term && c.CheckTerms() == term
	})
	c.CheckProgress(stays, "without faults, no leader lasts for %v; the last one was replica %d in term %d",
		idle, leader, term)
}

func reElection(c cluster.Basic) {
	first := c.CheckOneLeader()

	c.Disconnect(first)
	c.CheckOneLeader()

	c.Connect(first)
	c.CheckTerms()
	second := c.CheckOneLeader()

	c.Disconnect(second, c.NextAfter(second, 1))
	c.CheckNoLeader()

	c.Connect(c.NextAfter(second, 1))
	c.CheckOneLeader()
	c.Connect(second)
	c.CheckTerms()
	c.CheckOneLeader()
}

// longWithoutQuorum disconnects all replicas for hundreds of elections. Then all except the former
// leader reach each other again.
func longWithoutQuorum(c cluster.Basic) {
	leader := c.CheckOneLeader()
	c.Disconnect(c.Others()...)
	c.Sleep(12 * c.ElectionTimeout())
	c.Connect(c.Others(leader)...)
	c.CheckOneLeader()
	c.CheckTerms()
}

func manyElections(c cluster.Basic) {
	c.CheckOneLeader()
	for range 10 {
		away := c.Rand.Perm(c.Size())[:3]
		c.Disconnect(away...)
		c.CheckOneLeader()
		c.Connect(away...)
	}
	c.CheckOneLeader()
}
