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

// IsExact reports whether this binary has the patched runtime of raftcheck exact, which makes every run deterministic.
func IsExact() bool { return isExact }

// CatchEnds calls panicked if a goroutine of a node does not recover from a panic, and exited if a goroutine calls
// os.Exit. After panicked, only the goroutine ends. exited must not return. CatchEnds needs the runtime of raftcheck
// exact, and holds until [Run] returns.
func CatchEnds(panicked func(value any), exited func(code int)) {
	if isExact && !hasAbandoned.Load() {
		hooks.Panicked = panicked
		hooks.Exited = exited
	}
}

// hasAbandoned means that goroutines of an earlier run may still act. The present run must not get their reports.
var hasAbandoned atomic.Bool

// EndGoroutine ends the calling goroutine as if its process had died. It skips the implementation's deferred calls,
// because they might unlock a mutex that the goroutine has temporarily released. Skipping them needs the runtime of
// raftcheck exact and a goroutine that the implementation started. Otherwise EndGoroutine is [runtime.Goexit].
func EndGoroutine() {
	if isExact {
		var callers [64]uintptr
		depth := runtime.Callers(0, callers[:])
		isWholeStack := depth < len(callers)
		entry := entryFrame(callers[:depth])
		if isWholeStack && entry.function != "" && entry.isForeign() {
			hooks.ExitGoroutine()
		}
	}
	runtime.Goexit()
}

// entryFrame returns the function with which a goroutine began: the outermost frame outside the standard library. It
// considers only the three outermost callers, and returns the zero frame if they all are in the standard library.
func entryFrame(callers []uintptr) (entry frame) {
	frames := runtime.CallersFrames(callers[max(0, len(callers)-3):])
	for {
		next, more := frames.Next()
		if f := frameOf(next); !f.isStandard() {
			entry = f
		}
		if !more {
			return entry
		}
	}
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
	processors := runtime.GOMAXPROCS(1)
	percent := debug.SetGCPercent(-1)
	limit := debug.SetMemoryLimit(gcMemoryLimit)
	return func() {
		hooks.Panicked = nil
		hooks.Exited = nil
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
		runtime.GOMAXPROCS(processors)
	}
}

const (
	// gcMemoryLimit is the memory at which the garbage collector no longer waits for [CollectGarbage].
	gcMemoryLimit = 1 << 30
	// minCollectedHeap is the size of the heap from which a collection is worth its time.
	minCollectedHeap = 24 << 20
	// usualGarbage limits the growth of the heap between two collections, unless most of it is live.
	usualGarbage = 256 << 20
)

// nextCollection is the size of the heap at which CollectGarbage collects next.
var nextCollection uint64 = minCollectedHeap

// CollectGarbage must be called repeatedly in the bubble, while all other goroutines there wait. It has
// an effect only with the runtime of raftcheck exact.
func CollectGarbage() {
	if !isExact || heapSize() < nextCollection {
		return
	}
	runtime.GC()
	live := heapSize()
	garbage := min(3*live, max(usualGarbage, live/2))
	nextCollection = max(minCollectedHeap, live+garbage)
}

// heapSize returns the size of all objects in bytes, including garbage.
func heapSize() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}

// seedCryptoRand seeds package crypto/rand until the test ends. Some libraries generate their election
// timeouts from it.
func seedCryptoRand(t *testing.T, seed uint64) {
	// In parallel tests, SetGlobalRandom panics. Then only the runs of such libraries are nondeterministic.
	defer func() { _ = recover() }()
	cryptotest.SetGlobalRandom(t, seed)
}
