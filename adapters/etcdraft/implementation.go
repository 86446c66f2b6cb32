package etcdraft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/raftcheck/raftcheck/raftiface"
)

// version is the version of the library in go.mod.
const version = "v3.7.0"

// The library counts time in ticks. Short ticks give 30 different election timeouts, from 300
// to 590 ms.
const (
	tickEvery      = 10 * time.Millisecond
	electionTicks  = 30
	heartbeatTicks = 10
)

// timing follows from the ticks. An election takes one timeout, or a few if votes are split.
// Eight of the longest timeouts fit into the limit.
var timing = raftiface.Timing{
	Election:  5 * time.Second,
	Heartbeat: heartbeatTicks * tickEvery,
}

// Implementation describes etcd's Raft with its default configuration, without PreVote and
// CheckQuorum.
func Implementation() raftiface.Implementation {
	impl := describe("etcd-raft", variant{})
	issue := raftiface.KnownIssue{
		Scenario: "election/Bridge",
		Property: "Progress",
		Fact:     raftiface.FactIgnoresOlderTerm,
		Reason: "Without CheckQuorum and PreVote, a replica does not answer messages of an older term. " +
			"So an old leader does not learn the new term from followers, and accepts commands forever.",
		Address: "https://github.com/etcd-io/etcd/pull/5468",
	}
	known := []raftiface.KnownIssue{issue}
	// Partitioned members, and members that do not know that they were removed, raise the term.
	issue.Rare = true
	for _, shown := range []struct {
		scenario, property string
		fact               raftiface.FactKind
	}{
		{"chaos/Swarm", "Commit Liveness", raftiface.FactIgnoresOlderTerm},
		{"chaos/Swarm", "Catch-Up Liveness", raftiface.FactIgnoresOlderTerm},
		{"chaos/Ambush", "Commit Liveness", raftiface.FactIgnoresOlderTerm},
		{"chaos/Ambush", "Catch-Up Liveness", raftiface.FactIgnoresOlderTerm},
		{"chaos/Ambush", "Progress", raftiface.FactIgnoresOlderTerm},
		{"membership/CandidateUnknown", "Election Liveness", raftiface.FactAsksFormerVoters},
		{"membership/ElectedByBoth", "Progress", raftiface.FactIgnoresOlderTerm},
	} {
		issue.Scenario, issue.Property, issue.Fact = shown.scenario, shown.property, shown.fact
		known = append(known, issue)
	}
	known = append(known, raftiface.KnownIssue{
		Scenario: "chaos/Ambush",
		Property: "Congestion",
		Reason: "Without CheckQuorum and PreVote, a removed replica deposes each leader. " +
			"A large snapshot then arrives only in a later term, and the follower ignores it.",
		Rare: true,
	})
	impl.Known = slices.Concat(known, impl.Known)
	return impl
}

// stuck describes a cluster whose leader removed itself.
var stuck = raftiface.KnownIssue{
	Scenario: "chaos/Swarm",
	Property: "Commit Liveness",
	Fact:     raftiface.FactAsksFormerVoters,
	Reason: "A leader that removes itself steps down when the change is committed. " +
		"The other voters may not know that yet, and still use the old configuration. " +
		"If none of them can win without the vote of the old leader, and their logs lack an entry that it has, " +
		"it rejects them. It does not start an election itself.",
	Address: "https://github.com/etcd-io/etcd/issues/10563",
	Rare:    true,
}

// inAmbush returns an issue of chaos/Swarm for the other scenario with random faults.
func inAmbush(issue raftiface.KnownIssue) raftiface.KnownIssue {
	issue.Scenario = "chaos/Ambush"
	return issue
}

// reusesID describes a replica that comes back without its disk.
var reusesID = raftiface.KnownIssue{
	Scenario: "membership/ComesBackEmpty",
	Property: "Panic",
	Quote:    `tocommit\(\d+\) is out of range`,
	Reason: "The ID of a removed replica must not be used again. " +
		"The leader counts what the replica with this ID acknowledged before.",
	Address: "https://github.com/etcd-io/raft/blob/v3.7.0/doc.go#L167",
}

