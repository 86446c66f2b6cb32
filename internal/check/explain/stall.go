package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// manyRepeats is how often a request must be sent again to count as an exchange that goes round.
const manyRepeats = 10

// A stall has the messages between connected nodes since the faults last changed.
type stall struct {
	*Situation
	events []trace.Event
	begin  time.Duration // later than the last change if the trace has lost its beginning
	end    time.Duration
	// patience is longer than any pause of a healthy cluster.
	patience time.Duration
}

// Stall says what the connected nodes keep doing instead of making progress: a call that does not return, an exchange
// that repeats, or nothing at all. It needs no model of the protocol, so it also explains what [Obstacles] cannot.
func Stall(r *record.Result, noun string, electionTimeout time.Duration) (e outcome.Explanation) {
	// A storm of requests can exhaust the limits of the simulator before the run's deadline.
	isAtLimit := r.Failure.Property == outcome.ContractStuck && r.Failure.External
	if r.Failure.Property.Class() != outcome.Liveness && !isAtLimit {
		return e
	}
	s := stall{Situation: SituationAt(r, noun, r.Failure.At), end: r.Failure.At, patience: 2 * electionTimeout}
	if s.Situation == nil || s.end-s.since < s.patience {
		return e
	}
	all := r.Trace.Events()
	s.begin = s.since
	if len(all) > 0 {
		s.begin = max(s.since, all[0].At)
	}
	for _, event := range all {
		isMessage := event.Message != nil && s.begin <= event.At && event.At <= s.end
		isBetweenNodes := min(event.From, event.To) >= 0 && max(event.From, event.To) < r.Replicas
		if isMessage && isBetweenNodes && s.areConnected(event.From, event.To) {
			s.events = append(s.events, event)
		}
	}

	fact := s.findRepeated()
	if !isAtLimit {
		fact = cmp.Or(s.findUnanswered(all), fact, s.findSilence())
	}
	if fact != "" {
		e.Causes = []string{fact}
	}
	return e
}

// findUnanswered names the first request whose handler has not returned. all has the events of the trace, which
// show the methods that have replies.
func (s stall) findUnanswered(all []trace.Event) string {
	hasReplies := map[string]bool{}
	isAnswered := map[uint64]bool{}
	for _, e := range all {
		if e.Message != nil && e.Message.Request != nil && e.At <= s.end {
			hasReplies[e.Message.Request.Method] = true
			isAnswered[e.Message.Request.ID] = true
		}
	}
	for _, e := range s.events {
		m := e.Message
		isCall := e.Kind == trace.Delivered && m.Request == nil && m.Decoded == nil && hasReplies[m.Method]
		if isCall && !isAnswered[m.ID] && s.end-e.At > s.patience {
			return fmt.Sprintf("%s %d has not returned from the call of %s that it received from %s %d at %.6fs",
				s.noun, e.To, m.Method, s.noun, e.From, e.At.Seconds())
		}
	}
	return ""
}

// An exchange is a request that has been sent several times.
type exchange struct {
	first, last trace.Event
	count       int
	rejections  int
	reply       *trace.Message // the latest one, or nil
}

// isUseless reports whether a healthy cluster would not repeat the exchange, as it does with a heartbeat.
func (x *exchange) isUseless() bool {
	m := x.last.Message.Raft
	if m == nil {
		return false
	}
	isRejected := x.rejections >= manyRepeats
	return m.Kind == raftiface.MessageInstallSnapshot ||
		m.Kind == raftiface.MessageAppendEntries && (len(m.Entries) > 0 || isRejected)
}

// findRepeated shows one cycle of the useless exchange that has repeated most often, and still does.
func (s stall) findRepeated() string {
	byContent := map[uint64]*exchange{}
	var all []*exchange
	for _, e := range s.events {
		m := e.Message
		switch {
		case e.Kind != trace.Sent || m.Decoded != nil:
		case m.Request != nil && byContent[m.Request.ContentID] != nil:
			x := byContent[m.Request.ContentID]
			x.reply = m
			if m.Raft != nil && !m.Raft.Yes {
				x.rejections++
			}
		case m.Request == nil:
			if byContent[m.ContentID] == nil {
				byContent[m.ContentID] = &exchange{first: e}
				all = append(all, byContent[m.ContentID])
			}
			byContent[m.ContentID].last = e
			byContent[m.ContentID].count++
		}
	}
	all = slices.DeleteFunc(all, func(x *exchange) bool {
		return x.count < manyRepeats || s.end-x.last.At > s.patience || !x.isUseless()
	})
	if len(all) == 0 {
		return ""
	}

	x := slices.MaxFunc(all, func(a, b *exchange) int { return cmp.Compare(a.count, b.count) })
	request := x.last.Message
	lines := []string{fmt.Sprintf("%s %d has sent %s %d the same request %d times since %.6fs: %s",
		s.noun, x.last.From, s.noun, x.last.To, x.count, x.first.At.Seconds(), describeRequest(request))}
	if x.reply != nil && x.reply.Content != "" {
		lines = append(lines, "the reply is "+x.reply.Content)
	}
	if request.Place != "" {
		lines = append(lines, "it is sent by "+request.Place)
	}
	return strings.Join(lines, "\n  ")
}

func describeRequest(m *trace.Message) string {
	if m.Raft.Kind == raftiface.MessageInstallSnapshot {
		return fmt.Sprintf("%s with a snapshot up to index %d", m.Method, m.Raft.Last.Index)
	}
	return fmt.Sprintf("%s with %d entries after index %d", m.Method, len(m.Raft.Entries), m.Raft.Prev.Index)
}

// findSilence says so if the largest connected group has stopped talking.
func (s stall) findSilence() string {
	group := s.LargestGroup()
	last := s.begin
	for _, e := range s.events {
		if e.Kind == trace.Sent && slices.Contains(group, e.From) {
			last = e.At
		}
	}
	if len(group) < 2 || s.end-last < s.patience {
		return ""
	}
	return fmt.Sprintf("the %ss %v can reach each other, but have exchanged no message since %.6fs",
		s.noun, group, last.Seconds())
}
