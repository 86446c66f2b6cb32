package programs

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface"
)

// isExcused reports whether a known issue has the evidence for the failure of a run. A run does not know the name of
// its scenario, so a pinned issue counts if it has the seed. The driver makes the final decision.
func (c *Programs) isExcused(r *rules.Result) bool {
	if len(c.program.Known) == 0 {
		return false
	}
	f := c.Explain(r)
	return slices.ContainsFunc(c.program.Known, func(k raftiface.KnownIssue) bool {
		return f.IsKnown(k, k.Scenario, c.Seed())
	})
}

// loggedNear implements [sim.System.LoggedNear]. The servers of an abandoned run may still change.
func (c *Programs) loggedNear(r *rules.Result) []string {
	if r.Abandoned {
		return nil
	}
	if r.Failure.Property == rules.ServiceLiveness {
		return append(r.LoggedBefore(c.patience(), nil), c.lastErrors(r)...)
	}

	servers := r.Involved()
	if servers == nil {
		_, _, servers = c.suspects(r)
	}
	return r.LoggedBefore(c.ElectionTimeout(), servers)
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
