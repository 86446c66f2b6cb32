package rules

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// staleReadInPartition detects [raftiface.FactStaleReadInPartition].
func staleReadInPartition(v *review) bool {
	wrong := v.Check.Contradiction
	if wrong == nil || wrong.Anomaly != checker.StaleRead || len(wrong.Operations) == 0 {
		return false
	}
	read := wrong.Operations[len(wrong.Operations)-1]
	var written time.Duration
	for _, op := range wrong.Operations {
		if op.Input.Kind != checker.Get && op.Return <= read.Call {
			written = max(written, op.Return)
		}
	}
	return slices.ContainsFunc(v.outages(), func(o outage) bool { return o.begin <= written && read.Call <= o.end })
}

// duplicateInPartition detects [raftiface.FactDuplicateInPartition].
func duplicateInPartition(v *review) bool {
	wrong := v.Check.Contradiction
	if wrong == nil {
		return false
	}
	for _, op := range wrong.Operations {
		delays := func(o outage) bool {
			isItsLink := o.from == op.Replica || o.to == op.Replica
			return isItsLink && o.begin <= max(op.Call, op.Return) && op.Call <= o.end
		}
		if op.Input.Kind != checker.Watch && slices.ContainsFunc(v.outages(), delays) {
			return true
		}
	}
	return false
}

// An outage is a time in which a link delivered nothing.
type outage struct {
	from, to   int
	begin, end time.Duration
}

func (v *review) outages() (all []outage) {
	for _, e := range v.events(trace.LinkChanged) {
		ongoing := slices.IndexFunc(all, func(o outage) bool {
			return o.from == e.From && o.to == e.To && o.end == never
		})
		switch {
		case e.Text != labrpc.LinkOpen && ongoing < 0:
			all = append(all, outage{e.From, e.To, e.At, never})
		case e.Text == labrpc.LinkOpen && ongoing >= 0:
			all[ongoing].end = e.At
		}
	}
	return all
}
