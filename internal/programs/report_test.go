package programs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
)

func TestLossesToQuote(t *testing.T) {
	first, last := loss{at: 2 * time.Second}, loss{at: 3 * time.Second}
	both := []loss{first, last}
	require.Equal(t, both, lossesToQuote(both, rules.Recovery, first.at))
	require.Equal(t, []loss{first}, lossesToQuote(both, rules.Linearizability, time.Second))
	require.Equal(t, []loss{last}, lossesToQuote(both, rules.ServiceLiveness, 0))
}
