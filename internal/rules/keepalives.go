package rules

import (
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Some Rafts, such as hashicorp/raft, send heartbeats independently of replication, with neither entries nor a log
// position. These keep-alives reach a follower whatever its log contains, so the follower does not depend on rejected
// requests to restart its election timer.

// maxKeepAliveGap is how many heartbeat intervals may pass between keep-alives. It allows for randomized intervals.
const maxKeepAliveGap = 2

// isKeepAlive reports whether a request is an AppendEntries with neither entries nor a log position. An ordinary
// heartbeat looks the same while nextIndex is 1.
func isKeepAlive(request *raftiface.Message) bool {
	return request.Kind == raftiface.MessageAppendEntries && request.Prev.Index <= 0 && len(request.Entries) == 0
}

// A keepAliveSearch follows a leader's requests to one follower. It looks for a request with a log position, then a
// keep-alive, and then anything but the first entries or a snapshot, which would be due if nextIndex were really 1.
// A late acknowledgement can make ordinary heartbeats fit that pattern, but this only relaxes one rule in one run.
type keepAliveSearch struct {
	term         int  // of the latest request that was not a keep-alive, or 0 if that request had no log position
	sawKeepAlive bool // since that request, in its term
}

// detectKeepAlives sets m.hasKeepAlives if a leader's request completes the pattern of a [keepAliveSearch].
func (m *model) detectKeepAlives(s sentMessage) {
	search := &m.replicas[s.from].peers[s.to].keepAlives
	hasFirstEntry := s.Prev.Index <= 0 && len(s.Entries) > 0
	if hasFirstEntry || s.Kind == raftiface.MessageInstallSnapshot {
		*search = keepAliveSearch{}
		return
	}

	isSameTerm := search.term > 0 && search.term == s.Term
	if isSameTerm && search.sawKeepAlive {
		m.hasKeepAlives = true
	}
	if isKeepAlive(s.Message) {
		search.sawKeepAlive = isSameTerm
	} else {
		*search = keepAliveSearch{term: s.Term}
	}
}

// A keepAliveStatus describes the latest keep-alive from a leader to a follower. The zero value means none.
type keepAliveStatus struct {
	at time.Duration // when it was sent, or when its reply arrived
	// awaited is the keep-alive until its reply arrives. It is nil if the follower was down when it was sent,
	// because a restarted follower needs a new keep-alive within its first election timeout.
	awaited *raftiface.Message
}

// recordKeepAlive records a leader's request if it is a keep-alive.
func (m *model) recordKeepAlive(s sentMessage) {
	if !isKeepAlive(s.Message) {
		return
	}
	latest := keepAliveStatus{at: s.event.At}
	if !m.replicas[s.to].halted {
		latest.awaited = s.Message
	}
	m.replicas[s.from].peers[s.to].lastKeepAlive = latest
}

// recordKeepAliveReply records the delivery of a reply to AppendEntries if it answers the latest keep-alive.
func (m *model) recordKeepAliveReply(reply sentMessage) {
	latest := &m.replicas[reply.to].peers[reply.from].lastKeepAlive
	if latest.awaited != nil && latest.awaited == reply.request {
		*latest = keepAliveStatus{at: reply.event.At}
	}
}

// mustRestartTimer reports whether a follower that sends this reply to its leader must have restarted its election
// timer.
func (m *model) mustRestartTimer(reply sentMessage) bool {
	return reply.Yes || isKeepAlive(reply.request) || !m.canRelyOnKeepAlives(reply)
}

// canRelyOnKeepAlives reports whether the leader is sending keep-alives on time to the sender of a reply. A leader that
// suspends them while it backtracks leaves the follower with nothing but rejected requests.
func (m *model) canRelyOnKeepAlives(reply sentMessage) bool {
	l := m.leaders[reply.Term]
	if !m.hasKeepAlives || l == nil {
		return false
	}

	latest := m.replicas[reply.to].peers[reply.from].lastKeepAlive
	if latest.awaited != nil && latest.awaited.Term == reply.Term {
		return true // The leader may wait for each reply before it sends the next keep-alive.
	}
	gap := reply.event.At - max(latest.at, l.event.At)
	return gap <= maxKeepAliveGap*max(m.heartbeat, raftiface.DefaultHeartbeat)
}
