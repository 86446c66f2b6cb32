package schedule

import (
	"math"
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/triggers"
)

// connections returns a schedule whose faults hit single connections of a program, in the middle of an exchange. Code
// that times out there must not use the connection, its buffers or its unread reply again.
func (g *generator) connections() Schedule {
	g.Clients = 3
	at := g.randomDuration(300*time.Millisecond, time.Second)
	faults := []fault{
		(*generator).stallMessages, (*generator).stallMessages, (*generator).stallSnapshot,
		(*generator).holdReplies, (*generator).holdReplies, (*generator).cutLateReplies, (*generator).cutLateReplies,
	}
	for _, i := range g.rand.Perm(len(faults)) {
		at = g.add(faults[i](g, at), Action{Do: Probe})
		at += g.randomDuration(100*time.Millisecond, 500*time.Millisecond)
	}
	return g.endAt(at)
}

// stallAtByte adds a stall within the next bytes of a server, and returns its duration. Most stalls outlast a deadline.
func (g *generator) stallAtByte(at Moment, server Target, minBytes, maxBytes int) Moment {
	stall := Action{Do: StallConnection, Replica: &server, For: g.outage()}
	stall.Count = int(float64(minBytes) * math.Pow(float64(maxBytes)/float64(minBytes), g.rand.Float64()))
	if g.oneIn(3) {
		stall.Do = BreakConnection
	}
	g.add(at, stall)
	return stall.For
}

// stallMessages stalls requests and replies. The stalls overlap, so some hit a new connection or an election.
func (g *generator) stallMessages(at Moment) (end Moment) {
	const stalls, maxBytes = 6, 1000
	for range stalls {
		end = max(end, at+g.stallAtByte(at, *g.target(), 1, maxBytes))
		at += g.randomDuration(50*time.Millisecond, time.Second)
	}
	return max(at, end) + g.randomDuration(200*time.Millisecond, time.Second)
}

// stallSnapshot stalls what the leader sends to a server that has missed many writes.
func (g *generator) stallSnapshot(at Moment) Moment {
	const minBytes, maxBytes = 1000, 6000
	g.add(at, Action{Do: Block, Replica: new(Target(g.replica())), Messages: BlockAll, Earlier: sim.Lose})
	g.writeMissedKeys(at)
	g.add(at, Action{Do: Rest}) // The other followers then take few of the bytes.
	at = g.reconnectVictim(at + g.randomDuration(time.Second, 2*time.Second))
	backoff := g.randomDuration(time.Second, 2*time.Second) // A leader does not try again at once.
	return at + backoff + g.stallAtByte(at, Leader, minBytes, maxBytes)
}

// holdReplies delays the replies to a server while the leadership changes once or twice. They arrive when the server
// has another role, or the same role in a later term.
func (g *generator) holdReplies(at Moment) Moment {
	const maxElections = 2
	g.addOn(at, HoldReplies, *g.target())
	for range g.intIn(1, maxElections) {
		at += g.randomDuration(20*time.Millisecond, 500*time.Millisecond)
		g.add(at, Action{Do: Await, For: Moment(time.Millisecond)}) // discards earlier triggers
		g.addOn(at, Isolate, Leader)
		g.add(at, Action{Do: Await, On: []triggers.Trigger{triggers.Elected}, For: Moment(2 * time.Second)})
		at += g.randomDuration(time.Millisecond, 500*time.Millisecond)
		if g.oneIn(2) { // The former leader is still cut off.
			g.add(at, Action{Do: ReleaseReplies})
		}
		g.heal(at)
	}
	at = g.add(at+g.randomDuration(time.Millisecond, time.Second), Action{Do: ReleaseReplies})

	// A reply that is still unread can be taken for an answer in the next election.
	at = g.addOn(at+g.randomDuration(time.Millisecond, 500*time.Millisecond), Isolate, Leader)
	return g.heal(at + g.outage())
}

// cutLateReplies lets a former leader learn of the new term from the first of several replies, on a connection that
// then stalls or fails. Its goroutines are delayed meanwhile.
func (g *generator) cutLateReplies(at Moment) Moment {
	g.add(at, Action{Do: Await, For: Moment(time.Millisecond)}) // discards earlier triggers
	g.add(at, Action{Do: Block, Replica: new(Leader), Messages: BlockOutbound, Earlier: sim.Deliver})
	g.addOn(at, HoldReplies, Victim)
	g.add(at, Action{Do: Write, Count: g.Replicas})
	if g.oneIn(2) { // Otherwise it keeps its term.
		g.add(at, Action{Do: Await, On: []triggers.Trigger{triggers.Elected}, For: Moment(2 * time.Second)})
	}

	at += g.randomDuration(time.Millisecond, 300*time.Millisecond)
	g.add(at, Action{Do: Stall, Count: 2 << g.rand.IntN(3), For: g.randomDuration(time.Millisecond, time.Second)})
	g.add(at, Action{Do: Unblock, Earlier: sim.Deliver})
	at += g.randomDuration(time.Millisecond, 20*time.Millisecond)
	at = g.add(at, Action{Do: PassReplies, Count: g.intIn(1, 3)})
	if g.oneIn(2) {
		g.addOn(at+g.randomDuration(time.Millisecond, 100*time.Millisecond), Reset, Victim)
	}
	at = g.add(at+g.outage()+100*Moment(time.Millisecond), Action{Do: Stall, Count: 1})
	return g.add(at, Action{Do: ReleaseReplies})
}
