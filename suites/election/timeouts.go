package election

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// Like the rounds in prevote.go, these hold all messages and deliver them step by step. Without pre-votes, each timeout
// begins a term, so they select the vote requests by their terms.

// requestsOfTerm is the class of the vote requests of one term.
func requestsOfTerm(term int) sim.MessageClass {
	return sim.MessageClass{
		Name:     fmt.Sprint("vote requests of term ", term),
		Contains: func(m *trace.Message) bool { return voteRequests.Contains(m) && m.Raft.Term == term },
	}
}

// awaitTerm waits until the replicas have reached a term, and their vote requests are held.
func awaitTerm(c *cluster.Cluster, term int, replicas ...int) {
	isBehind := func(i int) bool { return c.Term(i) < term }
	c.Until(c.ElectionTimeout(), func() bool { return !slices.ContainsFunc(replicas, isBehind) })
	c.Sleep(c.Heartbeat() / 10)
}

// stageRivalCandidates lets two candidates receive each other's requests: first in the term of those requests, and then
// after they have left it.
func stageRivalCandidates(c *cluster.Cluster) {
	leader := c.CheckOneLeader()
	term := c.Term(leader)
	first, second := c.NextAfter(leader, 1), c.NextAfter(leader, 2)
	exchange := func(requests sim.MessageClass) {
		c.DeliverHeld(requests, first, second)
		deliver(c, requests, second, first)
	}
	c.HoldAll()

	awaitTerm(c, term+2, first, second)
	exchange(requestsOfTerm(min(c.Term(first), c.Term(second))))
	exchange(requestsOfTerm(term + 1))
	endRound(c)
}

// stageWinnerRestarts restarts the winner of an election before a rival's request of the same term arrives. The winner
// must remember that it has voted for itself.
func stageWinnerRestarts(c *cluster.Cluster) {
	voter := c.CheckOneLeader()
	winner, rival := c.NextAfter(voter, 1), c.NextAfter(voter, 2)
	c.HoldAll()
	awaitTerm(c, c.Term(voter)+1, winner)
	collectVote(c, winner, voter)

	term := c.Term(winner)
	awaitTerm(c, term, rival)
	c.Reboot(winner)
	deliver(c, requestsOfTerm(term), rival, winner)
	endRound(c)
}

// stageRivalLongAfterRestart restarts a voter, and delivers a rival's request only after the winner's heartbeats have
// kept the voter in that term for a long time. Refusing votes for a while is no substitute for persisting them.
func stageRivalLongAfterRestart(c *cluster.Cluster) {
	voter := c.CheckOneLeader()
	term := c.Term(voter) + 1
	c.HoldAll()
	winner, rival := c.NextAfter(voter, 1), c.NextAfter(voter, 2)
	awaitTerm(c, term, winner)
	collectVote(c, winner, voter)

	c.HoldOnly(rival)
	c.Reboot(voter)
	c.Sleep(c.ElectionTimeout())
	deliver(c, requestsOfTerm(term), rival, voter)
	endRound(c)
}

// stageVoteAfterRefusal lets a voter learn a term from a candidate that it refuses. Its vote for a second candidate is
// then the only change to persist. The voter is the old leader, because that has no election timer.
func stageVoteAfterRefusal(c *cluster.Cluster, save saveOutcome) {
	voter := c.CheckOneLeader()
	term := c.Term(voter) + 1
	behind, upToDate := c.NextAfter(voter, 1), c.NextAfter(voter, 2)
	c.Partition([]int{voter, upToDate})
	c.Start(voter)
	c.Sleep(c.Heartbeat())
	c.HoldAll()
	c.Heal()

	awaitTerm(c, term, behind, upToDate)
	deliver(c, requestsOfTerm(term), behind, voter)
	save.deliver(c, requestsOfTerm(term), upToDate, voter)
	endRound(c)
}
