//go:build unix

package broken

import (
	"log"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raftiface"
)

// TestIsolation runs TestEnding with -raft.isolate. If a scenario ends its process, that is a
// failure, and the scenarios after it still run.
func TestIsolation(t *testing.T) {
	testenv.Slow(t, "starts a process for every run and rerun")
	t.Setenv("GOMAXPROCS", "2") // for MapRace
	text := ending(t, "^TestEnding$/^(Before|Panics|Fatal|Exits|ExitsWell|MapRace|After)$", time.Second,
		"-raft.procs=1")
	require.Contains(t, text, "--- PASS: TestEnding/Before")
	require.Regexp(t,
		`ending/Panics, seed 1: Panic at [\d.]+s: the implementation panicked or crashed
 +the process crashed with a panic: out of luck
 +in \S+/broken\.panics \(.*/isolate_test\.go:\d+\)`, text)
	require.Regexp(t, `ending/Fatal, seed 1: Exit at [\d.]+s: .*
 +the implementation ended the process \(exit status 1\), for example with os\.Exit or log\.Fatal, `+
		`after it printed ".* cannot go on"
 +its last output:
 +.* cannot go on`, text)
	require.Regexp(t, `ending/Exits, seed 1: Exit at [\d.]+s: .*
 +the implementation ended the process \(exit status 3\)`, text)
	require.Regexp(t, `ending/ExitsWell, seed 1: Exit at [\d.]+s: .*
 +the implementation ended the process with os\.Exit\(0\)
 +in \S+/broken\.exitsWell`, text)
	// With -race, the race detector reports the race first.
	require.Regexp(t, `ending/MapRace, seed 1: (Data Race.*|Panic.*
 +the process crashed with a fatal error: concurrent map writes
 +in \S+/broken\.mapRace)`, text)
	require.Regexp(t, `replay: +go run \S+ replay \S+/ending-Panics-seed1`, text)
	require.Contains(t, text, "--- FAIL: TestEnding/Panics ")
	require.Contains(t, text, "--- PASS: TestEnding/After")
}

// TestIsolationContinues has a scenario that ends its process with the second of three seeds.
func TestIsolationContinues(t *testing.T) {
	for _, flags := range [][]string{{}, {"-raft.procs=2"}, {"-raft.isolate=false", "-raft.procs=2"}} {
		text := ending(t, "^TestEnding$/^PanicsLater$", time.Second, append(flags, "-raft.seeds=3")...)
		require.Regexp(t, `(?s)Passed.*seed 1.*FAILED.*seed 2.*ending/PanicsLater, seed 2: `+
			`Panic at .*out of luck.*Passed.*seed 3.*1 of 3 seeds failed`, text)
	}
}

// TestIsolationKillsStoppedProcess stops a whole process, including its watchdog.
func TestIsolationKillsStoppedProcess(t *testing.T) {
	testenv.Slow(t, "waits for a stopped process in every rerun")
	text := ending(t, "^TestEnding$/^Stops$", 50*time.Millisecond)
	require.Regexp(t, `ending/Stops, seed 1: Stuck: .*
 +the worker process showed no activity for 750ms; raftcheck killed it
 +it printed nothing`, text)
}

// ending runs TestEnding with -raft.isolate and returns its output. At least one scenario must
// fail.
func ending(t *testing.T, pattern string, timeout time.Duration, flags ...string) string {
	exe, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(exe, append([]string{
		"-raft.isolate", "-test.run=" + pattern, "-test.v", "-raft.artifacts=" + t.TempDir(),
	}, flags...)...)
	cmd.Env = append(os.Environ(), endingEnv+"="+timeout.String())
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	require.Error(t, err)
	return string(out)
}

// endingEnv enables TestEnding. Its value is the timeout.
const endingEnv = "BROKEN_ENDING"

// lateFault is a function that every replica calls after a second.
var lateFault atomic.Pointer[func()]

func TestEnding(t *testing.T) {
	timeout, err := time.ParseDuration(os.Getenv(endingEnv))
	if err != nil {
		t.Skip("only TestIsolation runs this test, because it ends the process")
	}
	impl := implementation(func(raftiface.Env) breakage {
		return breakage{run: func(*Raft) {
			time.Sleep(time.Second)
			if f := lateFault.Load(); f != nil {
				(*f)()
			}
		}}
	})
	impl.WallTimeout = timeout
	ends := func(name string, f func()) scenario.Scenario {
		return newScenario(name, func(c *cluster.Cluster) {
			lateFault.Store(&f)
			c.Sleep(2 * time.Second)
		})
	}
	gotest.Test{System: scenario.Raft(impl)}.Run(t, scenario.Suite{Name: "ending", Scenarios: []scenario.Scenario{
		newScenario("Before", func(c *cluster.Cluster) { c.Commit(3) }),
		ends("Panics", panics),
		newScenario("PanicsLater", func(c *cluster.Cluster) {
			f := func() {}
			if c.Seed() == 2 {
				f = panics
			}
			lateFault.Store(&f)
			c.Sleep(2 * time.Second)
		}),
		ends("Fatal", func() { log.Fatal("cannot go on") }),
		ends("Exits", func() { os.Exit(3) }),
		ends("ExitsWell", exitsWell),
		ends("MapRace", mapRace),
		newScenario("After", func(c *cluster.Cluster) { c.Commit(3) }),
		ends("Stops", stops),
	}})
}

// stops stops the process. The signal may take a moment, so the function does not return.
func stops() {
	syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	for {
		runtime.Gosched()
	}
}

func panics() { panic("out of luck") }

func exitsWell() { os.Exit(0) }

func mapRace() {
	m := map[int]int{}
	for range 2 {
		go func() {
			for i := range 1_000_000 {
				m[i%10] = i
			}
		}()
	}
}
