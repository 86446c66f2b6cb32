package programbuild

import (
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/linux/programs"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// asCommand returns the same program, built with the usual Go.
func asCommand(t *testing.T, p programs.Setup) programs.Setup {
	testenv.NeedCommands(t)
	built := filepath.Join(t.TempDir(), "server")
	output, err := exec.Command("go", "build", "-o", built, p.Main).CombinedOutput()
	require.NoError(t, err, "%s", output)
	p.Main = ""
	p.Command = built
	p.Binaries.Main = built
	return p
}

// afterScript returns a command that first runs a script of the shell.
func afterScript(p programs.Setup, script, bug string) programs.Setup {
	args := []string{"-c", script + "\nexec " + p.Command + " '" + bug + "'"}
	p.Binaries.Main, p.Args = "/bin/sh", func(programiface.Node) []string { return args }
	return p
}

func TestCommand(t *testing.T) {
	testenv.Slow(t, "makes many runs under the supervisor")
	p := asCommand(t, prepare(t, programiface.Program{
		Name: "store", Main: "./testdata/store", Connect: connectToStore, Sizes: []int{1},
	}))

	t.Run("a correct program passes", func(t *testing.T) {
		for _, steps := range []func(*programs.Programs){powerLosses, diskErrors} {
			r := storeRun{steps: steps}.on(t, p)
			require.Nil(t, r.Failure, "%v", r.Failure)
			require.GreaterOrEqual(t, r.FaultsInEffect, 5)
			require.Empty(t, r.Hints)
			require.True(t, r.Program.IsCommand)
		}
	})
	t.Run("wrong programs fail as with Main", func(t *testing.T) {
		for _, c := range []struct {
			run      storeRun
			property outcome.Property
			facts    string
		}{
			{storeRun{bug: "no-sync", steps: powerLosses}, outcome.Linearizability, `of log \(by main.save.*in thread`},
			{storeRun{bug: "ignores-errors", steps: diskErrors}, outcome.Linearizability, ""},
			{storeRun{bug: "marker", steps: powerLosses}, outcome.Recovery, "marker differs.*lost.*marker"},
			{storeRun{bug: "lock-file", steps: kills}, outcome.Recovery, "after a kill.*file exists"},
			{storeRun{bug: "exits-later", steps: kills}, outcome.ServerError, "it is tired"},
		} {
			requireFailure(t, c.run.on(t, p), c.property, c.facts)
		}
	})
	t.Run("a Go server that hangs has its goroutines", func(t *testing.T) {
		r := storeRun{bug: "deadlocks", steps: kills}.on(t, p)
		requireFailure(t, r, outcome.ServiceLiveness, "context deadline exceeded")
		require.Regexp(t, `goroutine .*\n(\t.*\n)*\t.*Mutex.*\n\tmain\.\S+ \(.*/store/\w+\.go:\d+`, r.Failure.Detail)
		require.NotContains(t, r.Failure.Detail, "epoll_pwait")
		require.NotContains(t, r.Failure.Detail, "goexit1")
	})
	t.Run("an Init that hangs has its threads", func(t *testing.T) {
		hanging := afterScript(p, "", "")
		hanging.Init = func(programiface.Node) []string { return []string{"-c", "sleep 1d"} }
		r := storeRun{steps: kills}.on(t, hanging)
		requireFailure(t, r, outcome.ContractProgram, "did not exit")
		require.Regexp(t, `thread "sleep" .* has been in clock_nanosleep for`, r.Failure.Detail)
	})
	t.Run("a start that needs a hidden file has no verdict", func(t *testing.T) {
		r := storeRun{steps: kills}.on(t, afterScript(p, "cat /proc/interrupts || exit 1", ""))
		requireFailure(t, r, outcome.Unsimulated, "/proc/interrupts")
	})
	t.Run("a hidden file excuses a failure only until the cluster has worked without it", func(t *testing.T) {
		lateKill := storeRun{steps: func(c *programs.Programs) {
			c.Sleep(15 * time.Second)
			kills(c)
		}}
		collector := afterScript(p, "while sleep 10; do cat /proc/interrupts; done &", "deadlocks")
		requireFailure(t, lateKill.on(t, collector), outcome.ServiceLiveness, "")

		inRecovery := afterScript(p, "test -e log && cat /proc/interrupts", "deadlocks")
		requireFailure(t, lateKill.on(t, inRecovery), outcome.Unsimulated, "/proc/interrupts")
	})
	t.Run("a recovery that needs a missing call has no verdict", func(t *testing.T) {
		testenv.NeedCommands(t, "ipcmk")
		r := storeRun{steps: kills}.on(t, afterScript(p, "ipcmk --queue || test ! -e log || exit 1", ""))
		requireFailure(t, r, outcome.Unsimulated, "the syscall msgget")
	})
	t.Run("a failure after a missing call has no verdict", func(t *testing.T) {
		testenv.NeedCommands(t, "ipcmk")
		r := storeRun{steps: kills}.on(t, afterScript(p, "test -e log && ipcmk --queue", "deadlocks"))
		requireFailure(t, r, outcome.Unsimulated, "the syscall msgget")
		require.Equal(t, outcome.NoVerdict, r.Failure.Property.Class())
	})
	t.Run("a cluster that has worked excuses an optional call", func(t *testing.T) {
		always := afterScript(p, "mkfifo a", "lock-file")
		later := afterScript(p, "test -e log && mkfifo a", "lock-file")
		requireFailure(t, storeRun{steps: kills}.on(t, always), outcome.Recovery, "")
		requireFailure(t, storeRun{steps: kills}.on(t, later), outcome.Unsimulated, "Recovery: .*mknod")
	})
	t.Run("a server must stay in the foreground until SIGTERM", func(t *testing.T) {
		r := storeRun{steps: kills}.on(t, afterScript(p, "sleep 1000 & exit", ""))
		requireFailure(t, r, outcome.Unsimulated, "must stay in the foreground")
		r = storeRun{steps: repeatedly(func(c *programs.Programs) { c.Shutdown(0) })}.
			on(t, afterScript(p, "trap 'exit 0' TERM; "+p.Command+" '' & wait", ""))
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Empty(t, r.Hints)
	})
	t.Run("a report quotes the message of a crash", func(t *testing.T) {
		script := `printf '\033[31mError: full\033[0m\n    at f (a.js:1)\n\nNode.js v20\n'; exit 1`
		r := storeRun{steps: kills}.on(t, afterScript(p, script, ""))
		requireFailure(t, r, outcome.ServerError, "")
		require.Equal(t, "Error: full", r.Failure.Quote)
	})
	t.Run("one seed runs twice", func(t *testing.T) {
		r := runScenario(t, afterScript(p, "", ""), "NoFaults", 1)
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Greater(t, r.Program.ReproducedSyscalls, 1000)

		// A symbolic link leads to the kernel's own file, which has the real time.
		r = runScenario(t, afterScript(p, "ln -s /proc/uptime /tmp/up; grep . /tmp/up", ""), "NoFaults", 1)
		require.Equal(t, 1, r.Program.DivergedSeeds)
		require.Regexp(t, `is NOT deterministic.* first call that differs is write of thread "grep"`, r.Hints)
	})
}
