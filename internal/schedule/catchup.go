package schedule

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
)

// catchUp returns a schedule in which a server of a whole program stays away until it needs a snapshot, and is hit
// while it catches up. A second snapshot would repair what the first one has destroyed, so this happens only once.
//
// Syncs divide the installation into steps. Each hit comes one or two syncs later than the one before. The transfer
// starts again until the snapshot is durable, so some hit comes just after that.
func (g *generator) catchUp() Schedule {
	at := g.span(time.Second, 3*time.Second)
	at = g.takeAway(at, []Target{Voter, Voter, Leader}[g.rand.IntN(3)])
	if g.rand.IntN(2) == 0 {
		g.addOn(at, []Kind{Kill, Crash, Shutdown}[g.rand.IntN(3)], Victim)
	}
	g.add(at, Action{Do: Load, Count: 200 + g.rand.IntN(300), For: g.span(20*time.Second, 20*time.Second)})
	at += g.span(time.Second, 2*time.Second) // Some programs take snapshots by a timer.
	if g.Seed%3 == 0 {                       // Some programs give up on a peer after a time.
		g.add(at, Action{Do: Rest, For: g.minutes(20*time.Second, 90*time.Second)})
	}
	hits := []hit{hitWith(Kill), hitWith(Crash), (*generator).hitAtWrite, (*generator).hitTransfer}
	hit, stride := hits[g.rand.IntN(len(hits))], 1+g.rand.IntN(2)
	for n, syncs := 0, 1+g.rand.IntN(stride); n < 6; n, syncs = n+1, syncs+stride {
		at = g.bringBack(at)
		hit(g, at, syncs)
		at = g.takeAway(at, Victim)
	}
	return g.endAt(at)
}

// takeAway cuts a server off, and gives it the role of the victim.
func (g *generator) takeAway(at Moment, server Target) Moment {
	return g.add(at, Action{Do: Block, Replica: &server, Messages: sim.Apart, Earlier: sim.Lose})
}

// bringBack lets the victim finish its start before it gets packets, so its next syncs are those of catching up. Its
// disk is slow, and its connections are new. Old ones might still deliver the entries that it lacks.
func (g *generator) bringBack(at Moment) Moment {
	at = g.restartAll(at) + g.span(200*time.Millisecond, 500*time.Millisecond)
	g.addOn(at, Reset, Victim)
	g.add(at, Action{Do: SlowStorage, Replica: new(Victim), For: Moment(20 * time.Millisecond)})
	return g.add(at, Action{Do: Unblock, Earlier: sim.Lose})
}

// A hit is a fault after a number of syncs of the victim.
type hit func(g *generator, at Moment, syncs int)

// awaitSyncs waits long, because a leader backs off from a server that has been away.
func (g *generator) awaitSyncs(at Moment, n int) Moment {
	if n > 0 {
		g.add(at, Action{Do: AwaitSyncs, Replica: new(Victim), Count: n, For: g.span(12*time.Second, 12*time.Second)})
	}
	return at
}

func hitWith(kind Kind) hit {
	return func(g *generator, at Moment, syncs int) { g.addOn(g.awaitSyncs(at, syncs), kind, Victim) }
}

// hitAtWrite lets the power fail at a write before the last of the syncs. The first such writes are in the transfer.
func (g *generator) hitAtWrite(at Moment, syncs int) {
	g.add(g.awaitSyncs(at, syncs-1), Action{Do: BeforeWrite, Replica: new(Victim), Count: 1 + g.rand.IntN(4)})
	g.addOn(g.awaitSyncs(at, 2), Crash, Victim)
}

// hitTransfer ends the connections of the victim, or the server that sends to it.
func (g *generator) hitTransfer(at Moment, syncs int) {
	if g.awaitSyncs(at, syncs); g.rand.IntN(2) == 0 {
		g.addOn(at, Reset, Victim)
	} else {
		g.addOn(at, Kill, Leader)
	}
}
