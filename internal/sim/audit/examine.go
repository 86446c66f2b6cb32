package audit

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/internal/check/view"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// enforced returns the promises whose rules the run has checked.
func enforced(c *rules.Checker, p rules.Promises) (kept rules.Promises) {
	if !c.Enforces(outcome.PersistBeforeReply) {
		return kept
	}
	if c.Enforces(outcome.TermMonotonicity) {
		kept.Term = p.Term
	}
	if c.Enforces(outcome.OneVote) {
		kept.Vote = p.Vote
	}
	if c.Enforces(outcome.AcknowledgedEntries) {
		kept.Log = p.Log
	}
	return kept
}

// examine restarts the replica of a sample, and checks its promises.
func (a *Auditor) examine(s *sample) {
	b := a.newSandbox(s)
	defer b.close()
	isChallenged := s.rivals != nil && s.promises.Vote.IsMade() && b.provokeRival()

	raft := b.start(s.image)
	b.checkTerm(raft)
	if a.implementation.Features.PreVote {
		b.awaitCampaign() // Until then, it may refuse all votes (thesis, §4.2.3).
	}
	if isChallenged {
		b.checkVote()
	}
	if s.promises.Log.IsMade() {
		b.checkLog()
	}
	if s.configurations != nil {
		b.checkConfiguration(raft)
	}
}

// provokeRival lets the cluster of before the election run again, until a replica other than the one with the vote
// asks for it in the same term. It reports whether that request is now waiting.
func (b *sandbox) provokeRival() bool {
	voter, vote := b.sample.env.Me, b.sample.promises.Vote
	others := b.sim.Others(voter, vote.To)
	if len(others) == 0 {
		return false
	}
	rival := others[int(b.sample.at)%len(others)]

	// Only the rival gets pre-votes, and nobody gets votes.
	isOutsideFigure2 := func(_, _ int, m *trace.Message) bool { return !view.IsInFigure2(m) }
	preVoting := msg.Any(msg.From(rival), msg.To(rival).Except(msg.PreVotes)).Where("of pre-votes", isOutsideFigure2)
	b.holdOnly(msg.All.Except(preVoting))
	for _, from := range b.sample.rivals {
		if from.env.Me == rival || b.implementation.Features.PreVote {
			b.start(from)
		}
	}

	isLate := func(_, _ int, m *trace.Message) bool { return m.Raft.Term >= vote.Term }
	request := b.await(msg.VoteRequests.From(rival).To(voter).Where("of the term", isLate), b.sim.ElectionTimeout())
	b.net.Sleep(0)
	b.holdOnly(msg.All)
	for _, replica := range b.sim.Others(rival) {
		b.stop(replica)
	}
	b.forget()
	return request != nil && request.Message.Raft.Term == vote.Term
}

func (b *sandbox) checkTerm(raft raftiface.Raft) {
	promise := b.sample.promises.Term
	var term int
	b.call(b.sample.env.Me, "GetState", func() { term, _ = raft.GetState() })
	b.restarted = &outcome.CopyState{Replica: b.sample.env.Me, Term: term}
	if promise.IsMade() && term < promise.Term {
		b.fail(outcome.TermMonotonicity, "its term", promise,
			fmt.Sprintf("replied to replica %d in term %d", promise.To, promise.Term), fmt.Sprint("is in term ", term))
	}
}

func (b *sandbox) checkVote() {
	voter, promise := b.sample.env.Me, b.sample.promises.Vote
	request := msg.VoteRequests.To(voter).Term(promise.Term)
	b.holdOnly(msg.All.Except(request))
	reply := b.await(msg.VoteReplies.From(voter), b.sim.Heartbeat())
	b.holdOnly(msg.All)
	if reply != nil && view.GrantsVote(reply.Message) && view.TermOfVote(reply.Message) == promise.Term {
		b.fail(outcome.OneVote, "its vote", promise,
			fmt.Sprintf("voted for replica %d in term %d", promise.To, promise.Term),
			fmt.Sprintf("votes for replica %d in the same term", reply.To))
	}
}

