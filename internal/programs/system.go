package programs

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// System returns the system under test for [scenario.Scenario.Program].
func System(setup Setup) scenario.System { return system{setup} }

type system struct{ Setup }

func (s system) Describe() raftiface.Implementation { return s.Implementation() }

// CanOmit returns false, because a run takes seconds.
func (system) CanOmit() bool { return false }

func (s system) Play(t *testing.T, sc scenario.Scenario, config sim.Config) *rules.Result {
	s.StartsOld = sc.StartsOld
	steps := func(c *Programs) { sc.Program(c.Sim, c) }
	if sc.RunsTwice {
		return RunTwice(t, sc.Configure(config), s.Setup, steps)
	}
	return Run(t, sc.Configure(config), s.Setup, steps)
}
