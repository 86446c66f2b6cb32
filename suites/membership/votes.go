package membership

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The rounds in this file bring the requests of two candidates together in one term. They assume nothing about the
// replies, because the protocol invariants catch a second vote.

// newcomer is the replica that is not a member at the start of oneVoteDuringChange.
const newcomer = 4

// oneVoteDuringChange offers a second vote to replicas that have missed an addition or a promotion, to a voter that has
// just joined, to voters whose removal is uncommitted or lost, and to one whose demotion is lost.
func oneVoteDuringChange(c *cluster.Cluster) {
	features := c.Features()
	nonMemberAskedIfAdded := playAvoidableRounds(c, askNonMemberTwice)
	strangerHasAsked := playRounds(c, askForUnknownCandidate)
	learnerWasAsked := features.Learners && playRounds(c, askLearnerTwice)
	newVoterHadRival := playRounds(c, rivalOfNewVoter)
	leaverAskedIfAble := playAvoidableRounds(c, rivalOfLeavingLeader)
	stayerHadRival := playRounds(c, rivalAfterLostRemoval)
	outgoingWereRivals := features.JointConsensus && playRounds(c, rivalsInJoint)
	removedAskedIfAdded := playAvoidableRounds(c, askRemovedTwice)
	demotedHadRival := features.Learners && playRounds(c, rivalAfterLostDemotion)

	c.Require(nonMemberAskedIfAdded, "no replica that had missed its own addition was asked by two candidates")
	c.Require(strangerHasAsked, "no voter was asked by an unknown candidate and by its rival")
	c.Require(learnerWasAsked || !features.Learners, "no learner was asked by two candidates in one term")
	c.Require(newVoterHadRival, "no new voter was a candidate in the same term as another replica")
	c.Require(leaverAskedIfAble, "no leader that had appended its removal asked another candidate for its vote")
	c.Require(stayerHadRival, "no replica whose removal was lost was a candidate in the same term as another")
	c.Require(outgoingWereRivals || !features.JointConsensus, "no two outgoing voters were candidates in one term")
	c.Require(removedAskedIfAdded, "no leader that had been removed and added again was asked by two candidates")
	c.Require(demotedHadRival || !features.Learners, "no follower whose demotion was lost was a candidate with a rival")
}

// Numbers of rounds for one target state.
const (
	usualRounds = 3
	maxRounds   = 10 // see playUntilReached
)

// playRounds plays a round several times, because an unexpected timeout may spoil it. It reports whether the round has
// ever reached its target state.
func playRounds(c *cluster.Cluster, round func(c *cluster.Cluster) (reached bool)) (reached bool) {
	for range usualRounds {
		c.WithoutStalls(func() {
			if round(c) {
				reached = true
			}
		})
	}
	return reached
}

// playAvoidableRounds is [playRounds] for a target state that some Rafts avoid by design, so that there is nothing to
// test. A spoiled round can look the same, so the state counts as avoided only if every round avoids it.
func playAvoidableRounds(c *cluster.Cluster, round func(c *cluster.Cluster) (reached, avoided bool)) (ok bool) {
	alwaysAvoided := true
	everReached := playRounds(c, func(c *cluster.Cluster) bool {
		reached, avoided := round(c)
		alwaysAvoided = alwaysAvoided && avoided
		return reached
	})
	return everReached || alwaysAvoided
}

// playUntilReached is like [playAvoidableRounds], but ends with the first round that reaches its target state, and
// plays more rounds if necessary. Without pre-votes, timeouts spoil about half of the rounds that need a given winner.
func playUntilReached(c *cluster.Cluster, round func(c *cluster.Cluster) (reached, avoided bool)) (ok bool) {
	alwaysAvoided := true
	for played := 1; played <= maxRounds; played++ {
		var reached, avoided bool
		c.WithoutStalls(func() { reached, avoided = round(c) })
		alwaysAvoided = alwaysAvoided && avoided
		if reached || alwaysAvoided && played == usualRounds {
			return true
		}
	}
	return false
}

// askNonMemberTwice adds a disconnected replica with an empty disk, which is then asked twice.
//
// A Raft avoids this state if its leaders add a voter only after it has caught up.
func askNonMemberTwice(c *cluster.Cluster) (reached, avoided bool) {
	const first, second = 0, 1
	wipeNewcomer(c)
	added, ok := addAbsentNewcomer(c)
	if !ok {
		return false, true
	}
	return askTwice(c, newcomer, first, second, added), false
}

