package raftiface

// A FactKind names a mechanism that the trace shows at a failure, on the replicas involved. It tells apart bugs that
// violate the same property. The wording of a failure may change in any version of raftcheck, but the kinds are stable.
// runs.jsonl has the Kinds of each failure.
//
// The list is closed. For a bug that none of these describes, use [KnownIssue.Pattern].
type FactKind string

// Facts about terms and elections.
const (
	// FactIgnoresOlderTerm is a replica that does not reply to a voter's messages of an older term, so that the
	// voter never learns of the later one.
	FactIgnoresOlderTerm FactKind = "ignores-older-term"
	// FactConcurrentTermChanges is a replica that fell back to an earlier term after it had adopted that term and a
	// later one concurrently, one of them from a heartbeat.
	FactConcurrentTermChanges FactKind = "concurrent-term-changes"
	// FactLeadsTermOfHeartbeat is a candidate that received a quorum of votes and a heartbeat of a later term, and then
	// led that later term.
	FactLeadsTermOfHeartbeat FactKind = "leads-term-of-heartbeat"
	// FactAppendsInSuccessorsTerm is a leader that adopted its successor's term from a heartbeat while it was delayed,
	// and then acknowledged the successor's first entry, but has another entry at that index.
	FactAppendsInSuccessorsTerm FactKind = "appends-in-successors-term"
	// FactHeartbeatOutlastsTimeout is a cluster without a leader, in which a replica became a candidate while it was
	// still handling the last heartbeat that it answered.
	FactHeartbeatOutlastsTimeout FactKind = "heartbeat-outlasts-timeout"
	// FactCandidateGotSnapshot is a cluster without a leader, in which a candidate has received a snapshot of its own
	// term, and no AppendEntries since.
	FactCandidateGotSnapshot FactKind = "candidate-got-snapshot"
	// FactTransferTargetLost is a candidate that had received TimeoutNow, lost its election, and heard from the winner
	// only before its next attempt. Either the cluster has no leader, or that attempt comes too early.
	FactTransferTargetLost FactKind = "transfer-target-lost"
	// FactRetriesWithoutPreVote is a candidate that asked for pre-votes before its first election, but not before the
	// following ones.
	FactRetriesWithoutPreVote FactKind = "retries-without-pre-vote"
	// FactForgetsLedTerm is a leader that crashed before it had applied an entry of its term, and restarted in an
	// earlier term.
	FactForgetsLedTerm FactKind = "forgets-led-term"
)

// Facts about replication and snapshots. Those about a follower that is stuck after a rejection do not hold if any
// follower is stuck because it rejected a request that follows its last entry.
const (
	// FactCommitsEarlierTerm is a leader that commits an entry of an earlier term because a quorum has stored it.
	FactCommitsEarlierTerm FactKind = "commits-earlier-term"
	// FactSendsSuccessorsLog is a deposed leader that sends, in its old term, the log that it has in a later term.
	FactSendsSuccessorsLog FactKind = "sends-successors-log"
	// FactBacktracksByOne is a leader that goes back through a follower's conflicting entries one by one.
	FactBacktracksByOne FactKind = "backtracks-by-one"
	// FactStopsAfterRejection is a leader that pipelined one more request to a follower behind a rejected one, and has
	// sent it only heartbeats since.
	FactStopsAfterRejection FactKind = "stops-after-rejection"
	// FactBacksOff is a leader that waits for seconds before it retries after a series of failed requests, although
	// the follower answers its heartbeats.
	FactBacksOff FactKind = "backs-off"
	// FactRejectsAfterSnapshot is a follower that keeps accepting a snapshot and rejecting the entries after it, and
	// whose log already reached the end of that snapshot.
	FactRejectsAfterSnapshot FactKind = "rejects-after-snapshot"
	// FactRejectsFirstEntry is a follower with a snapshot that keeps rejecting entries, even a request that begins
	// with the first entry.
	FactRejectsFirstEntry FactKind = "rejects-first-entry"
	// FactResendsOlderSnapshot is a leader that keeps sending a snapshot to a follower that has applied later entries.
	FactResendsOlderSnapshot FactKind = "resends-older-snapshot"
	// FactInstallsOlderSnapshot is a follower that installs a snapshot from its current leader, although it has already
	// applied later entries.
	FactInstallsOlderSnapshot FactKind = "installs-older-snapshot"
	// FactTruncatesInsideSnapshot is a follower that loses acknowledged entries after a delayed request, which begins
	// inside a snapshot that the follower has installed over an older log.
	FactTruncatesInsideSnapshot FactKind = "truncates-inside-snapshot"
	// FactSaveFailsAfterTruncation is a follower that removed conflicting entries with one save, failed to store their
	// replacements with the next, and has never applied them.
	FactSaveFailsAfterTruncation FactKind = "save-fails-after-truncation"
)

// Facts about reads.
const (
	// FactCountsEarlierReplies is a deposed leader that confirmed a read with a quorum of replies, some of which answer
	// requests from before the read.
	FactCountsEarlierReplies FactKind = "counts-earlier-replies"
	// FactCountsNonVoters is a deposed leader that confirmed a read with as many replicas as a quorum needs, some of
	// which are not voters.
	FactCountsNonVoters FactKind = "counts-non-voters"
	// FactUnconfirmedRead is a deposed leader that has not learned of its successor, and answered a read without
	// waiting for any reply, at most two election timeouts after it last heard from a quorum. The time until the first
	// leader of the run was elected counts as the election timeout.
	FactUnconfirmedRead FactKind = "unconfirmed-read"
	// FactSoleVoterReadsEarly is the only voter of a cluster that answers a read with its commit index, before it has
	// found out which entries were committed before its restart or election.
	FactSoleVoterReadsEarly FactKind = "sole-voter-reads-early"
)

