package bubble

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/cryptotest"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

var isExact = hooks.Seed != 0

// IsExact reports whether a run always repeats with the same seed, because this program has the
// runtime of raftcheck exact.
func IsExact() bool { return isExact }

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
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
		runtime.GOMAXPROCS(processors)
	}
}

const (
	// most is the memory at which the garbage collector no longer waits for [CollectGarbage].
	most = 1 << 30
	// worthwhile is the size of the heap from which a collection is worth its time.
	worthwhile = 100 << 20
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
