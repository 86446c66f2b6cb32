package raft

import "time"

// heartbeatInterval is the longest time between two messages to a follower, and the
// time after which a request counts as lost (§5.1, §5.2). The shortest election
// timeout is three times as long.
const heartbeatInterval = 100 * time.Millisecond

// maxInFlight is the maximum number of AppendEntries in flight to one follower.
const maxInFlight = 4

// progress is a leader's view of a follower's log.
//
// Usually one request is in flight at a time. New commands wait for its reply and
// are then sent together. So a burst of commands needs few messages, and each
// command is sent to each follower once. Entries that fill whole requests do not
// wait: up to maxInFlight requests can be in flight. If one of them is lost or
// overtaken, the follower rejects the later ones, and the leader sends those again.
//
// A follower is probed after it has rejected a request or not answered one. The
// leader then sends it one request at a time, until it accepts one.
type progress struct {
	nextIndex  int // index of the next log entry to send to that server; > matchIndex
	matchIndex int // index of highest log entry known to be replicated on server; never decreases

	inFlight  []int // last index of each request in flight, in ascending order
	probing   bool  // nextIndex is a guess, or the server does not reply
	round     int   // number of rejections handled; a rejection from an earlier round is ignored
	heartbeat timer // expires when nothing was sent for a heartbeatInterval

	began     time.Time // when this leader started to count its replies
	lastReply time.Time // when that server last replied; initially began
	confirmed time.Time // when the latest request that it answered was sent

	backoffs map[int]*backoff // large requests with pending calls, by their first index
}

// newProgress returns the initial progress of a follower.
func (r *Raft) newProgress(peer int) progress {
	term, now := r.currentTerm, time.Now()
	return progress{
		nextIndex: r.log.lastIndex() + 1,
		probing:   true,
		heartbeat: newTimer(func() { r.handleHeartbeatTimeout(peer, term) }),
		began:     now,
		lastReply: now,
	}
}

// nextToSend returns the index of the first entry that is not in flight.
func (p *progress) nextToSend() int {
	if n := len(p.inFlight); n > 0 {
		return p.inFlight[n-1] + 1
	}
	return p.nextIndex
}

// recordSent records that a request for the entries up to index last is in flight.
func (p *progress) recordSent(last int) {
	p.inFlight = append(p.inFlight, last)
	p.heartbeat.reset(heartbeatInterval)
}

// isIdle reports whether no request is in flight.
func (p *progress) isIdle() bool { return len(p.inFlight) == 0 }

// canSend reports whether the leader may send another full request.
func (p *progress) canSend() bool {
	return p.isIdle() || !p.probing && len(p.inFlight) < maxInFlight
}

// recordMatch records that the follower's log matches this leader's up to index.
// Replies may arrive in any order, so a lower index changes nothing.
func (p *progress) recordMatch(index int) {
	p.matchIndex = max(p.matchIndex, index)
	if p.nextIndex <= p.matchIndex+1 {
		p.nextIndex = p.matchIndex + 1
		p.probing = false
	}
	for len(p.inFlight) > 0 && p.inFlight[0] <= p.matchIndex {
		p.inFlight = p.inFlight[1:]
	}
}

// backUp sets nextIndex to next after a rejection, and starts probing.
func (p *progress) backUp(next int) {
	p.nextIndex = max(next, p.matchIndex+1)
	p.inFlight = nil
	p.probing = true
	p.round++
}

// replicate sends a follower the entries that it lacks, as far as the window
// allows.
func (r *Raft) replicate(peer int) {
	for p := &r.progress[peer]; p.canSend(); {
		next := p.nextToSend()
		if r.isBackingOff(peer, next) {
			return
		}
		if next <= r.log.base {
			if p.isIdle() {
				r.sendSnapshot(peer)
			}
			return
		}
		last, more := r.log.batch(next)
		if last < next || !more && !p.isIdle() {
			return
		}
		r.sendEntries(peer, next, last)
	}
}

// sendEntries sends the entries from first to last.
func (r *Raft) sendEntries(peer, first, last int) {
	p := &r.progress[peer]
	p.recordSent(last)
	round := p.round
	args := r.appendEntriesArgs(first-1, r.log.slice(first, last))
	r.startCall(peer, first, last, func() { r.appendEntries(peer, round, args) })
}

