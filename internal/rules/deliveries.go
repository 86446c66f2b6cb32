package rules

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// ExplainDelivery explains why a replica gave its service an old snapshot, or skipped a command.
func (r *Result) ExplainDelivery() (e Explanation) {
	v := r.Rules.Violation
	if v == nil || r.Failure.Property != v.Property || len(v.Facts) != 2 {
		return e
	}

	cause := ""
	first := v.Facts[0]
	second := v.Facts[1]
	switch {
	case v.Property == SnapshotMonotonicity:
		cause, e.AnyOrder = r.deliveriesUntil(second).describeOldSnapshot(min(first.Index, second.Index))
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

// A deliveryLog has what a replica has received and delivered since its last start.
type deliveryLog struct {
	replica   int
	arrivals  []trace.Event // the InstallSnapshot requests that have reached the replica
	delivered []trace.Event // commands, configurations and snapshots
}

// deliveriesUntil returns the events of the replica of a fact, up to the time of that fact.
func (r *Result) deliveriesUntil(f Fact) deliveryLog {
	s := deliveryLog{replica: f.Replica}
	for _, e := range r.Trace.Events() {
		switch {
		case e.At > f.At:
			continue
		case e.Kind == trace.Delivered && e.To == f.Replica:
			if m := e.Message.Raft; m != nil && m.Kind == raftiface.MessageInstallSnapshot {
				s.arrivals = append(s.arrivals, e)
			}
		case e.From != f.Replica:
			continue
		case e.Kind == trace.Halted:
			s = deliveryLog{replica: f.Replica}
		case e.Kind == trace.Applied, e.Kind == trace.Configured, e.Kind == trace.Installed:
			s.delivered = append(s.delivered, e)
		}
	}
	return s
}

// describeOldSnapshot says whether a snapshot up to an index was old when it arrived, or became old while it waited.
// It returns "" if copies arrived at both times.
func (s deliveryLog) describeOldSnapshot(index int) (cause string, arrivedOld bool) {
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

	// The last arrivals of the snapshot before and after the service had passed its index, or 0.
	var early, late time.Duration
	for _, e := range s.arrivals {
		switch {
		case e.Message.Raft.Last.Index != sent:
			continue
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

	isAmbiguous := early > 0 && late > 0
	neverArrived := early == 0 && late == 0
	switch {
	case later.Kind == 0 || isAmbiguous || neverArrived:
		return "", false
	case late > 0:
		return fmt.Sprintf("the snapshot arrived at %.6fs, when replica %d had already applied later entries. "+
			"It must ignore such a snapshot", late.Seconds(), s.replica), true
	}
	return fmt.Sprintf("the snapshot arrived at %.6fs, and replica %d delivered index %d before it",
		early.Seconds(), s.replica, later.Index), false
}

// describeGap names the snapshot with which a replica should have passed an index, or returns "".
func (r *Result) describeGap(applied Fact, skipped int) string {
	log := r.deliveriesUntil(applied)
	for _, e := range log.arrivals {
		if last := e.Message.Raft.Last.Index; skipped <= last && last < applied.Index {
			return fmt.Sprintf("replica %d received a snapshot up to index %d at %.6fs, and had not delivered it",
				applied.Replica, last, e.At.Seconds())
		}
	}

	// A Raft that hides its no-op entries has higher indexes in its messages, so only the times can be compared.
	var lastBeforeGap time.Duration
	for _, e := range log.delivered {
		if e.Index < skipped {
			lastBeforeGap = e.At
		}
	}
	for _, e := range slices.Backward(log.arrivals) {
		if e.At > lastBeforeGap && e.Message.Raft.Last.Index >= skipped {
			return fmt.Sprintf("replica %d received a snapshot at %.6fs, and had not delivered it. A snapshot must "+
				"reach the service before the entries that follow it", applied.Replica, e.At.Seconds())
		}
	}
	return ""
}

// ExplainSendOrder names the statement of a lab that sent commands to its service out of order. In a run of a service,
// no event shows what a Raft applies.
func (r *Result) ExplainSendOrder() Explanation {
	follows := []Property{ApplyOrder, StateMachineSafety, Linearizability, ServiceLiveness}
	a := r.Rules.variables.applyOrder.disorder
	if a == nil || a.at > r.FailureTime() || r.Failure.Line != "" || !slices.Contains(follows, r.Failure.Property) {
		return Explanation{}
	}
	cause := pointTo(a, "sent the command at index %d to its service after the one at index %d", a.value, a.before)
	return Explanation{Bug: string(ApplyOrder), Causes: []string{cause.fact}}
}
