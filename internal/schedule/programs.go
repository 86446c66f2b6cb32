package schedule

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// slow is the pace of a whole program. Its elections take a second or two, and most faults are long enough for one.
var slow = pace{
	outages: append(slices.Repeat([]bounds{{2 * time.Second, 5 * time.Second}}, 3), quick.outages...),
	jitter:  bounds{5 * time.Millisecond, 200 * time.Millisecond},
	save:    bounds{20 * time.Millisecond, 3 * time.Second},
	saves:   8,
}

// A family is a scenario with some kinds of faults. So the name of a failing scenario points to the cause.
type family struct {
	name, claim   string
	faults        []fault
	isOfNetwork   bool // The faults mean nothing to a single server.
	isOfClocks    bool
	endsProcesses bool
	seeds         int // if more than usual
}

var families = []family{
	{name: "NoFaults", claim: "Concurrent operations take effect one after the other."},
	{
		name: "Partitions", claim: "A server that is cut off does not answer with old data.", isOfNetwork: true,
		faults: []fault{
			withWrites((*generator).isolate), withWrites((*generator).isolate), withWrites((*generator).split),
			withWrites((*generator).cutOneWay),
		},
	},
	{
		name: "Network", claim: "Late packets and reset connections do no harm.", isOfNetwork: true,
		faults: []fault{
			(*generator).changeNetwork, (*generator).swizzle, (*generator).reset,
		},
	},
	{
		name: "Pauses", claim: "A server that stood still does not answer with old data.", isOfNetwork: true,
		faults: []fault{
			(*generator).pauseOne, (*generator).pauseWithLatePackets, (*generator).stall,
		},
	},
	{
		name: "Restarts", claim: "Acknowledged writes survive kill -9 and SIGTERM.", endsProcesses: true,
		faults: []fault{(*generator).kill, (*generator).kill, (*generator).shutdown},
	},
	{
		name: "PowerLosses", claim: "Acknowledged writes survive a power loss at any write or sync.", seeds: 6,
		endsProcesses: true,
		faults: []fault{
			(*generator).crashSome, (*generator).losePowerAtWrite, (*generator).crashAroundSave,
			(*generator).losePowerAtAck, (*generator).losePowerAtAck, (*generator).flap,
		},
	},
	{
		name: "Disks", claim: "A slow, full or failing disk loses no acknowledged write, and the server recovers.",
		faults: []fault{
			(*generator).slowDisk, (*generator).fillDisk, (*generator).failDisk,
		},
	},
	{
		name: "Clocks", claim: "Clocks that jump or run at other speeds do no harm.",
		isOfNetwork: true, isOfClocks: true,
		faults: []fault{(*generator).moveClock, (*generator).isolateSlowClock},
	},
}