// WithPreVote describes etcd's Raft with PreVote and CheckQuorum, as the etcd
// server runs it.
func WithPreVote() raftiface.Implementation {
	return describe("etcd-raft with PreVote and CheckQuorum", variant{checked: true})
}

// WithLeaseReads is like [WithPreVote], but a leader answers reads without a heartbeat until it
// notices that it has lost its quorum.
func WithLeaseReads() raftiface.Implementation {
	impl := describe("etcd-raft with reads by lease", variant{checked: true, reads: raft.ReadOnlyLeaseBased})
	for _, scenario := range []string{
		"reads/OldSide", "reads/PausedLeader", "reads/OneWay", "reads/EarlierAnswers", "reads/AnswersAfterPause",
		"reads/ForgetfulVoters", "reads/LearnersConfirm", "reads/NewVotersConfirm", "reads/FormerLeader",
	} {
		impl.Known = append(impl.Known, raftiface.KnownIssue{
			Scenario: scenario,
			Property: "Read Index",
			Reason: "Once per election timeout, a leader checks whether a quorum has answered since the last check. " +
				"So it may take two timeouts to notice that it has lost the quorum. " +
				"The other replicas elect a new leader after one.",
			Address: "https://github.com/etcd-io/raft/issues/166",
		})
	}
	for _, scenario := range []string{"reads/LateAnswers", "reads/Handover", "reads/LateHandover"} {
		impl.Known = append(impl.Known, raftiface.KnownIssue{
			Scenario: scenario,
			Property: "Read Index",
			Reason: "During a transfer of leadership, the old leader answers reads until it receives a message of " +
				"the next term. The new leader is elected before any timeout.",
		})
	}
	return impl
}

// A variant is a way to configure the library.
type variant struct {
	checked bool // PreVote and CheckQuorum
	reads   raft.ReadOnlyOption
}

func (v variant) features() raftiface.Features {
	return raftiface.Features{
		Snapshots: true, ReadIndex: true, Membership: true, JointConsensus: true, Learners: true, Shutdown: true,
		PreVote: v.checked, CheckQuorum: v.checked, LeaderTransfer: v.checked,
	}
}

func describe(name string, v variant) raftiface.Implementation {
	stuck := stuck
	if v.checked {
		stuck.Fact = raftiface.FactWaitsInOldConfiguration // it only sends pre-votes
	}
	return raftiface.Implementation{
		Name:    name,
		Version: version,
		Make: func(env raftiface.Env) (raftiface.Raft, error) {
			r, err := newRaft(env, v)
			if err != nil {
				return nil, err // not r: a nil *Raft in an interface is not nil
			}
			return r, nil
		},
		Features: v.features(),
		Options: raftiface.Options{
			Timing:     timing,
			Translate:  translate,
			Known:      []raftiface.KnownIssue{stuck, inAmbush(stuck), reusesID},
			Efficient:  true,
			MaxMessage: 1 << 20,
		},
	}
}

// configure returns the library's configuration of a replica. The sizes are those of the etcd
// server.
func configure(env raftiface.Env, v variant, storage raft.Storage) *raft.Config {
	return &raft.Config{
		ID:                        nodeID(env.Me),
		ElectionTick:              electionTicks,
		HeartbeatTick:             heartbeatTicks,
		Storage:                   storage,
		MaxSizePerMsg:             512 << 10,
		MaxInflightMsgs:           512,
		PreVote:                   v.checked,
		CheckQuorum:               v.checked,
		ReadOnlyOption:            v.reads,
		StepDownOnRemoval:         true,
		DisableProposalForwarding: true, // Start on a follower drops the command
		Logger:                    Logger{env.Logf},
	}
}

// nodeID returns the library's ID of a replica. ID 0 means no replica.
func nodeID(replica int) uint64 { return uint64(replica) + 1 }

// replicaOf is the inverse of nodeID.
func replicaOf(id uint64) int { return int(id) - 1 }
