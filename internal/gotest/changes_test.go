package gotest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChangeFlag(t *testing.T) {
	dir := t.TempDir()
	out, passed := runTests(t, "Passes", "-raft.change=0.1s: restart 1", "-raft.isolate", "-raft.artifacts="+dir)
	require.True(t, passed, out)
	require.Contains(t, read(t, dir, "child-Passes-seed1/trace.txt"), "0.100000s  fault    change: restart 1")
	require.Contains(t, read(t, dir, "child-Passes-seed1/report.md"), "-raft.seed=1 '-raft.change=0.1s: restart 1'")

	for want, flags := range map[string][]string{
		`got "restart 1"`:                {"-raft.change=restart 1"},
		"want one seed":                  {"-raft.change=0.1s: restart 1", "-raft.seeds=2"},
		"a change matches nothing":       {"-raft.change=0.1s: restart 7"},
		"a correct Raft may do the same": {"-raft.change=0.1s: crash 1"},
	} {
		out, passed := runTests(t, "Passes", append(flags, "-raft.artifacts="+t.TempDir())...)
		require.False(t, passed)
		require.Contains(t, out, want)
	}
}