// Facts about leadership transfers. A TimeoutNow is a message whose method has that word in its name, in any case and
// with or without an underscore.
const (
	// FactObeysLateTimeoutNow is a replica that started an election after a TimeoutNow from the leader of an earlier
	// term.
	FactObeysLateTimeoutNow FactKind = "obeys-late-timeout-now"
	// FactHeartbeatCancelsTimeoutNow is a replica that handled a TimeoutNow concurrently with a heartbeat, and started
	// no election.
	FactHeartbeatCancelsTimeoutNow FactKind = "heartbeat-cancels-timeout-now"
	// FactTransferOvertakesEntries is a leader that remains leader after its request to take over reached the
	// successor ahead of earlier entries.
	FactTransferOvertakesEntries FactKind = "transfer-overtakes-entries"
	// FactTransferNeverEnded is a leader that once accepted a transfer to a lagging follower, never brought it
	// up to date while it led, and has not sent a TimeoutNow since.
	FactTransferNeverEnded FactKind = "transfer-never-ended"
)

// Facts about membership changes.
const (
	// FactSnapshotRevertsMembers is a leader that counts a quorum of the previous configuration. It had stored the
	// current one and then installed a snapshot from before it, or it has its snapshot from such a replica.
	FactSnapshotRevertsMembers FactKind = "snapshot-reverts-members"
	// FactUnknownCandidate is a cluster without a leader, in which a quorum needs a replica whose log lacks the
	// configuration that made another one a voter.
	FactUnknownCandidate FactKind = "unknown-candidate"
	// FactUncommittedRemoval is a cluster without a leader, in which a former leader has not campaigned since it
	// accepted its own removal, which is not committed.
	FactUncommittedRemoval FactKind = "uncommitted-removal"
	// FactWaitsInOldConfiguration is a cluster without a leader, whose last leader has applied its own removal. A voter
	// with a shorter log has not applied it, and campaigns in vain.
	FactWaitsInOldConfiguration FactKind = "waits-in-old-configuration"
	// FactAsksFormerVoters is a candidate that has not applied the latest configuration. Replicas that are not voters
	// anymore reject it, and it has always voted for itself by the time that a current voter asks for its vote.
	FactAsksFormerVoters FactKind = "asks-former-voters"
	// FactFormerVoterDisrupts is a replica that has not learned that it is no longer a voter, and whose elections
	// depose one leader after another.
	FactFormerVoterDisrupts FactKind = "former-voter-disrupts"
	// FactAcknowledgedBeforeWipe is a replica that panics at a leader's message, whose commit index covers entries
	// that the replica acknowledged to this leader before it lost its disk.
	FactAcknowledgedBeforeWipe FactKind = "acknowledged-before-wipe"
)

// Facts about whole programs.
const (
	// FactLostRename is a server that shows the failure after a power loss has undone a rename. Unless the
	// server has crashed or exited, [KnownIssue.Pattern] may match the file's new name.
	FactLostRename FactKind = "lost-rename"
	// FactStaleReadInPartition is a stale read that a deposed leader can have answered: the read could reach a server
	// that was cut off from a majority when another server acknowledged the missed write, and until at most a second
	// before the read.
	FactStaleReadInPartition FactKind = "stale-read-in-partition"
	// FactDuplicateInPartition is a write that took effect twice, and whose server could not reach another one while it
	// handled the write. The second copy appeared only after that link was restored.
	FactDuplicateInPartition FactKind = "duplicate-in-partition"
	// FactDuplicateAfterDisconnect is a put or delete that took effect a second time after connections between the
	// servers were reset while the write was pending. The second execution must explain all results for the key.
	FactDuplicateAfterDisconnect FactKind = "duplicate-after-disconnect"
	// FactUnsyncedAfterRestart is a missing write that a follower was about to sync when it was killed. The write was
	// acknowledged once the follower had restarted, and a power loss then destroyed unsynced data on that server.
	// With decoded messages, it can also appear as a violation of Acknowledged Entries or Election Restriction.
	FactUnsyncedAfterRestart FactKind = "unsynced-after-restart"
)

var factKinds = []FactKind{
	FactIgnoresOlderTerm, FactConcurrentTermChanges, FactLeadsTermOfHeartbeat, FactCandidateGotSnapshot,
	FactAppendsInSuccessorsTerm, FactHeartbeatOutlastsTimeout,
	FactTransferTargetLost,
	FactRetriesWithoutPreVote, FactForgetsLedTerm,
	FactCommitsEarlierTerm, FactSendsSuccessorsLog, FactBacktracksByOne, FactStopsAfterRejection, FactBacksOff,
	FactRejectsAfterSnapshot, FactRejectsFirstEntry, FactResendsOlderSnapshot, FactInstallsOlderSnapshot,
	FactTruncatesInsideSnapshot, FactSaveFailsAfterTruncation, FactSoleVoterReadsEarly,
	FactCountsEarlierReplies, FactCountsNonVoters, FactUnconfirmedRead, FactSnapshotRevertsMembers,
	FactObeysLateTimeoutNow, FactHeartbeatCancelsTimeoutNow, FactTransferOvertakesEntries, FactTransferNeverEnded,
	FactUnknownCandidate, FactUncommittedRemoval, FactWaitsInOldConfiguration, FactAsksFormerVoters,
	FactFormerVoterDisrupts, FactAcknowledgedBeforeWipe,
	FactLostRename, FactStaleReadInPartition, FactDuplicateInPartition, FactDuplicateAfterDisconnect,
	FactUnsyncedAfterRestart,
}
