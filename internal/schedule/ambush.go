package schedule

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An ambush is a schedule of short rounds in one cluster, so what a round leaves behind meets the later ones. A round
// consists of moves. A move waits for a cue. Then it makes a request, or moves the only fault to other replicas, or
// both. Most rounds end with a probe.

// ambushRounds is the number of rounds of a schedule.
const ambushRounds = 14

// restEvery is the number of seeds of which one has a long time without requests.
const restEvery = 5

// An ambusher draws an ambush. Each seed has its own weights, and leaves out some faults and requests.
type ambusher struct {
	generator
	features  raftiface.Features
	now       Moment
	isProgram bool // Each second of a whole program is expensive, so its rounds are short.

	cues     []cluster.Cue
	early    []cluster.Cue // come soon after a request
	faults   []func(m move)
	requests []func(to Target)
	freezes  int // One lock in this number freezes, unless it is 0.

	conditions *Conditions // of the network in this round
	greeting   int         // the number of commands for each new leader in this round
	isDown     bool        // A replica may have crashed since the last restart.
}

// A move is a step of a round.
type move struct {
	on     []cluster.Cue
	within Moment

	request func(to Target) // or nil
	to      Target

	fault   func(m move) // or nil
	delay   Moment       // before the fault, so that some messages in flight arrive
	victim  Target
	with    []int
	earlier cluster.Fate
}

// GenerateAmbush returns a random schedule whose faults wait for steps of the protocol. It depends on the seed and on
// the implementation's features and cluster sizes.
func GenerateAmbush(seed uint64, impl raftiface.Implementation) Schedule {
	g := newAmbusher(seed, cluster.Cues)
	g.features = impl.Features
	g.early = []cluster.Cue{cluster.SendsEntries, cluster.Accepts, cluster.Answers, cluster.Asks, cluster.Commits}
	g.Replicas = sizeFor(impl, pick(g, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 5, 4, 4, 2, 1))
	if more := 4 + g.rand.IntN(3); g.features.Membership && impl.Supports(more) && impl.Supports(3) && seed%3 > 0 {
		g.Members, g.Replicas = 3, more
	}
	if g.features.Snapshots {
		g.SnapshotEvery = pick(g, 0, 0, 1, 1, 2, 5, 12)
	}
	if g.oneIn(3) {
		g.freezes = pick(g, 10, 30, 100)
	}
	g.chooseFaults()
	g.chooseRequests()
	return g.rounds(ambushRounds)
}

func newAmbusher(seed uint64, cues []cluster.Cue) *ambusher {
	g := &ambusher{generator: generator{rand: rand.New(rand.NewPCG(seed, 0xa3b5)), scale: 1}, cues: cues, early: cues}
	g.Seed = seed
	return g
}

func pick[T any](g *ambusher, from ...T) T { return from[g.rand.IntN(len(from))] }

func (g *ambusher) oneIn(n int) bool { return g.rand.IntN(n) == 0 }

// sometimes returns copies of an element for two seeds in three, and otherwise none.
func sometimes[T any](g *ambusher, weight int, element T) []T {
	if g.oneIn(3) {
		return nil
	}
	return slices.Repeat([]T{element}, weight*(1+g.rand.IntN(3)))
}

// do adds an action after the others.
func (g *ambusher) do(a Action) {
	a.At = g.now
	g.Actions = append(g.Actions, a)
}

func (g *ambusher) doOn(kind Kind, replica Target) { g.do(Action{Do: kind, Replica: &replica}) }

func (g *ambusher) await(within Moment, on ...cluster.Cue) {
	g.do(Action{Do: Await, On: on, For: within, Count: g.greeting})
}

// election is a time in which most elections succeed.
func (g *ambusher) election() Moment { return g.span(700*time.Millisecond, 700*time.Millisecond) }

func (g *ambusher) rounds(n int) Schedule {
	g.do(Action{Do: Probe})
	for i := range n {
		if g.round(); i == n/2 && g.Seed%restEvery == 3 && !g.isProgram {
			g.rest()
		}
	}
	g.Length = g.now
	return g.Schedule
}

func (g *ambusher) round() {
	g.conditions = conditionsOf(labrpc.Reliable)
	if g.Seed%2 == 0 && !g.isProgram {
		d := g.span(300*time.Microsecond, pick(g, 10*time.Millisecond, 10*time.Millisecond, 80*time.Millisecond))
		g.conditions = &Conditions{Delay: d / 4, Jitter: d, Duplicate: pick(g, 0, 0.1)}
		if g.oneIn(3) {
			g.conditions.Duplicate, g.conditions.Late, g.conditions.LateBy = 0.3, 0.2, 20*d
		}
		g.do(Action{Do: Network, Conditions: g.conditions})
	}
	if g.freezes > 0 {
		g.do(Action{Do: Freeze, Count: g.freezes, For: g.span(500*time.Millisecond, 3*time.Second)})
	}
	g.greeting = pick(g, 0, 1, 1, 1)
	switch n := g.rand.IntN(100); {
	case n < 22:
		g.strike()
	case n < 52:
		g.overtake()
	case n < 72:
		g.chase()
	case n < 95 || g.isProgram:
		g.roam()
	default:
		g.repeat()
	}
}

// strike is the shortest round: a request, a fault at one of its steps, and a probe without the victim.
func (g *ambusher) strike() {
	m := g.move()
	pick(g, g.requests...)(m.to)
	m.request, m.fault, m.victim = nil, pick(g, g.faults...), pick(g, Actor, Leader, m.to)
	m.within = min(m.within, g.election()/7)
	g.make(m)
	g.await(Moment(g.rand.Int64N(int64(g.election()))))
	g.probe(cluster.Spare)
}

