package schedule

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An ambush is a schedule of short rounds in one cluster, so what a round leaves behind meets the later ones. A round
// consists of moves. A move waits for a cue. Then it makes a request, or moves the only fault to other replicas, or
// both. Most rounds end with a probe.

// A setup is the cluster of a seed and the length of its schedule.
type setup struct {
	replicas int
	members  int // at the start, if the members can change; 0 means that they do not change
	rounds   int
	rest     func(g *ambusher) // or nil
}

// setups has those of consecutive seeds. Chance would leave some of them out of a short run.
var setups = []setup{
	{replicas: 3, rounds: 16},
	{replicas: 5, members: 3, rounds: 16},
	{replicas: 4, members: 4, rounds: 16},
	{replicas: 5, rounds: 14},
	{replicas: 3, members: 3, rounds: 16},
	{replicas: 1, rounds: 4},
	{replicas: 3, rounds: 6, rest: (*ambusher).restWithoutQuorum},
	{replicas: 5, members: 5, rounds: 14},
	{replicas: 3, rounds: 6, rest: (*ambusher).restWithoutFollower},
	{replicas: 3, rounds: 16},
	{replicas: 6, members: 3, rounds: 14},
	{replicas: 3, rounds: 6, rest: (*ambusher).restAndLoseLeader},
	{replicas: 9, rounds: 4},
	{replicas: 4, members: 3, rounds: 16},
	{replicas: 2, rounds: 8},
	{replicas: 5, members: 4, rounds: 14},
	{replicas: 3, rounds: 16},
}

// An ambusher draws an ambush. Each seed has its own weights, and leaves out some faults and requests.
type ambusher struct {
	generator
	features  raftiface.Features
	now       Moment
	isProgram bool // Each second of a whole program is expensive, so its rounds are short.

	fewestVoters int // of a change: 1 if the implementation supports that, otherwise 2

	cues     []sim.Trigger
	early    []sim.Trigger // come soon after a request
	faults   []func(m move)
	requests []func(to Target)
	freezes  int // One lock in this number freezes, unless it is 0.
	stalls   int // is the same for shorter delays.
	kinds    deck[func()]
	promises deck[sim.Guarantee]

	conditions   *Conditions // of the network in this round
	greeting     int         // the number of commands for each new leader in this round
	burst        int         // the number of commands of a write in this round, or 0 for a few
	transferTime Moment      // of a snapshot on a link, or 0 while that is small
	isDown       bool        // A replica may have crashed since the last restart.
}

// A deck deals each of its cards once before it deals any again.
type deck[T any] struct{ cards, left []T }

func (d *deck[T]) deal(r *rand.Rand) (card T) {
	if len(d.left) == 0 {
		d.left = slices.Clone(d.cards)
		r.Shuffle(len(d.left), func(i, j int) { d.left[i], d.left[j] = d.left[j], d.left[i] })
	}
	card, d.left = d.left[0], d.left[1:]
	return card
}

// A move is a step of a round.
type move struct {
	on     []sim.Trigger
	within Moment

	request func(to Target) // or nil
	to      Target

	fault   func(m move) // or nil
	delay   Moment       // before the fault, so that some messages in flight arrive
	victim  Target
	with    []int
	earlier sim.Fate
}

// generateAmbush returns a random schedule whose faults wait for steps of the protocol. It depends on the seed and on
// the implementation's features and cluster sizes.
func generateAmbush(subject Subject, seed uint64, impl raftiface.Implementation) Schedule {
	g := newAmbusher(subject, seed, sim.Triggers)
	g.features = impl.Features
	g.early = []sim.Trigger{sim.SendsEntries, sim.Accepts, sim.Answers, sim.Asks, sim.Commits}
	setup := setups[(seed-1)%uint64(len(setups))]
	g.Replicas = sizeFor(impl, setup.replicas)
	if g.features.Membership && g.Replicas == setup.replicas && impl.Supports(setup.members) {
		g.Members = setup.members
	}
	if g.fewestVoters = 2; impl.Supports(1) {
		g.fewestVoters = 1
	}
	if g.features.Snapshots {
		g.SnapshotEvery = pick(g, 0, 0, 1, 2, 5, 12, 30)
	}
	switch seed % 4 {
	case 0:
		g.freezes = pick(g, 10, 30, 100)
	case 3:
		g.stalls = pick(g, 10, 30)
	}
	g.chooseFaults()
	g.chooseRequests()
	g.choosePromises()
	g.kinds.cards = append(g.kinds.cards, g.relapse)
	grows := setup.rest == nil && g.planGrowth()
	if g.begin(); grows {
		return g.rounds(setup.rounds/2, func(g *ambusher) { g.grow(impl.MaxMessage) })
	}
	return g.rounds(setup.rounds, setup.rest)
}

