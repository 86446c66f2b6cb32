//go:build !unix

package bubble

import "time"

var processStart = time.Now()

// CPUTime returns the real time since the start, because it cannot measure CPU time here.
func CPUTime() time.Duration { return time.Since(processStart) }
