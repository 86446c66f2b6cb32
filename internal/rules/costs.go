package rules

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These bounds hold in every run of a Raft that declares itself efficient. They leave room for the retries that faults
// cause.
const (
	// mostSteps is how many times in a row a leader may go back by one entry. A hint can avoid that (§5.3).
	mostSteps = 100
	// mostCopies is how often a leader may send one snapshot within a heartbeat interval, without any reply.
	mostCopies = 8
)

// costs has the repeated work for each leader and follower.
type costs map[[2]int]*repetition

// A repetition counts what a leader has repeated for a follower in one term.
type repetition struct {
	term            int
	steps, rejected int // rejected is the index before the entries of the last rejected request
	copies          int // of the snapshot, from since on
	snapshot        Entry
	since, sent     time.Duration // of the first and the last copy
}

func (c costs) of(leader, follower, term int) *repetition {
	r := c[[2]int{leader, follower}]
	if r == nil || r.term != term {
		r = &repetition{term: term}
		c[[2]int{leader, follower}] = r
	}
	return r
}

// exceededCost returns how an event exceeds a bound, or "".
func (c *Checker) exceededCost(e trace.Event) string {
	if !c.config.Efficient || c.safety == nil || e.Message == nil || e.Message.Raft == nil {
		return ""
	}
	if e.Kind == trace.Delivered {
		if r := c.costs[[2]int{e.To, e.From}]; r != nil {
			r.copies = 0
		}
	}
	m := c.models[e.From]
	if e.Kind != trace.Sent || !m.knows(e) || c.reading.doubts(e.Message) {
		return ""
	}
	switch e.Message.Raft.Kind {
	case raftiface.MessageInstallSnapshot:
		return c.costs.countCopy(m.read(e), min(cmp.Or(m.heartbeat, math.MaxInt64), raftiface.DefaultHeartbeat))
	case raftiface.MessageAppendEntriesReply:
		return c.costs.countStep(m.read(e))
	}
	return ""
}

func (c costs) countCopy(s sent, heartbeat time.Duration) string {
	r := c.of(s.from, s.to, s.Term)
	if r.sent == s.event.At { // These may be the chunks of one copy.
		return ""
	}
	r.sent = s.event.At
	if r.snapshot != s.Last || s.event.At-r.since > heartbeat || r.copies == 0 {
		r.snapshot, r.since, r.copies = s.Last, s.event.At, 0
	}
	if r.copies++; r.copies <= mostCopies {
		return ""
	}
	return fmt.Sprintf("replica %d has sent its snapshot up to index %d to replica %d %d times since %.6fs, "+
		"and has not waited for a reply", s.from, s.Last.Index, s.to, r.copies, r.since.Seconds())
}

func (c costs) countStep(s sent) string {
	if s.Yes || s.request == nil || s.request.Term != s.Term {
		return ""
	}
	r := c.of(s.to, s.from, s.Term)
	switch prev := s.request.Prev.Index; {
	case prev == r.rejected-1:
		r.steps, r.rejected = r.steps+1, prev
	case prev < r.rejected || prev > r.rejected+mostSteps || r.rejected == 0: // Others are late or repeated.
		r.steps, r.rejected = 0, prev
	}
	if r.steps <= mostSteps {
		return ""
	}
	return fmt.Sprintf("replica %d has rejected %d requests of replica %d in a row, and the leader went back by only "+
		"one entry each time, down to index %d", s.from, r.steps, s.to, r.rejected)
}