func newAmbusher(subject Subject, seed uint64, cues []sim.Trigger) *ambusher {
	g := &ambusher{generator: *newGenerator(subject, seed, 0xa3b5, raftiface.Implementation{}), cues: cues, early: cues}
	g.kinds.cards = []func(){
		g.strike, g.strike, g.overtake, g.overtake, g.overtake, g.overtake, g.overtake, g.lag, g.lag, g.lag,
		g.chase, g.chase, g.chase, g.roam, g.roam, g.repeat,
	}
	if slices.Contains(cues, sim.Campaigns) {
		g.kinds.cards = append(g.kinds.cards, g.duel, g.duel)
	}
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
func (g *ambusher) do(a Action) { g.add(g.now, a) }

func (g *ambusher) doOn(kind Kind, replica Target) { g.do(Action{Do: kind, Replica: &replica}) }

func (g *ambusher) await(within Moment, on ...sim.Trigger) {
	g.do(Action{Do: Await, On: on, For: within, Count: g.greeting})
}

// election is a time in which most elections succeed.
func (g *ambusher) election() Moment { return g.span(700*time.Millisecond, 700*time.Millisecond) }

// rounds returns the schedule with n rounds. If rest is not nil, it comes after them.
func (g *ambusher) rounds(n int, rest func(g *ambusher)) Schedule {
	for range n {
		g.round()
	}
	if rest != nil {
		g.probe()
		g.greeting = 0
		rest(g)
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
	if g.stalls > 0 {
		g.do(Action{Do: Stall, Count: g.stalls, For: g.span(500*time.Millisecond, 3*time.Second)})
	}
	if g.SnapshotEvery > 0 && g.oneIn(2) { // Then a follower may be ahead of its leader's snapshot, or far behind.
		role := pick(g, Leader, Voter, Voter)
		g.do(Action{Do: Compact, Replica: &role, Count: pick(g, 1, 2, 1000, 1000)})
	}
	g.greeting, g.burst = pick(g, 0, 1, 1, 1), 0
	switch n := g.rand.IntN(40); {
	case n < 1 && g.Replicas <= 3:
		g.burst = 110 + g.rand.IntN(40)
	case n < 6:
		g.burst = 8 + g.rand.IntN(16)
	}
	g.kinds.deal(g.rand)()
}

func (g *ambusher) choosePromises() {
	cards := []sim.Guarantee{cluster.Quorums, cluster.Quorums, cluster.Quorums, cluster.Restarts, cluster.Restarts}
	cards = append(cards, cluster.Efficiency, cluster.Minority, sim.Speed, sim.Speed)
	if g.features.LeaderTransfer && g.features.Shutdown {
		cards = append(cards, cluster.Handover)
	}
	if g.features.PreVote || g.Members > 0 {
		cards = append(cards, cluster.Minority)
	}
	if g.features.LeaderTransfer {
		cards = append(cards, cluster.Transfers, cluster.Transfers, cluster.Refusals)
	}
	if g.Members > 0 {
		cards = append(cards, cluster.Changes, cluster.Changes, cluster.Refusals)
	}
	g.promises.cards = cards
}

// probe adds a probe with the given promises and some others, as far as the subject has them.
func (g *ambusher) probe(promises ...sim.Guarantee) {
	if slices.Contains(promises, sim.Spare) && g.oneIn(2) {
		promises = append(promises, cluster.Bridge)
	}
	if g.Subject == Service && g.oneIn(4) { // It has few other promises.
		promises = append(promises, sim.Speed)
	}
	if !g.oneIn(3) {
		promises = append(promises, cluster.Idle)
	}
	if g.features.ReadIndex && g.oneIn(4) {
		promises = append(promises, cluster.Busy)
	}
	for n := pick(g, 0, 0, 1, 1, 1, 2); n > 0 && len(g.promises.cards) > 0; n-- {
		promises = append(promises, g.promises.deal(g.rand))
	}
	if g.Members > 0 && !g.oneIn(6) {
		promises = append(promises, cluster.Grows)
	}
	isLacking := func(p sim.Guarantee) bool { return !slices.Contains(promisesOf[g.Subject], p) }
	g.do(Action{Do: Probe, Promises: append([]sim.Guarantee(nil), slices.DeleteFunc(promises, isLacking)...)})
	g.isDown = false
}

func (m Moment) rounded() Moment { return Moment(time.Duration(m).Round(10 * time.Microsecond)) }
