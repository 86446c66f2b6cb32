package schedule

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
)

// These are the kinds of rounds of an ambush.

// strike is the shortest round: a request, a fault at one of its steps, and a probe without the victim.
func (g *ambusher) strike() {
	m := g.move()
	g.request()
	m.request, m.fault, m.victim = nil, pick(g, g.faults...), pick(g, Actor, Leader, m.to)
	m.within = min(m.within, g.election()/7)
	g.make(m)
	g.await(Moment(g.rand.Int64N(int64(g.election()))))
	g.probe(sim.Spare)
}

// overtake cuts off a leader in the middle of a request. The others go on with requests of their own. Then the two
// histories meet.
func (g *ambusher) overtake() {
	m, request := g.move(), g.request
	m.victim, m.earlier, m.fault = Leader, sim.Keep, g.cutOff
	if g.features.LeaderTransfer && g.oneIn(3) { // The successor needs a message, and the leader must not learn of it.
		request = func() { g.doOn(Transfer, Voter) }
		m.with, m.fault = nil, g.block(sim.BlockInbound)
	}
	switch g.rand.IntN(4) {
	case 0:
		m.fault(m)
		request()
	case 1:
		request()
		g.await(g.election()/7, pick(g, g.early...))
		m.fault(m)
	default: // Some messages of the request get old first.
		g.block(g.partialForm())(move{victim: Leader, earlier: sim.Deliver})
		request()
		g.read(Leader)
		g.await(pick(g, g.election()/50, g.election()/50, g.election()/4, g.election()))
		m.victim, m.earlier = Victim, pick(g, sim.Keep, sim.Keep, sim.Deliver)
		m.fault(m)
	}
	switch g.rand.IntN(4) {
	case 0:
		g.request()
	case 1, 2: // The old history gets longer than the new one.
		g.do(Action{Do: Write, Count: max(6, g.burst)})
	}
	g.replaceLeader(m)
}

// replaceLeader goes on after a move that has cut off the leader.
func (g *ambusher) replaceLeader(m move) {
	if g.oneIn(4) { // The next leader falls before it has done anything.
		g.await(2*g.election(), pick(g, sim.Elected, sim.Elected, sim.SendsEntries))
		g.request()
		g.cutOff(move{victim: Leader, earlier: m.earlier})
		if g.oneIn(2) {
			g.probe(sim.Spare)
			return
		}
	}
	g.await(2*g.election(), sim.FirstCommit)
	g.await(g.election() / 200) // The reads after the first commit begin.
	if g.features.ReadIndex || g.oneIn(4) {
		m.victim, m.earlier = Victim, pick(g, sim.Deliver, sim.Trickle)
		g.block(sim.BlockRequests)(m)
		g.await(g.election() / 50)
	}
	for range g.rand.IntN(3) {
		g.request()
		g.await(g.span(time.Millisecond, 30*time.Millisecond))
	}
	if g.Replicas > 3 && g.oneIn(4) {
		g.bringBack()
	} else {
		g.meet()
	}
}

// cutOff is a fault after which the others can elect a leader.
func (g *ambusher) cutOff(m move) {
	if m.with = nil; g.oneIn(4) {
		g.block(sim.BlockAll)(m)
		return
	}
	m.with = g.rand.Perm(g.Replicas)[:pick(g, 0, g.Replicas, g.Replicas, g.Replicas)]
	g.block(sim.BlockVoters)(m)
}

// partialForm draws a form that lets some messages pass.
func (g *ambusher) partialForm() sim.BlockKind {
	if g.isProgram { // Its streams keep their order.
		return pick(g, sim.BlockInbound, sim.BlockInbound, sim.BlockOutbound)
	}
	return pick(g, sim.BlockInbound, sim.BlockInbound, sim.BlockEntries, sim.BlockFirst, sim.BlockFirst)
}

// lag lets a follower miss some requests, or lets its leader miss the replies. Then a fault hits its return.
func (g *ambusher) lag() {
	m := g.move()
	m.victim, m.with = Voter, nil
	pick(g, g.block(sim.BlockAll), g.block(sim.BlockAll), g.block(sim.BlockOutbound), g.block(sim.BlockOutbound),
		g.block(g.partialForm()), g.crash(Crash))(m)
	for range 1 + g.rand.IntN(4) {
		g.request()
		g.await(pick(g, g.election()/100, g.election()/100, g.election()/6))
	}
	if g.oneIn(3) {
		g.await(g.election())
	}
	m = g.move()
	m.victim, m.earlier = Leader, pick(g, sim.Deliver, sim.Lose)
	if !g.oneIn(3) {
		g.comeBack()
		return
	}
	g.cutOff(m)
	if g.oneIn(2) {
		g.reboot(Crash)(move{victim: pick(g, Voter, Target(g.replica()))})
	}
	g.replaceLeader(m)
}

// comeBack lets the victim catch up, and hits one of the steps of that.
func (g *ambusher) comeBack() {
	m := g.move()
	m.victim, m.with, m.earlier = Victim, nil, pick(g, sim.Lose, sim.Lose, sim.Shuffle)
	if g.oneIn(3) && !g.isProgram {
		g.unblock()
		g.block(sim.BlockFirst)(m)
		g.write(Leader)
		g.await(g.election() / 2)
		g.write(Leader)
		g.deliverLate()
		return
	}
	g.lift(m)
	if g.oneIn(2) {
		pick(g, g.requests...)(Victim)
	}
	g.await(g.election()/3, g.returning()...)
	if g.oneIn(2) {
		g.write(Leader)
	}
	m.request, m.victim, m.earlier = nil, pick(g, Victim, Victim, Leader), sim.Keep
	m.fault = pick(g, pick(g, g.faults...), pick(g, g.faults...), g.reboot(Crash))
	g.act(m)
	g.end()
}