// programGenerators returns the scenarios for a whole program.
func programGenerators(p programiface.Program) (all []random) {
	sizes := p.Implementation().Sizes
	add := func(name, claim string, seeds int, lacks string, generate func(seed uint64) Schedule) {
		all = append(all, random{scenario.Scenario{
			Name: name, Claim: claim, Paper: "§8, Jepsen", Replicas: slices.Max(sizes), Seeds: seeds, Missing: lacks,
			RunsTwice: name == families[0].name,
		}, Program, func(_ Subject, seed uint64, _ raftiface.Implementation) Schedule {
			return generate(seed).withHabits(p, name)
		}})
	}
	var allowed []family
	for _, f := range families {
		lacks, seeds := "", 3
		switch {
		case f.isOfClocks && !p.AnyClocks:
			lacks = "Program.AnyClocks"
		case f.isOfNetwork && slices.Max(sizes) == 1:
			lacks = "second server"
		case f.faults == nil:
			seeds = 1
		default:
			seeds = max(seeds, f.seeds)
			allowed = append(allowed, f)
		}
		add(f.name, f.claim, seeds, lacks, func(seed uint64) Schedule {
			g := newProgramGenerator(p, seed, f.name, f.isOfNetwork)
			return g.inTurn(g.sometimesStalled(f))
		})
	}
	lacks := ""
	if slices.Max(sizes) < 3 {
		lacks = "third server"
	}
	add("CatchUp", "A server that has missed many writes gets them all, also if it is hit meanwhile.", 3, lacks,
		func(seed uint64) Schedule { return newProgramGenerator(p, seed, "CatchUp", true).catchUp() })
	if !p.Leaves {
		lacks = "Program.Leaves"
	}
	add("Members", "Servers leave and join during faults. The new members then tolerate the loss of any minority.", 4,
		lacks, func(seed uint64) Schedule { return newProgramGenerator(p, seed, "Members", true).members(allowed) })
	if lacks = ""; len(p.Admin) == 0 {
		lacks = "Program.Admin"
	}
	add(maintenance, "The operations of an administrator do no harm, even if a fault interrupts them.", 6, lacks,
		func(seed uint64) Schedule { return newProgramGenerator(p, seed, maintenance, false).maintenance(p) })
	if lacks = ""; p.UpgradeFrom == "" {
		lacks = "Program.UpgradeFrom"
	}
	add("Upgrade", "The cluster keeps its data while one server after the other gets another version.", 3, lacks,
		func(seed uint64) Schedule { return newProgramGenerator(p, seed, "Upgrade", false).upgrade(p.Leaves) })
	add("Swarm", programClaim, 10, "",
		func(seed uint64) Schedule { return newProgramGenerator(p, seed, "Swarm", false).swarm(allowed) })
	add("Ambush", "Faults just after a write, a sync, a start or an election do no harm.", 3, "",
		func(seed uint64) Schedule { return newProgramGenerator(p, seed, "Ambush", true).ambush(p) })
	return all
}

// newProgramGenerator chooses the size of the cluster. Consecutive seeds have each size in turn, the smallest cluster
// with a majority first.
func newProgramGenerator(p programiface.Program, seed uint64, name string, needsNetwork bool) *generator {
	impl := p.Implementation()
	g := newGenerator(Program, seed, streamOf(name), impl)
	g.pace = slow
	sizes := slices.DeleteFunc(slices.Sorted(slices.Values(impl.Sizes)), func(n int) bool { return n == 1 })
	if len(sizes) == 0 || impl.Supports(1) && !needsNetwork {
		sizes = slices.Insert(sizes, min(1, len(sizes)), 1)
	}
	switch name {
	case "Swarm":
		sizes = append(sizes, sizes[0], sizes[0])
	case "CatchUp", "Members": // Their runs are long, and need only one server that the others can spare.
		sizes = sizes[max(0, slices.IndexFunc(sizes, func(n int) bool { return n >= 3 })):][:1]
	}
	g.Replicas = sizes[(seed-1)%uint64(len(sizes))]
	g.Clients, g.Length = max(4, 2*g.Replicas), g.span(20*time.Second, 20*time.Second)
	switch { // Much data costs time, so few seeds have it. No other choice has these divisors.
	case p.Generate != nil: // The model decides about the data.
	case seed%7 == 3:
		g.ValueBytes = cmp.Or(p.MaxValueSize, clients.MaxValueSize)
		g.Machines.Link = 12_500 // 100 megabits
	case seed%11 == 4:
		g.add(0, Action{Do: Load, Count: 1100 + g.rand.IntN(2000), For: g.span(20*time.Second, 20*time.Second)})
	}
	return g
}

func streamOf(name string) (stream uint64) {
	for _, letter := range name {
		stream = 31*stream + uint64(letter)
	}
	return stream
}

// inTurn returns a schedule in which one fault follows the other. Each kind comes once before any comes again. A probe
// ends each fault.
func (g *generator) inTurn(faults []fault) Schedule {
	if len(faults) == 0 {
		g.Length /= 4
		return g.Schedule
	}
	at := g.span(300*time.Millisecond, time.Second)
	for i, order := 0, g.rand.Perm(len(faults)); at < g.Length || i < len(faults); i++ {
		at = g.probeAt(faults[order[i%len(order)]](g, at)) + g.span(500*time.Millisecond, 2*time.Second)
	}
	return g.endAt(at)
}

