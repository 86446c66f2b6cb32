package rules

import (
	"fmt"
	"time"
)

// silentBeats is how many times as long as other new leaders, and as a heartbeat interval, a
// leader must have been silent.
const silentBeats = 3

// A leadership is the time in which a replica is leader of a term.
type leadership struct {
	term    int // 0 if the replica is not leader
	since   time.Duration
	sent    bool
	excused bool // it may have had no need or no chance to send
}

// CheckHeartbeats checks that a replica sent a message while it was leader. Otherwise it loses its leadership, because
// the others receive nothing from it. Raft does not say how soon the first message must follow, so a leader is compared
// with others of the run.
//
// CheckHeartbeats must be called regularly after the replica has shown its state. isDelayed means that slow storage or
// delayed goroutines may keep the replica from sending.
func (o *Observer) CheckHeartbeats(replica int, heartbeat time.Duration, isDelayed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, c := o.now(), o.checker
	o.check(o.log.CloseBefore(now))
	m, shown := c.models[replica], c.shown[replica]
	l, led := &m.replicas[replica].leadership, m.replicas[replica].led
	switch lasted := now - l.since; {
	case l.term == 0 || l.sent:
	case c.reading.unread&(appendRequests|snapshotRequests) != 0 || m.replicas[replica].replicated >= l.term:
		l.sent, m.slowestLeader = true, max(m.slowestLeader, lasted)
	case shown == State{l.term, true}:
	case m.slowestLeader > 0 && !l.excused && lasted > silentBeats*max(m.slowestLeader, heartbeat):
		facts := []string{fmt.Sprintf(
			"replica %d was leader of term %d from %.6fs to %.6fs, but sent no message in this time",
			replica, l.term, l.since.Seconds(), now.Seconds())}
		if led > 0 {
			facts = append(facts, fmt.Sprintf("it had sent heartbeats as leader of term %d", led))
		}
		f := Failure{Property: Heartbeats, At: now, What: facts[:1], Causes: facts[1:]}
		if votes := c.unelected(replica, l.term); votes != nil { // it was right to be silent, but not to lead
			f = Failure{Property: ElectionQuorum, At: now, What: []string{votes[0], facts[0]}, Causes: votes[1:]}
		}
		o.fail(f)
	}
	switch {
	case !shown.Leader:
		*l = leadership{}
	case shown.Term != l.term:
		*l = leadership{term: shown.Term, since: now}
	}
	l.excused = l.excused || isDelayed || c.MayVoteAlone()
}
