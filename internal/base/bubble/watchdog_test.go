package bubble

import (
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/race"
)

const timeout = time.Second

// quiet returns a watchdog for a run that has made no progress for some time. In that time, the
// process used the given CPU time.
func quiet(bubble int, lasted, processor time.Duration) *watchdog {
	w := newWatchdog(Limits{Timeout: timeout, Memory: 1 << 20}, func() Progress { return Progress{} },
		func() int { return bubble })
	w.last = Progress{}
	w.sinceProgress.lasted = lasted
	w.cpuAtProgress -= processor
	return w
}

// TestStuckIsNotStarved checks that a run is stuck if it had CPU time, or if none of its
// goroutines can run.
func TestStuckIsNotStarved(t *testing.T) {
	own := allGoroutines()[0].bubble
	require.Nil(t, quiet(own, 0, 0).checkLimits(time.Now()), "shorter than the timeout")
	require.Equal(t, Stuck, quiet(own, 2*timeout, timeout).checkLimits(time.Now()).End, "the run had processor time")
	require.Equal(t, Stuck, quiet(own, 2*timeout, 0).checkLimits(time.Now()).End, "no goroutine of the bubble can run")
}

func TestStarvedRunIsOnlyStuckOnceItHasHadCPUTime(t *testing.T) {
	var stop atomic.Bool
	number, ended := make(chan int), make(chan struct{})
	go func() {
		defer close(ended)
		synctest.Test(t, func(*testing.T) {
			number <- allGoroutines()[0].bubble
			for !stop.Load() {
			}
		})
	}()
	defer func() {
		stop.Store(true)
		<-ended
	}()

	w := quiet(<-number, time.Hour, 0)
	cpu := w.cpuAtProgress
	require.False(t, w.stuck(time.Now(), cpu, timeout))
	require.Greater(t, w.cpuAtProgress, cpu, "the dumps are not charged to the run")
	require.Zero(t, w.sinceProgress.lasted, "the next dump is only due after another timeout")

	w.sinceProgress.lasted = 2 * timeout
	require.True(t, w.stuck(time.Now(), w.cpuAtProgress+timeout, timeout))
}

func TestStatesThatOnlyNeedCPU(t *testing.T) {
	for state, want := range map[string]bool{
		"runnable, synctest bubble 1":          true,
		"wait for GC cycle, synctest bubble 1": true,
		"GC assist wait":                       true,
		"sync.Mutex.Lock, synctest bubble 1":   false,
		"runnable, synctest bubble 2":          false,
	} {
		all := parseGoroutines("goroutine 7 [" + state + "]:\nmain.f()\n\t/src/main.go:1 +0x1\n")
		require.Len(t, all, 1)
		require.Equal(t, want, waitsForCPU([][]goroutine{all, all}, 1), state)
		require.Equal(t, want && all[0].bubble == 1, waitsForCPU([][]goroutine{nil, all}, 1), "once: %s", state)
	}
}

func TestRunThatResumesDuringTheDumpsIsNotStuck(t *testing.T) {
	w := quiet(0, 2*timeout, 0)
	w.progress = func() Progress { return Progress{Events: 1} }
	require.False(t, w.stuck(time.Now(), w.cpuAtProgress, timeout))
}

// TestEventsAreProgress checks that new events count as progress, even if virtual time does not
// advance.
func TestEventsAreProgress(t *testing.T) {
	w := quiet(0, 2*timeout, timeout)
	events := 0
	w.progress = func() Progress { events++; return Progress{Events: events} }
	for range 100 {
		require.Nil(t, w.checkLimits(time.Now()))
		w.sinceProgress.lasted += 2 * timeout
		w.cpuAtProgress -= timeout
	}
}

