package results

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
)

func TestWarningDoesNotHideThatARunMissedItsTarget(t *testing.T) {
	line := run("A", 1, rules.Efficiency)
	line.Run.Excuse = "a warning"
	line.Run.NotReached = "the leader changed"

	require.Contains(t, line.Run.String(), "not reached: the leader changed")
	require.Equal(t, "not reached: the leader changed", Of(line).Rows()[0].result())
}
