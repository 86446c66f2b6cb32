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
// SplitVote needs a cluster without faults, and returns the candidates once all members have applied a new command.
func (c *Cluster) SplitVote() (candidates []int) {
	leader, term := c.newestLeader(c.Others())
	rivals := slices.DeleteFunc(slices.Clone(c.Members().Voters), func(i int) bool { return i == leader })
	if leader < 0 || len(rivals) < 2 {
		return nil
	}

	held := c.Hold(msg.From(leader), msg.VoteRequests, msg.Replies.To(rivals...))
	if c.Features().PreVote {
		c.Sleep(c.Scaled(preCampaignTime))
		held.Deliver(msg.Replies.From(c.Others(leader)...))
		c.Sleep(c.Heartbeat() / 10)
	} else {
		hasNotCampaigned := func(i int) bool { return c.Term(i) == term }
		hasCampaignedTwice := func(i int) bool { return c.Term(i) > term+1 }
		c.Until(c.ElectionTimeout(), func() bool {
			return !slices.ContainsFunc(rivals, hasNotCampaigned) || slices.ContainsFunc(rivals, hasCampaignedTwice)
		})
	}
	candidates = slices.DeleteFunc(rivals, func(i int) bool { return c.Term(i) != term+1 })

	held.Deliver(msg.VoteRequests.Term(term + 1))
	c.Sleep(c.Heartbeat() / 10)
	held.End(sim.Lose)
	c.upToDate = c.commitWithin(c.probeTimeout(), newValue, c.memberCount)
	return candidates
}

// preCampaignTime is how long the reference's followers need to miss their leader, and then to ask for pre-votes again.
const preCampaignTime = 1200 * time.Millisecond