// wipeNewcomer removes the newcomer, disconnects it, and restarts it with an empty disk.
func wipeNewcomer(c *cluster.Cluster) {
	c.Remove(newcomer)
	c.Disconnect(newcomer) // Until it is added again, a leader may rely on the entries that it has acknowledged.
	c.Crash(newcomer)
	c.Wipe(newcomer)
	c.Restart(newcomer)
}

// addAbsentNewcomer adds the newcomer while it is disconnected, and returns the index of a later command. If the leader
// does not make that change, the newcomer is connected and joins as usual.
func addAbsentNewcomer(c *cluster.Cluster) (index int, ok bool) {
	index, ok = addVoterWithout(c, newcomer)
	if !ok {
		c.Join(newcomer) // The leader may still be adding it, and the next round must only wipe a removed replica.
	}
	return index, ok
}

// askRemovedTwice lets a leader remove itself, because other replicas may never learn of their removal. It is added
// again while it is disconnected, and then asked twice. A Raft avoids this state as in [askNonMemberTwice].
//
// A leader that transfers leadership instead may not learn of its removal either. If the Raft has snapshots,
// [askTwiceAfterOlderSnapshot] still asks a replica that is not in its own stored configuration.
func askRemovedTwice(c *cluster.Cluster) (reached, avoided bool) {
	c.Change(raftiface.AllVoters(c.Size()))
	c.CommitOnMembers()
	former := c.CheckOneLeader()
	c.Remove(former)
	c.Disconnect(former)
	c.CommitOnMembers()

	if !promotedAway(c, c.CheckOneLeader(c.Others(former)...), former) {
		c.Connect(former)
		c.Join(former)
		return false, true
	}
	added := c.Commit(c.Size() - 1)
	return askTwice(c, former, c.NextAfter(former, 1), c.NextAfter(former, 2), added), false
}

// askForUnknownCandidate adds a voter while another one is disconnected. That one is then asked twice, first by the
// candidate that it does not know.
func askForUnknownCandidate(c *cluster.Cluster) (reached bool) {
	const voter, rival = 0, 1
	c.Remove(newcomer)
	added, ok := addVoterWithout(c, voter)
	return ok && askTwice(c, voter, newcomer, rival, added)
}

// askLearnerTwice promotes a disconnected learner, which is then asked twice.
func askLearnerTwice(c *cluster.Cluster) (reached bool) {
	const first, second = 0, 1
	c.Learn(newcomer)
	promoted, ok := addVoterWithout(c, newcomer)
	return ok && askTwice(c, newcomer, first, second, promoted)
}

// addVoterWithout disconnects a replica, makes the newcomer a voter, and returns the index of a later command. If the
// leader does not make the change, the replica is connected again.
func addVoterWithout(c *cluster.Cluster, absent int) (index int, ok bool) {
	c.CommitOnMembers()
	c.Disconnect(absent)
	if !promotedAway(c, c.CheckOneLeader(c.Others(absent, newcomer)...), newcomer) {
		c.Connect(absent)
		c.CommitOnMembers() // The change may still be in the log, and must not take effect during the next round.
		return 0, false
	}
	return c.Commit(c.Size() - 1), true
}

// askTwice delivers the requests of two candidates for one term to a voter, which crashes between them. It reports
// whether both have arrived, with logs that reach an index.
func askTwice(c *cluster.Cluster, voter, first, second, index int) (reached bool) {
	restartAsRivals(c, first, second)
	requests := awaitRivals(c, first, second, index)
	firstHasAsked := deliverRequests(c, requests, first, voter)
	c.Reboot(voter)
	c.Sleep(c.ElectionTimeout()) // A Raft with leases refuses all votes for a while after its start.
	secondHasAsked := deliverRequests(c, requests, second, voter)
	endRivalry(c)
	return firstHasAsked && secondHasAsked
}

