package raft

import "time"

// A snapshot or a large batch of entries can take many heartbeat intervals on a slow
// link. Sending it again after each of them would fill the link with copies, so the
// leader backs off exponentially while a call that carries it is still pending. Small
// requests are cheap to repeat, and so is a request whose calls have all failed.
const (
	largeBatchBytes = maxBatchBytes / 4
	minBackoff      = 500 * time.Millisecond
	maxBackoff      = 8 * time.Second
)

// snapshotStart is the first index of a request that carries a snapshot.
const snapshotStart = 0

// backoff tracks the copies of one large request to a follower.
type backoff struct {
	last    int           // last index in the latest copy
	pending int           // number of calls that have not returned; > 0
	delay   time.Duration // from minBackoff to maxBackoff
	until   time.Time     // when the latest copy was sent, plus delay
}

// isBackingOff reports whether the request that begins at index next is still on its
// way to a follower, and must not be sent again yet.
func (r *Raft) isBackingOff(peer, next int) bool {
	p := &r.progress[peer]
	if next <= r.log.base {
		next = snapshotStart
	}
	b := p.backoffs[next]
	return b != nil && b.last > p.matchIndex && time.Now().Before(b.until)
}

// startCall runs call on a new goroutine. The call sends a follower the log from
// index first to last, and handles the reply.
func (r *Raft) startCall(peer, first, last int, call func()) {
	if first != snapshotStart && r.log.bytes(first, last) < largeBatchBytes {
		go call()
		return
	}

	p := &r.progress[peer]
	if p.backoffs == nil {
		p.backoffs = map[int]*backoff{}
	}
	backoffs := p.backoffs // the call may outlast this leadership, and with it p
	b := backoffs[first]
	if b == nil {
		b = &backoff{}
		backoffs[first] = b
	}
	b.last = last
	b.pending++
	b.delay = min(max(2*b.delay, minBackoff), maxBackoff)
	b.until = time.Now().Add(b.delay)

	go func() {
		call()
		r.mu.Lock()
		defer r.mu.Unlock()
		b.pending--
		if b.pending == 0 {
			delete(backoffs, first)
		}
	}()
}
