package runfile

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRelocate(t *testing.T) {
	for command, want := range map[string]string{
		"raftcheck replay /ci/a":                       "raftcheck replay '/my results'",
		`'/a replay b' replay '/it'\''s here' -- node`: "'/a replay b' replay '/my results' -- node",
		"raftcheck lab -seed=1 /lab":                   "raftcheck lab -seed=1 /lab",
	} {
		require.Equal(t, want, Relocate(command, "/my results"))
	}
}
