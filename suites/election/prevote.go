package election

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/fields"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The rounds in votes.go make a candidate by cutting or holding its links until it times out. With pre-votes, such a
// replica never becomes a candidate. So the rounds in this file hold all messages, and deliver them step by step. A
// pre-vote isn't binding, so one voter can nominate several candidates for a term while their real requests wait.
// And no term advances meanwhile, because all other pre-votes wait, too.
//
// A round never assumes that a step has had the intended effect. The protocol invariants catch a wrong vote or leader,
// and the voteTracker decides whether the target state was reached.

var (
	// preVotes has requests and replies. Without a leader, they are the only messages that are not in Figure 2, so
	// they need not be readable.
	preVotes = sim.MessageClass{
		Name:     "pre-vote messages",
		Contains: func(m *trace.Message) bool { return !fields.IsInPaper(kindOf(m)) },
	}
	voteRequests  = sim.ClassOf("vote requests", raftiface.MessageRequestVote)
	voteReplies   = sim.ClassOf("vote replies", raftiface.MessageRequestVoteReply)
	appends       = sim.ClassOf("AppendEntries requests", raftiface.MessageAppendEntries)
	appendReplies = sim.ClassOf("AppendEntries replies", raftiface.MessageAppendEntriesReply)
)

func kindOf(m *trace.Message) raftiface.MessageKind {
	if m.Raft == nil {
		return raftiface.MessageOther
	}
	return m.Raft.Kind
}

// deliver delivers held messages, and gives their receivers time to reply.
func deliver(c *cluster.Cluster, class sim.MessageClass, from int, to ...int) {
	c.DeliverHeld(class, from, to...)
	c.Sleep(c.Heartbeat() / 10)
}

// collectVote delivers a candidate's requests to a voter, and then the replies.
func collectVote(c *cluster.Cluster, candidate, voter int) {
	deliver(c, voteRequests, candidate, voter)
	deliver(c, voteReplies, voter, candidate)
}

// awaitTimeouts waits until each of the replicas has asked for pre-votes anew. Such a replica no longer refuses votes
// for the sake of a leader or a lease (thesis, section 4.2.3).
func awaitTimeouts(c *cluster.Cluster, t *voteTracker, replicas ...int) {
	begin := c.Now()
	isWaiting := func(i int) bool { return t.replicas[i].preVoteAt < begin }
	allAsked := c.Until(c.ElectionTimeout(), func() bool {
		return t.holds(func() bool { return !slices.ContainsFunc(replicas, isWaiting) })
	})
	if !allAsked && t.campaignedWithoutPreVotes(begin) {
		t.lacksPreVote = true
	}
	c.Sleep(c.Heartbeat() / 10) // until the requests are at the end of their links
}

// requestPreVotes delivers the next pre-vote requests of the candidates to the voters. The replies stay held.
func requestPreVotes(c *cluster.Cluster, t *voteTracker, candidates []int, voters ...int) {
	c.DropHeld(preVotes) // A candidate's earlier replies would nominate the voters.
	awaitTimeouts(c, t, candidates...)
	for _, candidate := range candidates {
		deliver(c, preVotes, candidate, voters...)
	}
}

// nominate lets the candidates win the pre-votes of the voters at the same time. Their vote requests stay held.
func nominate(c *cluster.Cluster, t *voteTracker, candidates []int, voters ...int) {
	requestPreVotes(c, t, candidates, voters...)
	for _, voter := range voters {
		deliver(c, preVotes, voter, candidates...)
	}
}

// holdWithoutLeader holds all messages of three replicas until none of them leads or follows a leader. It returns the
// replicas in random order, so that the roles in a round do not depend on the votes of the previous term.
func holdWithoutLeader(c *cluster.Cluster, t *voteTracker) (first, second, third int) {
	leader := c.CheckOneLeader()
	c.HoldAll()
	if !c.IsElectionsOnly() { // otherwise only CheckQuorum deposes it
		c.Reboot(leader)
	}
	awaitTimeouts(c, t, c.Others()...)
	order := c.Rand.Perm(c.Size())
	return order[0], order[1], order[2]
}

