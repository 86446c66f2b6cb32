package schedule

import (
	"cmp"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
)

// The usual rounds of an ambush find a small cluster that works. These parts cover the other times of its life: its
// start, the middle of a recovery, and the time when its data has grown.

// begin adds the start of an ambush. Most seeds have faults before the first entry. The probe then measures the speed
// with which later probes compare.
func (g *ambusher) begin() {
	g.conditions, g.greeting = conditionsOf(labrpc.Reliable), pick(g, 0, 1, 1)
	switch g.rand.IntN(8) {
	case 0, 1, 2:
		g.holdFirstMessages()
	case 3:
		g.joinLate()
	case 4, 5, 6:
		g.greeting = 0
		g.await(2*g.election(), pick(g, sim.Saves, sim.Campaigns, sim.Votes, sim.Elected, sim.Elected))
		g.round()
	}
	g.do(Action{Do: Probe, Promises: []sim.Guarantee{sim.Speed}})
	g.isDown = false
}

// holdFirstMessages delivers the first messages of the run when the log has grown, and perhaps the term.
func (g *ambusher) holdFirstMessages() {
	m := move{victim: Target(g.replica()), earlier: sim.Keep}
	if !g.oneIn(3) {
		g.await(2*g.election(), sim.Elected)
		m.victim = Leader
	}
	g.block(sim.BlockFirst)(m)
	g.await(2*g.election(), sim.FirstCommit)
	for range 1 + g.rand.IntN(3) {
		g.write(Leader)
		g.await(g.election() / 4)
	}
	if g.oneIn(3) {
		g.request()
		m.victim = Leader
		pick(g, g.faults...)(m)
		g.await(2*g.election(), sim.FirstCommit)
	}
	g.deliverLate()
}

// joinLate keeps a replica away from the start. It has no term and no entry when it meets the others.
func (g *ambusher) joinLate() {
	pick(g, g.block(sim.BlockAll), g.crash(Crash))(move{victim: Target(g.replica()), earlier: sim.Lose})
	g.await(2*g.election(), sim.Elected)
	g.miss()
	g.comeBack()
}

// miss makes requests while the victim is away. They are often enough for a snapshot.
func (g *ambusher) miss() {
	g.request()
	for range 3 {
		g.do(Action{Do: Write, Count: 2 + g.rand.IntN(5)})
		g.await(g.election() / 30)
	}
}

// relapse is a round with a second outage, of seconds, while a replica catches up or just after it. So timeouts end and
// retries back off in the middle of a recovery.
func (g *ambusher) relapse() {
	m := move{victim: Voter, earlier: sim.Lose}
	if g.Members > 0 && g.oneIn(2) {
		m.victim = Outsider
	}
	if g.block(sim.BlockAll)(m); m.victim == Outsider {
		g.doOn(Join, Victim)
	}
	g.miss()
	g.lift(m)
	g.await(g.election()/3+g.transferTime, g.returning()...)
	g.now += pick(g, 0, 0, g.span(100*time.Microsecond, 200*time.Millisecond), g.transferTime/2)
	m.victim = pick(g, Victim, Victim, Leader)
	if how := pick(g, Isolate, Isolate, Crash, Block); how == Block {
		g.block(pick(g, sim.BlockAll, sim.BlockOutbound, sim.BlockEntries))(m)
	} else {
		g.doOn(how, m.victim)
	}
	g.write(Leader)
	g.await(g.span(time.Second, 12*time.Second))
	if g.oneIn(2) {
		g.write(Leader)
	}
	g.probe(sim.Speed)
}

// planGrowth reports whether the data of this seed grows. A third of these seeds has no snapshots, so that entries pile
// up. Chance would leave them out of a short run.
func (g *ambusher) planGrowth() (grows bool) {
	if g.Seed%7 != 2 && g.Seed%7 != 3 || g.Replicas < 3 {
		return false
	}
	if g.features.Snapshots {
		g.SnapshotEvery = cmp.Or(g.SnapshotEvery, 5) * min(1, maxRaftState(g.Seed))
	}
	return true
}

func (g *ambusher) takesSnapshots() bool {
	return g.SnapshotEvery > 0 || g.Subject == Service && maxRaftState(g.Seed) > 0
}

// grow adds the last rounds of an ambush, with a large snapshot or a large backlog. Their probes make no promise that
// needs a stable leader, because a replica may miss heartbeats while it saves.
func (g *ambusher) grow(maxMessage int) {
	link := pick(g, 1000, 2000)
	g.Machines = Machines{Link: link, Disk: link * pick(g, 2, 30, 30)}
	g.promises = deck[sim.Guarantee]{cards: []sim.Guarantee{cluster.Quorums, cluster.Restarts}}
	g.burst = 0
	if !g.takesSnapshots() {
		g.leaveBacklog(maxMessage)
		return
	}
	g.transferTime = g.span(time.Second, 3*time.Second)
	if g.oneIn(4) {
		g.transferTime /= 4
	}
	for i := range g.Replicas {
		g.do(Action{Do: Compact, Replica: new(Target(i)), Count: min(g.SnapshotEvery, 5)})
	}
	g.do(Action{Do: Grow, Kilobytes: int(float64(link) * time.Duration(g.transferTime).Seconds())})
	pick(g, g.block(sim.BlockAll), g.crash(Crash))(move{victim: Voter, earlier: sim.Lose})
	g.miss()
	g.miss()
	g.lift(move{earlier: sim.Lose})
	g.probe()
	g.relapse()
	g.lag()
	g.probe()
}

// leaveBacklog lets a follower miss a megabyte of entries, or more than one message can have. No snapshot has these
// values. A link carries the backlog in two seconds, because a call may have all of it.
func (g *ambusher) leaveBacklog(maxMessage int) {
	commands, share := 20, 16
	if g.Subject == Raft && g.oneIn(2) { // A limit on the number of entries in a message is not enough.
		commands, share = 4, 3
	}
	kilobytes := min(cmp.Or(maxMessage, 1<<20)>>10/share, mostKilobytes/commands)
	faster := 1 + (commands*kilobytes-1)/(2*g.Machines.Link)
	g.Machines = Machines{Link: faster * g.Machines.Link, Disk: faster * g.Machines.Disk}
	g.crash(Crash)(move{victim: Voter, earlier: sim.Lose})
	g.do(Action{Do: WriteLarge, Count: commands, Kilobytes: kilobytes})
	g.await(Moment(6 * time.Second))
	if g.oneIn(2) {
		g.comeBack()
	}
	g.probe()
}
