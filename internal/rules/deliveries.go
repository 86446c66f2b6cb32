package rules

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// ExplainDelivery explains why a replica gave its service an old snapshot or an old command, or skipped a command.
func (r *Result) ExplainDelivery() (e Explanation) {
	v := r.Rules.Violation
	if v == nil || r.Failure.Property != v.Property || len(v.Facts) != 2 {
		return e
	}
	cause := ""
	switch first, second := v.Facts[0], v.Facts[1]; {
	case v.Property == SnapshotMonotonicity:
		cause, e.AnyOrder = r.serviceOf(second).describeOldSnapshot(min(first.Index, second.Index))
	case v.Property == ApplyOrder && r.Failure.Line == "":
		cause = r.describeRepetition(first, second)
	case v.Property == StateMachineSafety && first.Index < second.Index:
		cause = r.describeGap(second, first.Index)
	case v.Property == StateMachineSafety && second.Index < first.Index:
		cause = r.describeGap(first, second.Index)
	}
	if cause != "" {
		e.Causes = []string{cause}
	}
	return e
}

// A service has what a replica has received and delivered since its last start.
type service struct {
	replica   int
	restarted bool
	arrivals  []trace.Event // of InstallSnapshot
	delivered []trace.Event // commands, configurations and snapshots
}

// serviceOf returns the events of the replica of a fact, up to the time of that fact.
func (r *Result) serviceOf(f Fact) service {
	s := service{replica: f.Replica}
	for _, e := range r.Trace.Events() {
		switch {
		case e.At > f.At:
		case e.Kind == trace.Delivered && e.To == f.Replica:
			if m := e.Message.Raft; m != nil && m.Kind == raftiface.MessageInstallSnapshot {
				s.arrivals = append(s.arrivals, e)
			}
		case e.From != f.Replica:
		case e.Kind == trace.Halted:
			s = service{replica: f.Replica, restarted: true}
		case e.Kind == trace.Applied, e.Kind == trace.Configured, e.Kind == trace.Installed:
			s.delivered = append(s.delivered, e)
		}
	}
	return s
}

// describeOldSnapshot says whether a snapshot up to an index was old when it arrived, or became old while it waited.
// It returns "" if copies arrived at both times.
func (s service) describeOldSnapshot(index int) (cause string, arrivedOld bool) {
	var later trace.Event // the first delivery beyond the snapshot
	for _, e := range s.delivered {
		if e.Index > index && later.Kind == 0 {
			later = e
		}
	}
	sent := index
	if !slices.ContainsFunc(s.arrivals, func(e trace.Event) bool { return e.Message.Raft.Last.Index == index }) {
		sent-- // the messages of some Rafts count entries from 0
	}
	var early, late time.Duration
	for _, e := range s.arrivals {
		switch {
		case e.Message.Raft.Last.Index != sent:
		case e.At > later.At:
			late = e.At
		default:
			early = e.At
		}
	}
	for _, e := range s.delivered {
		if e.Kind == trace.Installed && e.Index == index && early <= e.At && e.At < later.At {
			early = 0 // that copy was delivered in time
		}
	}
	switch {
	case later.Kind == 0 || (early == 0) == (late == 0):
		return "", false
	case late > 0:
		return fmt.Sprintf("the snapshot arrived at %.6fs, when replica %d had already applied later entries. "+
			"It must compare the snapshot with its commit index, not only with its last snapshot",
			late.Seconds(), s.replica), true
	}
	return fmt.Sprintf("the snapshot arrived at %.6fs, and replica %d delivered index %d before it. "+
		"One goroutine must deliver all commands and snapshots, and skip a snapshot that has become old",
		early.Seconds(), s.replica, later.Index), false
}

// describeRepetition names the election after which a replica began again with the first command in its log.
func (r *Result) describeRepetition(before, again Fact) string {
	start, won := 0, trace.Event{}
	for _, e := range r.Trace.Events() {
		switch {
		case e.From != again.Replica || e.At > again.At:
		case e.Kind == trace.Compacted, e.Kind == trace.Installed, e.Kind == trace.Restored:
			start = e.Index
		case e.Kind == trace.Shown && e.Leader && e.At > before.At && e.Term > won.Term:
			won = e
		}
	}
	isAgain := func(e trace.Event) bool { return e.Index == again.Index && e.At < again.At }
	switch s := r.serviceOf(again); {
	case s.restarted && len(s.delivered) <= 1 && again.Index <= start:
		return "after a restart, the last applied index must begin at the index of the snapshot"
	case won.Kind != 0 && again.Index == start+1:
	case slices.ContainsFunc(s.delivered, isAgain):
		return fmt.Sprintf("replica %d had applied index %d before, and has not restarted since then. "+
			"It must apply only entries after lastApplied, and increase lastApplied before it releases its mutex",
			again.Replica, again.Index)
	default:
		return ""
	}
	return fmt.Sprintf("replica %d became leader of term %d in between, and began again with its first entry. "+
		"An election must not reset commitIndex or lastApplied (Figure 2)", again.Replica, won.Term)
}

// describeGap says why a replica applied a command, but not the one at an earlier index. It returns "" without
// evidence.
func (r *Result) describeGap(applied Fact, skipped int) string {
	s := r.serviceOf(applied)
	if s.restarted && (len(s.delivered) == 0 || s.delivered[0].Index >= applied.Index) && len(s.arrivals) == 0 {
		return "after a restart, it must apply everything after its snapshot again, because lastApplied is volatile " +
			"(Figure 2)"
	}
	for _, e := range s.arrivals {
		if last := e.Message.Raft.Last.Index; skipped <= last && last < applied.Index {
			return fmt.Sprintf("replica %d received a snapshot up to index %d at %.6fs, and had not delivered it. "+
				"It must deliver the snapshot before the commands after it, from the same goroutine",
				s.replica, last, e.At.Seconds())
		}
	}
	isFirst := len(s.delivered) == 0 || s.delivered[0].Index >= applied.Index
	isComplete := r.Rules.Sent > 0 && r.Rules.Read == r.Rules.Sent && len(r.Trace.Events()) == r.Trace.Len()
	if s.restarted && isFirst || !isComplete || r.termsAt(skipped) != 1 {
		return ""
	}
	return fmt.Sprintf("replica %d skipped index %d, and received no snapshot that replaces it. Either it increased "+
		"lastApplied too far, or it dropped the command because the service did not take it at once",
		s.replica, skipped)
}

// termsAt returns how many different entries leaders have sent for an index. Of several, one may be a no-op, which a
// replica need not deliver.
func (r *Result) termsAt(index int) int {
	terms := map[int]bool{}
	for _, e := range r.events(trace.Sent) {
		if m := e.Message.Raft; m != nil {
			for _, entry := range m.Entries {
				if entry.Index == index {
					terms[entry.Term] = true
				}
			}
		}
	}
	return len(terms)
}
