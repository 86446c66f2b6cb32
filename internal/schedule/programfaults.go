package schedule

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
)

// do adds an action. Unlike add, it makes room for all actions, so that each fault has its repair.
func (g *programGenerator) do(at Moment, a Action) Moment {
	a.At = at
	g.Actions = append(g.Actions, a)
	return at
}

// on adds an action that needs only a server.
func (g *programGenerator) on(at Moment, kind Kind, server Target) Moment {
	return g.do(at, Action{Do: kind, Replica: &server})
}

func (g *programGenerator) restart(at Moment) Moment { return g.do(at, Action{Do: RestartAll}) }

func (g *programGenerator) heal(at Moment) Moment { return g.do(at, Action{Do: Heal}) }

// outage draws the duration of a fault. Most are long enough for an election.
func (g *programGenerator) outage() Moment {
	if g.rand.IntN(4) == 0 {
		return g.span(20*time.Millisecond, 2*time.Second)
	}
	return g.span(2*time.Second, 5*time.Second)
}

// downtime draws how long a server is down.
func (g *programGenerator) downtime() Moment { return g.span(10*time.Millisecond, 3*time.Second) }

// victims draws the leader, one server, a majority or all.
func (g *programGenerator) victims() (servers []Target) {
	order := g.rand.Perm(g.Replicas)
	switch g.rand.IntN(4) {
	case 0:
		return []Target{Leader}
	case 1:
		order = order[:1]
	case 2:
		order = order[:g.Replicas/2+1]
	}
	for _, server := range order {
		servers = append(servers, Target(server))
	}
	return servers
}

func (g *programGenerator) isolate(at Moment) Moment {
	g.on(at, Isolate, *g.target())
	return g.heal(at + g.outage())
}

// split makes two groups. Sometimes one server is in both.
func (g *programGenerator) split(at Moment) Moment {
	order, n := g.rand.Perm(g.Replicas), 1+g.rand.IntN(g.Replicas-1)
	g.do(at, Action{Do: Partition, Groups: [][]int{order[:n+g.rand.IntN(2)], order[n:]}})
	return g.heal(at + g.outage())
}

// cutOneWay makes a server deaf or mute.
func (g *programGenerator) cutOneWay(at Moment) Moment {
	order, isMute := g.rand.Perm(g.Replicas), g.rand.IntN(2) == 0
	for _, other := range order[1:] {
		from, to := other, order[0]
		if isMute {
			from, to = to, from
		}
		g.do(at, Action{Do: Cut, From: &from, To: &to})
	}
	return g.heal(at + g.outage())
}

func (g *programGenerator) disturbNetwork(at Moment) Moment {
	g.do(at, Action{Do: Network, Conditions: &Conditions{
		Delay: Moment(100 * time.Microsecond), Jitter: g.span(5*time.Millisecond, 200*time.Millisecond),
		Loss: float64(g.rand.IntN(10)) / 100, Duplicate: 0.1, Late: 0.02, LateBy: g.span(time.Second, time.Second),
	}})
	return g.do(at+g.outage(), Action{Do: Network, Conditions: conditionsOf(labrpc.Reliable)})
}

// holdLinks makes the packets of some links wait, and releases them at different times.
func (g *programGenerator) holdLinks(at Moment) (end Moment) {
	release := at + g.outage()
	for from := range g.Replicas {
		for to := range g.Replicas {
			if from != to && g.rand.IntN(2) == 0 {
				g.do(at+g.span(time.Millisecond, time.Second), Action{Do: Hold, From: &from, To: &to})
				when := release + g.span(time.Second, 1500*time.Millisecond)
				end = max(end, g.do(when, Action{Do: Release, From: &from, To: &to}))
			}
		}
	}
	return max(end, release)
}

func (g *programGenerator) reset(at Moment) Moment {
	for range 1 + g.rand.IntN(8) {
		at = g.on(at+g.span(time.Millisecond, 500*time.Millisecond), Reset, *g.target())
	}
	return at
}

func (g *programGenerator) pause(at Moment) Moment {
	a := Action{Do: Pause, Replica: g.target(), For: g.outage()}
	return g.do(at, a) + a.For
}

// pauseWithLatePackets pauses a leader while the packets to it wait. They are old when they arrive, and meet new
// requests. The network is slow before, so that they are in the middle of several exchanges.
func (g *programGenerator) pauseWithLatePackets(at Moment) Moment {
	leader, victim, delay := Leader, Victim, g.span(5*time.Millisecond, 50*time.Millisecond)
	g.do(at, Action{Do: Network, Conditions: &Conditions{Delay: delay, Jitter: delay / 2}})
	at = g.do(at+8*delay, Action{Do: Read}) + Moment(g.rand.Int64N(int64(6*delay))).rounded()
	g.do(at, Action{Do: Block, Replica: &leader, Messages: sim.Deaf, Earlier: sim.Deliver})
	pause := Action{Do: Pause, Replica: &victim, For: g.span(2500*time.Millisecond, 3500*time.Millisecond)}
	at = g.do(at+g.span(600*time.Millisecond, time.Second), pause) // It is still leader.
	g.do(at, Action{Do: Network, Conditions: conditionsOf(labrpc.Reliable)})
	g.do(at+pause.For*9/10, Action{Do: Write, Count: g.Replicas})
	at += pause.For
	for range 2 {
		g.do(at, Action{Do: Read})
	}
	return g.do(at+g.span(10*time.Millisecond, 100*time.Millisecond), Action{Do: Unblock, Earlier: sim.Trickle})
}

