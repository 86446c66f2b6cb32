// Package membership tests membership changes (section 6 of the Raft paper; Ongaro's
// thesis, chapter 4): single changes, joint consensus and learners. Some Rafts use a
// configuration as soon as it is in the log, others when it is applied. The scenarios
// accept both. They also accept a leader that steps down before it commits a change.
package membership

import (
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
)

var (
	single   = raftiface.Features{Membership: true}
	joint    = raftiface.Features{Membership: true, JointConsensus: true}
	learning = raftiface.Features{Membership: true, Learners: true}
)

// Suite lists the scenarios of this package.
var Suite = scenario.Suite{
	Name:  "membership",
	About: "The cluster adds and removes members safely: there are never two independent majorities.",
	Scenarios: []scenario.Scenario{
		{
			Name: "OneByOne",
			Claim: "A cluster of three grows to five members and shrinks to a different set of three while " +
				"clients write.",
			Paper:    "§6, thesis §4.1",
			Replicas: 5, Members: 3,
			Needs: single,
			Run:   oneByOne,
		},
		{
			Name:     "ToOneAndBack",
			Claim:    "A cluster shrinks to any single member, which commits alone, and grows again.",
			Paper:    "§6, thesis §4.1",
			Replicas: 3, Members: 3,
			Needs: single,
			Run:   toOneAndBack,
		},
		{
			Name: "OneAtATime",
			Claim: "A follower refuses membership changes. " +
				"A leader refuses a second change until the first is committed.",
			Paper:    "§6, thesis §4.1",
			Replicas: 5, Members: 3,
			Needs: single,
			Run:   oneAtATime,
		},
		{
			Name:     "RemovedNeverLeads",
			Claim:    "A replica that has applied its own removal does not become leader in a later term.",
			Paper:    "§6, thesis §4.2.2",
			Replicas: 3, Members: 3,
			Needs: single,
			Run:   removedNeverLeads,
		},
		{
			Name:     "LeaderStaysMember",
			Claim:    "A leader whose removal was not committed stays a member and counts for quorums.",
			Paper:    "§6, §5.3",
			Replicas: 3, Members: 3,
			Needs: single,
			Run:   leaderStaysMember,
		},
		{
			Name:     "LeavingLeader",
			Claim:    "A leader that removes or demotes itself does not count towards the majority of the new voters.",
			Paper:    "§6",
			Replicas: 4, Members: 4,
			Needs: single,
			Run:   leavingLeader,
		},
		{
			Name: "LeaderIsNeeded",
			Claim: "A leader appends an entry that removes it from the cluster, and steps down before replicating " +
				"it. It can be elected again, but does not count itself toward the quorum.",
			Paper:    "thesis §4.2.2",
			Replicas: 4, Members: 4,
			Needs: single,
			Run:   leaderIsNeeded,
		},
		{
			Name: "RemovalOnlyOnLeader",
			Claim: "A leader restarts before its removal has reached any other replica. It still starts an " +
				"election.",
			Paper:    "§6, thesis §4.2.2",
			Replicas: 3, Members: 1,
			Needs: single,
			Run:   removalOnlyOnLeader,
		},
		{
			Name: "RemovedWhileAway",
			Claim: "A replica that was removed while it was disconnected does not disrupt the cluster when it " +
				"reconnects.",
			Paper:    "§6, thesis §4.2.3",
			Replicas: 4, Members: 4,
			Needs: raftiface.Features{Membership: true, PreVote: true},
			Run:   removedWhileAway,
		},
		{
			Name: "CandidateUnknown",
			Claim: "A member is disconnected while new members join. When it returns, it votes for one of them, " +
				"although that candidate is not yet in its configuration.",
			Paper:    "thesis §4.1",
			Replicas: 5, Members: 3,
			Needs: single,
			Run:   candidateUnknown,
		},
		{
			Name:     "ComesBackBehindSnapshot",
			Claim:    "A removed replica rejoins with its persisted state, and needs a snapshot to catch up.",
			Paper:    "§6, §7",
			Replicas: 4, Members: 4,
			Needs:         raftiface.Features{Membership: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           comesBack,
		},
		{
			Name: "ComesBackEmpty",
			Claim: "A removed replica rejoins with an empty disk. The leader does not count its earlier " +
				"acknowledgements.",
			Paper:    "§6, thesis §4.1",
			Replicas: 4, Members: 4,
			Needs: single,
			Run:   comesBackEmpty,
		},
		{
			Name: "TwoLeaders",
			Claim: "Two leaders of different terms are each asked to add or remove a member " +
				"before they have committed an entry in their term. No committed entry is lost.",
			Paper:    "thesis §4.1 and its correction (raft-dev, July 2015)",
			Replicas: 5, Members: 4,
			Needs: single,
			Run:   twoLeaders,
		},
		{
			Name: "CutOffLeader",
			Claim: "A leader in a minority cannot form a majority by adding members. " +
				"Its changes are discarded when it reconnects.",
			Paper:    "§6, §5.3",
			Replicas: 7, Members: 3,
			Needs: single,
			Run:   cutOffLeader,
		},
		{
			Name: "BehindSnapshot",
			Claim: "A replica has an uncommitted membership change in its log. When it receives a snapshot, it " +
				"adopts the snapshot's configuration instead.",
			Paper:    "§6, §7",
			Replicas: 5, Members: 3,
			Needs:         raftiface.Features{Membership: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           behindSnapshot,
		},
		{
			Name:     "GrownBehindSnapshot",
			Claim:    "A replica that receives a snapshot adopts the configuration in the snapshot.",
			Paper:    "§6, §7",
			Replicas: 5, Members: 3,
			Needs:         raftiface.Features{Membership: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           grownBehindSnapshot,
		},
		{
			Name:     "AheadOfSnapshot",
			Claim:    "A snapshot contains the configuration at its last index, not a later one.",
			Paper:    "§6, §7",
			Replicas: 4, Members: 3,
			Needs:         raftiface.Features{Membership: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           aheadOfSnapshot,
		},
		{
			Name:     "CountedIsSaved",
			Claim:    "A leader saves a membership change before it counts itself towards that change's quorum.",
			Paper:    "§6, Figure 2",
			Replicas: 4, Members: 3,
			Needs: single,
			Run:   countedIsSaved,
		},
		{
			Name:     "FromAnyToAny",
			Claim:    "A cluster changes from any configuration to any other in one step.",
			Paper:    "§6",
			Replicas: 5, Members: 3,
			Needs: joint,
			Run:   fromAnyToAny,
		},
		{
			Name:     "ReplaceAll",
			Claim:    "A cluster replaces all its members in one step while clients write.",
			Paper:    "§6",
			Replicas: 6, Members: 3,
			Needs: joint,
			Run:   replaceAll,
		},
		{
			Name: "BothMajorities",
			Claim: "A cluster in a joint configuration needs majorities of both the old and the new voters to " +
				"commit a command or finish the change.",
			Paper:    "§6",
			Replicas: 5, Members: 3,
			Needs: joint,
			Run:   bothMajorities,
		},
		{
			Name: "ElectedByBoth",
			Claim: "In a joint configuration, " +
				"the new voters cannot elect a leader without a majority of the old voters. " +
				"After the change, the removed voters cannot elect one.",
			Paper:    "§6",
			Replicas: 6, Members: 3,
			Needs: joint,
			Seeds: 3, // Whether applying lags is a matter of chance, and of the options that the seed chooses.
			Run:   electedByBoth,
		},
		{
			Name: "CommitBefore",
			Claim: "The cluster leaves a joint configuration only after the C(old,new) entry is committed. " +
				"Committing earlier entries is not enough.",
			Paper:    "§6",
			Replicas: 6, Members: 3,
			Needs: joint,
			Run:   commitBefore,
		},
		{
			Name: "LeaderDies",
			Claim: "If a leader crashes during a change with a joint configuration, " +
				"the next leader finishes the change or the old configuration stays.",
			Paper:    "§6",
			Replicas: 5, Members: 3,
			Needs: joint,
			Run:   leaderDies,
		},
		{
			Name: "RestartInJoint",
			Claim: "All replicas crash during a change to new voters. " +
				"The change finishes only after the new voters are reachable.",
			Paper:    "§6",
			Replicas: 6, Members: 3,
			Needs: joint,
			Run:   restartInJoint,
		},
		{
			Name: "RestartAfterJoint",
			Claim: "After all replicas restart in a joint configuration, " +
				"neither the old nor the new voters elect a leader alone.",
			Paper:    "§6",
			Replicas: 6, Members: 3,
			Needs: joint,
			Run:   restartAfterJoint,
		},
		{
			Name:     "LearnersDoNotCount",
			Claim:    "Entries that only a leader and learners have stored are not committed.",
			Paper:    "thesis §4.2.1",
			Replicas: 5, Members: 3,
			Needs: learning,
			Run:   notCounted,
		},
		{
			Name:     "LearnersNeverLead",
			Claim:    "A learner never becomes leader, not even when it is cut off from most or all of the voters.",
			Paper:    "thesis §4.2.1",
			Replicas: 5, Members: 3,
			Needs: learning,
			Run:   neverStands,
		},
		{
			Name:     "LearnersAreNoQuorum",
			Claim:    "A leader that reaches only learners steps down.",
			Paper:    "thesis §4.2.1, §6.2",
			Replicas: 5, Members: 3,
			Needs: raftiface.Features{Membership: true, Learners: true, CheckQuorum: true},
			Run:   keepNobody,
		},
		{
			Name: "TradePlaces",
			Claim: "Several voters become learners and several learners become voters in one step while " +
				"clients write.",
			Paper:    "§6, thesis §4.2.1",
			Replicas: 5, Members: 3,
			Needs: raftiface.Features{Membership: true, JointConsensus: true, Learners: true},
			Run:   tradePlaces,
		},
		{
			Name:     "PromotedWhileAway",
			Claim:    "A promoted learner grants votes even before it hears of its promotion.",
			Paper:    "thesis §4.2.1, §4.2.2",
			Replicas: 4, Members: 3,
			Needs: learning,
			Run:   promotedWhileAway,
		},
		{
			Name:     "Demoted",
			Claim:    "A replica that receives a snapshot takes its role, voter or learner, from the snapshot.",
			Paper:    "§7; thesis §4.2.1",
			Replicas: 3, Members: 3,
			Needs:         raftiface.Features{Membership: true, Learners: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           demoted,
		},
		{
			Name:     "TransferToNonVoter",
			Claim:    "A leader refuses to transfer leadership to a learner or to a replica that is not a member.",
			Paper:    "thesis §3.10, §4.2.1",
			Replicas: 5, Members: 3,
			Needs: raftiface.Features{Membership: true, Learners: true, LeaderTransfer: true},
			Run:   transferToNonVoter,
		},
		{
			Name:     "Storm",
			Claim:    "With random membership changes, disconnects and crashes, client operations stay linearizable.",
			Paper:    "§6, §3",
			Replicas: 7, Members: 3,
			Needs: single,
			Run:   storm,
		},
		{
			Name:     "LearnersOverRestart",
			Claim:    "After all replicas restart from snapshots, learners still receive entries.",
			Paper:    "§7, thesis §4.2.1",
			Replicas: 5, Members: 3,
			Needs:         raftiface.Features{Membership: true, Learners: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           learnersOverRestart,
		},
		{
			Name:     "JointWhileIdle",
			Claim:    "A leader completes a change with a joint configuration even if no command follows.",
			Paper:    "§6",
			Replicas: 5, Members: 3,
			Needs: joint,
			Run:   jointWhileIdle,
		},
		{
			Name: "TransferInJoint",
			Claim: "If leadership is transferred during a joint configuration, the next leader completes the " +
				"membership change.",
			Paper:    "§6, thesis §3.10",
			Replicas: 5, Members: 3,
			Needs: raftiface.Features{Membership: true, JointConsensus: true, LeaderTransfer: true},
			Run:   transferInJoint,
		},
		{
			Name:     "SuccessorDemoted",
			Claim:    "If the target of a transfer is demoted to learner, it does not start an election.",
			Paper:    "thesis §3.10, §4.2.1",
			Replicas: 3, Members: 3,
			Needs: raftiface.Features{Membership: true, Learners: true, LeaderTransfer: true, PreVote: true},
			Run:   successorDemoted,
		},
		{
			Name: "OneVoteDuringChange",
			Claim: "A replica has only one vote per term while a change is uncommitted, after a lost demotion, " +
				"and if it does not know the candidate.",
			Paper:    "§5.2, §6, thesis §4.2.2",
			Replicas: 5, Members: 4,
			Needs: single,
			Run:   oneVoteDuringChange,
		},
		{
			Name: "OneVoteAfterSnapshot",
			Claim: "A replica has only one vote per term after a snapshot that adds or promotes it, " +
				"precedes its addition, or undoes its removal or demotion.",
			Paper:         "§5.2, §7, thesis §4.2.2",
			Replicas:      5,
			Needs:         raftiface.Features{Membership: true, Snapshots: true},
			SnapshotEvery: votesSnapshotEvery,
			Run:           oneVoteAfterSnapshot,
		},
	},
}