// TestCrawlingRunIsAbandoned checks the limit on the CPU time of a run.
func TestCrawlingRunIsAbandoned(t *testing.T) {
	w := quiet(0, 0, 0)
	w.progress = func() Progress { return Progress{Now: w.last.Now + time.Second, Events: 9, Printed: 7 << 20} }
	limit, text := 20*timeout, "20s"
	if race.Enabled {
		limit, text = 200*timeout, "3m20s"
	}
	w.began = CPUTime() - limit/2
	require.Nil(t, w.checkLimits(time.Now()))
	w.began -= limit / 2
	o := w.checkLimits(time.Now())
	require.Equal(t, Slow, o.End)
	require.Equal(t, []string{"the run used " + text + " of CPU time for 2.000000s of virtual time with 9 events",
		"the replicas printed 7 MiB. The run is faster if they print less, such as only the last entries of a log"},
		o.Facts)
}

func TestRunWithResultEndsSoon(t *testing.T) {
	w := quiet(0, 2*timeoutAfterResult, timeoutAfterResult)
	w.limits.Timeout = time.Hour
	require.Nil(t, w.checkLimits(time.Now()))
	events := 0
	w.progress = func() Progress { events++; return Progress{HasResult: true, Events: events} }
	require.Equal(t, Stuck, w.checkLimits(time.Now()).End)
}

// TestStopwatchIgnoresLongGaps checks that the time of a stopped process does not count.
func TestStopwatchIgnoresLongGaps(t *testing.T) {
	var s Stopwatch
	now := time.Now()
	require.Zero(t, s.Tick(now))
	require.Equal(t, checkInterval, s.Tick(now.Add(checkInterval)))
	require.Equal(t, checkInterval+maxCheckGap, s.Tick(now.Add(10*time.Hour)), "after ten hours without a check")
	s.Restart(now)
	require.Zero(t, s.Tick(now))
}

func TestRunReturnsAfterItsGoroutines(t *testing.T) {
	constant := func() Progress { return Progress{Now: 7} }
	o := Run(t, 1, Limits{Timeout: time.Minute, Memory: 1 << 20}, constant, func() { time.Sleep(time.Hour) })
	require.Equal(t, Outcome{End: Returned, At: 7}, o)
}

func TestOutcomeOfPanic(t *testing.T) {
	_, ok := OutcomeOfPanic("panic: something else: it broke")
	require.False(t, ok)
	stuck := Outcome{End: Stuck, At: 7, Facts: []string{"it loops\n\nfor ever"}, Places: []string{"a.b (c.go)"}}
	o, ok := OutcomeOfPanic("panic: " + strings.ReplaceAll(stuck.panicMessage(), "\n", "\n\t") + " [recovered]")
	require.True(t, ok)
	require.Contains(t, o.Facts[1], "it does not stop")
	o.Facts = o.Facts[:1]
	require.Equal(t, stuck, o)
	_, ok = OutcomeOfPanic("panic: " + Outcome{End: Returned}.panicMessage())
	require.False(t, ok, "the tested code has printed this")
}

// touched allocates memory and writes to each page.
func touched(mib int) [][]byte {
	var all [][]byte
	for range mib {
		block := make([]byte, 1<<20)
		for i := 0; i < len(block); i += 1 << 12 {
			block[i] = 1
		}
		all = append(all, block)
	}
	return all
}

func TestGarbageDoesNotCount(t *testing.T) {
	const size = 256
	kept := touched(size)
	limit := memoryHeld() - size/2
	require.Contains(t, tooMuchMemory(limit), "the process uses ")
	runtime.KeepAlive(kept)
	kept = nil
	require.Greater(t, memoryHeld(), limit, "the garbage is not collected yet")
	require.Empty(t, tooMuchMemory(limit))
}

// TestOnlyLiveMemoryCounts fragments the heap, so that the process cannot return its garbage to the operating system.
func TestOnlyLiveMemoryCounts(t *testing.T) {
	const mebibytes, objectSize, keptOneIn = 128, 512, 8
	objects := make([][]byte, mebibytes<<20/objectSize)
	for i := range objects {
		objects[i] = make([]byte, objectSize)
	}
	debug.FreeOSMemory()
	limit := memoryHeld() - mebibytes/4
	require.NotEmpty(t, tooMuchMemory(limit))

	for i := range objects {
		if i%keptOneIn != 0 {
			objects[i] = nil
		}
	}
	require.Empty(t, tooMuchMemory(limit))
	require.Greater(t, memoryHeld(), limit)
	runtime.KeepAlive(objects)
}
