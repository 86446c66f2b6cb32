package sim

import (
	"fmt"
	"slices"
	"strings"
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

// Upcoming names the k-th future occurrence of something, counting from 1, as in "next save" or "3rd save from now".
func Upcoming(k int, noun string) string {
	if k == 1 {
		return "next " + noun
	}

	suffix := "th"
	isTeen := k%100/10 == 1
	if digit := k % 10; !isTeen && 1 <= digit && digit <= 3 {
		suffix = []string{"st", "nd", "rd"}[digit-1]
	}
	return fmt.Sprintf("%d%s %s from now", k, suffix, noun)
}

// describePartition lists the sides of a partition of size nodes. A node that is in no group is a side of its own.
func describePartition(size int, groups ...[]int) string {
	var sides []string
	for _, group := range groups {
		sides = append(sides, fmt.Sprint(group))
	}

	grouped := slices.Concat(groups...)
	for node := range size {
		if !slices.Contains(grouped, node) {
			sides = append(sides, fmt.Sprint([]int{node}))
		}
	}
	return "partition " + strings.Join(sides, " / ")
}
