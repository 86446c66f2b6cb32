package sim

import (
	"fmt"
	"slices"
	"time"
)

// Sprintf is like [fmt.Sprintf], but rounds durations. Timeouts are derived from measurements, so a failure would
// otherwise show them to the nanosecond.
func Sprintf(format string, args ...any) string {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers' formats
	}

	shown := slices.Clone(args)
	for i, arg := range shown {
		if d, ok := arg.(time.Duration); ok {
			shown[i] = rounded(d)
		}
	}
	return fmt.Sprintf(format, shown...)
}

// rounded rounds a duration for use in a report.
func rounded(d time.Duration) time.Duration {
	if d < 10*time.Millisecond {
		return d.Round(10 * time.Microsecond)
	}
	return d.Round(time.Millisecond)
}
