package bubble

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"
	"testing/cryptotest"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

var isExact = hooks.Seed != 0

// IsExact reports whether a run always repeats with the same seed, because this binary has the
// runtime of raftcheck exact.
func IsExact() bool { return isExact }

// CatchEnds calls panicked if a goroutine of a node does not recover from a panic, and exited if a goroutine calls
// os.Exit. After panicked, only the goroutine ends. exited must not return. CatchEnds needs the runtime of raftcheck
// exact, and holds until [Run] returns.
func CatchEnds(panicked func(value any), exited func(code int)) {
	if isExact && !hasAbandoned.Load() {
		hooks.Panicked, hooks.Exited = panicked, exited
	}
}

// hasAbandoned means that goroutines of an earlier run may still act. The present run must not get their reports.
var hasAbandoned atomic.Bool

// EndGoroutine ends the caller's goroutine like the end of its process. The deferred calls of the implementation do not
// run, because they may unlock a mutex that it has released for a moment. That needs the runtime of raftcheck exact,
// and a goroutine that the implementation has started.
func EndGoroutine() {
	if isExact {
		var callers [64]uintptr
		all := callers[:runtime.Callers(0, callers[:])]
		var first frame
		for frames, more := runtime.CallersFrames(all[max(0, len(all)-3):]), true; more; {
			var f runtime.Frame
			if f, more = frames.Next(); !frameOf(f).isStandard() {
				first = frameOf(f)
			}
		}
		if len(all) < len(callers) && first.function != "" && first.isForeign() {
			hooks.Vanish()
		}
	}
	runtime.Goexit()
}

// seedAll sets the seed of all random numbers and choices of a run that can be set. It returns a
// function that ends this.
//
// With the runtime of raftcheck exact, goroutines also run in the same order. Until the run ends, the program
// has one processor, and the garbage collector, which stops goroutines, waits for [CollectGarbage].
func seedAll(t *testing.T, seed uint64) (end func()) {
	seedCryptoRand(t, seed)
	if !isExact {
		return func() {}
	}
	hooks.Seed = seed
	processors, percent, limit := runtime.GOMAXPROCS(1), debug.SetGCPercent(-1), debug.SetMemoryLimit(most)
	return func() {
		hooks.Panicked, hooks.Exited = nil, nil
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
		runtime.GOMAXPROCS(processors)
	}
}

const (
	// most is the memory at which the garbage collector no longer waits for [CollectGarbage].
	most = 1 << 30
	// worthwhile is the size of the heap from which a collection is worth its time.
	worthwhile = 24 << 20
)

// collectFrom is the size of the heap at which CollectGarbage collects next.
var collectFrom uint64 = worthwhile

// CollectGarbage must be called repeatedly in the bubble, while all other goroutines there wait. It has
// an effect only with the runtime of raftcheck exact.
func CollectGarbage() {
	if !isExact || heapSize() < collectFrom {
		return
	}
	runtime.GC()
	collectFrom = max(worthwhile, 4*heapSize())
}

// heapSize returns the size of all objects in bytes, including garbage.
func heapSize() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}

// seedCryptoRand seeds package crypto/rand until the test ends. Some libraries draw their election
// timeouts from it.
func seedCryptoRand(t *testing.T, seed uint64) {
	// In parallel tests, SetGlobalRandom panics. Then only the runs of such libraries do not repeat.
	defer func() { _ = recover() }()
	cryptotest.SetGlobalRandom(t, seed)
}
