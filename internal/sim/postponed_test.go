package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/raftiface"
)

func TestPostponedStallHidesNothing(t *testing.T) {
	known := []raftiface.KnownIssue{{Property: "Service Liveness", Pattern: "known", Reason: "why"}}
	run := func(quote string, later outcome.Property) *outcome.Failure {
		s := newIdle(func(c *Config, _ *Hooks) {
			c.Scenario = "a/B"
			c.Implementation.Known = known
		})
		return s.Run(t, func() {
			s.Sleep(time.Second)
			stall := s.Failure(outcome.ServiceLiveness, "a stall")
			stall.Quote = quote
			s.Postpone(stall)
			s.Sleep(time.Minute)
			if later != "" {
				s.Fail(later, "another bug")
			}
		}).Failure
	}

	require.Equal(t, "new", run("new", "").Quote)
	require.Equal(t, "new", run("new", outcome.EqualCopies).Quote)
	require.Equal(t, outcome.EqualStates, run("new", outcome.EqualStates).Property)
	for _, later := range []outcome.Property{
		outcome.EqualCopies, outcome.ServiceLiveness, outcome.NoRace, outcome.ServerError, outcome.Harness,
	} {
		require.Equal(t, []string{"another bug"}, run("known", later).What, later)
	}
}