// endRound gives a wrongly elected leader time to show itself, and then delivers all held messages.
func endRound(c *cluster.Cluster) {
	c.Sleep(c.Heartbeat())
	c.Unblock(sim.Deliver)
	c.CheckOneLeader()
}

// A voterStop says how a voter goes down. The zero value is a crash after its reply.
type voterStop struct {
	isClean    bool // it is shut down
	beforeSave int  // if positive, it crashes before this save, counted from the arrival of the request
	afterSave  int  // likewise, after this save
}

// voterStops covers two saves, because a voter may save the term and the vote separately.
var voterStops = []voterStop{{}, {isClean: true}, {beforeSave: 1}, {afterSave: 1}, {beforeSave: 2}, {afterSave: 2}}

// A requestDelay says how long after a voter's restart the request of a rival arrives.
type requestDelay int

const (
	atOnce       requestDelay = iota
	afterTimeout              // A Raft with leases refuses all votes until its election timeout.
	muchLater                 // No such period of refusal is a substitute for persisting the vote.
)

// wait lets the delay pass. The voter stays in its term, because its pre-vote requests are held.
func (d requestDelay) wait(c *cluster.Cluster, t *voteTracker, voter int) {
	switch d {
	case afterTimeout:
		awaitTimeouts(c, t, voter)
	case muchLater:
		c.Sleep(c.ElectionTimeout())
	}
}

// stageRivalAfterRestart restarts a voter between the requests of two candidates. The rival gets its pre-vote before
// the vote, but receives it only after the restart, so that it sends its request to the new instance.
func stageRivalAfterRestart(c *cluster.Cluster, t *voteTracker, stop voterStop, delay requestDelay) {
	voter, first, rival := holdWithoutLeader(c, t)
	requestPreVotes(c, t, []int{first, rival}, voter)
	deliver(c, preVotes, voter, first)

	if stop.beforeSave > 0 {
		c.CrashBeforeSave(voter, stop.beforeSave)
	}
	if stop.afterSave > 0 {
		c.CrashAfterSave(voter, stop.afterSave)
	}
	deliver(c, voteRequests, first, voter)
	if stop.isClean {
		c.Shutdown(voter)
	}
	c.Reboot(voter)

	deliver(c, preVotes, voter, rival)
	deliver(c, voteReplies, voter, first)
	delay.wait(c, t, voter)
	collectVote(c, rival, voter)
	c.Reboot(rival) // A candidate must remember its term, too.
	endRound(c)
}

// stageVoteInKnownTerm lets a voter learn a candidate's term from a refused pre-vote, so that its vote is the only
// change to persist. Then the voter restarts, and receives a rival's request.
func stageVoteInKnownTerm(c *cluster.Cluster, t *voteTracker, delay requestDelay, save saveOutcome) {
	voter, first, rival := holdWithoutLeader(c, t)
	nominate(c, t, []int{first, rival}, voter)
	nominate(c, t, []int{voter}, first)

	save.deliver(c, voteRequests, first, voter)
	c.Reboot(voter)
	delay.wait(c, t, voter)
	collectVote(c, rival, voter)
	endRound(c)
}

// stageNominatedWinnerRestarts is [stageWinnerRestarts] for a Raft with pre-votes.
func stageNominatedWinnerRestarts(c *cluster.Cluster, t *voteTracker, delay requestDelay) {
	voter, winner, rival := holdWithoutLeader(c, t)
	nominate(c, t, []int{winner, rival}, voter)
	collectVote(c, winner, voter)

	c.Reboot(winner)
	delay.wait(c, t, winner)
	collectVote(c, rival, winner)
	endRound(c)
}

