package membership

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The rounds in this file bring the requests of two candidates together in one term. They assume nothing about the
// replies, because the protocol invariants catch a second vote.

// newcomer is the replica that is not a member at the start of oneVoteDuringChange.
const newcomer = 4

// oneVoteDuringChange offers a second vote to a learner that has missed its promotion, to a voter that has just joined,
// and to voters whose removal is not committed yet.
func oneVoteDuringChange(c *cluster.Cluster) {
	features := c.Features()
	learnerWasAsked := features.Learners && playRounds(c, askLearnerTwice)
	newVoterHadRival := playRounds(c, rivalOfNewVoter)
	playRounds(c, rivalOfLeavingLeader) // Many Rafts never campaign once they have appended their removal.
	outgoingWereRivals := features.JointConsensus && playRounds(c, rivalsInJoint)

	c.Require(newVoterHadRival, "no new voter was a candidate in the same term as another replica")
	c.Require(learnerWasAsked || !features.Learners, "no learner was asked by two candidates in one term")
	c.Require(outgoingWereRivals || !features.JointConsensus, "no two outgoing voters were candidates in one term")
}

// playRounds plays a round several times, because an unexpected timeout may spoil it. It reports whether the round has
// ever reached its target state.
func playRounds(c *cluster.Cluster, round func(c *cluster.Cluster) (reached bool)) (reached bool) {
	const rounds = 3
	for range rounds {
		c.WithoutStalls(func() {
			if round(c) {
				reached = true
			}
		})
	}
	return reached
}

// askLearnerTwice promotes a disconnected learner. It then receives the requests of two candidates for one term, and
// crashes between them.
func askLearnerTwice(c *cluster.Cluster) (reached bool) {
	c.Learn(newcomer)
	c.CommitOnMembers()
	c.Disconnect(newcomer)
	if !promotedAway(c, c.CheckOneLeader(c.Others(newcomer)...), newcomer) {
		c.Connect(newcomer)
		return false
	}
	c.Commit(c.Size() - 1)

	const first, second = 0, 1
	requests, reached := startRivals(c, first, second)
	if reached {
		term := c.Term(first)
		deliverRequests(c, requests, first, newcomer)
		reached = c.Term(newcomer) == term
		c.Reboot(newcomer)
		c.Sleep(c.ElectionTimeout()) // A Raft with leases refuses all votes for a while after its start.
		deliverRequests(c, requests, second, newcomer)
	}
	endRivalry(c)
	return reached
}

// rivalOfNewVoter lets a replica campaign whose latest configuration has made it a voter.
func rivalOfNewVoter(c *cluster.Cluster) (reached bool) {
	c.Join(newcomer)
	c.CommitOnMembers()
	return exchangeRequests(c, newcomer, c.Rand.IntN(newcomer))
}

// rivalOfLeavingLeader lets a former leader campaign that has appended its own removal.
func rivalOfLeavingLeader(c *cluster.Cluster) (reached bool) {
	leader := unheardLeader(c)
	c.AskChange(leader, c.Members().Without(leader))
	c.Sleep(c.Heartbeat())
	return exchangeRequests(c, leader, c.NextAfter(leader, 1))
}

// rivalsInJoint lets two replicas campaign that are only outgoing voters of an uncommitted joint configuration.
func rivalsInJoint(c *cluster.Cluster) (reached bool) {
	leader := unheardLeader(c)
	first, second := c.NextAfter(leader, 1), c.NextAfter(leader, 2)
	c.AskChange(leader, c.Members().Without(first).Without(second))
	c.Sleep(c.Heartbeat())
	return exchangeRequests(c, first, second)
}

// unheardLeader makes all replicas voters, and cuts their links to the leader, so that it can replicate a change but
// not commit it.
func unheardLeader(c *cluster.Cluster) (leader int) {
	c.Change(raftiface.AllVoters(c.Size()))
	c.CommitOnMembers()
	leader = c.CheckOneLeader()
	for _, follower := range c.Others(leader) {
		c.CutLink(follower, leader)
	}
	return leader
}

// exchangeRequests makes two replicas candidates in one term, and delivers the request of each to the other.
func exchangeRequests(c *cluster.Cluster, first, second int) (reached bool) {
	requests, reached := startRivals(c, first, second)
	if reached {
		deliverRequests(c, requests, first, second)
		deliverRequests(c, requests, second, first)
	}
	endRivalry(c)
	return reached
}

// startRivals restarts all replicas, and holds back their vote requests until [endRivalry]. It reports whether two of
// them have become candidates in the same term, and returns the class of that term's requests.
func startRivals(c *cluster.Cluster, first, second int) (requests sim.MessageClass, ok bool) {
	c.CrashAll()
	c.Heal()

	// Only the rivals get pre-votes, and they cannot tell each other about a later term.
	rivals := []int{first, second}
	held := []string{"vote requests", "the pre-votes of all but two replicas", "the messages between those two"}
	c.BlockIf(held, func(from, to int, m *trace.Message) bool {
		isFromRival := slices.Contains(rivals, from)
		if isFromRival && slices.Contains(rivals, to) {
			return true
		}
		return hasKind(m, raftiface.MessageRequestVote) || !isFromRival && hasKind(m, raftiface.MessagePreVote)
	})
	c.RestartAll()

	before := max(c.Term(first), c.Term(second))
	ok = c.Until(c.ElectionTimeout(), func() bool { return c.Term(first) > before && c.Term(first) == c.Term(second) })
	term := c.Term(first)
	c.Sleep(c.Heartbeat() / 10) // until the requests are at the end of their links

	// The requests of a Raft whose messages are unreadable have not been held.
	_, hasLeader := c.Leader()
	isRequest := func(m *trace.Message) bool { return hasKind(m, raftiface.MessageRequestVote) && m.Raft.Term == term }
	return sim.MessageClass{Name: "vote requests", Contains: isRequest}, ok && !hasLeader
}

func hasKind(m *trace.Message, kind raftiface.MessageKind) bool {
	return m.Raft != nil && m.Raft.Kind == kind
}

// deliverRequests delivers the held requests of a candidate, and gives the voter time to reply.
func deliverRequests(c *cluster.Cluster, requests sim.MessageClass, candidate, voter int) {
	c.DeliverHeld(requests, candidate, voter)
	c.Sleep(c.Heartbeat() / 10)
}

// endRivalry delivers all held messages, and waits until the cluster commits again.
func endRivalry(c *cluster.Cluster) {
	c.Unblock(sim.Deliver)
	c.Commit(1)
}
