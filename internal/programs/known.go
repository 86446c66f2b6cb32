package programs

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// loggedNear implements [sim.Hooks.LoggedNear]. The servers of an abandoned run may still change.
func (c *Programs) loggedNear(r *rules.Result) []string {
	if r.Abandoned {
		return nil
	}
	if r.Failure.Property == rules.ServiceLiveness {
		return slices.Concat(r.LoggedBefore(c.outage(r), nil), c.lastErrors(r), c.lostRenames(r))
	}

	servers := r.Involved()
	if servers == nil {
		_, _, servers = c.suspects(r)
	}
	return append(r.LoggedBefore(c.ElectionTimeout(), servers), c.lostRenames(r)...)
}

// lostRenames returns the new names of the files whose rename was undone on a server that then showed the failure.
func (c *Programs) lostRenames(r *rules.Result) []string {
	from, to, suspects := c.suspects(r)
	if r.Failure.Property != rules.LoggedWrites || !isOfHistory(r) {
		return c.renamesLostBetween(from, to, suspects)
	}

	writes := slices.DeleteFunc(slices.Clone(r.Check.Contradiction.Operations), func(op checker.Operation) bool {
		return op.Input.Kind == checker.Watch || op.Input.Kind == checker.Get
	})
	switch {
	case len(writes) == 0: // An old file does not explain a write that no client has made.
		return nil
	case len(writes) == 1 && writes[0].Input.Kind == checker.CompareAndSet:
		// A server with old data decides a later compare-and-set differently from the others. It may be the one that
		// has answered, or the one whose log contradicts the answer.
		swap := writes[0]
		answering := c.renamesLostBetween(0, max(swap.Call, swap.Return), []int{swap.Replica})
		return append(answering, c.renamesLostBetween(0, to, suspects)...)
	}
	return c.renamesLostBetween(from, to, suspects)
}

// renamesLostBetween returns the new names of the files whose rename was undone on some servers in an interval.
func (c *Programs) renamesLostBetween(from, to time.Duration, suspects []int) (names []string) {
	for i, s := range c.servers {
		for _, l := range s.losses {
			if slices.Contains(suspects, i) && from <= l.at && l.at <= to {
				names = append(names, l.Renamed...)
			}
		}
	}
	return names
}

// outage returns how long the cluster has been unavailable at a failure. That may have begun during the faults, before
// the run started to wait.
func (c *Programs) outage(r *rules.Result) time.Duration {
	var lastWrite time.Duration
	for _, op := range r.History {
		if op.Input.Kind == checker.Put && op.Outcome == checker.Done {
			lastWrite = max(lastWrite, op.Call)
		}
	}
	if lastWrite == 0 {
		return c.patience()
	}
	return max(c.patience(), r.Failure.At-lastWrite)
}

// lastErrors returns the errors that the client still returned when the run gave up waiting for an answer.
func (c *Programs) lastErrors(r *rules.Result) (texts []string) {
	since := r.Failure.At - c.patience()/2

	c.requests.mu.Lock()
	defer c.requests.mu.Unlock()
	for _, e := range c.requests.errors {
		if e.last >= since {
			texts = append(texts, e.text)
		}
	}
	return texts
}

// furtherDuplicates returns the first repeated write that counts, if the one among the violations is excused. The
// checker reports only one violation of each rule.
func (c *Programs) furtherDuplicates(r *rules.Result, found []violation) []violation {
	i := slices.IndexFunc(found, func(v violation) bool { return v.Property == rules.WriteOnce })
	if i < 0 || !c.IsExcused(found[i].resultIn(*r)) {
		return nil
	}

	rest := slices.Clone(r.History)
	for wrong := found[i].contradiction; wrong != nil; wrong = checker.CheckWatches(rest)[checker.WriteOnce] {
		v := violationOf(rules.WriteOnce, wrong)
		if !c.IsExcused(v.resultIn(*r)) {
			return []violation{v}
		}
		write, ok := rules.RepeatedWrite(wrong)
		if !ok {
			break
		}
		rest = slices.DeleteFunc(rest, func(op checker.Operation) bool { return op.ID == write.ID })
	}
	return nil
}
