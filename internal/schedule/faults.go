package schedule

import "time"

// A fault adds the actions of a fault that begins at a time, and those of its repair. It returns when it is over.
type fault func(g *generator, at Moment) (end Moment)

// bounds are those of [generator.span].
type bounds struct{ least, most time.Duration }

// A pace has the durations that fit a subject.
type pace struct {
	outages []bounds // of most faults; each is as likely
	jitter  bounds   // of a faulty network
	save    bounds   // on a slow disk
	saves   int      // the most saves before a crash point
}

// quick is the pace of a Raft or a service: from a few messages to a few elections.
var quick = pace{
	outages: []bounds{{5 * time.Millisecond, 3 * time.Second}},
	jitter:  bounds{time.Millisecond, 40 * time.Millisecond},
	save:    bounds{5 * time.Millisecond, 600 * time.Millisecond},
	saves:   4,
}

func (g *generator) draw(b bounds) Moment { return g.span(b.least, b.most) }

// outage draws the duration of a fault.
func (g *generator) outage() Moment { return g.draw(g.pace.outages[g.rand.IntN(len(g.pace.outages))]) }

// downtime draws how long a replica is down.
func (g *generator) downtime() Moment { return g.span(5*time.Millisecond, 3*time.Second) }

func (g *generator) replica() int { return g.rand.IntN(g.Replicas) }

// target draws a target. Half of the time it is the leader.
func (g *generator) target() *Target {
	t := Leader
	if g.rand.IntN(2) == 0 {
		t = Target(g.replica())
	}
	return &t
}

// victims draws the leader, one replica, a majority or all.
func (g *generator) victims() (victims []Target) {
	order := g.rand.Perm(g.Replicas)
	switch g.rand.IntN(4) {
	case 0:
		return []Target{Leader}
	case 1:
		order = order[:1]
	case 2:
		order = order[:g.Replicas/2+1]
	}
	for _, replica := range order {
		victims = append(victims, Target(replica))
	}
	return victims
}

func (g *generator) restartAll(at Moment) Moment { return g.add(at, Action{Do: RestartAll}) }

func (g *generator) heal(at Moment) Moment { return g.add(at, Action{Do: Heal}) }

func (g *generator) changeNetwork(at Moment) Moment {
	g.add(at, Action{Do: Network, Conditions: g.network()})
	return g.add(at+g.outage(), Action{Do: Network, Conditions: conditionsOf(g.usual)})
}

// cutOneWay makes a replica deaf or mute, for one other replica or for all.
func (g *generator) cutOneWay(at Moment) Moment {
	order, isMute, end := g.rand.Perm(g.Replicas), g.rand.IntN(2) == 0, at+g.outage()
	if g.rand.IntN(2) == 0 {
		order = order[:min(2, g.Replicas)]
	}
	for _, other := range order[1:] {
		from, to := other, order[0]
		if isMute {
			from, to = to, from
		}
		g.add(at, Action{Do: Cut, From: &from, To: &to})
		g.add(end, Action{Do: Mend, From: &from, To: &to})
	}
	return end
}

// split partitions the cluster into two random groups. Half of the time, one replica is in both.
func (g *generator) split(at Moment) Moment {
	if g.Replicas == 1 {
		return at
	}
	order, n := g.rand.Perm(g.Replicas), 1+g.rand.IntN(g.Replicas-1)
	groups := [][]int{order[:n], order[n:]}
	if n = g.Replicas / 2; g.Replicas > 2 && g.rand.IntN(2) == 0 {
		groups = [][]int{order[:n+1], order[n:]}
	}
	g.add(at, Action{Do: Partition, Groups: groups})
	return g.heal(at + g.outage())
}

func (g *generator) isolate(at Moment) Moment {
	g.addOn(at, Isolate, *g.target())
	return g.heal(at + g.outage())
}

