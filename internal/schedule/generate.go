package schedule

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// mostOperations limits the operations that any replica may answer, and so the time for a seed. More operations
// do not find more bugs, because a few are enough to show the effects of the faults.
const mostOperations = 120

// mostWriters limits the clients that also write.
const mostWriters = 6

// generateSwarm returns a schedule with faults at random times. It depends on the seed and on the implementation's
// features, timing and cluster sizes.
func generateSwarm(subject Subject, seed uint64, impl raftiface.Implementation) Schedule {
	g := newGenerator(subject, seed, 0xc4a05, impl)
	g.Replicas = sizeFor(impl, []int{3, 3, 3, 3, 4, 5, 5, 5, 5, 7}[g.rand.IntN(10)])
	if more := min(g.Replicas+1+int(seed%3), 7); impl.Features.Membership && more > g.Replicas && impl.Supports(more) {
		g.Members, g.Replicas = g.Replicas, more
	}
	g.Length = g.span(3*time.Second, 12*time.Second)
	if impl.Features.Snapshots && g.rand.IntN(10) < 7 {
		g.SnapshotEvery = 1 + g.rand.IntN(20)
	}
	faults := g.Length
	g.Length += g.tail()
	g.drawFaults(faults)
	g.drawOperations()
	s := g.finish()
	if impl.Features.LeaderTransfer {
		s = s.transferring(g.scale)
	}
	if impl.Features.Membership {
		s = s.changing(g.scale, impl.Features)
	}
	if impl.Features.ReadIndex {
		s = s.reading(g.scale)
	}
	if impl.Features.Shutdown {
		s = s.shuttingDown()
	}
	return s.filling().hanging().stalling().idling()
}

// finish removes the actions after the end, orders the actions and operations by time, and returns the schedule.
func (g *generator) finish() Schedule {
	g.Actions = slices.DeleteFunc(g.Actions, func(a Action) bool { return a.At >= g.Length })
	slices.SortStableFunc(g.Actions, func(a, b Action) int { return cmp.Compare(a.At, b.At) })
	slices.SortStableFunc(g.Operations, func(a, b Operation) int { return cmp.Compare(a.At, b.At) })
	return g.Schedule
}

// sizeFor returns the supported cluster size that is nearest to the given one. If two are equally
// near, it returns the larger one.
func sizeFor(impl raftiface.Implementation, replicas int) int {
	if impl.Supports(replicas) {
		return replicas
	}
	distance := func(n int) int { return max(n-replicas, replicas-n) }
	return slices.MinFunc(impl.Sizes, func(a, b int) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(b, a))
	})
}

// A generator draws a schedule.
type generator struct {
	Schedule
	rand  *rand.Rand
	scale float64 // the implementation's election time, as a multiple of the default
	pace  pace
	usual labrpc.Conditions // of the network between its faults
}

// newGenerator returns a generator with an empty schedule. Generators with different streams draw different numbers.
func newGenerator(subject Subject, seed, stream uint64, impl raftiface.Implementation) *generator {
	return &generator{
		Schedule: Schedule{Subject: subject, Seed: seed}, rand: rand.New(rand.NewPCG(seed, stream)),
		scale: float64(impl.Timing.WithDefaults().Election) / float64(raftiface.DefaultElection),
		pace:  quick, usual: labrpc.Reliable,
	}
}

// span draws a duration, scaled to the implementation. The logarithm is uniformly distributed, so short
// durations are as common as long ones.
func (g *generator) span(least, most time.Duration) Moment {
	return Moment(time.Duration(g.scale * g.between(least, most)).Round(10 * time.Microsecond))
}

// between is like span, but not scaled.
func (g *generator) between(least, most time.Duration) (nanoseconds float64) {
	return float64(least) * math.Pow(float64(most)/float64(least), g.rand.Float64())
}

// add adds an action if the subject has it, and returns its time.
func (g *generator) add(at Moment, a Action) Moment {
	if a.At = at; verbs[a.Do].appliesTo(g.Subject) {
		g.Actions = append(g.Actions, a)
	}
	return at
}

