package schedule

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/services"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// common has the fields that all scenarios with schedules share.
var common = scenario.Scenario{
	Name: "Swarm",
	Claim: "Client operations are linearizable during random faults, " +
		"and the cluster commits commands after the faults stop.",
	Paper: "§3, Figure 3",
}

// Swarm returns the scenario with a random schedule for each seed. It can also test a service.
func Swarm() scenario.Scenario {
	sc := common
	sc.Replicas = 7
	sc.Seeds = 15
	sc.Vary = func(seed uint64, impl raftiface.Implementation) scenario.Scenario {
		return Generate(seed, impl).Scenario()
	}
	return sc
}

// Ambush returns the scenario whose faults wait for steps of the protocol. It can also test a service.
func Ambush() scenario.Scenario {
	sc := common
	sc.Name, sc.Replicas, sc.Seeds = "Ambush", 9, 3*len(setups)
	sc.Claim = "Faults between the steps of the protocol do no harm, and the cluster stays as good as a new one."
	sc.Vary = func(seed uint64, impl raftiface.Implementation) scenario.Scenario {
		varied := GenerateAmbush(seed, impl).Scenario()
		varied.Name, varied.Claim = sc.Name, sc.Claim
		return varied
	}
	return sc
}

// Scenario returns the schedule as a scenario.
func (s Schedule) Scenario() scenario.Scenario {
	sc := common
	sc.Seed = &s.Seed
	sc.Replicas, sc.Members = s.Replicas, s.Members
	sc.SnapshotEvery = s.SnapshotEvery
	sc.Needs = s.needs()
	sc.Run = func(c *cluster.Cluster) { s.run(target{c.Sim, c, nil, nil, c.Leader, c}) }
	sc.Service = func(c *services.Services) { s.run(target{c.Sim, nil, c, nil, c.Leader, c}) }
	sc.Program, sc.StartsOld = s.runProgram, s.Upgrades
	sc.MaxRaftState = []int{0, 1, 1000}[s.Seed%3]
	sc.Reduce = s.reduce
	return sc
}

// needs returns the features that the schedule requires.
func (s Schedule) needs() raftiface.Features {
	return raftiface.Features{
		Snapshots:      s.SnapshotEvery > 0 || s.does(Compact),
		LeaderTransfer: s.does(Transfer),
		Membership:     s.Members > 0 || s.does(Join, Learn, Remove, Change),
		JointConsensus: s.does(Change),
		Learners:       s.does(Learn),
	}
}

// does reports whether the schedule has an action of one of the kinds.
func (s Schedule) does(kinds ...Kind) bool {
	return slices.ContainsFunc(s.Actions, func(a Action) bool { return slices.Contains(kinds, a.Do) })
}

// Pinned returns the schedules that run first: the regressions of the package under test, and [Scheduled].
func Pinned(file string) (scenarios []scenario.Scenario, err error) {
	paths, err := filepath.Glob("testdata/regressions/*.json")
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	for _, path := range paths {
		sc, err := fromFile(path, "regression "+strings.TrimSuffix(filepath.Base(path), ".json"))
		if err != nil {
			return nil, err
		}
		scenarios = append(scenarios, sc)
	}
	scheduled, err := Scheduled(file)
	return append(scenarios, scheduled...), err
}

// Scheduled returns the schedule in a file, unless the path is "". It is for the field
// Pinned of [scenario.Suite].
func Scheduled(path string) ([]scenario.Scenario, error) {
	if path == "" {
		return nil, nil
	}
	sc, err := fromFile(path, FileScenario)
	if err != nil {
		return nil, err
	}
	return []scenario.Scenario{sc}, nil
}

// FileScenario is the name of the scenario that [Scheduled] returns.
const FileScenario = "Schedule"

func fromFile(path, name string) (scenario.Scenario, error) {
	s, err := ReadFile(path)
	if err != nil {
		return scenario.Scenario{}, err
	}
	sc := s.Scenario()
	sc.Name = strings.ReplaceAll(name, " ", "-")
	return sc, nil
}

// run runs the operations and actions of the schedule, and returns at its end. Only actions
// delay locks, so that a reduced schedule shows whether the delays matter.
func (s Schedule) run(c target) {
	c.StopStalls()
	if s.followsCues() {
		c = c.following()
	}
	c.AllowOutage(time.Duration(s.Length) - c.Now())
	for _, own := range s.byClient() {
		client := c.NewClient()
		c.Go(func() {
			for _, op := range own {
				if sleepUntil(c.Sim, op.At); c.Now() > time.Duration(s.Length) {
					return
				}
				client.Perform(*cmp.Or(op.Replica, new(clients.AnyServer)), op.Input)
			}
		})
	}
	var waited Moment
	for _, a := range s.Actions {
		sleepUntil(c.Sim, waited+a.At)
		if a.perform(c); verbs[a.Do].waits {
			waited = Moment(c.Now()) - a.At
		}
	}
	sleepUntil(c.Sim, waited+s.Length)
}

// byClient returns the operations of each client, in the order of the clients' first operations.
func (s Schedule) byClient() (clients [][]Operation) {
	at := map[int]int{}
	for _, op := range s.Operations {
		i, known := at[op.Client]
		if !known {
			i = len(clients)
			at[op.Client] = i
			clients = append(clients, nil)
		}
		clients[i] = append(clients[i], op)
	}
	return clients
}

func sleepUntil(c *sim.Sim, m Moment) {
	if left := time.Duration(m) - c.Now(); left > 0 {
		c.Sleep(left)
	}
}
