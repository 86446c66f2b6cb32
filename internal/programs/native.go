package programs

import (
	"fmt"
	"testing"

	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// RunTwice is like [Run], but repeats a run of a command that has passed. A note says if the second run differs.
// If that one fails, it is the result.
func RunTwice(t *testing.T, config sim.Config, p Setup, scenario func(c *Programs)) *rules.Result {
	r, first := run(t, config, p, scenario, p.isNative())
	if !p.isNative() || r.Failure != nil || r.Program == nil {
		return r
	}
	config.Watch = nil
	again, second := run(t, config, p, scenario, true)
	if again.Failure != nil {
		if r = again; r.Program == nil {
			return r
		}
	}
	n := 0
	for n < min(len(first), len(second)) && first[n] == second[n] {
		n++
	}
	if n == max(len(first), len(second)) {
		r.Program.ReproducedSyscalls = n
	} else {
		r.Program.DivergedSeeds = 1
		r.Hints = append(r.Hints, "the program does NOT repeat with the same seed, so a failure may not replay. "+
			describeDifference(first[n:], second[n:]))
	}
	return r
}

// describeDifference describes the first calls of two lists.
func describeDifference(first, second []machine.Call) string {
	describe := func(calls []machine.Call) string {
		if len(calls) == 0 {
			return "missing"
		}
		return calls[0].String()
	}
	if a, b := describe(first), describe(second); a != b {
		return fmt.Sprintf("The first call that differs is %s in one run, and %s in the other", a, b)
	}
	return fmt.Sprintf("The first call that differs is %v. It has other data, another place or another time", first[0])
}
