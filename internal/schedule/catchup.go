package schedule

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
)

// catchUp returns a schedule for a whole program. In each round a server stays away until it needs a snapshot, and is
// hit while it catches up. Syncs divide the installation into steps, and each round hits one sync later.
//
// A second snapshot would repair what the first one has destroyed. So with odd seeds the clients rest, and the leader
// dies with the victim. The next leader then believes what the victim says about its log.
func (g *generator) catchUp() Schedule {
	const rounds = 8
	hits := []hit{hitWith(Crash), hitWith(Kill), (*generator).hitAtWrite}
	hit, isQuiet, longRound := hits[g.Seed%uint64(len(hits))], g.Seed%2 == 1, 1+g.rand.IntN(rounds-1)
	at := g.span(time.Second, 2*time.Second)
	hasLongOutages := g.Seed%5 == 3
	g.Clients = 3
	for round := 1; round <= rounds; round++ {
		// Some programs give up on a peer after a time. The leader is away for long, and then any server.
		victim := Target(g.replica())
		isLong := hasLongOutages && (round == longRound || round == longRound+1)
		if isLong && round == longRound {
			victim = Leader
		}
		g.add(at, Action{Do: Block, Replica: &victim, Messages: sim.BlockAll, Earlier: sim.Lose})
		if g.rand.IntN(2) == 0 && victim != Leader {
			g.addOn(at, Kill, Victim)
		}
		g.add(at, Action{Do: Load, Count: 120 + g.rand.IntN(60), For: g.span(20*time.Second, 20*time.Second)})
		if isQuiet || isLong {
			g.add(at, Action{Do: Rest})
		}
		if at += g.span(time.Second, 2*time.Second); isLong { // Some programs take snapshots by a timer.
			at = g.add(at+g.minutes(35*time.Second, 90*time.Second), Action{Do: Write, Count: g.Replicas})
			at += g.span(time.Second, 2*time.Second)
		}
		if at = g.bringBack(at); g.ValueBytes > 0 || g.Seed%5 == 0 {
			g.hitTransfer(at, round)
		}
		if hit(g, at, round); isQuiet {
			g.addOn(at, Kill, Leader)
		}
		at = g.add(at, Action{Do: Probe}) + g.span(100*time.Millisecond, 500*time.Millisecond)
	}
	if hasLongOutages {
		at = g.returnUnharmed(at)
	}
	return g.endAt(at)
}

// returnUnharmed isolates the leader for a long time, then heals without a restart. A restart would hide that a
// server has given up on its peer.
func (g *generator) returnUnharmed(at Moment) Moment {
	g.add(at, Action{Do: Rest})
	g.add(at, Action{Do: Block, Replica: new(Leader), Messages: sim.BlockAll, Earlier: sim.Lose})
	at = g.add(at+g.minutes(35*time.Second, 90*time.Second), Action{Do: Write, Count: g.Replicas})
	at += g.span(time.Second, 2*time.Second)
	g.add(at, Action{Do: Unblock, Earlier: sim.Lose})
	return g.add(at, Action{Do: Probe})
}

// bringBack gives the victim a moment for its start, so that its next syncs are likely those of catching up. Its
// disk is slow, and its connections are new. Old ones might still deliver the entries that it lacks.
func (g *generator) bringBack(at Moment) Moment {
	at = g.restartAll(at) + g.span(200*time.Millisecond, 500*time.Millisecond)
	g.addOn(at, Reset, Victim)
	g.add(at, Action{Do: SlowStorage, Replica: new(Victim), For: Moment(20 * time.Millisecond)})
	return g.add(at, Action{Do: Unblock, Earlier: sim.Lose})
}

// A hit is a fault while the victim catches up. It comes later in each round.
type hit func(g *generator, at Moment, round int)

// awaitVictim waits long, because a leader backs off from a server that has been away.
func (g *generator) awaitVictim(at Moment, kind Kind, n int) Moment {
	if n > 0 {
		g.add(at, Action{Do: kind, Replica: new(Victim), Count: n, For: g.span(12*time.Second, 12*time.Second)})
	}
	return at
}

func hitWith(kind Kind) hit {
	return func(g *generator, at Moment, round int) { g.addOn(g.awaitVictim(at, AwaitSyncs, round), kind, Victim) }
}

// hitAtWrite lets the power fail between two syncs.
func (g *generator) hitAtWrite(at Moment, round int) {
	g.awaitVictim(at, AwaitSyncs, round-1)
	g.add(at, Action{Do: BeforeWrite, Replica: new(Victim), Count: 1 + g.rand.IntN(4)})
	g.addOn(g.awaitVictim(at, AwaitSyncs, 2), Crash, Victim)
}

// hitTransfer ends the connections of the victim, or kills its sender, while data is on its way. Only a transfer that
// exceeds the buffers ends early after a kill.
func (g *generator) hitTransfer(at Moment, round int) {
	g.awaitVictim(at, AwaitData, round*(1+g.ValueBytes>>15))
	if g.rand.IntN(2) == 0 {
		g.addOn(at, Reset, Victim)
	} else {
		g.addOn(at, Kill, Leader)
	}
}
