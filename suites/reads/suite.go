// Package reads tests reads in situations in which a stale value is likely: in a minority,
// from a paused leader, right after an election, and from a lagging follower (Raft paper,
// section 8; Ongaro's thesis, section 6.4). Clients ask all replicas, whether they are
// leader or not. A read goes through the log, or uses ReadIndex if the implementation
// declares it. Results must be linearizable, but a replica may refuse to answer.
package reads

import (
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These features are needed by scenarios for reads that bypass the log.
var (
	needed    = raftiface.Features{ReadIndex: true}
	transfers = raftiface.Features{ReadIndex: true, LeaderTransfer: true}
	snapshots = raftiface.Features{ReadIndex: true, Snapshots: true}
)

// Suite lists the scenarios of this package.
var Suite = scenario.Suite{
	Name:  "reads",
	About: "No replica answers a read with a value that was already overwritten.",
	Scenarios: []scenario.Scenario{
		{
			Name: "OldSide",
			Claim: "A leader that is cut off with a minority returns no stale values, even before it learns " +
				"that it was replaced.",
			Paper:    "§8",
			Replicas: 5,
			Run:      oldSide,
		},
		{
			Name:     "PausedLeader",
			Claim:    "A leader that was paused during an election does not return stale values.",
			Paper:    "§8, thesis §6.4.1",
			Replicas: 3,
			Run:      pausedLeader,
		},
		{
			Name: "LateAnswers",
			Claim: "Replies that were sent before a new election do not trick a deposed leader into serving " +
				"stale reads.",
			Paper:    "§8, thesis §6.4",
			Replicas: 3,
			Needs:    raftiface.Features{LeaderTransfer: true},
			Run:      lateAnswers,
		},
		{
			Name: "AloneAfterCrash",
			Claim: "In a cluster of one, " +
				"the replica answers reads after a crash only when it has recovered all acknowledged writes.",
			Paper:    "§8",
			Replicas: 1,
			Run:      aloneAfterCrash,
		},
		{
			Name:     "FirstCommit",
			Claim:    "A new leader answers no reads until it has committed an entry of its own term.",
			Paper:    "§8, thesis §6.4",
			Replicas: 3,
			Needs:    needed,
			Run:      firstCommit,
		},
		{
			Name: "FirstCommitAfterSnapshot",
			Claim: "A new leader whose log is compacted answers no reads until it has committed an entry of " +
				"its own term.",
			Paper:         "§8, thesis §6.4",
			Replicas:      3,
			Needs:         snapshots,
			SnapshotEvery: 1,
			Run:           firstCommit,
		},
		{
			Name: "EarlierAnswers",
			Claim: "A deposed leader does not return stale values when replies to its earlier requests arrive " +
				"late.",
			Paper:    "thesis §6.4",
			Replicas: 3,
			Needs:    needed,
			Run:      earlierAnswers,
		},
		{
			Name: "FormerLeader",
			Claim: "A deposed leader does not return stale values, even if it is asked to transfer leadership or to " +
				"change the membership, or if it just sent a snapshot.",
			Paper:    "thesis §6.4",
			Replicas: 3,
			Needs: raftiface.Features{
				ReadIndex: true, Snapshots: true, LeaderTransfer: true, Membership: true, JointConsensus: true,
			},
			SnapshotEvery: 4,
			Run:           formerLeader,
		},
		{
			Name: "AnswersAfterPause",
			Claim: "After a pause, " +
				"a leader does not treat replies that were delayed by the pause as a confirmation of its leadership.",
			Paper:    "thesis §6.4",
			Replicas: 3,
			Needs:    needed,
			Run:      answersAfterPause,
		},
		{
			Name:     "OneWay",
			Claim:    "A leader that can only send or only receive does not return stale values.",
			Paper:    "§8",
			Replicas: 5,
			Needs:    needed,
			Run:      oneWay,
		},
		{
			Name: "QuorumGone",
			Claim: "If a leader loses its quorum, pending reads end in bounded time. " +
				"Reads succeed again when the quorum is back.",
			Paper:    "thesis §6.4",
			Replicas: 5,
			Needs:    needed,
			Run:      quorumGone,
		},
		{
			Name: "Handover",
			Claim: "A leader does not return stale values after it transferred its leadership, " +
				"even if its lease has not expired.",
			Paper:    "thesis §6.4.1, §3.10",
			Replicas: 3,
			Needs:    transfers,
			Run:      handover,
		},
		{
			Name: "IsolatedHandover",
			Claim: "A leader that has transferred its leadership does not return stale values, even if it " +
				"receives no more messages.",
			Paper:    "thesis §6.4, §3.10",
			Replicas: 3,
			Needs:    transfers,
			Run:      isolatedHandover,
		},
		{
			Name: "LateHandover",
			Claim: "A leader gives up on a transfer, but the target is later elected anyway. The old leader does " +
				"not return stale values.",
			Paper:    "thesis §6.4.1, §3.10",
			Replicas: 3,
			Needs:    transfers,
			Run:      lateHandover,
		},
		{
			Name: "ForgetfulVoters",
			Claim: "If voters restart and forget that they recently heard from the leader, " +
				"the old leader does not return stale values.",
			Paper:    "thesis §6.4.1, §4.2.3",
			Replicas: 3,
			Needs:    needed,
			Run:      forgetfulVoters,
		},
		{
			Name:     "ServiceBehind",
			Claim:    "A leader answers a read only after its service has applied all committed writes.",
			Paper:    "thesis §6.4",
			Replicas: 3,
			Needs:    needed,
			Run:      serviceBehind,
		},
		{
			Name:     "Idle",
			Claim:    "Without faults, a new leader answers reads even if no client writes.",
			Paper:    "§8, thesis §6.4",
			Replicas: 3,
			Needs:    needed,
			Run:      idle,
		},
		{
			Name:     "Steady",
			Claim:    "Continuous reads do not prevent a replica from catching up.",
			Paper:    "§5.3; thesis §6.4",
			Replicas: 3,
			Needs:    needed,
			Run:      steady,
		},
		{
			Name:     "LearnersConfirm",
			Claim:    "A leader that reaches only learners does not return stale values.",
			Paper:    "thesis §6.4, §4.2.1",
			Replicas: 5, Members: 3,
			Needs: raftiface.Features{ReadIndex: true, Membership: true, Learners: true},
			Run:   learnersConfirm,
		},
		{
			Name: "NewVotersConfirm",
			Claim: "In a joint configuration, " +
				"a leader that reaches only the new voters does not return stale values.",
			Paper:    "thesis §6.4, §4.3",
			Replicas: 5, Members: 3,
			Needs: raftiface.Features{ReadIndex: true, Membership: true, JointConsensus: true},
			Run:   newVotersConfirm,
		},
		{
			Name: "LeavingLeaderConfirms",
			Claim: "A leader that removes itself and can reach only a minority of the remaining voters does not " +
				"return stale values.",
			Paper:    "thesis §6.4, §4.2.2",
			Replicas: 4, Members: 4,
			Needs: raftiface.Features{ReadIndex: true, Membership: true},
			Run:   leavingLeaderConfirms,
		},
		{
			Name:     "AfterFailedTransfer",
			Claim:    "A leader that gives up on a leadership transfer answers reads again.",
			Paper:    "thesis §6.4, §3.10",
			Replicas: 3,
			Needs:    transfers,
			Run:      afterFailedTransfer,
		},
		{
			Name:          "IdleAfterSnapshot",
			Claim:         "A new leader whose snapshot contains all commands answers reads even if no client writes.",
			Paper:         "§7; thesis §6.4",
			Replicas:      3,
			Needs:         snapshots,
			SnapshotEvery: 1,
			Run:           idle,
		},
		{
			Name: "UndeliveredSnapshot",
			Claim: "A follower that installs a snapshot and then becomes leader answers no reads until it " +
				"has delivered the snapshot to its service.",
			Paper:         "§7; thesis §6.4",
			Replicas:      3,
			Needs:         snapshots,
			SnapshotEvery: 4,
			Run:           undeliveredSnapshot,
		},
	},
}
