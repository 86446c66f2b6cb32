// Package leadership tests PreVote and CheckQuorum. With PreVote, a replica asks whether
// it could win before it increases its term (Ongaro's thesis, section 9.6). With
// CheckQuorum, a leader steps down if it does not receive replies from a quorum (section
// 6.2). If some links are broken, a cluster needs both.
package leadership

import (
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Suite lists the scenarios of this package.
var Suite = scenario.Suite{
	Name: "leadership",
	About: "With PreVote, a replica that cannot win an election does not increase its term. " +
		"With CheckQuorum, a leader without a quorum steps down.",
	Scenarios: []scenario.Scenario{
		{
			Name: "LongerLogOfOlderTerm",
			Claim: "The replica with the most up-to-date log is elected, even if its current term is lower " +
				"than another replica's.",
			Paper:    "thesis §9.6",
			Replicas: 3,
			Needs:    raftiface.Features{PreVote: true},
			Run:      longerLogOfOlderTerm,
		},
		{
			Name:     "LatePreVotes",
			Claim:    "Pre-vote messages that arrive after the election do not affect the new leader.",
			Paper:    "thesis §9.6",
			Replicas: 5,
			Needs:    raftiface.Features{PreVote: true},
			Run:      latePreVotes,
		},
		{
			Name: "VoteOfTheTerm",
			Claim: "A replica remembers its vote for the whole term, even if it takes part in a pre-vote or " +
				"steps down.",
			Paper:    "§5.2; thesis §9.6, §6.2",
			Replicas: 5,
			Needs:    raftiface.Features{PreVote: true, CheckQuorum: true},
			Run:      voteOfTheTerm,
		},
		{
			Name: "DeafLeader",
			Claim: "A leader that receives replies from only a minority steps down, " +
				"even if all followers receive its messages. The others elect a new leader.",
			Paper:    "thesis §6.2",
			Replicas: 5,
			Needs:    raftiface.Features{CheckQuorum: true},
			Run:      deafLeader,
		},
		{
			Name: "Busy",
			Claim: "A leader does not step down if the followers it needs for a quorum are busy " +
				"installing its snapshot.",
			Paper:         "§7; thesis §6.2",
			Replicas:      5,
			Needs:         raftiface.Features{PreVote: true, CheckQuorum: true, Snapshots: true},
			SnapshotEvery: 20,
			Run:           busy,
		},
		{
			Name:     "StuckCandidate",
			Claim:    "A candidate that was cut off can rejoin, even if its term is now higher than the leader's.",
			Paper:    "thesis §9.6, §6.2",
			Replicas: 3,
			Needs:    raftiface.Features{PreVote: true, CheckQuorum: true},
			Run:      stuckCandidate,
		},
	},
}
