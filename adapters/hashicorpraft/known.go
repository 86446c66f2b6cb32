package hashicorpraft

import (
	_ "embed" // for seen.txt
	"slices"

	_ "github.com/raftcheck/raftcheck/adapters/hashicorpraft/facts" // It has the detectors.
	"github.com/raftcheck/raftcheck/internal/check/known"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These are bugs of the library, each with the evidence that identifies it and a link to its report or its code.
var (
	slowBacktracking = raftiface.KnownIssue{
		Fact: raftiface.FactBacktracksByOne,
		Reason: "if the follower's log is as long as its own, " +
			"the leader decrements nextIndex by one for each rejection",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L256",
	}
	termDecreases = raftiface.KnownIssue{
		Fact:   raftiface.FactConcurrentTermChanges,
		Reason: "the term decreases, because the heartbeat handler and the main goroutine save it at the same time",
		URL:    "https://github.com/hashicorp/raft/issues/695",
	}
	leadsLaterTerm = raftiface.KnownIssue{
		Fact: raftiface.FactLeadsTermOfHeartbeat,
		Reason: "a heartbeat raises the term of a candidate concurrently with its main goroutine, " +
			"which still counts votes of the old term and then leads the new one",
		URL: "https://github.com/hashicorp/raft/issues/695",
	}
	rejectsAfterSnapshot = raftiface.KnownIssue{
		Fact:    raftiface.FactRejectsAfterSnapshot,
		Pattern: `failed to get previous log`,
		Reason:  "a follower rejects entries after its own snapshot, so the leader repeatedly sends a snapshot",
		URL:     "https://github.com/hashicorp/raft/issues/86",
	}
	resendsOlderSnapshot = raftiface.KnownIssue{
		Fact:    raftiface.FactResendsOlderSnapshot,
		Pattern: `failed to open snapshot`,
		Reason: "a follower rejects entries that its own snapshot covers, so the leader repeatedly sends an older " +
			"snapshot, which the follower's store does not retain",
		URL: rejectsAfterSnapshot.URL,
	}
	rejectsFirstEntries = raftiface.KnownIssue{
		Fact:    raftiface.FactRejectsFirstEntry,
		Pattern: `failed to get log entry`,
		Reason: "a follower whose log begins after its snapshot rejects all requests that begin with older entries, " +
			"and the leader with trailing logs goes back to the first entry",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1535",
	}
	pipelineBlocks = raftiface.KnownIssue{
		Fact: raftiface.FactStopsAfterRejection,
		Reason: "after a rejection the leader does not read further replies, " +
			"and blocks when it sends the next entries to that follower",
		URL: "https://github.com/hashicorp/raft/issues/612",
	}
	installsOlderSnapshot = raftiface.KnownIssue{
		Fact:   raftiface.FactInstallsOlderSnapshot,
		Reason: "a follower installs every snapshot of the current term, even if it has already applied later entries",
		URL:    "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1837",
	}
	keepsConflict = raftiface.KnownIssue{
		Fact:    raftiface.FactRejectsAfterSnapshot,
		Pattern: `previous log term mis-match`,
		Reason: "a follower that installs a snapshot keeps conflicting entries after it, " +
			"and rejects the entries that follow",
		URL: "https://github.com/hashicorp/raft/issues/697",
	}
	truncatesAtTrailingLog = raftiface.KnownIssue{
		Fact:    raftiface.FactTruncatesInsideSnapshot,
		Pattern: `clearing log suffix`,
		Reason: "a follower that installs a snapshot keeps conflicting entries before it as trailing logs, " +
			"so a delayed request finds a conflict there and removes acknowledged entries",
		URL: installsOlderSnapshot.URL,
	}
	obeysLateTimeoutNow = raftiface.KnownIssue{
		Fact: raftiface.FactObeysLateTimeoutNow,
		Reason: "TimeoutNow has no term, so a replica obeys a delayed request in any role, " +
			"even as the leader of a later term",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L2232",
	}
	countsEarlierReplies = raftiface.KnownIssue{
		Fact: raftiface.FactCountsEarlierReplies,
		Reason: "VerifyLeader counts replies to requests that were sent before the call, " +
			"so an old leader confirms its leadership",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L100",
	}
	countsNonVoters = raftiface.KnownIssue{
		Fact: raftiface.FactCountsNonVoters,
		Reason: "VerifyLeader counts the replies of non-voters, and a leader that is removing itself, " +
			"so an old leader confirms its leadership",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L966",
	}
	snapshotRevertsMembers = raftiface.KnownIssue{
		Fact: raftiface.FactSnapshotRevertsMembers,
		Reason: "a follower that installs a snapshot takes its configuration, but keeps a later one in the log " +
			"without using it again, so a removed server can be elected, or count towards a commit",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1960",
	}
	adoptsUnstoredMembers = raftiface.KnownIssue{
		Pattern: usesUnstoredMembers,
		Reason: "a leader uses a new configuration even if it fails to store the entry, " +
			"and then refuses changes that start from the configuration in its log",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1238",
	}
	rejectsUnknownCandidates = raftiface.KnownIssue{
		Fact:    raftiface.FactUnknownCandidate,
		Pattern: `vote request since node is not (in configuration|a voter)`,
		Reason: "a replica does not vote for a candidate outside its own configuration, " +
			"so a replica that does not know the new members can prevent a majority",
		URL: "https://github.com/hashicorp/raft/pull/526",
	}
	removedNeverCandidate = raftiface.KnownIssue{
		Fact: raftiface.FactUncommittedRemoval,
		Reason: "if a leader steps down before its own removal is committed, it does not start an election, " +
			"even if only its log is long enough to win",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L243",
	}
	candidateKeepsLeader = raftiface.KnownIssue{
		Fact:    raftiface.FactCandidateGotSnapshot,
		Pattern: `rejecting (pre-)?vote request since we have a leader`,
		Reason: "a candidate that receives a snapshot of its own term stays a candidate and remembers the leader, " +
			"so it rejects the votes or pre-votes of all others after that leader is gone",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1875",
	}
	transferTargetKeepsLeader = raftiface.KnownIssue{
		Fact:    raftiface.FactTransferTargetLost,
		Pattern: `rejecting pre-vote request since we have a leader`,
		Reason: "the target of a transfer stays a candidate if another replica wins its term, and remembers the " +
			"winner, so it rejects the pre-votes of all others after that leader is gone",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1480",
	}
	transferTargetCampaigns = raftiface.KnownIssue{
		Fact:   raftiface.FactTransferTargetLost,
		Reason: "the target of a transfer stays a candidate if another replica wins its term, and then deposes it",
		URL:    transferTargetKeepsLeader.URL,
	}
	slowHeartbeatKeepsLeader = raftiface.KnownIssue{
		Fact:    raftiface.FactHeartbeatOutlastsTimeout,
		Pattern: transferTargetKeepsLeader.Pattern,
		Reason: "a slow heartbeat handler records the leader after the replica has become a candidate, " +
			"so the candidate rejects the pre-votes of all others",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1489",
	}
	slowHeartbeatReplacesLeader = raftiface.KnownIssue{
		Pattern: heartbeatOverwroteLeader,
		Reason:  "a slow heartbeat handler records its sender as the leader after the replica has won an election",
		URL:     slowHeartbeatKeepsLeader.URL,
	}
	appendsInSuccessorsTerm = raftiface.KnownIssue{
		Fact: raftiface.FactAppendsInSuccessorsTerm,
		Reason: "a heartbeat raises the term of a leader just before it appends an entry, " +
			"which then has the same index and term as the first entry of its successor",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1249",
	}
	sendsNewerEntries = raftiface.KnownIssue{
		Fact: raftiface.FactSendsSuccessorsLog,
		Reason: "an old leader continues to send its log in its old term when the log already has entries of the new " +
			"leader, and the follower accepts them without the later term",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L570",
	}
	transferNeverEnds = raftiface.KnownIssue{
		Fact:    raftiface.FactTransferNeverEnded,
		Pattern: `leadership transfer in progress`,
		Reason: "a transfer waits for the goroutine that replicates to the new leader, which may have ended, " +
			"so the transfer never ends, and the replica refuses commands whenever it leads",
		URL: "https://github.com/hashicorp/raft/issues/696",
	}
	transferAwaitsCall = raftiface.KnownIssue{
		Pattern: timeoutNowOutlastsFuture,
		Reason: "a transfer that has timed out waits for its TimeoutNow call, " +
			"so the leader refuses commands until the transport gives up",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L734",
	}
	forgetsTimeoutNow = raftiface.KnownIssue{
		Fact: raftiface.FactHeartbeatCancelsTimeoutNow,
		Reason: "TimeoutNow makes a replica a candidate before it records the transfer, so a heartbeat in between " +
			"makes it a follower again",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L2232",
	}
	backsOff = raftiface.KnownIssue{
		Fact: raftiface.FactBacksOff,
		Reason: "the leader's retry back-off grows to 10 s while a follower is unavailable, " +
			"and a successful heartbeat does not reset it",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/replication.go#L213",
	}
	shutdownBlocks = raftiface.KnownIssue{
		Fact:    raftiface.FactStopsAfterRejection,
		Pattern: `waitShutdown`,
		Reason:  pipelineBlocks.Reason + ", so Shutdown waits forever",
		URL:     pipelineBlocks.URL,
	}
	keepsHalfAVote = raftiface.KnownIssue{
		Pattern: `(?s)failed to persist vote.*duplicate requestVote from`,
		Reason: "a vote takes two writes, so if the second one fails, the candidate of an earlier term " +
			"gets the vote as a duplicate, without a comparison of the logs",
		URL: "https://github.com/hashicorp/raft/issues/661",
	}
	keepsTruncatedLastIndex = raftiface.KnownIssue{
		Fact:    raftiface.FactSaveFailsAfterTruncation,
		Pattern: missedAfterTruncation,
		Reason: "if StoreLogs fails after a truncation, a follower keeps its old last index, " +
			"so it rejects the missing entries and panics when it tries to apply them",
		URL: "https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L1564",
	}
	panicsAtTruncatedEntry = raftiface.KnownIssue{
		Fact:    keepsTruncatedLastIndex.Fact,
		Pattern: `log not found`,
		Reason:  keepsTruncatedLastIndex.Reason,
		URL:     keepsTruncatedLastIndex.URL,
	}
	transferLeaks = raftiface.KnownIssue{
		// The transfer leaks together with the goroutine that waits for it. Either one alone is another bug.
		Pattern: `\.leaderLoop\.func\d+\n.*\.leadershipTransfer$`,
		Reason:  transferNeverEnds.Reason,
		URL:     transferNeverEnds.URL,
	}
)

// issues has the properties that each bug violates.
var issues = slices.Concat(
	violating(termDecreases, "Term Monotonicity", "Acknowledged Entries"),
	violating(leadsLaterTerm, "Election Safety", "Election Quorum"),
	violating(candidateKeepsLeader, "Election Liveness", "Commit Liveness"),
	violating(transferTargetKeepsLeader, "Election Liveness", "Commit Liveness"),
	violating(transferTargetCampaigns, "Election Timeout"),
	violating(slowHeartbeatKeepsLeader, "Election Liveness", "Commit Liveness"),
	violating(slowHeartbeatReplacesLeader, "Library Guarantee"),
	violating(appendsInSuccessorsTerm, "State Machine Safety"),
	violating(sendsNewerEntries, "Term Update", "Leader Append-Only", "Log Matching"),
	violating(keepsHalfAVote, "Persist Before Reply", "Election Restriction"),
	violating(truncatesAtTrailingLog, "Acknowledged Entries"),
	violating(panicsAtTruncatedEntry, "Panic"),
	violating(keepsTruncatedLastIndex, "Acknowledged Entries", "Catch-Up Liveness", "Commit Liveness", "Progress"),
	violating(slowBacktracking, "Efficiency"),
	violating(backsOff, "Recovery Time"),
	violating(transferAwaitsCall, "Recovery Time"),
	violating(pipelineBlocks, "Catch-Up Liveness", "Commit Liveness", "Progress"),
	violating(pipelineBlocks, "Efficiency", "Election Liveness"), // Its heartbeats outlast the leadership.
	violating(shutdownBlocks, "Stuck"),
	violating(installsOlderSnapshot, "Snapshot Monotonicity"),
	violating(rejectsAfterSnapshot, "Catch-Up Liveness", "Commit Liveness", "Progress"),
	violating(resendsOlderSnapshot, "Catch-Up Liveness", "Commit Liveness", "Progress"),
	violating(keepsConflict, "Catch-Up Liveness", "Commit Liveness", "Progress"),
	violating(rejectsFirstEntries, "Catch-Up Liveness", "Commit Liveness"),
	violating(countsEarlierReplies, "Read Index"),
	violating(countsNonVoters, "Read Index"),
	violating(snapshotRevertsMembers, "Election Quorum", "Commit Quorum"),
	// After a delay before a lock, a request for votes is valid, and only the end of the leadership shows the bug.
	violating(obeysLateTimeoutNow, "Election Timeout", "Progress"),
	violating(forgetsTimeoutNow, "Progress"),
	// The adapter does not know that the old transfer is still pending, so it accepts further ones.
	violating(transferNeverEnds, "Progress", "Commit Liveness", "Feature"),
	violating(transferLeaks, "Goroutine Leak"),
	violating(adoptsUnstoredMembers, "Progress"),
	violating(rejectsUnknownCandidates, "Election Liveness", "Commit Liveness"),
	violating(removedNeverCandidate, "Election Liveness", "Commit Liveness"),
)

//go:embed seen.txt
var seen string

// knownIssues returns the issues with the scripted scenarios in which they show. TestSeen writes that table.
func knownIssues() []raftiface.KnownIssue { return known.WithSeenIn(issues, seen) }

// violating returns an entry for each property that a bug violates.
func violating(issue raftiface.KnownIssue, properties ...string) (all []raftiface.KnownIssue) {
	for _, property := range properties {
		issue.Property = property
		all = append(all, issue)
	}
	return all
}
