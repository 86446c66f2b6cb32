package schedule

import "time"

// faults are the kinds of faults. Each function adds a fault that starts at the given time and
// ends later.
var faults = []func(g *generator, at Moment){
	(*generator).changeNetwork,
	(*generator).cutOneWay,
	(*generator).split,
	(*generator).bridge,
	(*generator).isolateOne,
	(*generator).swizzle,
	(*generator).crashOne,
	(*generator).crashAll,
	(*generator).crashAtSave,
	(*generator).pauseOne,
	(*generator).slowDisk,
	(*generator).slowService,
	(*generator).loseCommands,
	(*generator).replaceLeaders,
}

// duration draws the duration of a fault, from a few messages to a few elections.
func (g *generator) duration() Moment { return g.span(5*time.Millisecond, 3*time.Second) }

func (g *generator) replica() int { return g.rand.IntN(g.Replicas) }

// target draws a target. Half of the time it is the leader.
func (g *generator) target() *Target {
	t := Leader
	if g.rand.IntN(2) == 0 {
		t = Target(g.replica())
	}
	return &t
}

func (g *generator) changeNetwork(at Moment) { g.add(at, Action{Do: Network, Conditions: g.network()}) }

func (g *generator) cutOneWay(at Moment) {
	from, to := g.replica(), g.replica()
	if from == to {
		to = (from + 1) % g.Replicas
	}
	g.add(at, Action{Do: Cut, From: &from, To: &to})
	g.add(at+g.duration(), Action{Do: Mend, From: &from, To: &to})
}

// split partitions the cluster into two random groups.
func (g *generator) split(at Moment) {
	order := g.rand.Perm(g.Replicas)
	n := 1 + g.rand.IntN(g.Replicas-1)
	g.add(at, Action{Do: Partition, Groups: [][]int{order[:n], order[n:]}})
	g.add(at+g.duration(), Action{Do: Heal})
}

// bridge partitions the cluster into two halves that share one replica.
func (g *generator) bridge(at Moment) {
	order := g.rand.Perm(g.Replicas)
	n := g.Replicas / 2
	g.add(at, Action{Do: Partition, Groups: [][]int{order[:n+1], order[n:]}})
	g.add(at+g.duration(), Action{Do: Heal})
}

func (g *generator) isolateOne(at Moment) {
	g.add(at, Action{Do: Isolate, Replica: g.target()})
	g.add(at+g.duration(), Action{Do: Heal})
}

// swizzle holds links of several replicas, one after another, and releases them in another order.
func (g *generator) swizzle(at Moment) {
	end := at + g.duration()
	for _, from := range g.rand.Perm(g.Replicas)[:1+g.rand.IntN(g.Replicas)] {
		for _, to := range g.rand.Perm(g.Replicas) {
			if from == to || g.rand.IntN(3) == 0 {
				continue
			}
			at += g.span(100*time.Microsecond, 20*time.Millisecond)
			g.add(at, Action{Do: Hold, From: &from, To: &to})
			g.add(max(at, end)+g.span(time.Millisecond, 300*time.Millisecond),
				Action{Do: Release, From: &from, To: &to})
		}
	}
}

func (g *generator) crashOne(at Moment) {
	g.add(at, Action{Do: Crash, Replica: g.target()})
	g.add(at+g.duration(), Action{Do: RestartAll})
}

func (g *generator) crashAll(at Moment) {
	g.add(at, Action{Do: CrashAll})
	g.add(at+g.duration(), Action{Do: RestartAll})
}

// crashAtSave crashes up to three replicas at a save. So several replicas may lose an entry that
// one of them has acknowledged.
func (g *generator) crashAtSave(at Moment) {
	for range 1 + g.rand.IntN(3) {
		kind := BeforeSave
		if g.rand.IntN(2) == 0 {
			kind = AfterSave
		}
		g.add(at, Action{Do: kind, Replica: g.target(), Count: 1 + g.rand.IntN(4)})
	}
	g.add(at+g.span(100*time.Millisecond, 3*time.Second), Action{Do: RestartAll})
}

func (g *generator) pauseOne(at Moment) {
	g.add(at, Action{Do: Pause, Replica: g.target(), For: g.duration()})
}

func (g *generator) slowDisk(at Moment) {
	replica := Target(g.replica())
	g.add(at, Action{Do: SlowStorage, Replica: &replica, For: g.span(5*time.Millisecond, 600*time.Millisecond)})
	g.add(at+g.duration(), Action{Do: SlowStorage, Replica: &replica})
}

func (g *generator) slowService(at Moment) {
	replica := Target(g.replica())
	g.add(at, Action{Do: SlowService, Replica: &replica, For: g.span(time.Millisecond, 100*time.Millisecond)})
	g.add(at+g.duration(), Action{Do: SlowService, Replica: &replica})
}

// loseCommands starts commands on a replica, and crashes or isolates it before most others have
// them.
func (g *generator) loseCommands(at Moment) {
	target := g.target()
	g.add(at, Action{Do: Propose, Replica: target, Count: 1 + g.rand.IntN(8)})
	at += g.span(20*time.Microsecond, 40*time.Millisecond)
	if g.rand.IntN(2) == 0 {
		g.add(at, Action{Do: Crash, Replica: target})
		g.add(at+g.duration(), Action{Do: RestartAll})
	} else {
		g.add(at, Action{Do: Isolate, Replica: target})
		g.add(at+g.duration(), Action{Do: Heal})
	}
}

// replaceLeaders repeatedly starts a command on the leader, and crashes or isolates the leader
// before most others have the command. Earlier leaders return at random times. This is the
// situation in the paper's Figure 8.
func (g *generator) replaceLeaders(at Moment) {
	leader := Leader
	for range 2 + g.rand.IntN(6) {
		g.add(at, Action{Do: Propose, Replica: &leader, Count: 1})
		at += g.span(50*time.Microsecond, 30*time.Millisecond)
		if g.rand.IntN(2) == 0 {
			g.restoreAll(at)
			at += g.span(50*time.Microsecond, 5*time.Millisecond)
		}
		g.add(at, Action{Do: []Kind{Crash, Isolate}[g.rand.IntN(2)], Replica: &leader})
		at += g.span(100*time.Millisecond, 1200*time.Millisecond)
		if g.rand.IntN(3) == 0 {
			back := Target(g.replica())
			g.add(at, Action{Do: Restart, Replica: &back})
			g.add(at, Action{Do: Connect, Replica: &back})
			at += g.span(time.Millisecond, 300*time.Millisecond)
		}
	}
	g.restoreAll(at)
}

func (g *generator) restoreAll(at Moment) {
	g.add(at, Action{Do: RestartAll})
	g.add(at, Action{Do: Heal})
}
