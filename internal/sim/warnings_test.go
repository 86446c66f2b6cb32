package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
)

func TestWarningHidesNoViolation(t *testing.T) {
	require.Equal(t, "a bug", idleFails(t, outcome.Claim, func(c *Sim) {
		c.WarnIfAbove("bytes", 11, 10)
		c.WarnSlow([]string{"slow"})
		c.Check(false, "a bug")
	}))
}

func TestFirstWarningIsTheResult(t *testing.T) {
	require.Equal(t, "bytes: 11, want at most 10", idleFails(t, outcome.Efficiency, func(c *Sim) {
		c.WarnIfAbove("bytes", 11, 10)
		c.WarnIfAbove("messages", 11, 10)
	}))
}

func TestPossibleLivelockComesBeforeEarlierWarnings(t *testing.T) {
	require.Equal(t, "a livelock", idleFails(t, outcome.Congestion, func(c *Sim) {
		c.WarnIfAbove("bytes", 11, 10)
		warning := c.Failure(outcome.Congestion, "a livelock")
		warning.IsLivelock = true
		c.warn(warning)
	}))
}
