package exact

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// TestRuntimeWithRaceDetector runs the tests that depend on the race detector in a build that has it.
func TestRuntimeWithRaceDetector(t *testing.T) {
	testenv.Long(t, "builds the runtime with the race detector")
	testenv.NeedCommands(t, "gcc")

	names := []string{"TestExactLockHookIsSynchronized", "TestExactLongWorkIsNotSlowedDown"}
	exit, stdout, stderr := runExact(t, moduleRoot, "--", "go", "test", "-race", "-count=1", "-v",
		"-run", strings.Join(names, "|"), "./cmd/raftcheck/internal/exact")
	require.Zero(t, exit, "%s%s", stdout, stderr)
	for _, name := range names {
		require.Contains(t, stdout, "--- PASS: "+name)
	}
}

// Parts of package sync make the race detector ignore all synchronization. If the lock hook ran there, the detector
// would report the hook's shared state as a race, and the user's run would fail.
func TestExactLockHookIsSynchronized(t *testing.T) {
	const goroutines = 50 // With only two, the detector often misses the race.
	for name, c := range map[string]struct {
		use     func()
		unlocks int // the points after an Unlock at which one goroutine may be delayed
	}{
		"Pool":    {use: func() { new(sync.Pool).Get() }},
		"Unlock":  {use: writeOnce, unlocks: 1},
		"RUnlock": {use: readOnce, unlocks: 1},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				var unlocks atomic.Int64
				bubble.DelayLocks(func(at bubble.LockPlace, _ bool) bool {
					if at.Point == hooks.AfterUnlock {
						unlocks.Add(1)
					}
					return false
				})

				var wg sync.WaitGroup
				for range goroutines {
					wg.Go(c.use)
				}
				wg.Wait()
				require.EqualValues(t, goroutines*c.unlocks, unlocks.Load())
			})
		})
	}
}

type guardedCounter struct {
	mu    sync.RWMutex
	count int
}

func writeOnce() {
	var c guardedCounter
	c.mu.Lock()
	c.count++
	c.mu.Unlock()
}

func readOnce() {
	var c guardedCounter
	c.mu.RLock()
	_ = c.count
	c.mu.RUnlock()
}
