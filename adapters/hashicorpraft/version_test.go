package hashicorpraft

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/testenv"
)

func TestVersion(t *testing.T) {
	want, err := exec.Command("go", "list", "-m", "-f", "{{(or .Replace .).Version}}",
		"github.com/hashicorp/raft").Output()
	require.NoError(t, err)
	require.Equal(t, string(want), version()+"\n")
}

// TestOldestVersion runs a scenario with the version of the library in go.mod.
func TestOldestVersion(t *testing.T) {
	testenv.Long(t, "compiles the library again")
	command := exec.Command("go", "test", "-run=^TestVersion$|^TestRaft$/election/ReElection", ".")
	command.Env = append(os.Environ(), "GOWORK=off")
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
}
