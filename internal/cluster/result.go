package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
)

// result ends the run. It may be called outside of the bubble.
func (s *Sim) result(outcome bubble.Outcome) *rules.Result {
	f := FailureOf(outcome)
	if f != nil {
		s.ended.CompareAndSwap(0, int64(f.At))
	} else if outcome.Left > 0 && !s.config.Implementation.MayLeak {
		f = &rules.Failure{Property: rules.ContractLeak, At: outcome.At, Detail: outcome.Goroutines,
			Facts: []string{fmt.Sprintf("%d goroutine(s) are still running %v after all replicas were killed, %s", outcome.Left, s.killGrace(), strings.Join(outcome.Facts, "; "))}}
	}
	r := s.observer.End(f)
	r.Replicas, r.Abandoned, r.Virtual, r.Hints, r.Leaked = s.Size(), outcome.Abandoned(), time.Duration(s.ended.Load()), hints(), outcome.Left
	r.FaultsInEffect = int(s.evidence.faults.Load())
	if why := s.evidence.notReached.Load(); why != nil {
		r.NotReached = *why
	}
	if s.recorder != nil {
		r.History = s.recorder.History()
		r.Messages, r.Bytes = s.net.Total()
	}
	return r
}

// hints returns the hints since the last run.
func hints() []string {
	all := labrpc.Hints()
	for _, place := range bubble.Loops() {
		all = append(all, place+" loops without a pause and uses a whole processor. Sleep there, or wait on a sync.Cond")
	}
	return all
}

// FailureOf returns the failure of a run that did not end by itself, or nil.
func FailureOf(o bubble.Outcome) *rules.Failure {
	f := rules.Failure{At: o.At, Facts: o.Facts, Detail: o.Goroutines}
	switch o.End {
	case bubble.Returned:
		return nil
	case bubble.Stuck, bubble.Slow:
		f.Property = rules.ContractStuck
	case bubble.TooLarge:
		f.Property = rules.ContractMemory
	default:
		f.Property = rules.Harness
	}
	return &f
}

// erasedSnapshot is the cause of failures of replicas that save their state without their snapshot.
const erasedSnapshot = "Erased Snapshot"

// findErasedSnapshot names the cause of a failure if a replica lost its snapshot in a crash.
func (s *Sim) findErasedSnapshot(f *rules.Failure) {
	for _, n := range s.nodes {
		if place := n.storage.lostSnapshot(); place != "" {
			f.Cause = erasedSnapshot
			f.Facts = slices.Insert(f.Facts, 0, fmt.Sprintf("replica %d lost its snapshot in a crash: it had saved its state with an empty snapshot in %s", n.number, place))
			return
		}
	}
}
