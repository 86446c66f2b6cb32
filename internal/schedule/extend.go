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

// extend returns a copy of the schedule that add has extended. add has its own random source, so the rest of the
// schedule stays the same.
func (s Schedule) extend(stream uint64, scale float64, add func(g *generator)) Schedule {
	g := &generator{Schedule: s, rand: rand.New(rand.NewPCG(s.Seed, stream)), scale: scale, pace: inProcessPace}
	g.Actions = slices.Clone(s.Actions)
	g.Operations = slices.Clone(s.Operations)
	add(g)
	return g.finish()
}

// withStalls adds periods in which locks stall, for half of the seeds.
func (s Schedule) withStalls() Schedule {
	return s.extend(stallStream, 1, func(g *generator) {
		if g.oneIn(2) {
			return
		}
		for at := g.span(time.Millisecond, 3*time.Second); at < g.Length; {
			duration := g.span(200*time.Millisecond, 8*time.Second)
			g.add(at, Action{Do: Stall, Count: []int{5, 10, 20, 50}[g.rand.IntN(4)], For: duration})
			at += duration + g.span(10*time.Millisecond, 2*time.Second)
		}
	})
}

// withTransfers adds transfers of leadership. In some periods, two replicas take turns as leader
// about ten times in a second.
func (s Schedule) withTransfers(scale float64) Schedule {
	return s.extend(transferStream, scale, func(g *generator) {
		first := g.span(10*time.Millisecond, 3*time.Second)
		for at := first; at < g.Length; at += g.span(5*time.Millisecond, 3*time.Second) {
			first := g.replica()
			times := 1
			pair := []Target{Target(first), Target((first + 1) % g.Replicas)}
			if g.oneIn(8) {
				times = 10
			}
			for n := range times {
				g.add(at, Action{Do: Transfer, Replica: &pair[n%2]})
				at += g.span(20*time.Millisecond, 200*time.Millisecond)
			}
		}
	})
}

// withMembershipChanges adds membership changes that the implementation supports, some in quick succession.
func (s Schedule) withMembershipChanges(scale float64, features raftiface.Features) Schedule {
	return s.extend(membershipStream, scale, func(g *generator) {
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

// withPinnedReaders adds a client for each replica. It reads only from this replica, after a fault that may
// replace a leader. So a former leader is asked while others accept writes.
func (s Schedule) withPinnedReaders(scale float64) Schedule {
	return s.extend(readStream, scale, func(g *generator) {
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
					Client:  maxWriters + 1 + replica,
					Replica: &replica,
					Input:   checker.Input{Kind: checker.Get, Key: key},
				})
			}
		}
	})
}

// withShutdowns replaces half of the crashes by clean stops, for one seed in three.
func (s Schedule) withShutdowns() Schedule {
	return s.extend(shutdownStream, 1, func(g *generator) {
		for i, a := range g.Actions {
			if a.Do == Crash && s.Seed%3 == 0 && g.oneIn(2) {
				g.Actions[i].Do = Shutdown
			}
		}
	})
}

// withLargeCommands adds large commands, for one seed in four: single ones of up to 100 KB, or several of about 10 KB
// at once, which do not all fit into one request.
func (s Schedule) withLargeCommands() Schedule {
	if s.Seed%4 != 1 {
		return s
	}
	return s.extend(largeCommandStream, 1, func(g *generator) {
		for range g.intIn(1, 4) {
			a := Action{Do: Propose, Replica: g.target(), Count: 1, Kilobytes: int(math.Pow(100, g.rand.Float64()))}
			if g.oneIn(2) {
				a.Count = g.intIn(4, 15)
				a.Kilobytes = g.intIn(4, 15)
			}
			g.add(Moment(g.rand.Int64N(int64(g.Length))), a)
		}
	})
}

// withHungDisk lets the disk of a leader hang, for one seed in eight. The last save ends soon after a replica is
// killed, and before the cluster must commit again.
func (s Schedule) withHungDisk() Schedule {
	if s.Seed%8 != 2 {
		return s
	}
	return s.extend(hungDiskStream, 1, func(g *generator) {
		leader := Leader
		at := Moment(g.rand.Int64N(int64(g.Length)))
		g.add(at, Action{Do: SlowStorage, Replica: &leader, For: g.span(time.Second, 10*time.Second)})
		at += g.outage()
		for i := range g.Replicas {
			replica := Target(i)
			g.add(at, Action{Do: SlowStorage, Replica: &replica})
		}
	})
}

// withIdlePeriod adds up to two minutes in which nothing new happens, for one seed in 32. Faults that have begun
// go on. Half of the time, no replica reaches another one.
func (s Schedule) withIdlePeriod() Schedule {
	if s.Seed%32 != 7 {
		return s
	}
	return s.extend(idleStream, 1, func(g *generator) {
		begin := Moment(g.rand.Int64N(int64(g.Length)))
		duration := g.span(20*time.Second, 2*time.Minute)
		g.Schedule = g.mapTimes(func(at Moment) Moment {
			if at > begin {
				at += duration
			}
			return at
		})
		if g.oneIn(2) {
			g.add(begin, Action{Do: Partition, Groups: g.singletons()})
			g.add(begin+duration, Action{Do: Heal})
		}
	})
}