// addOn adds an action that needs only a replica.
func (g *generator) addOn(at Moment, kind Kind, replica Target) Moment {
	return g.add(at, Action{Do: kind, Replica: &replica})
}

// tail draws how long clients continue after the last new fault. For even seeds this is zero. For
// odd seeds there is time for failures that only appear later: when a new leader is elected, or
// when a client reads, or when a replica restarts.
func (g *generator) tail() Moment {
	if g.Seed%2 == 0 {
		return 0
	}
	own := &generator{rand: rand.New(rand.NewPCG(g.Seed, 0x7a11)), scale: g.scale}
	return own.span(500*time.Millisecond, 4*time.Second)
}

// swarmFaults are the faults of a Raft or a service.
var swarmFaults = []fault{
	(*generator).changeNetwork, (*generator).cutOneWay, (*generator).split, (*generator).split, (*generator).isolate,
	(*generator).swizzle, (*generator).crashSome, (*generator).crashSome, (*generator).crashAroundSave,
	(*generator).pauseOne, (*generator).slowDisk, (*generator).slowApplier, (*generator).loseCommands,
	(*generator).replaceLeaders,
}

// drawFaults selects a random subset of the faults, with random weights, and adds faults that
// start before end.
func (g *generator) drawFaults(end Moment) {
	if g.rand.IntN(2) == 0 {
		g.usual = g.network().network()
		g.add(0, Action{Do: Network, Conditions: conditionsOf(g.usual)})
	}
	var chosen []fault
	for _, f := range swarmFaults {
		if g.rand.IntN(2) == 0 {
			weight := 1 + g.rand.IntN(8)
			chosen = append(chosen, slices.Repeat([]fault{f}, weight)...)
		}
	}
	if len(chosen) == 0 {
		return
	}
	calm := time.Duration(g.between(40*time.Millisecond, 1200*time.Millisecond)).Round(10 * time.Microsecond)
	for at := g.span(calm, 2*calm); at < end; at += g.span(calm/10, 2*calm) {
		chosen[g.rand.IntN(len(chosen))](g, at)
	}
}

// drawOperations draws the operations of the clients.
func (g *generator) drawOperations() {
	writers, keys := 1+g.rand.IntN(mostWriters), clients.NewKeys("x", 1+g.rand.IntN(4), 0)
	mix := clients.RandomMix(g.rand)
	for client := 1; client <= writers; client++ {
		gap := time.Duration(g.between(8*time.Millisecond, 150*time.Millisecond)).Round(10 * time.Microsecond)
		workload, most := clients.NewWorkload(client, "<s%d.%d>", g.rand), mostOperations*client/writers
		for at := g.span(gap, 10*gap); at < g.Length && len(g.Operations) < most; at += g.span(gap/4, 2*gap) {
			input := workload.Generate(mix, keys)
			if input.Kind != checker.Get { // The results are not known yet, so each write counts as a put.
				workload.Saw(input, checker.Output{Swapped: true})
			}
			g.Operations = append(g.Operations, Operation{At: at, Client: client, Input: input})
		}
	}
}

// network draws faulty conditions for all links.
func (g *generator) network() *Conditions {
	switch g.rand.IntN(4) {
	case 0:
		return conditionsOf(labrpc.Unreliable)
	case 1:
		return conditionsOf(labrpc.Hostile)
	}
	c := Conditions{Delay: Moment(100 * time.Microsecond), Jitter: g.draw(g.pace.jitter)}
	if g.rand.IntN(2) == 0 {
		c.Loss = float64(1+g.rand.IntN(20)) / 100
	}
	if g.rand.IntN(2) == 0 {
		c.Duplicate = float64(1+g.rand.IntN(40)) / 100
	}
	if g.rand.IntN(2) == 0 {
		c.Late, c.LateBy = float64(1+g.rand.IntN(30))/100, g.span(100*time.Millisecond, 2*time.Second)
	}
	return &c
}
