package rules

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A Result is the result of a run.
type Result struct {
	// Replicas is the number of nodes.
	Replicas int
	// Groups has the nodes of each Raft group, if there are several.
	Groups [][]int
	// Failure is nil if the run passed.
	Failure *Failure
	// Abandoned means that the run was given up. Its goroutines may still be running.
	Abandoned bool
	// NotReached says why the scenario did not reach the situation that it tests. It is "" if the scenario did.
	NotReached string
	// FaultsInEffect is the number of faults that took effect: a node crashed, a link was cut, a save was delayed.
	// Repairs, skipped faults and crash points that no save reached do not count.
	FaultsInEffect int
	// Virtual is how long the scenario took in virtual time.
	Virtual time.Duration
	// Trace has the events of the run.
	Trace *trace.Log
	// History is what the clients did, and Check says whether it is linearizable. The history of an
	// abandoned run is not checked.
	History checker.History
	Check   checker.Result
	// Rules has the first violation of the rules.
	Rules Checker

	// Messages and Bytes are what the replicas sent. Commits is the number of log indexes at
	// which a command was applied.
	Messages, Bytes, Commits int
	// Hints name likely mistakes that do not fail a run by themselves.
	Hints []string
	// Leaked is how many goroutines were left after all replicas were killed.
	Leaked int
}

// Faults returns the events of what the scenario did to the cluster.
func (r *Result) Faults() []trace.Event { return r.events(trace.Fault) }

// Delays returns the events of goroutines that were delayed before they locked a mutex.
func (r *Result) Delays() []trace.Event { return r.events(trace.Stalled) }

// Lines returns the events of lines that replicas printed.
func (r *Result) Lines() []trace.Event { return r.events(trace.Printed) }

// events returns the events of a kind. A run that ended its process has no trace.
func (r *Result) events(kind trace.Kind) (all []trace.Event) {
	if r.Trace == nil {
		return nil
	}
	for _, e := range r.Trace.Events() {
		if e.Kind == kind {
			all = append(all, e)
		}
	}
	return all
}

// CheckHistory checks that the history is linearizable. It needs real time, so call it outside of a bubble.
func (r *Result) CheckHistory() {
	if !r.Abandoned {
		r.checkWith(checker.Check)
	}
}

// checkWith checks the history. A panic of the check is an error of raftcheck, and not of the implementation.
func (r *Result) checkWith(check func(checker.History, time.Duration) checker.Result) {
	defer func() {
		if v := recover(); v != nil {
			fact := fmt.Sprint("the check of the history panicked: ", v)
			r.Failure = &Failure{Property: Harness, At: r.Virtual, Facts: []string{fact}, Detail: string(debug.Stack())}
		}
	}()
	r.Check = check(r.History, checker.DefaultTime)
	r.addCheck()
}

// addCheck makes a failure of the result of the check. If the run has failed already, one of the two
// failures becomes a fact of the other.
func (r *Result) addCheck() {
	f := Failure{Property: Harness, At: r.Virtual, Facts: []string{r.Check.Explain()}}
	switch r.Check.Verdict {
	case checker.Ok, checker.Empty: // A Raft that only elects has no clients.
		return
	case checker.Illegal:
		f.Property = Linearizability
		f.Facts = append(f.Facts, r.describeLeaders(r.Check.Contradiction.At))
	case checker.Undecided:
		f.Property = Undecided
	}
	switch before := r.Failure; {
	case before == nil:
		r.Failure = &f
	case r.Check.Verdict == checker.Disputed, // The other failure may be a known issue, which passes.
		before.Property.Class() == Cost, // A run may pass in spite of its costs.
		f.Property == Linearizability && (before.Property.Class() != Safety || before.Property == Claim):
		f.Facts = append(f.Facts, "the run also failed with: "+before.String())
		r.Failure = &f
	default:
		before.Facts = append(before.Facts, "history of the clients: "+f.Facts[0])
	}
}