func (g *programGenerator) stall(at Moment) Moment {
	g.do(at, Action{Do: Stall, Count: 4 << g.rand.IntN(6), For: g.span(time.Millisecond, 100*time.Millisecond)})
	return g.do(at+g.outage(), Action{Do: Stall, Count: 1})
}

// end ends some servers in the same way, and restarts them.
func (g *programGenerator) end(at Moment, kind Kind) Moment {
	for _, server := range g.victims() {
		g.on(at, kind, server)
	}
	return g.restart(at + g.downtime())
}

func (g *programGenerator) kill(at Moment) Moment {
	if at = g.end(at, Kill); g.rand.IntN(3) == 0 { // again, during the recovery
		at = g.end(at+g.span(time.Millisecond, 300*time.Millisecond), Kill)
	}
	return at
}

func (g *programGenerator) shutdown(at Moment) Moment { return g.end(at, Shutdown) }

func (g *programGenerator) losePower(at Moment) Moment { return g.end(at, Crash) }

// setCrashPoints sets a crash point on some servers. Sometimes they have just started, so the point is in the recovery.
func (g *programGenerator) setCrashPoints(at Moment, kind Kind, most int) Moment {
	servers := g.victims()
	if servers[0] != Leader && g.rand.IntN(4) == 0 {
		for _, server := range servers {
			g.on(at, Crash, server)
			g.on(at, Restart, server)
			g.do(at, Action{Do: kind, Replica: &server, Count: 1 + g.rand.IntN(most)})
		}
	} else {
		for _, server := range servers {
			g.do(at, Action{Do: kind, Replica: &server, Count: 1 + g.rand.IntN(most)})
		}
	}
	return g.restart(at + g.span(time.Second, 3*time.Second))
}

func (g *programGenerator) losePowerAtWrite(at Moment) Moment {
	return g.setCrashPoints(at, BeforeWrite, 30)
}

func (g *programGenerator) losePowerAtSync(at Moment) Moment {
	return g.setCrashPoints(at, []Kind{BeforeSave, BeforeSave, AfterSave}[g.rand.IntN(3)], 8)
}

// losePowerAtAck lets all servers lose power when a client has just got its answer. Their disks are a little slow, so a
// server that answers before its sync has ended has not caught up.
func (g *programGenerator) losePowerAtAck(at Moment) Moment {
	slow, within := g.span(10*time.Millisecond, 100*time.Millisecond), g.span(time.Second, 2*time.Second)
	g.do(at, Action{Do: AfterAck, Count: 1 + g.rand.IntN(5), For: within})
	for server := range Target(g.Replicas) {
		g.do(at, Action{Do: SlowStorage, Replica: &server, For: slow})
		g.on(at+within, SlowStorage, server)
	}
	return g.restart(at + within)
}

func (g *programGenerator) slowDisk(at Moment) Moment {
	server := Target(g.replica())
	g.do(at, Action{Do: SlowStorage, Replica: &server, For: g.span(20*time.Millisecond, 3*time.Second)})
	return g.on(at+g.outage(), SlowStorage, server)
}

func (g *programGenerator) fillDisk(at Moment) Moment {
	server := Target(g.replica())
	g.on(at, FillDisk, server)
	return g.on(at+g.outage(), FreeDisk, server)
}

// failDisk makes a call fail on some servers. A server that goes on as if nothing had happened then loses power.
func (g *programGenerator) failDisk(at Moment) Moment {
	servers := g.victims()
	for _, server := range servers {
		g.do(at, Action{Do: FailDisk, Replica: &server, Count: 1 + g.rand.IntN(12)})
	}
	at += g.span(time.Second, 3*time.Second)
	for _, server := range servers {
		g.on(at, Crash, server)
	}
	return g.restart(at + g.downtime())
}

// moveClock lets a clock jump, and run at a quarter up to four times the true speed.
func (g *programGenerator) moveClock(at Moment) Moment {
	server, jump := Target(g.replica()), Moment(g.between(100*time.Millisecond, time.Hour))
	g.do(at, Action{Do: []Kind{Forward, Back}[g.rand.IntN(2)], Replica: &server, For: jump})
	g.do(at, Action{Do: Speed, Replica: &server, Count: 25 << g.rand.IntN(5)})
	return g.do(at+g.outage(), Action{Do: Speed, Replica: &server, Count: 100})
}

// isolateSlowClock cuts off a leader whose clock is slow. So it does not notice that its lease has ended.
func (g *programGenerator) isolateSlowClock(at Moment) Moment {
	leader := Leader
	g.do(at, Action{Do: Speed, Replica: &leader, Count: 5 << g.rand.IntN(3)})
	g.on(at, Isolate, Leader)
	end := g.heal(at + g.outage())
	for server := range Target(g.Replicas) {
		g.do(end, Action{Do: Speed, Replica: &server, Count: 100})
	}
	return end
}
