// Package transfer tests leadership transfers (Ongaro's thesis, section 3.10). The chosen
// replica becomes leader soon if it can; otherwise the old leader continues. No accepted
// command is lost or executed twice.
package transfer

import (
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
)

// needed is what all scenarios need.
var needed = raftiface.Features{LeaderTransfer: true}

// Suite lists the scenarios of this package.
var Suite = scenario.Suite{
	Name:  "transfer",
	About: "A leader transfers leadership to the requested replica, or stays leader. No command is lost.",
	Scenarios: []scenario.Scenario{
		{
			Name: "Around",
			Claim: "Without faults, the chosen replica soon becomes leader, " +
				"and commands that the old leader accepted are committed.",
			Paper:    "thesis §3.10",
			Replicas: 5, // With three, the vote of the old leader would hide followers that refuse theirs.
			Needs:    needed,
			Run:      around,
		},
		{
			Name: "Refused",
			Claim: "A follower refuses to transfer leadership. " +
				"A leader refuses to transfer it to itself or to an unknown replica.",
			Paper:    "thesis §3.10",
			Replicas: 3,
			Needs:    needed,
			Run:      refused,
		},
		{
			Name:     "Lagging",
			Claim:    "If the target of a transfer lacks entries, it catches up and then becomes leader.",
			Paper:    "thesis §3.10",
			Replicas: 3,
			Needs:    needed,
			Run:      lagging,
		},
		{
			Name:          "BehindSnapshot",
			Claim:         "If the target of a transfer needs a snapshot, it catches up and then becomes leader.",
			Paper:         "§7; thesis §3.10",
			Replicas:      3,
			Needs:         raftiface.Features{LeaderTransfer: true, Snapshots: true},
			SnapshotEvery: 4,
			Run:           behindSnapshot,
		},
		{
			Name: "SuccessorGone",
			Claim: "If the chosen replica is unreachable, the leader stays leader and can then transfer leadership " +
				"to another replica. It refuses a second transfer while the first is in progress.",
			Paper:    "thesis §3.10",
			Replicas: 3,
			Needs:    needed,
			Run:      successorGone,
		},
		{
			Name:     "LateRequest",
			Claim:    "A TimeoutNow request from an older term does not start an election.",
			Paper:    "§5.1; thesis §3.10",
			Replicas: 3,
			Needs:    raftiface.Features{LeaderTransfer: true, PreVote: true},
			Run:      lateRequest,
		},
		{
			Name:     "Storm",
			Claim:    "With random transfers, disconnects and crashes, client operations stay linearizable.",
			Paper:    "§3; thesis §3.10",
			Replicas: 5,
			Needs:    needed,
			Run:      storm,
		},
		{
			Name: "FarBehind",
			Claim: "If the target of a transfer needs a snapshot and hundreds of further entries, it receives them " +
				"all before it starts its election.",
			Paper:         "§7; thesis §3.10",
			Replicas:      3,
			Needs:         raftiface.Features{LeaderTransfer: true, Snapshots: true},
			SnapshotEvery: farBehindEvery,
			Run:           farBehind,
		},
	},
}
