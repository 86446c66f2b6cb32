package schedule

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// These parts of a schedule are what the users and the operators of a whole program do.

// withHabits chooses how the clients behave, and when the administrator acts. A busy client can hide a bug: a watch may
// repair a state, and a write may flush a buffer. So some seeds are quiet.
func (s Schedule) withHabits(p programiface.Program, scenario string) Schedule {
	r := rand.New(rand.NewPCG(s.Seed, streamOf(scenario+" habits")))
	s.Pauses, s.Deletes = []int{50, 0, 0, 400}[r.IntN(4)], []int{0, 40}[r.IntN(2)]
	s.Watchers = []int{0, 1, 1, 2}[r.IntN(4)] * s.Replicas
	if scenario == maintenance { // Only a watch shows the positions.
		s.Watchers = max(1, s.Watchers)
	}
	names := slices.Sorted(maps.Keys(p.Admin))
	if len(names) == 0 || r.IntN(4) == 0 {
		return s
	}
	g := generator{Schedule: s, rand: r}
	g.Actions = slices.Clone(s.Actions)
	for range 4 << r.IntN(4) {
		at := Moment(time.Duration(r.Int64N(int64(s.Length) + 1)).Truncate(10 * time.Microsecond))
		g.add(at, Action{Do: Admin, Replica: g.target(), Name: names[r.IntN(len(names))]})
	}
	slices.SortStableFunc(g.Actions, func(a, b Action) int { return cmp.Compare(a.At, b.At) })
	return g.Schedule
}

// sometimesStalled returns the faults of a family. In a third of the seeds, goroutines wait before their locks when a
// process ends. So it ends between two steps that usually follow each other at once.
func (g *generator) sometimesStalled(f family) []fault {
	if !f.endsProcesses || g.rand.IntN(3) > 0 {
		return f.faults
	}
	var all []fault
	for _, one := range f.faults {
		all = append(all, func(g *generator, at Moment) Moment {
			longest := g.span(10*time.Millisecond, 100*time.Millisecond)
			g.add(at, Action{Do: Stall, Count: 4 << g.rand.IntN(3), For: longest})
			return one(g, at+g.span(300*time.Millisecond, 1500*time.Millisecond))
		})
	}
	return all
}

const maintenance = "Maintenance"

// aimedAtAdmin returns steps that count as reached only if a fault interrupts an operation of the administrator.
func aimedAtAdmin(steps func(*sim.Sim, scenario.Programs)) func(*sim.Sim, scenario.Programs) {
	return func(s *sim.Sim, c scenario.Programs) {
		c.AimAtAdmin()
		steps(s, c)
	}
}

// maintenance returns a schedule in which a fault aims at a server during each operation of the administrator.
func (g *generator) maintenance(p programiface.Program) Schedule {
	var faults []fault
	for _, name := range slices.Sorted(maps.Keys(p.Admin)) {
		faults = append(faults, func(g *generator, at Moment) Moment {
			server := new(Target(g.replica()))
			g.add(at, Action{Do: Admin, Replica: server, Name: name})
			switch g.rand.IntN(6) {
			case 0:
				g.addOn(at+g.span(time.Millisecond, 100*time.Millisecond), Kill, *server)
			case 1:
				g.add(at, Action{Do: AfterSave, Replica: server, Count: 1 + g.rand.IntN(g.pace.saves)})
			default:
				g.add(at, Action{Do: BeforeWrite, Replica: server, Count: int(g.between(2, 100))})
			}
			return g.restartAll(at + g.span(300*time.Millisecond, time.Second))
		})
	}
	return g.inTurn(g.sometimesStalled(family{faults: faults, endsProcesses: true}))
}

// members returns a schedule with a spare machine. In each round, a server replaces a member during a fault.
func (g *generator) members(families []family) Schedule {
	const rounds = 2
	g.Members, g.Replicas, g.Clients = g.Replicas, g.Replicas+1, 2*(g.Replicas+1)
	at := g.span(time.Second, 2*time.Second)
	for round := range rounds {
		f := families[g.rand.IntN(len(families))]
		begin := at + g.span(time.Millisecond, time.Second)
		if g.rand.IntN(2) == 0 {
			at, begin = begin, at
		}
		at = g.changeMembers(at, (int(g.Seed%waysToReplace)+round)%waysToReplace)
		at = max(at, f.faults[g.rand.IntN(len(f.faults))](g, begin))
		if round < rounds-1 {
			at = g.add(at, Action{Do: Probe, Promises: []sim.Guarantee{scenario.Minorities}})
			at += g.span(time.Second, 2*time.Second)
		}
	}
	return g.endAt(at)
}

// waysToReplace counts the ways to replace a member.
const waysToReplace = 5

// changeMembers replaces a member in one of these ways.
func (g *generator) changeMembers(at Moment, way int) Moment {
	old := []Target{Leader, Voter}[g.rand.IntN(2)]
	switch way {
	case 0: // An even number of members splits into halves.
		at = g.addOn(at, Join, Outsider) + g.span(6*time.Second, 8*time.Second)
		order := g.rand.Perm(g.Replicas)
		g.add(at, Action{Do: Partition, Groups: [][]int{order[:g.Replicas/2], order[g.Replicas/2:]}})
		return g.addOn(g.heal(at+g.span(4*time.Second, 6*time.Second)), Remove, old)
	case 1:
		g.addOn(at, Destroy, old)
	case 2:
		g.addOn(at, Remove, old)
	case 3: // A member misses the change, and may learn of it from a snapshot.
		g.add(at, Action{Do: Block, Replica: new(Voter), Messages: sim.BlockAll, Earlier: sim.Lose})
		g.addOn(at, Join, Outsider)
		g.addOn(at, Remove, Leader)
		return g.add(at+g.span(12*time.Second, 16*time.Second), Action{Do: Unblock, Earlier: sim.Lose})
	default: // After a probe, the same machine may come back.
		g.addOn(at, Remove, old)
		at = g.add(at+g.span(time.Second, 3*time.Second), Action{Do: Probe})
	}
	return g.addOn(at, Join, Outsider)
}
