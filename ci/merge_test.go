package ci

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
)

func TestServeNeedsApproval(t *testing.T) {
	r := &results.Results{Runs: []results.Run{{Replay: "echo '\x1b[2J'"}}}
	for _, answer := range []string{"", "\n", "n\n", "maybe yes\n"} {
		var stdout strings.Builder
		require.ErrorContains(t, serve(t.Context(), r, strings.NewReader(answer), &stdout), "not approved")
		require.Contains(t, stdout.String(), `"echo '\x1b[2J'"`)
		require.NotContains(t, stdout.String(), "http")
	}
}
