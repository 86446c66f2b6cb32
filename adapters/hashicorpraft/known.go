package hashicorpraft

import (
	"slices"

	"github.com/raftcheck/raftcheck/raftiface"
)

// These are bugs of the library, with the place where each is reported or found.
var (
	slowBacktracking = raftiface.KnownIssue{
		Reason: "if the follower's log is as long as its own, " +
			"the leader decrements nextIndex by one for each rejection",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L256",
	}
	termDecreases = raftiface.KnownIssue{
		Reason:  "the term decreases, because the heartbeat handler and the main goroutine save it at the same time",
		Address: "https://github.com/hashicorp/raft/issues/695",
	}
	leadsLaterTerm = raftiface.KnownIssue{
		Reason: "a heartbeat raises the term of a candidate concurrently with its main goroutine, " +
			"which still counts votes of the old term and then leads the new one",
		Address: "https://github.com/hashicorp/raft/issues/695",
	}
	rejectsAfterSnapshot = raftiface.KnownIssue{
		Fact: raftiface.FactRejectsAfterSnapshot,
		Reason: "a follower rejects entries after its own snapshot, so the leader repeatedly sends a snapshot, " +
			"perhaps an older one",
		Address: "https://github.com/hashicorp/raft/issues/86",
	}
	rejectsFirstEntries = raftiface.KnownIssue{
		Fact: raftiface.FactRejectsFirstEntry,
		Reason: "a follower whose log begins after its snapshot rejects all requests that begin with older entries, " +
			"and the leader with trailing logs goes back to the first entry",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1535",
		Rare:    true,
	}
	pipelineBlocks = raftiface.KnownIssue{
		Reason: "after a rejection the leader does not read further replies, " +
			"and blocks when it sends the next entries to that follower",
		Address: "https://github.com/hashicorp/raft/issues/612",
		Rare:    true,
	}
	installsOlderSnapshot = raftiface.KnownIssue{
		Reason:  "a follower installs every snapshot of the current term, even if it has already applied later entries",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1837",
	}
	keepsConflict = raftiface.KnownIssue{
		Fact: raftiface.FactRejectsAfterSnapshot,
		Reason: "a follower that installs a snapshot keeps conflicting entries after it, " +
			"and rejects the entries that follow",
		Address: "https://github.com/hashicorp/raft/issues/697",
	}
	obeysLateTimeoutNow = raftiface.KnownIssue{
		Reason: "TimeoutNow has no term, so a replica obeys a delayed request in any role, " +
			"even as the leader of a later term",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L2232",
	}
	countsEarlierReplies = raftiface.KnownIssue{
		Reason: "VerifyLeader counts replies to requests that were sent before the call, " +
			"so an old leader confirms its leadership",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L100",
	}
	rejectsUnknownCandidates = raftiface.KnownIssue{
		Reason: "a replica does not vote for a candidate outside its own configuration, " +
			"so a replica that does not know the new members can prevent a majority",
		Address: "https://github.com/hashicorp/raft/pull/526",
	}
	removedNeverCandidate = raftiface.KnownIssue{
		Fact: raftiface.FactRequestsNoVotes,
		Reason: "if a leader steps down before its own removal is committed, it does not start an election, " +
			"even if only its log is long enough to win",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L243",
	}
	candidateKeepsLeader = raftiface.KnownIssue{
		Fact: raftiface.FactRequestsNoVotes,
		Reason: "a candidate that receives a snapshot of its own term stays a candidate and remembers the leader, " +
			"so it rejects the pre-votes of all others after that leader is gone",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1875",
		Rare:    true,
	}
	sendsNewerEntries = raftiface.KnownIssue{
		Reason: "an old leader continues to send its log in its old term when the log already has entries of the new " +
			"leader, and the follower accepts them without the later term",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L570",
	}
	transferNeverEnds = raftiface.KnownIssue{
		Reason: "a transfer waits for the goroutine that replicates to the new leader, which may have ended, " +
			"so the transfer never ends, and the replica refuses commands whenever it leads",
		Address: "https://github.com/hashicorp/raft/issues/696",
		Rare:    true,
	}
	forgetsTimeoutNow = raftiface.KnownIssue{
		Reason: "TimeoutNow makes a replica a candidate before it records the transfer, so a heartbeat in between " +
			"makes it a follower again",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L2232",
		Rare:    true,
	}
	backsOff = raftiface.KnownIssue{
		Fact: raftiface.FactStandsStill,
		Reason: "the pause before the leader sends entries again grows to 10 s while a follower is away, " +
			"and an answered heartbeat does not end it",
		Address: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L213",
		Rare:    true,
	}
	shutdownBlocks = raftiface.KnownIssue{
		Quote:   `waitShutdown`,
		Reason:  pipelineBlocks.Reason + ", so Shutdown waits for ever",
		Address: pipelineBlocks.Address,
	}
	transferLeaks = raftiface.KnownIssue{
		Quote:   `github\.com/hashicorp/raft\.`, // a leak of the adapter still fails
		Reason:  transferNeverEnds.Reason,
		Address: transferNeverEnds.Address,
	}
)