// returning draws cues of a replica that catches up.
func (g *ambusher) returning() []sim.Trigger {
	switch {
	case len(g.cues) == len(sim.ExternalTriggers):
		return []sim.Trigger{sim.Saves}
	case g.SnapshotEvery == 0 || g.oneIn(4):
		return []sim.Trigger{pick(g, sim.Rejects, sim.Accepts)}
	}
	return []sim.Trigger{pick(g, sim.SendsSnapshot, sim.Installs, sim.Installs)}
}

// duel keeps back the requests of a candidate, and delivers them at a step of the next election.
func (g *ambusher) duel() {
	g.unblock()
	g.reboot(Crash)(move{victim: Leader})
	g.await(2*g.election(), sim.Campaigns)
	m := g.move()
	m.victim, m.with, m.earlier = Actor, nil, sim.Keep
	g.block(pick(g, sim.BlockAll, sim.BlockAll, sim.BlockInbound))(m)
	for range 1 + g.rand.IntN(2) {
		step := pick(g, sim.Campaigns, sim.Votes, sim.Votes, sim.Elected, sim.Answers)
		g.await(g.election(), step)
		if g.oneIn(2) {
			g.doOn(Crash, pick(g, Actor, Actor, Peer))
			g.do(Action{Do: RestartAll})
		}
	}
	if g.oneIn(3) {
		m.victim, m.earlier = Victim, sim.Deliver
		g.block(sim.BlockRequests)(m)
		g.await(g.election() / 30)
	}
	g.do(Action{Do: Unblock, Earlier: sim.Deliver})
	g.await(g.election() / 30)
	if g.oneIn(2) {
		g.probe()
	}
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
	if g.burst = 0; g.isProgram {
		times = 3
	}
	for i := range times * len(moves) {
		m := moves[i%len(moves)]
		m.within = min(m.within, 8*g.election()/Moment(times*len(moves)))
		g.make(m)
	}
	g.unblock()
	g.probe()
}

// end waits until the harm of a round would show, and ends it.
func (g *ambusher) end() {
	g.await(g.span(20*time.Millisecond, time.Second), sim.FirstCommit)
	g.await(g.span(time.Millisecond, 100*time.Millisecond))
	if g.oneIn(4) {
		g.probe(sim.Spare)
	} else {
		g.meet()
	}
}

// meet lets the replicas meet again.
func (g *ambusher) meet() {
	switch g.rand.IntN(9) {
	case 0, 1:
		g.unblock()
		g.probe()
	case 2:
		g.probe(sim.Spare)
	case 3:
		g.deliverLate()
	case 4, 5:
		g.bringBack()
	case 6:
		g.comeBack()
	default: // The next round begins with this fault.
	}
}

// deliverLate delivers the waiting messages only when the cluster has recovered and is calm.
func (g *ambusher) deliverLate() {
	if g.isProgram {
		g.probe()
		return
	}
	g.probe(sim.Late)
	g.await(g.election() / 3)
	g.do(Action{Do: Unblock, Earlier: sim.Deliver})
	g.await(g.election() / 50)
}

// bringBack tries to elect the victim, while its old messages and goroutines still wait.
func (g *ambusher) bringBack() {
	g.restart()
	g.do(Action{Do: Unblock, Earlier: sim.Keep})
	g.await(g.election() / 4) // It catches up.
	if g.features.LeaderTransfer {
		g.doOn(Transfer, Victim)
		g.await(g.election()/4, sim.Elected)
	} else {
		g.block(sim.BlockOthers)(move{victim: Victim, earlier: sim.Keep})
		g.await(g.election(), sim.Elected)
	}
	if !g.oneIn(4) { // Only old messages or old state can complete a quorum for these commands.
		m := move{victim: Leader, with: g.rand.Perm(g.Replicas), earlier: sim.Keep}
		g.block(sim.BlockVoters)(m)
		g.do(Action{Do: Write, Count: 6 + g.burst})
		g.await(g.election() / 30)
		m.victim, m.earlier = Victim, sim.Deliver
		g.block(sim.BlockRequests)(m)
		g.await(g.election() / 30)
	}
	g.do(Action{Do: Unblock, Earlier: pick(g, sim.Deliver, sim.Shuffle)})
	g.probe()
}

func (g *ambusher) unblock() {
	g.do(Action{Do: Unblock, Earlier: pick(g, sim.Deliver, sim.Trickle, sim.Lose, sim.Shuffle)})
}

// A rest is more than a minute without a request. Timeouts end, and timers that back off get long.

func (g *ambusher) minute() Moment { return g.span(62*time.Second, 70*time.Second) }

func (g *ambusher) restAndLoseLeader() {
	g.await(g.minute())
	g.block(sim.BlockAll)(move{victim: Leader, earlier: sim.Lose})
	g.probe(sim.Spare)
}

func (g *ambusher) restWithoutFollower() {
	g.doOn(pick(g, Isolate, Crash), Voter)
	g.write(Leader)
	g.await(g.minute())
	g.do(Action{Do: Probe}) // A read would contact the follower.
}

func (g *ambusher) restWithoutQuorum() {
	var alone [][]int
	for i := range g.Replicas {
		alone = append(alone, []int{i})
	}
	g.do(Action{Do: Partition, Groups: alone})
	g.write(Leader) // Its client may back off.
	g.await(2 * g.minute())
	g.block(sim.BlockAll)(move{victim: Leader, earlier: sim.Lose})
	g.probe(sim.Spare, sim.Speed)
}
