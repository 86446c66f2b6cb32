package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A Change makes a run differ from its scenario. Before its time, the run is the same.
type Change struct {
	at       time.Duration
	text     string // without the time
	verb     string
	from, to int    // a link, or from is a replica
	detail   string // the ID of a message, the name of a fault, or "before" or "after" a save
	delivery labrpc.Delivery
}

// changeForms has the forms of changes. The submatches are the verb, from, to, the detail and the delays.
var changeForms = []*regexp.Regexp{
	regexp.MustCompile(`^(lose) (\d+)->(\d+)(?: #([0-9a-f]{16}))?()$`),
	regexp.MustCompile(`^(deliver) (\d+)->(\d+)(?: #([0-9a-f]{16}))? after (\S+(?: and \S+)?)$`),
	regexp.MustCompile(`^(cut) (\d+)->(\d+)()()$`),
	regexp.MustCompile(`^(crash) (\d+)()(?: (before|after) its next save)?()$`),
	regexp.MustCompile(`^(restart) (\d+)()()()$`),
	regexp.MustCompile(`^(skip) ()()([a-z-]+(?: \[\d+(?: \d+)*\])?)()$`),
}

// ParseChanges reads changes that are separated by semicolons, such as "0.9s: crash 1; 1.002775s: lose 1->2".
func ParseChanges(text string) (all []Change, err error) {
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ';' }) {
		c, ok := parseChange(strings.TrimSpace(part))
		if !ok {
			return nil, fmt.Errorf(`want a time and a change, such as "0.9s: lose 1->2", got %q. `+
				"The changes are: lose 1->2, deliver 1->2 after 1ms [and 5ms], cut 1->2, "+
				"crash 1 [before|after its next save], restart 1, and skip with a fault, as in skip crash [1]. "+
				"Times are between 0 and 24h", part)
		}
		all = append(all, c)
	}
	return all, nil
}

func parseChange(text string) (c Change, ok bool) {
	ok = true
	duration := func(text string) time.Duration {
		d, err := time.ParseDuration(text)
		ok = ok && err == nil && d >= 0 && d <= 24*time.Hour
		return d
	}
	at, text, _ := strings.Cut(strings.ReplaceAll(text, "→", "->"), ": ") // a user may copy the arrow of a trace
	for _, form := range changeForms {
		if m := form.FindStringSubmatch(text); m != nil {
			c = Change{at: duration(at), text: text, verb: m[1], detail: m[4]}
			c.from, _ = strconv.Atoi(m[2]) // a number that is too large matches nothing
			c.to, _ = strconv.Atoi(m[3])
			for delay := range strings.FieldsSeq(strings.Replace(m[5], " and ", " ", 1)) {
				c.delivery = append(c.delivery, duration(delay))
			}
			return c, ok
		}
	}
	return c, false
}

// isAt reports whether a time is that of the change. Reports round times to microseconds.
func (c Change) isAt(t time.Duration) bool { return (t - c.at).Abs() <= time.Microsecond/2 }

// changes has what the changes of a run have done so far.
type changes struct {
	made     []atomic.Bool // by the index in [Config.Changes]
	latest   atomic.Int64  // the time of the latest change, or 0
	settling atomic.Int64  // the time at which the faults stopped, or 0
}

// isChanged reports whether a change was made.
func (s *Sim) isChanged() bool { return s.changes.latest.Load() > 0 }

// recordChange records that a change is made.
func (s *Sim) recordChange(i int) {
	if !s.changes.made[i].Swap(true) {
		s.changes.latest.Store(int64(s.Now()))
		s.Record(trace.Fault, -1, trace.Event{Text: "change: " + s.config.Changes[i].text, Changed: true})
	}
}

// scheduleChanges schedules the changes of replicas and links. A timer has no effect on the run before it fires.
func (s *Sim) scheduleChanges() {
	for i, c := range s.config.Changes {
		if slices.Contains([]string{"cut", "crash", "restart"}, c.verb) && max(c.from, c.to) < s.Size() {
			s.net.After(c.at, func() { s.Guard(func() { s.makeChange(i, c) }) })
		}
	}
}

