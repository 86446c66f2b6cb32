//go:build unix

package gotest

import (
	"bytes"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/process/processtest"
)

// interrupted runs scenarios of TestChild in worker processes, and returns the output of their
// parent. While a scenario waits, it sends a signal to all processes, as a terminal does. It
// sends SIGKILL only to the parent.
func interrupted(t *testing.T, s syscall.Signal, scenarios string, flags ...string) string {
	exe, err := os.Executable()
	require.NoError(t, err)
	life := processtest.NewLeakDetector(t)
	temp := t.TempDir()
	flags = append(flags, "-test.run=^TestChild$/^("+scenarios+")$", "-test.v", "-child.timeout=1h")
	cmd := exec.Command(exe, flags...)
	cmd.Env = append(os.Environ(), childEnv+"=1", lifeEnv+"="+life.Path(), "TMPDIR="+temp)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	life.Start(t, cmd)
	to := -cmd.Process.Pid
	if s == syscall.SIGKILL {
		to = cmd.Process.Pid
	}
	require.NoError(t, syscall.Kill(to, s))
	require.Error(t, cmd.Wait())
	life.RequireEnd(t)
	left, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.True(t, s == syscall.SIGKILL || len(left) == 0, "temporary files are left: %v", left)
	return output.String()
}

func TestInterruptedParentReportsResults(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(s.String(), func(t *testing.T) {
			out := interrupted(t, s, "Passes|Waits|FailsOften", "-raft.isolate", "-raft.procs=1")
			require.Contains(t, out, "--- PASS: TestChild/Passes")
			require.Regexp(t, "not finished: .* TestChild/Waits, seed 1", out)
			require.Regexp(t, `interrupted \(`+s.String()+`\): \w+ and the scenarios after it may not have run`, out)
			require.NotContains(t, out, "violated")
		})
	}
}

func TestInterruptedParentOfSeveral(t *testing.T) {
	out := interrupted(t, syscall.SIGINT, "WaitsLater", "-raft.procs=2", "-raft.seeds=7")
	require.Regexp(t, `(?s)Passed.*seed 1,.*Passed.*seed 2,.*interrupted \(interrupt\) after [2-4] seeds`, out)
	require.Contains(t, out, "interrupted (interrupt): Waits and the scenarios after it may not have run")
	require.NotContains(t, out, "violated")
}

// TestWorkerIgnoresSignals tests that a signal of the terminal does not end a worker. That would
// look like an exit of the implementation.
func TestWorkerIgnoresSignals(t *testing.T) {
	_, passed := runTests(t, "IgnoresSignals", "-raft.isolate", "-raft.artifacts="+t.TempDir())
	require.True(t, passed)
}

func TestWorkerEndsWithItsDriver(t *testing.T) {
	interrupted(t, syscall.SIGKILL, "Waits", "-raft.isolate")
	interrupted(t, syscall.SIGKILL, "WaitsLater", "-raft.procs=2", "-raft.seeds=7")
}
