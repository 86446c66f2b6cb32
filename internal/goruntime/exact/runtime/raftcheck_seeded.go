//go:build ignore

package runtime

import _ "unsafe" // for go:linkname

// bubbleSeed is the state of the random numbers in bubbles. It is hooks.Seed.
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
	bubbleSeed += 0x9e3779b97f4a7c15
	x := bubbleSeed
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// randAt returns the random number for maps that are created at a time. It does not change bubbleSeed,
// because packages such as encoding/gob create some maps only once in a process.
//
//go:nosplit
func randAt(now int64) uint64 { return uint64(now) * 0x9e3779b97f4a7c15 }

// initialized is set when all package variables have their values.
var initialized bool
