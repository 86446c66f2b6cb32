package gotest

import (
	"encoding/json"
	"net"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/driver"
	"github.com/raftcheck/raftcheck/internal/run/runfile"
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
		"a change did not happen":        {"-raft.change=0.1s: restart 7"},
		"a correct Raft may do the same": {"-raft.change=0.1s: crash 1"},
	} {
		out, passed := runTests(t, "Passes", append(flags, "-raft.artifacts="+t.TempDir())...)
		require.False(t, passed)
		require.Contains(t, out, want)
	}
}

// TestChangesFromASocket asks for runs as the server of the page does.
func TestChangesFromASocket(t *testing.T) {
	listener, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	require.NoError(t, err)
	t.Setenv(driver.ServeVar, listener.Addr().String())
	answers := make(chan runfile.File, 2)
	go func() {
		defer close(answers)
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		from := json.NewDecoder(conn)
		for _, change := range []string{"0.2s: restart 2", ""} {
			var f runfile.File
			if json.NewEncoder(conn).Encode(change) != nil || from.Decode(&f) != nil {
				return
			}
			answers <- f
		}
	}()
	_, passed := runTests(t, "Passes", "-raft.change=0.1s: restart 1")
	listener.Close()
	require.True(t, passed)
	both, given := <-answers, <-answers
	require.Contains(t, both.Replay, " '-raft.change=0.1s: restart 1; 0.2s: restart 2'")
	require.Contains(t, given.Replay, " '-raft.change=0.1s: restart 1'")
	require.NotEqual(t, both.Numbers.Trace, given.Numbers.Trace)
}
