package rules

// These are the values of InvalidMessage.advice. Each one holds for every Raft, and needs no recorded statement.
const (
	keepAfterSnapshot = "that snapshot ends before the lost entry. If the log has the snapshot's last entry, a " +
		"follower must keep the entries that follow it, and it must ignore an older snapshot (Figure 13, step 6)"
	keepAfterRequest = "that request ends before the lost entry. Requests can arrive late, so a follower may delete " +
		"entries only if they conflict with new ones (Figure 2, AppendEntries, step 3)"
	keepAcrossCrash = "a replica must persist every change to its log before it replies, " +
		"and restore the log with the index and term of its snapshot when it starts (Figure 2, State)"
	keepVote = "a replica may forget its vote only when its term increases, and not when it becomes a follower in " +
		"the same term (§5.2)"
	compareLogs = "a voter must compare the terms of the last entries first, and the last indexes only if these " +
		"terms are equal. Entries in its snapshot count, too (§5.4.1)"
	keepOrCompareLogs = "first check that the voter still has that entry after its restart: " + keepAcrossCrash +
		". If it has, the comparison is wrong: " + compareLogs
	checkPrevious = "a follower may accept a request only if it has an entry at PrevLogIndex whose term is " +
		"PrevLogTerm (Figure 2, AppendEntries, step 2)"
	countVotes = "a candidate must count each voter once, only for the term of its request, and needs more than " +
		"half of all voters. Only then may it send AppendEntries (§5.2)"
	leadersOnly = "only the winner of an election may send AppendEntries, including heartbeats. The code that sends " +
		"them must check that the replica is leader, and set the Term field to its current term (§5.2)"
	countAcks = "a leader may count only replies to requests of its current term, each up to PrevLogIndex + the " +
		"number of entries in that request (Figure 2, Leaders)"
)

// advise sets the advice, unless the message has one already.
func (m *InvalidMessage) advise(advice string) *InvalidMessage {
	if m.advice == "" {
		m.advice = advice
	}
	return m
}

// FollowsShortRequest reports whether the sender has lost an entry after it accepted a request that ends before it.
func (m *InvalidMessage) FollowsShortRequest() bool {
	return m.advice == keepAfterSnapshot || m.advice == keepAfterRequest
}