// overtake cuts off a leader in the middle of a request. The others go on with requests of their own. Then the two
// histories meet.
func (g *ambusher) overtake() {
	m := g.move()
	m.victim, m.earlier = Leader, cluster.Keep
	if g.oneIn(2) {
		g.block(cluster.Apart)(m)
		pick(g, g.requests...)(m.to)
	} else {
		pick(g, g.requests...)(m.to)
		g.await(g.election()/7, pick(g, g.early...))
		g.block(cluster.Apart)(m)
	}
	if g.oneIn(2) {
		pick(g, g.requests...)(g.role())
	}
	g.await(2*g.election(), pick(g, cluster.Elected, cluster.FirstCommit, cluster.FirstCommit))
	for range g.rand.IntN(3) {
		pick(g, g.requests...)(g.role())
		g.await(g.span(time.Millisecond, 30*time.Millisecond))
	}
	g.await(g.span(4*time.Millisecond, 10*time.Millisecond))
	g.meet(g.rand.IntN(3))
}

// chase makes one request. Then the same fault hits each replica that takes the next step.
func (g *ambusher) chase() {
	first := g.move()
	first.fault, first.victim = pick(g, g.faults...), Actor
	g.act(first)
	for range 1 + g.rand.IntN(4) {
		m := g.move()
		m.request, m.fault, m.delay, m.victim, m.earlier = nil, first.fault, 0, Actor, first.earlier
		g.make(m)
	}
	g.end()
}

// roam makes a few unrelated moves.
func (g *ambusher) roam() {
	g.act(g.move())
	for range 1 + g.rand.IntN(4) {
		g.make(g.move())
	}
	g.end()
}

// repeat makes one or two moves many times, so that leaks add up.
func (g *ambusher) repeat() {
	moves := []move{g.move(), g.move()}[:1+g.rand.IntN(2)]
	times := 5 + g.rand.IntN(30)
	for i := range times * len(moves) {
		m := moves[i%len(moves)]
		m.within = min(m.within, 8*g.election()/Moment(times*len(moves)))
		g.make(m)
	}
	g.unblock()
	g.probe()
}

// rest lets more than a minute pass without a request. Then the leader fails, or a replica or the quorum returns.
func (g *ambusher) rest() {
	g.probe()
	g.greeting = 0
	lasts := g.span(62*time.Second, 80*time.Second)
	switch g.Seed / restEvery % 3 {
	case 0:
		g.await(lasts)
		g.block(cluster.Apart)(move{victim: Leader, earlier: cluster.Lose})
	case 1:
		g.doOn(pick(g, Isolate, Crash), Target(g.replica()))
		g.await(lasts)
	default:
		var alone [][]int
		for i := range g.Replicas {
			alone = append(alone, []int{i})
		}
		g.do(Action{Do: Partition, Groups: alone})
		g.await(lasts)
	}
	g.probe(cluster.Spare)
}

func (m Moment) rounded() Moment { return Moment(time.Duration(m).Round(10 * time.Microsecond)) }

// end waits until the harm of a round would show, and ends it.
func (g *ambusher) end() {
	g.await(g.span(20*time.Millisecond, time.Second), cluster.FirstCommit)
	g.await(g.span(time.Millisecond, 100*time.Millisecond))
	if g.oneIn(4) {
		g.probe(cluster.Spare)
	} else {
		g.meet(g.rand.IntN(3))
	}
}

// meet lets the replicas meet again, in one of three ways.
func (g *ambusher) meet(way int) {
	switch way {
	case 0:
		g.unblock()
		g.probe()
	case 1:
		g.bringBack()
		if g.oneIn(2) { // Only old messages can acknowledge these commands.
			g.block(cluster.Entries)(move{victim: Leader, with: g.move().with, earlier: cluster.Keep})
			g.write(Leader)
			g.block(cluster.Entries)(move{victim: Leader, earlier: cluster.Deliver})
			g.await(g.election() / 7)
		}
		g.do(Action{Do: Unblock, Earlier: pick(g, cluster.Deliver, cluster.Shuffle)})
		g.probe()
	default: // The next round begins with this fault.
	}
}

// bringBack tries to elect the earlier leader again, while its old messages and goroutines still wait.
func (g *ambusher) bringBack() {
	earlier := Earlier
	g.restart()
	g.do(Action{Do: Unblock, Earlier: cluster.Keep})
	g.await(g.election() / 4) // It catches up.
	if g.features.LeaderTransfer {
		g.doOn(Transfer, earlier)
		g.await(g.election()/4, cluster.Elected)
	} else {
		g.do(Action{Do: Block, Replica: &earlier, Messages: cluster.Others, Earlier: cluster.Keep})
		g.await(g.election(), cluster.Elected)
	}
	g.await(g.span(time.Millisecond, 20*time.Millisecond))
}

func (g *ambusher) unblock() {
	g.do(Action{Do: Unblock, Earlier: pick(g, cluster.Deliver, cluster.Lose, cluster.Shuffle)})
}

// probe adds a probe with the given promises and some others. The slow ones are rare.
func (g *ambusher) probe(promises ...cluster.Promise) {
	for _, p := range []struct {
		promise cluster.Promise
		oneIn   int
		isMade  bool
	}{
		{cluster.Idle, 2, true},
		{cluster.Refusals, 3, g.features.LeaderTransfer || g.features.Membership},
		{cluster.Changes, 2, g.Members > 0},
		{cluster.Transfers, 3, g.features.LeaderTransfer},
		{cluster.Quorums, 5, true},
		{cluster.Costs, 16, true},
	} {
		if g.oneIn(p.oneIn) && p.isMade {
			promises = append(promises, p.promise)
		}
	}
	g.do(Action{Do: Probe, Promises: promises})
	g.isDown = false
}
