package raft

import "time"

// Each election timeout is a random time from this range (§5.2). A follower can miss
// two heartbeats before the shortest timeout ends. The range is several times as long
// as an election takes. So one candidate usually wins before another server times
// out.
const (
	minElectionTimeout = 300 * time.Millisecond
	maxElectionTimeout = 600 * time.Millisecond
)

// RequestVoteArgs is sent by candidates to gather votes (§5.2).
type RequestVoteArgs struct {
	Term               int  // candidate's term
	CandidateID        int  // candidate requesting the vote
	LastLogIndex       int  // index of candidate's last log entry (§5.4)
	LastLogTerm        int  // term of candidate's last log entry (§5.4)
	LeadershipTransfer bool // the leader asked for this election with TimeoutNow (thesis, section 3.10)
}

// RequestVoteReply answers a RequestVoteArgs.
type RequestVoteReply struct {
	Term        int  // currentTerm, for candidate to update itself
	VoteGranted bool // true means candidate received the vote
}

// RequestVote handles a candidate's request for a vote (§5.2, §5.4.1).
func (r *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role == dead {
		return
	}
	reply.Term = r.currentTerm
	if r.isBoundByLease() && !args.LeadershipTransfer {
		return
	}
	if args.Term > r.currentTerm {
		r.becomeFollower(args.Term)
	}
	reply.Term = r.currentTerm
	if args.Term < r.currentTerm {
		return
	}
	if !r.canVoteFor(args.CandidateID) || !r.isUpToDate(args.LastLogIndex, args.LastLogTerm) {
		return
	}
	if r.votedFor == noVote {
		r.votedFor = args.CandidateID
		r.persist()
		r.logf("term %d: votes for %d", r.currentTerm, r.votedFor)
	}
	reply.VoteGranted = true
	r.resetElectionTimer()
}

// canVoteFor reports whether this server can vote for the candidate in the current
// term. It votes for the same candidate again, because the first reply may have
// been lost.
func (r *Raft) canVoteFor(id int) bool {
	return r.votedFor == noVote || r.votedFor == id
}

// isUpToDate reports whether a log that ends with the given entry is at least as
// up-to-date as this server's log. The log whose last entry has the later term is
// more up-to-date. If the terms are equal, the longer log is (§5.4.1).
func (r *Raft) isUpToDate(lastIndex, lastTerm int) bool {
	if lastTerm != r.log.lastTerm() {
		return lastTerm > r.log.lastTerm()
	}
	return lastIndex >= r.log.lastIndex()
}

// handleElectionTimeout starts an election when the election timer expires (§5.2).
func (r *Raft) handleElectionTimeout() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role == leader || r.role == dead || !r.electionTimer.expired() {
		return
	}
	if !r.canCampaign() { // not a voter (§6)
		return
	}
	if r.features.PreVote {
		r.preCampaign()
		return
	}
	r.becomeCandidate()
	r.campaign()
}

// campaign requests votes from all other servers.
func (r *Raft) campaign() {
	if r.isElected() { // by its own vote, in a cluster of one
		r.becomeLeader()
		return
	}
	args := &RequestVoteArgs{
		Term:               r.currentTerm,
		CandidateID:        r.me,
		LastLogIndex:       r.log.lastIndex(),
		LastLogTerm:        r.log.lastTerm(),
		LeadershipTransfer: r.timeoutNowTerm == r.currentTerm,
	}
	for peer := range r.others() {
		go r.requestVote(peer, args)
	}
}

// requestVote requests a vote from one server and counts it. A lost request is not
// repeated in the same term.
func (r *Raft) requestVote(peer int, args *RequestVoteArgs) {
	var reply RequestVoteReply
	if !r.peers[peer].Call("Raft.RequestVote", args, &reply) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.acceptReply(args.Term, reply.Term, candidate) || !reply.VoteGranted {
		return
	}
	r.votes[peer] = true
	if r.isElected() {
		r.becomeLeader()
	}
}

// isElected reports whether a majority voted for this candidate.
func (r *Raft) isElected() bool { return r.isMajority(r.votes) }

// resetElectionTimer restarts the election timer with a random timeout. A server
// resets its timer only when it grants a vote, hears from the current leader or
// starts an election (Figure 2, Followers and Candidates). A new server and a leader
// that steps down also start their timer with this function.
func (r *Raft) resetElectionTimer() {
	spread := int((maxElectionTimeout - minElectionTimeout) / time.Millisecond)
	r.electionTimer.reset(minElectionTimeout + time.Duration(r.rand.IntN(spread))*time.Millisecond)
}
