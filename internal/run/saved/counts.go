package saved

import (
	"fmt"
	"math"
	"slices"
	"time"
)

const (
	// MinVariations is the smallest number of passing variations that confirms a fix.
	MinVariations = 20
	// MaxVariations is the largest number of variations that one measurement runs.
	MaxVariations = 100_000
	// maxLuck is the highest acceptable probability of confirming an edit that does not affect the bug.
	maxLuck = 0.001
	// enoughFailures is the number of failures at which confirming a fix takes about as many runs as finding them.
	enoughFailures = 10
)

// Counts are the results of the variations of a run, which are numbered from 1 to [Counts.Total].
type Counts struct {
	// Failed counts those that showed the failure, and Other those that ended with a different one.
	Failed int `json:"failed"`
	Other  int `json:"other,omitempty"`
	Passed int `json:"passed"`
	// Unchecked counts those that prove nothing: they missed their target state, were excused, or had no verdict.
	Unchecked int `json:"unchecked,omitempty"`
	// WithFault counts the passing variations in which every fault of [Conditions.Checks] took effect. It is 0 if the
	// failure needs no such fault.
	WithFault int `json:"with_fault,omitempty"`
	// Latest is the latest virtual time at which one of them showed the failure, or 0 if that is not known.
	Latest time.Duration `json:"latest_ns,omitempty"`
}

// Checked returns the number of variations with a verdict.
func (c Counts) Checked() int { return c.Failed + c.Other + c.Passed }

// Total returns the number of variations that ran.
func (c Counts) Total() int { return c.Checked() + c.Unchecked }

func (c Counts) validate() error {
	all := []int{c.Failed, c.Other, c.Passed, c.Unchecked, c.WithFault}
	if slices.Min(all) < 0 || slices.Max(all) > MaxVariations {
		return fmt.Errorf("want from 0 to %d variations, got %+v", MaxVariations, c)
	}
	return nil
}

// IsWellMeasured reports whether further variations of the buggy code would hardly make a fix cheaper to confirm.
func (c Counts) IsWellMeasured() bool {
	return c.Failed >= enoughFailures
}

// PassesToConfirm returns how many variations must pass, while none fails, to confirm the fix of a bug with these
// counts. It reports false if the bug showed too rarely for any feasible number.
//
// This is Fisher's exact test. If an edit does not affect the bug, each failure is as likely to fall on any run before
// the edit as on any run after it. So it takes luck for all of them to fall on the earlier runs.
func (c Counts) PassesToConfirm() (passes int, ok bool) {
	luck := 1.0
	for passes := 1; passes <= MaxVariations; passes++ {
		luck *= 1 - float64(c.Failed)/float64(c.Checked()+passes)
		if luck <= maxLuck {
			return max(passes, MinVariations), true
		}
	}
	return 0, false
}

// MayBeHiddenIn reports whether the share of unchecked runs has grown enough to account for the missing failures.
func (c Counts) MayBeHiddenIn(now Counts) bool {
	const (
		minDeviations = 2       // of a two-proportion z-test
		minHidden     = 1.0 / 3 // the part of the failure rate that the increase must account for
	)
	if c.Total() == 0 || now.Unchecked == 0 {
		return false
	}
	share := func(part, total int) float64 { return float64(part) / float64(max(1, total)) }
	unchecked := share(now.Unchecked, now.Total())

	pooled := share(c.Unchecked+now.Unchecked, c.Total()+now.Total())
	deviation := math.Sqrt(pooled * (1 - pooled) * (share(1, c.Total()) + share(1, now.Total())))
	isSignificant := unchecked-share(c.Unchecked, c.Total()) > minDeviations*deviation

	// After a real fix, the runs that failed miss their target state about as often as the others did. There may
	// have been few others or none, so the estimate uses Laplace's rule of succession.
	ifFixed := share(c.Unchecked+1, c.Total()-c.Failed+2)
	ifHidden := share(c.Unchecked+c.Failed, c.Total())
	return isSignificant && unchecked > ifFixed+minHidden*(ifHidden-ifFixed)
}

// VariationsToDetect returns how many variations a regression runs for a bug with these counts.
func (c Counts) VariationsToDetect() int {
	const (
		expectedFailures = 5 // The chance of seeing none is then below 1%.
		limit            = 200
	)
	if c.Failed == 0 {
		return MinVariations
	}
	return min(expectedFailures*c.Total()/c.Failed, limit)
}