// known has the failures that each bug causes. Some depend on timing and may appear in any
// scenario.
var known = slices.Concat(
	anywhere(termDecreases, "Acknowledged Entries", "Term Monotonicity"),
	anywhere(leadsLaterTerm, "Election Safety", "Election Quorum"),
	anywhere(sendsNewerEntries, "Term Update"),
	anywhere(installsOlderSnapshot, "Snapshot Monotonicity"),
	anywhere(rejectsAfterSnapshot, "Catch-Up Liveness", "Commit Liveness"),
	anywhere(removedNeverCandidate, "Commit Liveness"),
	inScenarios(slowBacktracking, "Efficiency", "agreement/LongDivergence"),
	// After a delay before a lock, a request for votes is valid, and only the end of the leadership shows the bug.
	inScenarios(rare(obeysLateTimeoutNow), "Election Timeout", "transfer/LateRequest"),
	inScenarios(rare(obeysLateTimeoutNow), "Progress", "transfer/LateRequest"),
	inScenarios(transferNeverEnds, "Progress", "transfer/Lagging", "transfer/BehindSnapshot"),
	inScenarios(forgetsTimeoutNow, "Progress", "transfer/Around"),
	anywhere(transferLeaks, "Goroutine Leak"),
	anywhere(shutdownBlocks, "Stuck"),
	inScenarios(countsEarlierReplies, "Read Index", "reads/LateAnswers", "reads/Handover"),
	// Without raftcheck exact, the library passes this scenario in one of twenty runs.
	inScenarios(rare(countsEarlierReplies), "Read Index", "reads/LateHandover"),
	inScenarios(rejectsUnknownCandidates, "Election Liveness", "membership/CandidateUnknown"),
	inScenarios(removedNeverCandidate, "Election Liveness", "membership/LeaderIsNeeded"),
	inScenarios(removedNeverCandidate, "Commit Liveness", "membership/RemovalOnlyOnLeader"),
	inScenarios(keepsConflict, "Catch-Up Liveness", "snapshot/ConflictAtSnapshot"),
	inScenarios(pipelineBlocks, "Catch-Up Liveness", "snapshot/FirstEntriesAgain", "snapshot/OldSnapshot"),
	inScenarios(pipelineBlocks, "Commit Liveness", "snapshot/FirstEntriesAgain"), // if it blocks for both followers
	// Faults at the steps of the protocol can reach the situations of the scenarios above.
	inScenarios(rare(obeysLateTimeoutNow), "Election Timeout", "chaos/Ambush"),
	inScenarios(rare(countsEarlierReplies), "Read Index", "chaos/Ambush"),
	inScenarios(rare(slowBacktracking), "Efficiency", "chaos/Ambush"),
	inScenarios(rare(rejectsAfterSnapshot), "Progress", "chaos/Ambush"),
	inScenarios(rejectsFirstEntries, "Catch-Up Liveness", "chaos/Ambush"),
	inScenarios(candidateKeepsLeader, "Election Liveness", "chaos/Ambush"),
	inScenarios(transferNeverEnds, "Feature", "chaos/Ambush"), // The adapter does not know of that transfer.
	inScenarios(rare(sendsNewerEntries), "Leader Append-Only", "chaos/Ambush"),
	inScenarios(pipelineBlocks, "Catch-Up Liveness", "chaos/Ambush"),
	inScenarios(backsOff, "Recovery Time", "chaos/Ambush"),
)

// anywhere returns an issue for each property. It may appear in any scenario.
func anywhere(issue raftiface.KnownIssue, properties ...string) (all []raftiface.KnownIssue) {
	issue.Rare = true
	for _, property := range properties {
		issue.Property = property
		all = append(all, issue)
	}
	return all
}

// inScenarios returns an issue for each scenario.
func inScenarios(issue raftiface.KnownIssue, property string, scenarios ...string) (all []raftiface.KnownIssue) {
	for _, scenario := range scenarios {
		issue.Property, issue.Scenario = property, scenario
		all = append(all, issue)
	}
	return all
}

// rare returns the issue for scenarios in which it does not appear with every seed.
func rare(issue raftiface.KnownIssue) raftiface.KnownIssue {
	issue.Rare = true
	return issue
}
