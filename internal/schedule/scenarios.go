package schedule

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// A random scenario has a schedule for each seed.
type random struct {
	scenario.Scenario
	subject  Subject
	generate func(subject Subject, seed uint64, impl raftiface.Implementation) Schedule
}

// These are the claims of Swarm and of files.
const (
	raftClaim = "Client operations are linearizable during random faults, " +
		"and the cluster commits commands after the faults stop."
	serviceClaim = "The service stays linearizable during random faults, and answers its clients after the faults stop."
	programClaim = "The cluster stays linearizable while faults overlap, and answers after they stop."
)

const figure3 = "§3, Figure 3"

// generators returns all random scenarios. Those for whole programs depend on the description of one.
func generators(p programiface.Program) []random {
	of := func(name, claim, paper string, replicas, seeds int) scenario.Scenario {
		return scenario.Scenario{Name: name, Claim: claim, Paper: paper, Replicas: replicas, Seeds: seeds}
	}
	const (
		raftAmbush = "Faults between the steps of the protocol do no harm, " +
			"and the cluster stays as good as a new one."
		serviceAmbush = "The service stays linearizable if faults come between the steps of the protocol, " +
			"and then answers."
		absence = "A write takes effect once, also if its client is cut off for minutes and then repeats it."
	)
	return append([]random{
		{of("Swarm", raftClaim, figure3, 7, 15), Raft, generateSwarm},
		{of("Ambush", raftAmbush, figure3, 9, 3*len(setups)), Raft, generateAmbush},
		{of("AbsentClients", absence, "thesis §6.3", 3, 2), Service, generateAbsences},
		{of("Swarm", serviceClaim, figure3, 7, 20), Service, generateSwarm},
		{of("Ambush", serviceAmbush, figure3, 9, 10), Service, generateAmbush},
	}, programGenerators(p)...)
}

// ForRafts returns the random scenarios for a Raft.
func ForRafts() []scenario.Scenario { return scenariosFor(Raft, generators(programiface.Program{})) }

// ForServices returns the random scenarios for a service without shards.
func ForServices() []scenario.Scenario {
	return scenariosFor(Service, generators(programiface.Program{}))
}

// ForProgram returns the scenarios for a whole program.
func ForProgram(p programiface.Program) []scenario.Scenario {
	return scenariosFor(Program, generators(p))
}

func scenariosFor(subject Subject, candidates []random) (all []scenario.Scenario) {
	for _, r := range candidates {
		if r.subject != subject {
			continue
		}
		r.Vary = func(seed uint64, impl raftiface.Implementation) scenario.Scenario {
			varied := r.generate(subject, seed, impl).Scenario()
			varied.Name, varied.Claim, varied.Paper, varied.RunsTwice = r.Name, r.Claim, r.Paper, r.RunsTwice
			if r.Name == maintenance {
				varied.Program = aimedAtAdmin(varied.Program)
			}
			return varied
		}
		all = append(all, r.Scenario)
	}
	return all
}

// FileScenario is the name of the scenario that runs the schedule in a file.
const FileScenario = "Schedule"

// Scenario returns the schedule as a scenario with the name [FileScenario].
func (s Schedule) Scenario() scenario.Scenario {
	sc := scenario.Scenario{
		Name: FileScenario, Paper: figure3,
		Claim: map[Subject]string{Raft: raftClaim, Service: serviceClaim, Program: programClaim}[s.Subject],
		Seed:  &s.Seed, Replicas: s.Replicas, Members: s.Members, Needs: s.needs(),
	}
	if s.parts() > 0 {
		sc.Reduce = s.reduce
	}
	s.setRun(&sc)
	return sc
}

// Pinned is [scenario.Suite.Pinned] for a Raft. It returns the regressions of the package under test, and then the
// schedule in a file, unless the path is "".
func Pinned(file string) (scenarios []scenario.Scenario, err error) {
	paths, err := filepath.Glob("testdata/regressions/*.json")
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	for _, path := range paths {
		s, err := ReadFile(path, Raft)
		if err != nil {
			return nil, err
		}
		sc := s.Scenario()
		sc.Name = "regression-" + strings.ReplaceAll(strings.TrimSuffix(filepath.Base(path), ".json"), " ", "-")
		scenarios = append(scenarios, sc)
	}
	scheduled, err := Raft.Scheduled(file)
	return append(scenarios, scheduled...), err
}

// Scheduled is [scenario.Suite.Pinned] for a subject without regressions. It returns the schedule in a file, unless the
// path is "".
func (subject Subject) Scheduled(path string) ([]scenario.Scenario, error) {
	if path == "" {
		return nil, nil
	}
	s, err := ReadFile(path, subject)
	if err != nil {
		return nil, err
	}
	return []scenario.Scenario{s.Scenario()}, nil
}

// needs returns the features that the schedule requires.
func (s Schedule) needs() raftiface.Features {
	return raftiface.Features{
		Snapshots:      s.SnapshotEvery > 0 || s.does(Compact, Grow),
		LeaderTransfer: s.does(Transfer),
		Membership:     s.Members > 0 || s.does(Join, Learn, Remove, Change, Destroy),
		JointConsensus: s.does(Change),
		Learners:       s.does(Learn),
	}
}

// does reports whether the schedule has an action of one of the kinds.
func (s Schedule) does(kinds ...Kind) bool {
	return slices.ContainsFunc(s.Actions, func(a Action) bool { return slices.Contains(kinds, a.Do) })
}

// run runs the operations and actions of the schedule, and returns at its end. Only actions
// delay locks, so that a reduced schedule shows whether the delays matter.
func (s Schedule) run(simulation *sim.Sim, w runner) {
	c := target{simulation, w, s.Subject, w.Leader}
	for _, a := range s.Actions {
		if most := c.MaxMessage() >> 10; (a.Do == Propose || a.Do == WriteLarge) && most > 0 && a.Kilobytes >= most {
			c.Require(false, "%s has commands of %d KB; want less than MaxMessage, which is %d KB",
				a.Do, a.Kilobytes, most)
		}
	}
	c.StopStalls()
	if s.followsCues() {
		c = c.following()
	}
	if s.Machines != (Machines{}) {
		c.SetBandwidths(s.Machines.Link<<10, s.Machines.Disk<<10)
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
		began := c.Now()
		a.perform(c)

		switch {
		case verbs[a.Do].waits:
			waited = Moment(c.Now()) - a.At
		case verbs[a.Do].postpones:
			waited += Moment(c.Now() - began)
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