// sendHeartbeat sends an AppendEntries without entries. While the follower is
// probed, the heartbeat is the probe: the leader sends no entries until the follower
// replies.
func (r *Raft) sendHeartbeat(peer int) {
	p := &r.progress[peer]
	prev := max(p.nextIndex-1, r.log.base)
	if p.probing {
		p.recordSent(prev)
	} else {
		p.heartbeat.reset(heartbeatInterval)
	}
	go r.appendEntries(peer, p.round, r.appendEntriesArgs(prev, nil))
}

func (r *Raft) appendEntriesArgs(prev int, entries []LogEntry) *AppendEntriesArgs {
	return &AppendEntriesArgs{
		Term:         r.currentTerm,
		LeaderID:     r.me,
		PrevLogIndex: prev,
		PrevLogTerm:  r.log.term(prev),
		Entries:      entries,
		LeaderCommit: r.commitIndex,
	}
}

// handleHeartbeatTimeout runs when a follower was sent nothing for a heartbeat
// interval. Requests without a reply count as lost, and their entries are sent
// again once. If that gets no reply either, the follower is probably down. It then
// receives only heartbeats until it replies. Large requests wait longer, see backoff.go.
func (r *Raft) handleHeartbeatTimeout(peer, term int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role != leader || r.currentTerm != term || !r.progress[peer].heartbeat.expired() {
		return
	}
	if r.hasLostQuorum() {
		r.becomeFollower(r.currentTerm)
		return
	}
	p := &r.progress[peer]
	lost := !p.isIdle()
	p.inFlight = nil
	if lost && !p.probing && !r.isBackingOff(peer, p.nextIndex) {
		p.probing = true
		r.replicate(peer)
		return
	}
	r.sendHeartbeat(peer)
}

// clearLeaderState stops a leader's timers, discards its progress and fails its
// pending reads.
func (r *Raft) clearLeaderState() {
	for peer := range r.progress {
		if peer != r.me {
			r.progress[peer].heartbeat.stop()
		}
	}
	r.progress = nil
	r.failReads()
}

// appendEntries sends a request to a follower and handles the reply. round is the
// follower's round when the request was made.
func (r *Raft) appendEntries(peer, round int, args *AppendEntriesArgs) {
	var reply AppendEntriesReply
	sent := time.Now()
	if !r.peers[peer].Call("Raft.AppendEntries", args, &reply) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !r.acceptFollowerReply(peer, sent, args.Term, reply.Term):
	case reply.Success:
		r.handleAcknowledgement(peer, args.lastNew())
	case round == r.progress[peer].round:
		r.handleRejection(peer, args.PrevLogIndex, &reply)
	}
}

// handleAcknowledgement records that a follower stores this leader's log up to
// index. This may commit entries. It may also allow the leader to send more entries
// or to complete a leadership transfer.
func (r *Raft) handleAcknowledgement(peer, index int) {
	r.progress[peer].recordMatch(index)
	r.advanceCommitIndex()
	if !r.isLeaderOf(peer) { // a committed configuration may have removed either server (§6)
		return
	}
	r.replicate(peer)
	r.sendTimeoutNow(peer)
}

// handleRejection backs up to the last index at which the logs may match, and sends
// entries from there (§5.3). It ignores a rejection if the follower's log is known
// to match at prev. Such a rejection is outdated.
func (r *Raft) handleRejection(peer, prev int, reply *AppendEntriesReply) {
	p := &r.progress[peer]
	if prev <= p.matchIndex {
		return
	}
	p.backUp(min(r.lastPossibleMatch(reply)+1, prev))
	r.replicate(peer)
}

// lastPossibleMatch returns the last index at which the follower's log may match
// the leader's after a rejection (end of §5.3). A log that is too short may match
// up to its end. If the leader has entries with term XTerm, the logs may match up
// to the last of them. Otherwise they can only match before the follower's first
// entry of that term.
func (r *Raft) lastPossibleMatch(reply *AppendEntriesReply) int {
	if reply.XTerm == 0 {
		return reply.XLen - 1
	}
	if last, ok := r.log.lastOfTerm(reply.XTerm); ok {
		return last
	}
	return reply.XIndex - 1
}
