//go:build ignore

package runtime

import _ "unsafe" // for go:linkname

// bubbleGamma is 2^64 divided by the golden ratio: the increment of SplitMix64 and the multiplier of Fibonacci hashing.
const bubbleGamma = 0x9e3779b97f4a7c15

// bubbleSeed is the state of the random number generator for synctest bubbles. It is linked to hooks.Seed.
//
//go:linkname bubbleSeed
var bubbleSeed uint64 = 1

// bubbleRand returns the next random number. The algorithm is SplitMix64.
//
//go:linkname bubbleRand
func bubbleRand() uint64 {
	if getg().bubble == nil {
		return rand()
	}
	bubbleSeed += bubbleGamma
	x := bubbleSeed
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// randAt replaces the runtime's rand in a bubble, and so decides the order of maps. It hashes the virtual time instead
// of advancing bubbleSeed, because packages such as encoding/gob create some maps only once per process, which would
// give a process's first run other random numbers than later runs.
//
//go:nosplit
func randAt(now int64) uint64 { return uint64(now) * bubbleGamma }

// initialized is set just before main.main runs. Until then, time.Now returns a fixed date, so that package variables
// that are seeded from the clock are deterministic.
var initialized bool
