package libraries

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// TestPassSaysWhatItNeverSaw runs examples/hashicorp as a first test often has it: without a decoder, and with a
// snapshot threshold that no run reaches.
func TestPassSaysWhatItNeverSaw(t *testing.T) {
	testenv.Long(t, "builds a server on hashicorp/raft")
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "examples", "hashicorp"))))
	replace := func(name, old, with string) {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Contains(t, string(text), old)
		edited := strings.ReplaceAll(string(text), old, with)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(edited), 0o666))
	}
	replace("go.mod", "../..", root)

	// Without -v, a summary has room for only the beginnings of a few notes.
	run := func() (found *results.Results, printed string) {
		artifacts := t.TempDir()
		output, err := exec.Command("go", "test", "-C", dir, "-vet=off", "-run=TestServer//PowerLosses",
			"-raft.seeds=1", "-raft.artifacts="+artifacts).CombinedOutput()
		require.NoError(t, err, "%s", output)
		found, err = results.Read(artifacts)
		require.NoError(t, err)
		return found, string(output)
	}

	replace("server_test.go", "Decode: hashicorpraft.Decode,", "")
	replace("server_test.go", `"github.com/raftcheck/raftcheck/adapters/hashicorpraft"`, "")
	found, printed := run()
	require.Contains(t, printed, "hashicorpraft.Decode")
	require.Zero(t, found.Evidence().Program.RunsWithoutSnapshot, "the names of the files show the snapshots")
	require.NotContains(t, printed, "snapshot")

	replace("server_test.go", "-max-log 50", "-max-log 1000000")
	found, printed = run()
	require.Equal(t, 1, found.Evidence().Program.RunsWithoutSnapshot)
	require.Contains(t, printed, "hashicorpraft.Decode")
	require.Contains(t, printed, "snapshot")
}
