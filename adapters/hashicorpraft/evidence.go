package hashicorpraft

import (
	"errors"

	"github.com/hashicorp/raft"
)

// The trace does not show the mechanisms of these known issues, so the adapter logs a line when it sees one. A line
// about the symptom would excuse every other bug that has it.
const (
	heartbeatOverwroteLeader = "a heartbeat's handler named its sender as leader after this replica had won the term"
	timeoutNowOutlastsFuture = "a transfer has timed out, but its call of TimeoutNow has not returned"
	usesUnstoredMembers      = "the replica uses a configuration whose entry it failed to store"
)

// noteLateHeartbeat records the term if the replica has become leader while it was accepting a heartbeat.
func (r *Raft) noteLateHeartbeat() {
	if r.raft.State() != raft.Leader {
		return
	}
	if leader, _ := r.raft.LeaderWithID(); leader != "" && leader != serverAddress(r.node.transport.me) {
		r.misled.Store(r.currentTerm())
	}
}

// noteOverwrittenLeader logs the evidence for [slowHeartbeatReplacesLeader], if it holds for the present term.
func (r *Raft) noteOverwrittenLeader() {
	if r.raft.State() == raft.Leader && r.misled.Load() == r.currentTerm() {
		r.logf(heartbeatOverwroteLeader)
	}
}

// notePendingTimeoutNow logs the evidence for [transferAwaitsCall], if it explains why a request was refused.
func (r *Raft) notePendingTimeoutNow(refusal error) {
	isPending := r.node.transport.timeoutNows.Load() > 0
	if errors.Is(refusal, raft.ErrLeadershipTransferInProgress) && isPending && !r.transfer.Load() {
		r.logf(timeoutNowOutlastsFuture)
	}
}

// noteStoreResult records the configuration of the latest such entry, if the log store has failed to store it.
func (r *Raft) noteStoreResult(logs []*raft.Log, err error) {
	for _, log := range logs {
		switch {
		case log.Type != raft.LogConfiguration:
		case err == nil:
			r.unstored.Store(nil)
		default:
			r.unstored.Store(new(membershipOf(raft.DecodeConfiguration(log.Data))))
		}
	}
}

// noteUnstoredMembers logs the evidence for [adoptsUnstoredMembers], if the library has taken a configuration that it
// failed to store in place of the one in its log.
func (r *Raft) noteUnstoredMembers(logged members) {
	unstored := r.unstored.Load()
	if unstored == nil || unstored.Equal(membershipOf(logged.servers)) {
		return
	}
	if unstored.Equal(membershipOf(r.raft.GetConfiguration().Configuration())) {
		r.logf(usesUnstoredMembers)
	}
}
