package rules

import (
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Some Rafts, such as hashicorp/raft, send heartbeats independently of replication, with neither entries nor a log
// position. A follower accepts these dedicated heartbeats whatever its log contains, so it does not depend on rejected
// requests to restart its election timer.

// maxHeartbeatGap is how many heartbeat intervals may pass between dedicated heartbeats. It allows for randomized
// intervals.
const maxHeartbeatGap = 2

// maxReplyWait is how long a leader may wait for the reply to a dedicated heartbeat, and then back off, before the
// interval to the next one begins. A call fails after at most seven seconds. [heartbeatStatus] has an exception for
// followers that were down.
const maxReplyWait = 10 * time.Second

// A heartbeatStyle is what a run has shown about the heartbeats of a Raft.
type heartbeatStyle int

const (
	unknownHeartbeats   heartbeatStyle = iota
	ordinaryHeartbeats                 // a leader has gone too long without a dedicated heartbeat
	dedicatedHeartbeats                // a [heartbeatSearch] has succeeded, which overrides the other two
)

// IsDedicatedHeartbeat reports whether a request is an AppendEntries with neither entries nor a log position. An
// ordinary heartbeat looks the same while nextIndex is 1.
func IsDedicatedHeartbeat(request *raftiface.Message) bool {
	return request.Kind == raftiface.MessageAppendEntries && request.Prev.Index <= 0 && len(request.Entries) == 0
}

// rejectsEntries reports whether a reply rejects an AppendEntries other than a dedicated heartbeat.
func rejectsEntries(reply sentMessage) bool {
	return !reply.Yes && !IsDedicatedHeartbeat(reply.request)
}

// A heartbeatSearch follows a leader's requests to one follower. It looks for a request with a log position, then a
// dedicated heartbeat, and then anything but the first entries or a snapshot, which would be due if nextIndex were
// really 1. A late acknowledgement can make ordinary heartbeats fit that pattern, but this only relaxes one rule in
// one run.
type heartbeatSearch struct {
	term         int  // of the latest request other than a dedicated heartbeat, or 0 if it had no log position
	sawHeartbeat bool // since that request, in its term
}

// advance adds a request to the search, and reports whether it completes the pattern.
func (search *heartbeatSearch) advance(request *raftiface.Message) bool {
	hasFirstEntry := request.Prev.Index <= 0 && len(request.Entries) > 0
	if hasFirstEntry || request.Kind == raftiface.MessageInstallSnapshot {
		*search = heartbeatSearch{}
		return false
	}

	isSameTerm := search.term > 0 && search.term == request.Term
	isComplete := isSameTerm && search.sawHeartbeat
	if IsDedicatedHeartbeat(request) {
		search.sawHeartbeat = isSameTerm
	} else {
		*search = heartbeatSearch{term: request.Term}
	}
	return isComplete
}

// A heartbeatStatus describes the latest dedicated heartbeat from a leader to a follower. The zero value means none.
type heartbeatStatus struct {
	at time.Duration // when it was sent, or when awaited became nil
	// awaited is the heartbeat until its reply arrives. It is nil if the follower was down when it was sent or when it
	// arrived: a restarted follower waits for a whole election timeout, and must hear from the leader within it.
	awaited *raftiface.Message
	// wasSlow means that the round trip used up a significant part of the follower's election timeout.
	wasSlow bool
}

// trackDedicatedHeartbeats records what a leader's request shows about its heartbeats.
func (m *model) trackDedicatedHeartbeats(s sentMessage) {
	follower := &m.replicas[s.from].Peers[s.to]
	if changes := m.members.changes; len(changes) > 0 && follower.firstAfterChange < changes[len(changes)-1].At {
		follower.firstAfterChange = s.event.At
	}
	if IsDedicatedHeartbeat(s.Message) {
		follower.lastHeartbeat = heartbeatStatus{at: s.event.At}
		if !m.replicas[s.to].halted {
			follower.lastHeartbeat.awaited = s.Message
		}
	}

	found := follower.heartbeatSearch.advance(s.Message)
	if found {
		m.recognizeDedicatedHeartbeats()
	}
	// The style affects all followers, so the leader gets the whole declared gap before it is decided.
	if m.heartbeatStyle == unknownHeartbeats && m.isHeartbeatOverdue(s.to, s.Term, s.event.At, m.declaredGap()) {
		m.heartbeatStyle = ordinaryHeartbeats
	}
}

// recognizeDedicatedHeartbeats records that the Raft has dedicated heartbeats. It discards the contacts from a time
// when they looked ordinary, because those include rejections that did not have to restart the timer.
func (m *model) recognizeDedicatedHeartbeats() {
	if m.heartbeatStyle == ordinaryHeartbeats {
		for _, r := range m.replicas {
			r.contacts = leaderContacts{}
		}
	}
	m.heartbeatStyle = dedicatedHeartbeats
}

// recordHeartbeatReply records the delivery of a reply to AppendEntries if it answers the latest dedicated heartbeat.
func (m *model) recordHeartbeatReply(reply sentMessage) {
	latest := &m.replicas[reply.to].Peers[reply.from].lastHeartbeat
	if latest.awaited != nil && latest.awaited == reply.request {
		roundTrip := reply.event.At - latest.at
		*latest = heartbeatStatus{at: reply.event.At, wasSlow: roundTrip > raftiface.DefaultHeartbeat}
	}
}

// recordUnreachableHeartbeat records that a message found its receiver down, if it is the latest dedicated heartbeat.
func (m *model) recordUnreachableHeartbeat(e trace.Event) {
	latest := &m.replicas[e.From].Peers[e.To].lastHeartbeat
	if latest.awaited == e.Message.Raft && m.replicas[e.To].halted {
		*latest = heartbeatStatus{at: e.At}
	}
}

// measuredGap returns the time allowed between dedicated heartbeats, judging by the run so far.
func (m *model) measuredGap() time.Duration {
	return maxHeartbeatGap * max(m.heartbeat, raftiface.DefaultHeartbeat)
}

// declaredGap is measuredGap, or longer if the implementation declares a longer interval.
func (m *model) declaredGap() time.Duration {
	return max(m.measuredGap(), maxHeartbeatGap*m.declaredHeartbeat)
}

// isHeartbeatOverdue reports whether the leader of a term has sent no dedicated heartbeat to a follower for too long.
// gapAfterReply is the time allowed if the follower answered the latest one promptly, or was down.
func (m *model) isHeartbeatOverdue(follower, term int, now, gapAfterReply time.Duration) bool {
	l := m.leaders[term]
	if l == nil {
		return false
	}

	peer := &m.replicas[l.Replica].Peers[follower]
	mayBeNewMember := peer.firstAfterChange > 0 && now <= peer.firstAfterChange+m.declaredGap()
	switch latest := peer.lastHeartbeat; {
	case mayBeNewMember: // Its heartbeats start with its replication, not with the term.
		return false
	case latest.at < l.Event.At: // There has been none in this term.
		return now > l.Event.At+m.declaredGap()
	case latest.awaited != nil:
		return now > latest.at+maxReplyWait+m.declaredGap()
	case latest.wasSlow:
		return now > latest.at+m.declaredGap()
	default:
		return now > latest.at+gapAfterReply
	}
}

// mustRestartTimer reports whether a follower that sends this reply to its leader must have restarted its election
// timer. A leader that suspends its dedicated heartbeats while it backtracks leaves the follower with nothing but
// rejected requests, so those count again. Until the run has shown otherwise, any Raft may have such heartbeats.
func (m *model) mustRestartTimer(reply sentMessage) bool {
	if !rejectsEntries(reply) || m.heartbeatStyle == ordinaryHeartbeats {
		return true
	}
	// After a prompt reply or a restart, the follower has a whole election timeout. If that ends before the next
	// heartbeat, the interval is too long, whatever the implementation declares.
	return m.isHeartbeatOverdue(reply.from, reply.Term, reply.event.At, m.measuredGap())
}