// swizzle holds links of several replicas, one after another, and releases them in another order.
func (g *generator) swizzle(at Moment) (end Moment) {
	release, held := at+g.outage(), 0
	for _, from := range g.rand.Perm(g.Replicas)[:1+g.rand.IntN(g.Replicas)] {
		for _, to := range g.rand.Perm(g.Replicas) {
			if from == to || held > 0 && g.rand.IntN(3) == 0 {
				continue
			}
			held++
			at = g.add(at+g.span(100*time.Microsecond, 20*time.Millisecond), Action{Do: Hold, From: &from, To: &to})
			when := max(at, release) + g.span(time.Millisecond, 300*time.Millisecond)
			end = max(end, g.add(when, Action{Do: Release, From: &from, To: &to}))
		}
	}
	return max(end, release)
}

// endSome ends some replicas in the same way, and restarts them.
func (g *generator) endSome(at Moment, how Kind) Moment {
	for _, victim := range g.victims() {
		g.addOn(at, how, victim)
	}
	return g.restartAll(at + g.downtime())
}

func (g *generator) crashSome(at Moment) Moment { return g.endSome(at, Crash) }

// setCrashPoints sets a crash point on some replicas. So several may lose an entry that one of them has acknowledged.
// Sometimes they have just started, so the point is in their recovery.
func (g *generator) setCrashPoints(at Moment, most int, kinds ...Kind) Moment {
	victims := g.victims()
	recovers := victims[0] != Leader && g.rand.IntN(4) == 0
	for _, victim := range victims {
		if recovers {
			g.addOn(at, Crash, victim)
			g.addOn(at, Restart, victim)
		}
		g.add(at, Action{Do: kinds[g.rand.IntN(len(kinds))], Replica: &victim, Count: 1 + g.rand.IntN(most)})
	}
	return g.restartAll(at + g.span(100*time.Millisecond, 300*time.Millisecond) + g.outage())
}

func (g *generator) crashAroundSave(at Moment) Moment {
	return g.setCrashPoints(at, g.pace.saves, BeforeSave, AfterSave)
}

func (g *generator) pauseOne(at Moment) Moment {
	a := Action{Do: Pause, Replica: g.target(), For: g.outage()}
	return g.add(at, a) + a.For
}

// slowDown makes a part of a replica slow for a time.
func (g *generator) slowDown(at Moment, part Kind, by bounds) Moment {
	replica := Target(g.replica())
	g.add(at, Action{Do: part, Replica: &replica, For: g.draw(by)})
	return g.addOn(at+g.outage(), part, replica)
}

func (g *generator) slowDisk(at Moment) Moment { return g.slowDown(at, SlowStorage, g.pace.save) }

func (g *generator) slowApplier(at Moment) Moment {
	return g.slowDown(at, SlowService, bounds{time.Millisecond, 100 * time.Millisecond})
}

// loseCommands starts commands on a replica, and crashes or isolates it before most others have them.
func (g *generator) loseCommands(at Moment) Moment {
	target := g.target()
	g.add(at, Action{Do: Propose, Replica: target, Count: 1 + g.rand.IntN(8)})
	at += g.span(20*time.Microsecond, 40*time.Millisecond)
	if g.rand.IntN(2) == 0 {
		return g.restartAll(g.addOn(at, Crash, *target) + g.downtime())
	}
	return g.heal(g.addOn(at, Isolate, *target) + g.outage())
}

// replaceLeaders repeatedly starts a command on the leader, and crashes or isolates the leader
// before most others have the command. Earlier leaders return at random times. This is the
// situation in the paper's Figure 8.
func (g *generator) replaceLeaders(at Moment) Moment {
	for range 2 + g.rand.IntN(6) {
		g.add(at, Action{Do: Propose, Replica: new(Leader), Count: 1})
		at += g.span(50*time.Microsecond, 30*time.Millisecond)
		if g.rand.IntN(2) == 0 {
			at = g.heal(g.restartAll(at)) + g.span(50*time.Microsecond, 5*time.Millisecond)
		}
		g.addOn(at, []Kind{Crash, Isolate}[g.rand.IntN(2)], Leader)
		at += g.span(100*time.Millisecond, 1200*time.Millisecond)
		if g.rand.IntN(3) == 0 {
			back := Target(g.replica())
			g.addOn(at, Restart, back)
			g.addOn(at, Connect, back)
			at += g.span(time.Millisecond, 300*time.Millisecond)
		}
	}
	return g.heal(g.restartAll(at))
}