// stageRequestOfEarlierTerm delivers a vote request to a replica that has the same log and no leader, but a later term.
func stageRequestOfEarlierTerm(c *cluster.Cluster, t *voteTracker) {
	voter, early, ahead := holdWithoutLeader(c, t)
	nominate(c, t, []int{early, ahead}, voter)
	nominate(c, t, []int{ahead}, voter)
	deliver(c, voteRequests, early, ahead)

	// If that request has replaced the replica's vote for itself, it now votes twice.
	nominate(c, t, []int{early}, voter)
	collectVote(c, early, ahead)
	endRound(c)
}

// stageLateRequest nominates two candidates for one term, and elects one of them. The round decides after which step
// of that election the requests of the other one arrive.
func stageLateRequest(c *cluster.Cluster, t *voteTracker, round int) {
	voter, winner, late := holdWithoutLeader(c, t)
	nominate(c, t, []int{winner, late}, voter)

	steps := []func(){
		func() { deliver(c, voteRequests, winner, voter) },
		func() { deliver(c, voteReplies, voter, winner) },
		func() { deliver(c, appends, winner, voter) },
		func() { awaitTimeouts(c, t, voter) },
	}
	for _, step := range steps[:1+round%len(steps)] {
		step()
	}
	collectVote(c, late, winner)
	collectVote(c, late, voter)
	endRound(c)
}

// stageStaleVote holds the votes for a candidate until it campaigns in the next term, which another replica wins.
func stageStaleVote(c *cluster.Cluster, t *voteTracker) {
	voter, winner, late := holdWithoutLeader(c, t)
	nominate(c, t, []int{late}, voter)
	deliver(c, voteRequests, late, voter, winner)

	nominate(c, t, []int{winner, late}, voter)
	collectVote(c, winner, voter)
	deliver(c, voteReplies, voter, late)
	endRound(c)
}

// stageLaterTermAfterVote nominates one candidate twice and another one once, so that they are a term apart. The
// voter votes for both. The candidate of the earlier term receives its vote, and then the request of the later term.
func stageLaterTermAfterVote(c *cluster.Cluster, t *voteTracker) {
	voter, early, late := holdWithoutLeader(c, t)
	nominate(c, t, []int{late}, voter)
	c.DropHeld(voteRequests)
	nominate(c, t, []int{early, late}, voter)
	deliver(c, voteRequests, early, voter)
	deliver(c, voteRequests, late, voter)

	c.DeliverHeld(voteReplies, voter, early)
	c.Sleep(time.Duration(c.Rand.Int64N(int64(raceWindow / 2))))
	deliver(c, voteRequests, late, early)
	deliver(c, voteReplies, voter, late)
	endRound(c)
}

// stageVotesInTwoTerms nominates one of five replicas twice, and gives it the vote of a different replica each time.
func stageVotesInTwoTerms(c *cluster.Cluster, t *voteTracker) {
	leader := c.CheckOneLeader()
	candidate := c.NextAfter(leader, 1)
	voters := []int{c.NextAfter(leader, 2), c.NextAfter(leader, 3)}
	c.HoldAll()
	awaitTimeouts(c, t, voters...)

	for _, voter := range voters {
		nominate(c, t, []int{candidate}, voters...)
		collectVote(c, candidate, voter)
		c.DropHeld(voteRequests)
	}
	endRound(c)
}