// rivalOfNewVoter lets the voter campaign that was added last. After a restart, it may not know that this change is
// committed.
func rivalOfNewVoter(c *cluster.Cluster) (reached bool) {
	c.Join(newcomer) // unless it has been promoted already
	committed := c.CommitOnMembers()
	rival := c.Rand.IntN(newcomer)
	restartAsRivals(c, newcomer, rival)
	return exchangeRequests(c, newcomer, rival, committed)
}

// rivalOfLeavingLeader lets a former leader campaign that has appended its own removal, and ask another candidate for
// its vote. That rival asks in return only if it has not adopted the new configuration.
//
// A Raft avoids this state if it never campaigns after its removal, or transfers leadership before it appends it.
func rivalOfLeavingLeader(c *cluster.Cluster) (reached, avoided bool) {
	leader, committed := unheardLeader(c)
	accepted := c.AskChange(leader, c.Members().Without(leader))
	c.Sleep(c.Heartbeat())

	rival := c.NextAfter(leader, 1)
	term := c.Term(leader)
	hasTransferred := slices.ContainsFunc(c.Others(leader), func(other int) bool { return c.Term(other) > term })
	restartAsRivals(c, leader, rival)
	requests := awaitRivals(c, leader, rival, committed+1)
	abstains := c.Term(leader) <= term && c.Term(rival) > term

	hasAsked := deliverRequests(c, requests, leader, rival)
	deliverRequests(c, requests, rival, leader)
	endRivalry(c)
	return accepted && hasAsked, accepted && (abstains || hasTransferred)
}

// rivalAfterLostRemoval lets a former leader campaign whose removal has been overwritten.
func rivalAfterLostRemoval(c *cluster.Cluster) (reached bool) {
	c.Change(raftiface.AllVoters(c.Size()))
	former, committed, accepted := loseRemoval(c, func() { c.Commit(c.Size() - 1) })
	return accepted && campaignWithoutRestart(c, former, committed)
}

// loseRemoval asks a disconnected leader to remove itself, calls meanwhile, and then lets that leader catch up.
// It returns the former leader, the index of the last command, and whether the request was accepted.
func loseRemoval(c *cluster.Cluster, meanwhile func()) (former, committed int, accepted bool) {
	c.CommitOnMembers()
	former = c.CheckOneLeader(c.Members().Voters...)
	c.Disconnect(former)
	accepted = c.AskChange(former, c.Members().Without(former))
	meanwhile()
	c.Connect(former)
	return former, c.CommitOnMembers(), accepted
}

// rivalAfterLostDemotion lets a follower campaign whose demotion has been overwritten.
func rivalAfterLostDemotion(c *cluster.Cluster) (reached bool) {
	follower, wasStored := loseDemotion(c)
	c.Connect(follower)
	committed := c.CommitOnMembers()
	return wasStored && campaignWithoutRestart(c, follower, committed)
}

// loseDemotion asks a leader to demote the only follower that it can reach, and lets the others replace that entry. It
// returns the follower, which is still disconnected and is never the newcomer, and whether it had stored the entry.
//
// Unlike [loseRemoval], it works for leaders that transfer leadership instead of appending their own removal. It uses a
// demotion because a leader need not send anything to a follower that it removes.
func loseDemotion(c *cluster.Cluster) (follower int, wasStored bool) {
	c.Change(raftiface.AllVoters(c.Size()))
	committed := c.CommitOnMembers()
	leader := c.CheckOneLeader()
	follower = c.Others(leader, newcomer)[0]
	c.Separate([]int{leader, follower})
	accepted := c.AskChange(leader, c.Members().WithLearner(follower))
	c.Sleep(c.Heartbeat()) // This is all the time that a Raft gets if its replies cannot be decoded.

	hasAcknowledged := func(r *rules.Checker) bool { return r.MayHaveAcknowledged(follower, leader, committed+1) }
	wasStored = accepted && c.Until(c.ElectionTimeout(), func() bool {
		return rules.Ask(c.Observer(), hasAcknowledged)
	})

	c.Disconnect(leader, follower)
	c.Commit(c.Size() - 2)
	c.Connect(leader)
	c.Commit(c.Size() - 1)
	return follower, wasStored
}

