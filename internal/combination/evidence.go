package combination

import (
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A matcher recognizes the delivery of a message that confirms a factor. It sees deliveries in the order of the trace.
type matcher func(e trace.Event) bool

// watch passes deliveries to a matcher from now on, until stop is called. stop reports whether one has matched.
func (r *round) watch(matches matcher) (stop func() bool) {
	since := r.c.Now()
	var matched, stopped bool // The observer's lock guards them.
	r.c.Observer().Subscribe(func(e trace.Event) {
		if !matched && !stopped && e.Kind == trace.Delivered && e.At >= since {
			matched = matches(e)
		}
	})
	return func() bool {
		return rules.Ask(r.c.Observer(), func(*rules.Checker) bool {
			stopped = true
			return matched
		})
	}
}

// confirmLater calls confirm after the duty. It is for a factor whose effect the round does not wait for.
func (r *round) confirmLater(confirm func()) { r.confirmations = append(r.confirmations, confirm) }

// isOvertaken matches the oldest message of a link if another one has arrived on that link before it.
func isOvertaken(oldest map[link]*trace.Message) matcher {
	hasNewer := map[link]bool{}
	return func(e trace.Event) bool {
		l := link{e.From, e.To}
		if e.Message == oldest[l] {
			return hasNewer[l]
		}
		hasNewer[l] = true
		return false
	}
}

// asksForVote matches a candidate's request for the vote or pre-vote of a voter, or of anyone if voter is none. A
// request that is not readable may be one.
func asksForVote(candidate, voter int) matcher {
	return func(e trace.Event) bool {
		if e.From != candidate || voter != none && e.To != voter || sim.IsReply(e.Message) {
			return false
		}
		m := e.Message.Raft
		return m == nil || m.Kind == raftiface.MessageRequestVote || m.Kind == raftiface.MessagePreVote
	}
}
