package known

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/raftiface"
)

// detectors find the facts that a known issue can name. A fact excuses failures, so its detector must recognize the
// mechanism that led to this failure, and not a symptom that other bugs share. Facts that depend on which replicas are
// connected come from [Stall] instead. The list is closed.
var detectors = []struct {
	kind       raftiface.FactKind
	holds      func(*failureTrace) bool
	properties []outcome.Property // the detector runs only for failures of these properties
}{
	{raftiface.FactConcurrentTermChanges, changedTermsConcurrently,
		[]outcome.Property{outcome.TermMonotonicity, outcome.AcknowledgedEntries}},
	{raftiface.FactLeadsTermOfHeartbeat, leadsTermOfHeartbeat,
		[]outcome.Property{outcome.ElectionSafety, outcome.ElectionQuorum}},
	{raftiface.FactAppendsInSuccessorsTerm, appendsInSuccessorsTerm, []outcome.Property{outcome.StateMachineSafety}},
	{raftiface.FactHeartbeatOutlastsTimeout, heartbeatOutlastsTimeout,
		[]outcome.Property{outcome.ElectionLiveness, outcome.CommitLiveness}},
	{raftiface.FactCandidateGotSnapshot, candidateGotSnapshot,
		[]outcome.Property{outcome.ElectionLiveness, outcome.CommitLiveness}},
	{raftiface.FactTransferTargetLost, transferTargetLost,
		[]outcome.Property{outcome.ElectionLiveness, outcome.CommitLiveness, outcome.ElectionTimeout}},
	{raftiface.FactRetriesWithoutPreVote, retriesWithoutPreVote, []outcome.Property{outcome.Feature}},
	{raftiface.FactForgetsLedTerm, forgetsLedTerm,
		[]outcome.Property{outcome.TermMonotonicity, outcome.OneVote, outcome.LeaderAppendOnly}},
	{raftiface.FactCommitsEarlierTerm, commitsEarlierTerm, []outcome.Property{outcome.CommitQuorum}},
	{raftiface.FactSendsSuccessorsLog, sentSuccessorsLog,
		[]outcome.Property{outcome.LeaderAppendOnly, outcome.LogMatching}},
	{raftiface.FactSendsSuccessorsLog, receivedSuccessorsLog, []outcome.Property{outcome.TermUpdate}},
	{raftiface.FactBacktracksByOne, backtracksByOne, []outcome.Property{outcome.Efficiency}},
	{raftiface.FactStopsAfterRejection, stopsAfterRejection,
		[]outcome.Property{outcome.CatchUpLiveness, outcome.CommitLiveness, outcome.Progress}},
	{raftiface.FactStopsAfterRejection, hangsAfterRejection,
		[]outcome.Property{outcome.ContractStuck, outcome.Efficiency}},
	{raftiface.FactStopsAfterRejection, hangsAfterRejection,
		[]outcome.Property{outcome.ElectionLiveness, outcome.CommitLiveness}},
	{raftiface.FactBacksOff, backsOff, []outcome.Property{outcome.RecoveryTime}},
	{raftiface.FactInstallsOlderSnapshot, installsOlderSnapshot, []outcome.Property{outcome.SnapshotMonotonicity}},
	{raftiface.FactTruncatesInsideSnapshot, truncatesInsideSnapshot, []outcome.Property{outcome.AcknowledgedEntries}},
	{raftiface.FactSaveFailsAfterTruncation, saveFailsAfterTruncation, []outcome.Property{
		outcome.NoPanic, outcome.AcknowledgedEntries, outcome.CatchUpLiveness, outcome.CommitLiveness, outcome.Progress,
	}},
	{raftiface.FactCountsEarlierReplies, countsEarlierReplies, []outcome.Property{outcome.ReadIndex}},
	{raftiface.FactCountsNonVoters, countsNonVoters, []outcome.Property{outcome.ReadIndex}},
	{raftiface.FactUnconfirmedRead, readsUnconfirmed, []outcome.Property{outcome.ReadIndex}},
	{raftiface.FactSoleVoterReadsEarly, soleVoterReadsEarly, []outcome.Property{outcome.ReadIndex}},
	{raftiface.FactObeysLateTimeoutNow, obeysLateTimeoutNow,
		[]outcome.Property{outcome.ElectionTimeout, outcome.Progress}},
	{raftiface.FactHeartbeatCancelsTimeoutNow, heartbeatCancelsTimeoutNow, []outcome.Property{outcome.Progress}},
	{raftiface.FactTransferOvertakesEntries, transferOvertakesEntries, []outcome.Property{outcome.Progress}},
	{raftiface.FactTransferNeverEnded, transferNeverEnded,
		[]outcome.Property{outcome.Progress, outcome.Feature, outcome.CommitLiveness}},
	{raftiface.FactFormerVoterDisrupts, formerVoterDisrupts,
		[]outcome.Property{outcome.CatchUpLiveness, outcome.CommitLiveness, outcome.Congestion}},
	{raftiface.FactSnapshotRevertsMembers, snapshotRevertsMembers,
		[]outcome.Property{outcome.ElectionQuorum, outcome.CommitQuorum}},
	{raftiface.FactAcknowledgedBeforeWipe, acknowledgedBeforeWipe, []outcome.Property{outcome.NoPanic}},
	{raftiface.FactStaleReadInPartition, staleReadInPartition, []outcome.Property{outcome.Linearizability}},
	{raftiface.FactDuplicateInPartition, duplicateInPartition, []outcome.Property{outcome.WriteOnce}},
	{raftiface.FactDuplicateAfterDisconnect, duplicateAfterDisconnect, []outcome.Property{outcome.Linearizability}},
}

// Mechanisms returns the kinds of facts that the trace shows at the failure.
func Mechanisms(r *record.Result) (e outcome.Explanation) {
	if r.Trace == nil {
		return e
	}

	var v *failureTrace
	for _, d := range detectors {
		if !slices.Contains(d.properties, r.Failure.Property) {
			continue
		}
		if v == nil {
			v = newFailureTrace(r)
		}
		if d.holds(v) {
			e.Kinds = append(e.Kinds, d.kind)
		}
	}
	return e
}