// campaignWithoutRestart lets a follower campaign against a rival, and reports whether they exchange requests with logs
// that reach an index. Only the leader restarts, so the follower keeps whatever it has concluded from a lost entry.
func campaignWithoutRestart(c *cluster.Cluster, follower, index int) (reached bool) {
	leader := c.CheckOneLeader()
	if leader == follower {
		return false
	}
	rival := c.Others(follower, leader)[0]
	holdElections(c, follower, rival)
	c.Reboot(leader)
	return exchangeRequests(c, follower, rival, index)
}

// rivalsInJoint lets two replicas campaign that are only outgoing voters of an uncommitted joint configuration.
func rivalsInJoint(c *cluster.Cluster) (reached bool) {
	leader, committed := unheardLeader(c)
	first, second := c.NextAfter(leader, 1), c.NextAfter(leader, 2)
	accepted := c.AskChange(leader, c.Members().Without(first).Without(second))
	c.Sleep(c.Heartbeat())

	restartAsRivals(c, first, second)
	exchanged := exchangeRequests(c, first, second, committed+1)
	return accepted && exchanged
}

// unheardLeader makes all replicas voters, and cuts their links to the leader, so that it can replicate a change but
// not commit it. It also returns the index of the last command.
func unheardLeader(c *cluster.Cluster) (leader, committed int) {
	c.Change(raftiface.AllVoters(c.Size()))
	committed = c.CommitOnMembers()
	leader = c.CheckOneLeader()
	for _, follower := range c.Others(leader) {
		c.CutLink(follower, leader)
	}
	return leader, committed
}

// exchangeRequests waits until two replicas are candidates in one term, and delivers the request of each to the other
// if its log reaches an index. It reports whether both requests have arrived.
func exchangeRequests(c *cluster.Cluster, first, second, index int) (reached bool) {
	requests := awaitRivals(c, first, second, index)
	firstHasAsked := deliverRequests(c, requests, first, second)
	secondHasAsked := deliverRequests(c, requests, second, first)
	endRivalry(c)
	return firstHasAsked && secondHasAsked
}

// restartAsRivals restarts all replicas under [holdElections].
func restartAsRivals(c *cluster.Cluster, first, second int) {
	c.CrashAll()
	c.Heal()
	holdElections(c, first, second)
	c.RestartAll()
}

// holdElections holds back all vote requests until [endRivalry]. Only two replicas get pre-votes, and they cannot tell
// each other about a later term.
func holdElections(c *cluster.Cluster, first, second int) {
	rivals := []int{first, second}
	held := []string{"vote requests", "the pre-votes of all but two replicas", "the messages between those two"}
	c.BlockIf(held, func(from, to int, m *trace.Message) bool {
		isFromRival := slices.Contains(rivals, from)
		if isFromRival && slices.Contains(rivals, to) {
			return true
		}
		return hasKind(m, raftiface.MessageRequestVote) || !isFromRival && hasKind(m, raftiface.MessagePreVote)
	})
}

// awaitRivals waits until two replicas are candidates in the same term. It returns the class of that term's requests
// with a log that reaches an index, which is empty if they never are.
func awaitRivals(c *cluster.Cluster, first, second, index int) sim.MessageClass {
	before := max(c.Term(first), c.Term(second))
	areRivals := c.Until(c.ElectionTimeout(), func() bool {
		return c.Term(first) > before && c.Term(first) == c.Term(second)
	})
	term := c.Term(first)
	c.Sleep(c.Heartbeat() / 10) // until the requests are at the end of their links

	contains := func(m *trace.Message) bool {
		isRequest := areRivals && hasKind(m, raftiface.MessageRequestVote)
		return isRequest && m.Raft.Term == term && m.Raft.Last.Index >= index
	}
	return sim.MessageClass{Name: "vote requests", Contains: contains}
}

func hasKind(m *trace.Message, kind raftiface.MessageKind) bool {
	return m.Raft != nil && m.Raft.Kind == kind
}

// deliverRequests delivers the held requests of a candidate, and gives the voter time to reply. It reports whether
// there were any.
func deliverRequests(c *cluster.Cluster, requests sim.MessageClass, candidate, voter int) (found bool) {
	found = c.DeliverHeld(requests, candidate, voter)
	c.Sleep(c.Heartbeat() / 10)
	return found
}

// endRivalry delivers all held messages, and waits until the cluster commits again.
func endRivalry(c *cluster.Cluster) {
	c.Unblock(sim.Deliver)
	c.Commit(1)
}
