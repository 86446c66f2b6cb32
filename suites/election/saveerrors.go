package election

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
)

// stageSaveErrors plays the rounds in which a save fails during an election. No precondition demands that one has
// failed, because a Raft may write its term and vote with Save, which never fails.
func stageSaveErrors(c *cluster.Cluster, t *voteTracker) {
	for _, fault := range failedSaves {
		stage(c, func() { stageFailedSave(c, t, fault) })
	}
	stage(c, func() { stageFailedTermAfterVote(c, t) })
	if t.usesPreVote() {
		stage(c, func() { stageVoteInKnownTerm(c, t, afterTimeout, saveFails) })
	} else {
		stage(c, func() { stageVoteAfterRefusal(c, saveFails) })
	}
}

// A saveOutcome says whether the next save of a replica returns an error.
type saveOutcome bool

const (
	saveSucceeds saveOutcome = false
	saveFails    saveOutcome = true
)

// deliver delivers held messages, and lets the first save that they cause have this outcome.
func (o saveOutcome) deliver(c *cluster.Cluster, class sim.MessageClass, from, to int) {
	if o == saveSucceeds {
		deliver(c, class, from, to)
		return
	}
	c.FailSave(to, 1)
	deliver(c, class, from, to)
	c.CancelFailSave(to)
}

// A failedSave says which save of an election returns an error. By default, it is one of the voter's.
type failedSave struct {
	nth         int  // counted from the start of the election. A Raft may save term and vote separately
	ofCandidate bool // it is one of the candidate's saves instead
	isRepeated  bool // the request arrives twice, unless the Raft sets CallsAtMostOnce
}

var failedSaves = []failedSave{
	{nth: 1},
	{nth: 2},
	{nth: 1, isRepeated: true},
	{nth: 2, isRepeated: true},
	{nth: 1, ofCandidate: true},
	{nth: 2, ofCandidate: true},
}

// stageFailedSave lets a replica's save fail during an election, restarts that replica, and delivers a rival's request
// of the same term. The replica may have refused or withdrawn, but if its vote has counted, it must remember that vote.
func stageFailedSave(c *cluster.Cluster, t *voteTracker, fault failedSave) {
	term := c.Term(c.CheckOneLeader()) + 1
	voter, candidate, rival := holdForElection(c, t)

	victim := voter
	if fault.ofCandidate {
		victim = candidate
	}
	c.FailSave(victim, fault.nth)
	if fault.isRepeated {
		duplicating := labrpc.Reliable
		duplicating.Duplicate = 1
		c.SetLink(candidate, voter, duplicating)
	}

	switch {
	case t.usesPreVote():
		nominate(c, t, []int{candidate, rival}, voter)
	case fault.ofCandidate:
		awaitRequests(c, t, term, candidate) // It must get the vote before its next timeout.
	default:
		awaitRequests(c, t, term, candidate, rival) // After its vote, the voter has a timeout, too.
	}
	deliver(c, requestsOfTerm(term), candidate, voter)
	deliver(c, voteReplies, voter, candidate)
	awaitRequests(c, t, term, rival)

	c.CancelFailSave(victim)
	c.Reboot(victim)
	if t.usesPreVote() {
		afterTimeout.wait(c, t, victim)
	}
	deliver(c, requestsOfTerm(term), rival, victim)
	if fault.isRepeated {
		c.SetLink(candidate, voter, labrpc.Reliable)
	}
	endRound(c)
}

// stageFailedTermAfterVote lets a replica vote, and then fail to save the next term. If it returns to the term of its
// vote, it must return to that vote, too, and refuse a rival.
func stageFailedTermAfterVote(c *cluster.Cluster, t *voteTracker) {
	term := c.Term(c.CheckOneLeader()) + 1
	voter, candidate, rival := holdForElection(c, t)
	if t.usesPreVote() {
		nominate(c, t, []int{candidate, rival}, voter)
		nominate(c, t, []int{candidate}, voter)
	} else if c.Features().CheckQuorum {
		c.Crash(voter) // If it kept running, it would step down and vote for itself.
	}
	awaitRequests(c, t, term, rival)
	awaitRequests(c, t, term+1, candidate)
	if !c.IsUp(voter) {
		c.Restart(voter)
		c.Sleep(c.Heartbeat() / 2) // It might not serve requests immediately.
	}

	deliver(c, requestsOfTerm(term), candidate, voter)
	saveFails.deliver(c, requestsOfTerm(term+1), candidate, voter)
	deliver(c, requestsOfTerm(term), rival, voter)
	endRound(c)
}

// holdForElection holds all messages of three replicas, and returns a voter and two future candidates. Without
// pre-votes, the voter is the old leader, which is the least likely to campaign meanwhile.
func holdForElection(c *cluster.Cluster, t *voteTracker) (voter, first, second int) {
	if t.usesPreVote() {
		return holdWithoutLeader(c, t)
	}
	voter = c.CheckOneLeader()
	c.HoldAll()
	return voter, c.NextAfter(voter, 1), c.NextAfter(voter, 2)
}

// awaitRequests is like [awaitTerm], but watches the vote requests. GetState does not show a term that a candidate has
// failed to save.
func awaitRequests(c *cluster.Cluster, t *voteTracker, term int, candidates ...int) {
	isBehind := func(i int) bool { return t.replicas[i].campaignTerm < term }
	c.Until(c.ElectionTimeout(), func() bool {
		return t.holds(func() bool { return !slices.ContainsFunc(candidates, isBehind) })
	})
	c.Sleep(c.Heartbeat() / 10)
}