func (s *Sim) makeChange(i int, c Change) {
	n := s.nodes[c.from]
	in := n.latest.Load()
	if in == nil || s.IsStopping() || s.HasEnded() || c.verb == "crash" && in.IsDown() {
		return
	}
	s.recordChange(i)
	switch {
	case c.verb == "cut": // see changeMessage
		s.CountFault()
	case c.detail != "":
		n.storage.setCrashPoint(1, c.detail == "before", func() { in.Crash() })
	case c.verb == "crash":
		in.Crash()
	default:
		in.Crash()
		if s.Step(); n.latest.Load() == in && !s.HasEnded() { // the scenario has not restarted it
			s.Boot(n.number)
		}
	}
}

// changeMessage is [labrpc.Config.Change]. A cut lasts until the faults stop, even if the scenario restores the link.
func (s *Sim) changeMessage(from, to int, m *trace.Message) (delivery labrpc.Delivery, changed bool) {
	for i, c := range s.config.Changes {
		switch settling := time.Duration(s.changes.settling.Load()); {
		case c.from != from || c.to != to:
		case c.verb == "cut":
			changed = changed || s.changes.made[i].Load() && settling <= c.at
		case len(c.delivery) > 1 && m.Request == nil && s.config.Implementation.CallsAtMostOnce:
		case c.verb != "lose" && c.verb != "deliver" || !c.isAt(s.Now()):
		case c.detail == "" || c.detail == fmt.Sprintf("%016x", m.ID):
			s.recordChange(i)
			s.CountFault()
			delivery, changed = c.delivery, true
		}
	}
	return delivery, changed
}

// skip reports whether a change skips a fault that is due now, and records this change.
func (s *Sim) skip(f fault) bool {
	for i, c := range s.config.Changes {
		if c.verb == "skip" && c.isAt(s.Now()) && c.detail == f.name() {
			s.recordChange(i)
			return true
		}
	}
	return false
}

// excuse replaces a failure that a correct Raft may have after a change, because the scenario does not know the change.
// If the faults stopped after the last change, the cluster must still recover.
func (s *Sim) excuse(f rules.Failure) rules.Failure {
	p := f.Property
	isExpectation := p.Class() == rules.Liveness || p.Class() == rules.Cost || p == rules.EqualCopies ||
		slices.Contains([]rules.Property{rules.Claim, rules.Harness, rules.ElectionQuorum, rules.CommitQuorum}, p)
	mustRecover := s.changes.settling.Load() > s.changes.latest.Load() &&
		slices.Contains([]rules.Property{
			rules.CommitLiveness, rules.CatchUpLiveness, rules.ServiceLiveness, rules.EqualCopies,
			rules.RecoveryTime, rules.Congestion,
		}, p)
	if s.isChanged() && isExpectation && !mustRecover {
		heading := fmt.Sprintf("without changes, this would be reported as %s:", p)
		f.Property, f.What = rules.Expectation, append([]string{heading}, f.What...)
	}
	return f
}

// checkChanges replaces the result if a change was not made.
func (s *Sim) checkChanges(r *rules.Result) {
	var facts []string
	for i, c := range s.config.Changes {
		if !s.changes.made[i].Load() {
			facts = append(facts, fmt.Sprintf("%.6fs: %s", c.at.Seconds(), c.text))
		}
	}
	if facts == nil {
		return
	}
	end := "passed"
	if r.Failure != nil {
		end = rules.Headline(r.Failure.Property, "", 0)
	}
	end = fmt.Sprintf("the run ended at %.6fs: %s", r.Virtual.Seconds(), end)
	r.Failure = &rules.Failure{Property: rules.UnmatchedChange, What: facts, Context: []string{end}}
}