var campaigns = msg.Any(msg.VoteRequests, msg.PreVotes)

// awaitCampaign returns the first request of the sample's copy for a vote or a pre-vote. A non-voter sends none.
func (b *sandbox) awaitCampaign() *trace.Event {
	return b.await(campaigns.From(b.sample.env.Me), b.sim.ElectionTimeout())
}

func (b *sandbox) checkLog() {
	promise := b.sample.promises.Log
	request := b.awaitCampaign()
	if request == nil {
		return
	}
	m := request.Message.Raft
	isShown := m.Kind == raftiface.MessageRequestVote || m.Last != raftiface.EntryID{} // A pre-vote may lack it.
	if isShown && rules.IsMoreUpToDate(promise.Entry, m.Last) {
		b.fail(outcome.AcknowledgedEntries, "entries", promise,
			fmt.Sprintf("acknowledged index %d of term %d", promise.Entry.Index, promise.Entry.Term),
			fmt.Sprintf("campaigns with a log that ends at index %d of term %d", m.Last.Index, m.Last.Term))
	}
}

// checkConfiguration checks that the copy asks a quorum for its votes, or is one by itself if it leads. It may ask
// further replicas, in any order, and it need not campaign.
func (b *sandbox) checkConfiguration(raft raftiface.Raft) {
	s := b.sample
	me := s.env.Me
	isQuorum := func(others []int) bool {
		isAmong := func(i int) bool { return i == me || slices.Contains(others, i) }
		return slices.ContainsFunc(s.configurations, func(m raftiface.Membership) bool { return m.Quorum(isAmong) })
	}

	request := b.awaitCampaign()
	var isLeader bool
	b.call(me, "GetState", func() { _, isLeader = raft.GetState() })
	if isLeader && !isQuorum(nil) { // No reply has reached it.
		b.reportConfiguration("becomes leader without any other vote")
	}
	if isLeader || request == nil {
		return
	}

	for waited := time.Duration(0); !isQuorum(b.askedBy(me)); waited += b.sim.Heartbeat() {
		if waited > sim.HeldCallTimeout*time.Duration(b.sim.Size()) {
			b.reportConfiguration(fmt.Sprintf("asks only replicas %v for their votes", b.askedBy(me)))
			return
		}
		b.net.Sleep(b.sim.Heartbeat())
	}
}

// askedBy returns the replicas whose votes or pre-votes a copy has requested.
func (b *sandbox) askedBy(replica int) []int {
	return slices.DeleteFunc(b.sim.Others(replica), func(other int) bool {
		return !slices.ContainsFunc(b.messages(), campaigns.From(replica).To(other).Matches)
	})
}

func (b *sandbox) reportConfiguration(did string) {
	s := b.sample
	what := fmt.Sprintf("a crash of replica %d at %.6fs would have lost its configuration: it had saved a snapshot up "+
		"to index %d, where the members are %v, but a copy that restarts from its disk of that moment %s",
		s.env.Me, s.at.Seconds(), s.compacted, s.configurations[0], did)
	b.sim.Report(outcome.Failure{Property: outcome.ElectionQuorum, At: s.at, What: []string{what}})
}

// fail reports a broken promise. promised and did complete sentences about the replica and about its copy.
func (b *sandbox) fail(property outcome.Property, lost string, promise rules.Promise, promised, did string) {
	s := b.sample
	b.sim.Report(outcome.Failure{
		Property: property, At: s.at, Copy: b.restarted,
		What: []string{
			fmt.Sprintf("a crash of replica %d at %.6fs would have lost %s: it %s at %.6fs, but a copy that restarts "+
				"from its disk of that moment %s", s.env.Me, s.at.Seconds(), lost, promised, promise.At.Seconds(), did),
			fmt.Sprintf("it had last saved at %.6fs", s.savedAt.Seconds()),
		},
	})
}