// probeAt adds a probe at the end of a fault. Half of the time it replaces a repair that would bring back servers, so
// the others must first work without them.
func (g *generator) probeAt(end Moment) Moment {
	if last := len(g.Actions) - 1; last >= 0 && g.rand.IntN(2) == 0 {
		if repair := &g.Actions[last]; repair.At == end && (repair.Do == Heal || repair.Do == RestartAll) {
			*repair = Action{At: end, Do: Probe, Promises: []sim.Guarantee{sim.Spare}}
			return end
		}
	}
	return g.add(end, Action{Do: Probe})
}

// swarm returns a schedule with a random subset of all faults, which may overlap.
func (g *generator) swarm(families []family) Schedule {
	var chosen []fault
	for len(chosen) < 2 {
		for _, f := range families {
			for _, one := range f.faults {
				if g.rand.IntN(4) == 0 && (g.Replicas > 1 || !f.isOfNetwork) {
					chosen = append(chosen, one)
				}
			}
		}
	}
	if g.Replicas == 1 { // Its family is for several servers, but the goroutines of one server race, too.
		chosen = append(chosen, (*generator).stall)
	}
	last := Moment(0)
	for at := g.span(300*time.Millisecond, time.Second); at < g.Length; {
		end := chosen[g.rand.IntN(len(chosen))](g, at)
		if last = max(last, end); g.rand.IntN(2) == 0 {
			at = g.probeAt(last)
		}
		at += g.span(100*time.Millisecond, 4*time.Second)
	}
	return g.endAt(last + g.span(time.Second, 3*time.Second))
}

// ambush returns a schedule whose faults wait for what clients and disks show, and messages if they are decoded.
func (g *generator) ambush(p programiface.Program) Schedule {
	cues := sim.ExternalTriggers
	if p.Decode != nil {
		cues = sim.Triggers
	}
	a := newAmbusher(Program, g.Seed, cues)
	a.Schedule, a.scale, a.isProgram = g.Schedule, 4*g.scale, true
	a.faults = slices.Concat(
		slices.Repeat([]func(move){a.block(sim.BlockAll)}, 6),
		[]func(move){a.lift, a.lift, a.crash(Crash), a.reboot(Crash), a.reboot(Kill)},
		sometimes(a, 1, a.block(sim.BlockOutbound)),
		sometimes(a, 1, a.block(sim.BlockInbound)),
		sometimes(a, 2, a.pause),
		sometimes(a, 1, a.crashAtSave),
	)
	a.requests = []func(Target){a.write, a.read}
	a.do(Action{Do: Probe})
	return a.rounds(4, func(a *ambusher) { a.do(Action{Do: Probe, Promises: []sim.Guarantee{scenario.Minorities}}) })
}

// upgrade returns a schedule that gives one server after the other the main version, and then restarts them all.
// If the members can change, half of the larger clusters replace one on the way.
func (g *generator) upgrade(canChange bool) Schedule {
	g.Upgrades = true
	at, order, changeAt := g.span(2*time.Second, 4*time.Second), g.rand.Perm(g.Replicas), -1
	if canChange && g.Replicas >= 3 && g.Seed%2 == 1 {
		g.Members, g.Replicas, changeAt = g.Replicas, g.Replicas+1, 1+g.rand.IntN(g.Replicas-1)
		g.Clients = 2 * g.Replicas
	}
	for i, server := range order {
		if i == changeAt {
			at = g.changeMembers(at, g.rand.IntN(waysToReplace))
		}
		g.addOn(at, Upgrade, Target(server))
		g.addOn(at, Shutdown, Target(server))
		at = g.probeAt(g.restartAll(at + g.span(100*time.Millisecond, 2*time.Second)))
		at += g.span(2*time.Second, 4*time.Second)
	}
	for server := range g.Replicas {
		g.addOn(at, Kill, Target(server))
	}
	return g.endAt(g.restartAll(at) + g.span(3*time.Second, 3*time.Second))
}

// endAt returns the schedule with a last probe, which needs each server.
func (g *generator) endAt(end Moment) Schedule {
	g.Length = g.add(end, Action{Do: Probe, Promises: []sim.Guarantee{scenario.Minorities}}) + Moment(time.Millisecond)
	return g.finish()
}
