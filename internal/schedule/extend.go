package schedule

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The functions in this file add to a schedule what only some seeds or implementations need.

// with returns the schedule with what add adds. add has its own random source, so the rest of the
// schedule stays the same.
func (s Schedule) with(source uint64, scale float64, add func(g *generator)) Schedule {
	g := &generator{Schedule: s, rand: rand.New(rand.NewPCG(s.Seed, source)), scale: scale, pace: quick}
	g.Actions, g.Operations = slices.Clone(s.Actions), slices.Clone(s.Operations)
	add(g)
	return g.finish()
}

// stalling adds periods in which locks stall, for half of the seeds.
func (s Schedule) stalling() Schedule {
	return s.with(0x57a11, 1, func(g *generator) {
		if g.rand.IntN(2) == 0 {
			return
		}
		for at := g.span(time.Millisecond, 3*time.Second); at < g.Length; {
			lasts := g.span(200*time.Millisecond, 8*time.Second)
			g.add(at, Action{Do: Stall, Count: []int{5, 10, 20, 50}[g.rand.IntN(4)], For: lasts})
			at += lasts + g.span(10*time.Millisecond, 2*time.Second)
		}
	})
}

// transferring adds transfers of leadership. In some periods, two replicas take turns as leader
// about ten times in a second.
func (s Schedule) transferring(scale float64) Schedule {
	return s.with(0x7a45fe4, scale, func(g *generator) {
		first := g.span(10*time.Millisecond, 3*time.Second)
		for at := first; at < g.Length; at += g.span(5*time.Millisecond, 3*time.Second) {
			first, times := g.replica(), 1
			pair := []Target{Target(first), Target((first + 1) % g.Replicas)}
			if g.rand.IntN(8) == 0 {
				times = 10
			}
			for n := range times {
				g.add(at, Action{Do: Transfer, Replica: &pair[n%2]})
				at += g.span(20*time.Millisecond, 200*time.Millisecond)
			}
		}
	})
}

// changing adds changes of members that the implementation supports, some in quick succession.
func (s Schedule) changing(scale float64, features raftiface.Features) Schedule {
	return s.with(0xc4a9e, scale, func(g *generator) {
		first := g.span(10*time.Millisecond, 2*time.Second)
		for at := first; at < g.Length; at += g.span(5*time.Millisecond, 700*time.Millisecond) {
			replica := Target(g.replica())
			switch n := g.rand.IntN(10); {
			case n < 2 && features.JointConsensus:
				order := g.rand.Perm(g.Replicas)
				voters := 1 + g.rand.IntN(g.Replicas)
				learners := 0
				if features.Learners {
					learners = g.rand.IntN(g.Replicas - voters + 1)
				}
				g.add(at, Action{
					Do: Change, Groups: [][]int{sorted(order[:voters]), sorted(order[voters : voters+learners])},
				})
			case n < 4 && features.Learners:
				g.add(at, Action{Do: Learn, Replica: &replica})
			case n < 7:
				g.add(at, Action{Do: Remove, Replica: g.target()})
			default:
				g.add(at, Action{Do: Join, Replica: &replica})
			}
		}
	})
}

func sorted(list []int) []int {
	list = slices.Clone(list)
	slices.Sort(list)
	return list
}

// reading adds a client for each replica. It reads only from this replica, after a fault that may
// replace a leader. So a former leader is asked while others accept writes.
func (s Schedule) reading(scale float64) Schedule {
	return s.with(0x4ead, scale, func(g *generator) {
		begins := slices.DeleteFunc(slices.Clone(s.Actions), func(a Action) bool {
			return !slices.Contains([]Kind{Isolate, Partition, Cut, Pause, Transfer}, a.Do)
		})
		if len(begins) == 0 {
			return
		}
		begin := begins[g.rand.IntN(len(begins))].At
		end := min(g.Length, begin+g.span(500*time.Millisecond, 2*time.Second))
		for replica := range g.Replicas {
			first := begin + g.span(10*time.Millisecond, 300*time.Millisecond)
			for at := first; at < end; at += g.span(20*time.Millisecond, 200*time.Millisecond) {
				key := s.Operations[g.rand.IntN(len(s.Operations))].Key
				g.Operations = append(g.Operations, Operation{
					At:      at,
					Client:  mostWriters + 1 + replica,
					Replica: &replica,
					Input:   checker.Input{Kind: checker.Get, Key: key},
				})
			}
		}
	})
}

// shuttingDown replaces half of the crashes by clean stops, for one seed in three.
func (s Schedule) shuttingDown() Schedule {
	return s.with(0x5709, 1, func(g *generator) {
		for i, a := range g.Actions {
			if a.Do == Crash && s.Seed%3 == 0 && g.rand.IntN(2) == 0 {
				g.Actions[i].Do = Shutdown
			}
		}
	})
}

// filling adds large commands, for one seed in four: single ones of up to 100 KB, or several of about 10 KB
// at once, which do not all fit into one request.
func (s Schedule) filling() Schedule {
	if s.Seed%4 != 1 {
		return s
	}
	return s.with(0xf111, 1, func(g *generator) {
		for range 1 + g.rand.IntN(4) {
			a := Action{Do: Propose, Replica: g.target(), Count: 1, Kilobytes: int(math.Pow(100, g.rand.Float64()))}
			if g.rand.IntN(2) == 0 {
				a.Count, a.Kilobytes = 4+g.rand.IntN(12), 4+g.rand.IntN(12)
			}
			g.add(Moment(g.rand.Int64N(int64(g.Length))), a)
		}
	})
}

// hanging lets the disk of a leader hang, for one seed in eight. The last save ends soon after a replica is
// killed, and before the cluster must commit again.
func (s Schedule) hanging() Schedule {
	if s.Seed%8 != 2 {
		return s
	}
	return s.with(0x4a46, 1, func(g *generator) {
		leader, at := Leader, Moment(g.rand.Int64N(int64(g.Length)))
		g.add(at, Action{Do: SlowStorage, Replica: &leader, For: g.span(time.Second, 10*time.Second)})
		at += g.outage()
		for i := range g.Replicas {
			replica := Target(i)
			g.add(at, Action{Do: SlowStorage, Replica: &replica})
		}
	})
}

// idling adds up to two minutes in which nothing new happens, for one seed in 32. Faults that have begun
// go on. Half of the time, no replica reaches another one.
func (s Schedule) idling() Schedule {
	if s.Seed%32 != 7 {
		return s
	}
	return s.with(0x1d1e, 1, func(g *generator) {
		begin, lasts := Moment(g.rand.Int64N(int64(g.Length))), g.span(20*time.Second, 2*time.Minute)
		g.Schedule = g.timed(func(at Moment) Moment {
			if at > begin {
				at += lasts
			}
			return at
		})
		if g.rand.IntN(2) == 0 {
			var alone [][]int
			for i := range g.Replicas {
				alone = append(alone, []int{i})
			}
			g.add(begin, Action{Do: Partition, Groups: alone})
			g.add(begin+lasts, Action{Do: Heal})
		}
	})
}
