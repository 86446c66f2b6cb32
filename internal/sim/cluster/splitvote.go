package cluster

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/msg"
)

// SplitVote makes the voters other than the leader candidates of one term, and then lets them ask each other. Random
// timeouts make that rare, but only then does it show whether a replica remembers its own vote. No replica restarts, so
// each keeps what it has concluded from earlier faults. The protocol invariants judge the replies.
//
// SplitVote returns the candidates. The cluster may have no leader afterwards.
func (c *Cluster) SplitVote() (candidates []int) {
	rivals := slices.DeleteFunc(c.Others(), func(i int) bool { return c.isLeader(i) || !c.mayVote(i) })
	if len(rivals) < 2 {
		return nil
	}
	term := 0
	for _, i := range rivals {
		if c.Members().Votes(i) { // A removed replica may be in any term.
			term = max(term, c.Term(i))
		}
	}

	held := c.Hold(msg.From(c.Others(rivals...)...), msg.VoteRequests, msg.Replies.To(rivals...))
	if leader, _ := c.NewestLeader(c.Others()); leader >= 0 {
		c.Start(leader) // Its log is now longer than those of the candidates.
	}
	if c.Features().PreVote {
		c.Sleep(c.Scaled(preCampaignTime))
		held.Deliver(msg.Replies.From(rivals...))
		c.Sleep(c.Heartbeat() / 10)
	} else {
		hasNotCampaigned := func(i int) bool { return c.Term(i) <= term }
		hasCampaignedTwice := func(i int) bool { return c.Members().Votes(i) && c.Term(i) > term+1 }
		c.Until(c.ElectionTimeout(), func() bool {
			return !slices.ContainsFunc(rivals, hasNotCampaigned) || slices.ContainsFunc(rivals, hasCampaignedTwice)
		})
	}
	candidates = slices.DeleteFunc(rivals, func(i int) bool { return c.Term(i) != term+1 })

	held.Deliver(msg.VoteRequests.Term(term + 1))
	c.Sleep(c.Heartbeat() / 10)
	held.Deliver(msg.Replies.From(rivals...))
	held.End(sim.Lose)
	return candidates
}

// preCampaignTime is how long the reference's followers need to miss their leader, and then to ask for pre-votes again.
const preCampaignTime = 1200 * time.Millisecond