// stageMinorityVotes nominates one of five replicas in several terms, and then delivers the replies of two voters, each
// twice. The votes are a minority because one of the two has an entry that the candidate lacks. That voter has no part
// in the pre-votes, so it must compare the logs when the real request arrives.
func stageMinorityVotes(c *cluster.Cluster, t *voteTracker) {
	leader := c.CheckOneLeader()
	candidate := c.NextAfter(leader, 1)
	ahead := c.NextAfter(leader, 2)
	nominators := c.Others(leader, candidate, ahead)
	voters := []int{nominators[0]}
	c.HoldAll()
	if !c.IsElectionsOnly() {
		c.Start(leader)
		c.Sleep(c.Heartbeat())
		deliver(c, appends, leader, ahead)
		voters = append(voters, ahead)
	}
	awaitTimeouts(c, t, c.Others(leader)...)

	duplicating := labrpc.Reliable
	duplicating.Duplicate = 1
	for _, voter := range voters {
		c.SetLink(voter, candidate, duplicating)
	}
	for range 3 {
		nominate(c, t, []int{candidate}, nominators...)
		deliver(c, voteRequests, candidate, voters...)
	}
	for _, voter := range voters {
		deliver(c, voteReplies, voter, candidate)
		c.SetLink(voter, candidate, labrpc.Reliable)
	}
	endRound(c)
}

// stageLongerOlderLog nominates one of five replicas whose log is longer than a voter's, but ends in an older term. The
// voter's last entry is not committed, or else the candidate could not win the pre-votes.
func stageLongerOlderLog(c *cluster.Cluster, t *voteTracker) {
	oldLeader := c.CheckOneLeader()
	candidate := c.NextAfter(oldLeader, 1)
	newLeader := c.NextAfter(oldLeader, 2)
	voter := c.NextAfter(oldLeader, 3)
	nominator := c.NextAfter(oldLeader, 4)
	c.Partition([]int{oldLeader, candidate})
	c.StartMany(oldLeader, 5) // more than the new leader's no-op entry and command
	c.Sleep(c.Heartbeat())
	c.HoldAll()
	c.Heal()
	awaitTimeouts(c, t, c.Others(oldLeader)...)

	nominate(c, t, []int{newLeader}, voter, nominator)
	for _, i := range c.Others(newLeader) {
		collectVote(c, newLeader, i)
	}
	c.Start(newLeader)
	for range 2 { // A new leader may probe the voter's log before it sends entries.
		c.Sleep(c.Heartbeat())
		deliver(c, appends, newLeader, voter)
		deliver(c, appendReplies, voter, newLeader)
	}
	awaitTimeouts(c, t, voter)

	nominate(c, t, []int{candidate}, oldLeader, nominator)
	collectVote(c, candidate, voter)
	endRound(c)
}

// manyTerms is about how far a replica without pre-votes gets ahead when it is disconnected for a minute.
const manyTerms = 130

// stageFollowerInLaterTerm elects a leader while one replica is lead terms ahead, because its vote requests were lost.
// The leader keeps a quorum, so CheckQuorum does not depose it, and the replica wins no more pre-votes. Unless the
// leader learns the later term from that replica, the replica never follows again.
func stageFollowerInLaterTerm(c *cluster.Cluster, t *voteTracker, lead int) {
	oldLeader := c.CheckOneLeader()
	ahead := c.NextAfter(oldLeader, 1)
	winner := c.NextAfter(oldLeader, 2)
	voters := c.Others(ahead, winner)
	c.HoldAll()
	awaitTimeouts(c, t, c.Others()...)

	for range 1 + lead {
		before := c.Term(ahead)
		nominate(c, t, []int{ahead}, voters...)
		c.DropHeld(voteRequests)
		if lead > 1 && c.Term(ahead) == before {
			break // Each further attempt might wait for a whole timeout.
		}
	}
	nominate(c, t, []int{winner}, voters...)
	for _, voter := range voters {
		collectVote(c, winner, voter)
	}
	deliver(c, appends, winner, voters...)
	c.Unblock(sim.Lose)
	if !c.IsElectionsOnly() {
		c.Start(winner) // A leader may ignore the replies to mere heartbeats.
	}

	term := c.Term(winner)
	if laterTerm := c.Term(ahead); laterTerm > term {
		c.CheckStepsDown(winner, term, "it was connected to replica %d, which is in term %d", ahead, laterTerm)
	}
	c.Commit(c.Size())
}
