package scenario

import (
	"slices"
	"testing"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/internal/sim/services"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// A System is the code under test: a Raft, a service, a program or a store. Drivers and workers know it only
// through this interface.
type System interface {
	// Describe returns the system's name, features and options. Make may be nil in the result.
	Describe() raftiface.Implementation
	// Validate returns an error if the user's description is incomplete or contradicts itself.
	Validate() error
	// Play executes one run. If the scenario is random, sc must be the result of [Scenario.Vary]. Play fills in the
	// fields of config that describe the implementation and the cluster.
	Play(t *testing.T, sc Scenario, config sim.Config) *record.Result
	// CanOmitFaults reports whether the worker may rerun a failed seed dozens of times, each without some of its
	// faults, to find out which ones matter. See [sim.Omissions].
	CanOmitFaults() bool
}

// Waiving returns a system whose runs leave out some demands.
func Waiving(system System, demands ...sim.Demand) System { return waiving{system, demands} }

type waiving struct {
	System
	demands []sim.Demand
}

func (w waiving) Play(t *testing.T, sc Scenario, config sim.Config) *record.Result {
	config.Waived = slices.Concat(config.Waived, w.demands)
	return w.System.Play(t, sc, config)
}

// Size returns the cluster size that the system must support. For a program that is the number of initial members,
// without the spare machines that may join later.
func (sc Scenario) Size() int {
	if sc.Program != nil && sc.Members > 0 {
		return sc.Members
	}
	return sc.Replicas
}

// Configure returns config with the scenario's cluster size and initial members. It forbids crashes if the scenario has
// none, or if config.Implementation only elects leaders.
func (sc Scenario) Configure(config sim.Config) sim.Config {
	config.Replicas = sc.Replicas
	config.Members = sc.Members
	config.Volatile = sc.Volatile || sc.ElectionsOnly && config.Implementation.ElectionsOnly
	return config
}

// Raft returns the system for [Scenario.Run].
func Raft(impl raftiface.Implementation) System { return raftSystem{impl} }

type raftSystem struct{ raftiface.Implementation }

func (s raftSystem) Describe() raftiface.Implementation { return s.Implementation }

func (raftSystem) CanOmitFaults() bool { return true }

func (s raftSystem) Play(t *testing.T, sc Scenario, config sim.Config) *record.Result {
	config.Implementation = s.Implementation
	return cluster.Run(t, sc.Configure(config), sc.SnapshotEvery, sc.ForRaft())
}

// Service returns the system for [Scenario.Service].
func Service(service serviceiface.Service) System { return serviceSystem{service} }

type serviceSystem struct{ serviceiface.Service }

func (s serviceSystem) Describe() raftiface.Implementation { return s.Implementation() }

func (serviceSystem) CanOmitFaults() bool { return true }

func (s serviceSystem) Play(t *testing.T, sc Scenario, config sim.Config) *record.Result {
	setup := services.Setup{Service: s.Service, MaxRaftState: sc.MaxRaftState, Groups: sc.Groups}
	return services.Run(t, sc.Configure(config), setup, sc.Service)
}

// Store returns the system for [Scenario.Store]. It runs without the simulator.
func Store(name string, options raftiface.Options) System { return storeSystem{name, options} }

type storeSystem struct {
	name string
	raftiface.Options
}

func (s storeSystem) Describe() raftiface.Implementation {
	return raftiface.Implementation{Name: s.name, Options: s.Options}
}

// CanOmitFaults returns false, because a store's faults do not come from the simulator.
func (storeSystem) CanOmitFaults() bool { return false }

func (storeSystem) Play(t *testing.T, sc Scenario, config sim.Config) *record.Result {
	if len(config.Changes) > 0 {
		f := &outcome.Failure{Property: outcome.UnmatchedChange, What: []string{"storage runs cannot be changed"}}
		return &record.Result{Replicas: sc.Replicas, Failure: f, Trace: &trace.Log{}}
	}
	return sc.Store(t, config.TimingSeed()) // A store has no timing, so a variation is another sequence of calls.
}