// Explain adds the likely cause to a failure: a crash in which a replica lost state, a double vote before there were
// two leaders, or a reply after which a term decreased.
func (r *Result) Explain() {
	if r.Failure == nil {
		return
	}
	if r.Failure.Property == TermMonotonicity || r.Failure.Property == OneVote {
		if cause := loweredTerm(r.Trace.Events()); cause != "" {
			r.Failure.Facts = append(r.Failure.Facts, cause)
		}
	}
	if r.Failure.Cause != "" {
		return
	}
	if r.Failure.Property == ReadIndex {
		r.Failure.Facts = append(r.Failure.Facts, r.describeLeaders(r.Failure.At))
	}
	m := r.Rules.Tolerated
	if m != nil && m.Rule == OneVote && r.Failure.Property == ElectionSafety {
		r.Failure.Cause = string(m.Rule)
		r.Failure.Facts = slices.Concat(m.Facts, r.Failure.Facts)
	}
	if m == nil || m.Rule != PersistBeforeReply {
		return
	}
	for _, e := range r.Trace.Events() {
		if e.Kind == trace.Halted && e.At > m.Event.At && e.At < r.Failure.At {
			r.Failure.Cause = string(m.Rule)
			r.Failure.Facts = append(r.Failure.Facts, fmt.Sprintf("replica %d crashed at %.6fs, and probably lost its state: %s", e.From, e.At.Seconds(), strings.Join(m.Facts, "\n")))
			return
		}
	}
}

// A Status is what the events before a time show about a replica.
type Status struct {
	Up      bool          `json:"up"`
	Leader  bool          `json:"leader"`
	Term    int           `json:"term"`
	Since   time.Duration `json:"since"`   // when it showed this term
	Applied int           `json:"applied"` // the last index that it has applied since its start
}

// StatusAt returns the status of each replica at a time.
func (r *Result) StatusAt(at time.Duration) []Status {
	events := r.Trace.Events()
	all := slices.Repeat([]Status{{Up: r.Trace.Len() > len(events)}}, r.Replicas)
	for _, e := range events {
		if e.At > at || e.At == at && e.Kind == trace.Halted { // All replicas halt at the end of a run.
			break
		}
		if e.From < 0 {
			continue
		}
		switch s := &all[e.From]; e.Kind {
		case trace.Booted:
			*s = Status{Up: true, Term: s.Term}
		case trace.Halted:
			s.Up, s.Leader = false, false
		case trace.Shown:
			s.Term, s.Leader, s.Since = e.Term, e.Leader, e.At
		case trace.Applied, trace.Configured, trace.Installed, trace.Restored:
			s.Applied = e.Index
		}
	}
	return all
}

// describeLeaders says which replicas were known to be leader at a time, and since when.
func (r *Result) describeLeaders(at time.Duration) string {
	var leaders []string
	for i, s := range r.StatusAt(at) {
		if s.Leader {
			leaders = append(leaders, fmt.Sprintf("replica %d (term %d, since %.6fs)", i, s.Term, s.Since.Seconds()))
		}
	}
	return fmt.Sprintf("observed leaders at %.6fs: %s", at.Seconds(), cmp.Or(strings.Join(leaders, ", "), "none"))
}

// loweredTerm returns the reply after which a running replica went back to an earlier term. It
// returns "" if no replica did so, or if the reason is another one.
func loweredTerm(events []trace.Event) string {
	shown, later := map[int]int{}, map[int]trace.Event{} // by replica, its term, and the last reply with a later term than the request
	for _, e := range events {
		switch e.Kind {
		case trace.Halted:
			delete(shown, e.From)
		case trace.Delivered:
			if m := e.Message; m.Raft != nil && m.Request != nil && m.Request.Raft != nil && m.Raft.Term > m.Request.Raft.Term {
				later[e.To] = e
			}
		case trace.Shown:
			if reply := later[e.From]; e.Term < shown[e.From] && reply.Message != nil {
				sent, received := reply.Message.Request.Raft.Term, reply.Message.Raft.Term
				if e.Term == sent || e.Term == received {
					return fmt.Sprintf("at %.6fs replica %d received a reply of term %d to its request of term %d, and probably went back to term %d. It may only adopt a later term than its current one",
						reply.At.Seconds(), e.From, received, sent, e.Term)
				}
			}
			shown[e.From] = e.Term
		}
	}
	return ""
}
