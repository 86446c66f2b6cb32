package programs

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
)

// on makes a fault that needs the process of a server. It does nothing if the server is down.
func (c *Programs) on(server int, kind, text string, inject func(in *sim.Instance)) {
	c.Inject(kind, []int{server}, text, func() {
		if in := c.servers[server].instance.Load(); in != nil && in.IsUp() {
			inject(in)
		}
	})
}

// Kill ends a server like kill -9. The kernel keeps what the process has written, until the power fails.
func (c *Programs) Kill(server int) {
	c.on(server, "kill", fmt.Sprintf("kill -9 server %d", server), c.killOrReboot)
}

// stopTimeout is how long a server may take to exit after SIGTERM. It is that of Docker.
const stopTimeout = 10 * time.Second

// Shutdown sends SIGTERM to a server, and waits until it has exited. A server that takes too long is killed.
func (c *Programs) Shutdown(server int) {
	c.on(server, "shutdown", fmt.Sprintf("SIGTERM to server %d", server), func(in *sim.Instance) {
		s := c.servers[server]
		s.update(func() { s.isStopping = true })
		c.servers[server].machine.Terminate()
		if !c.Until(stopTimeout, in.IsDown) {
			c.Note("kill -9 server %d, which has not exited after %v", server, stopTimeout)
			c.killOrReboot(in)
		}
	})
}

// Upgrade makes the next processes of a server those of [programiface.Program.Main].
func (c *Programs) Upgrade(server int) {
	c.Require(c.program.UpgradeFrom != "", "the schedule upgrades a server, but Program.UpgradeFrom is not set")
	version := cmp.Or(c.program.Main, "the present version")
	c.Inject("upgrade", []int{server}, fmt.Sprintf("server %d gets %s", server, version), func() {
		s := c.servers[server]
		s.update(func() { s.isOld = false })
	})
}

// standStill implements [sim.Hooks.Pause].
func (c *Programs) standStill(server int, d time.Duration) {
	c.pauseEnd = max(c.pauseEnd, c.Now()+d)
	c.servers[server].machine.Pause(d)
}

// CrashAtWrite sets a crash point: the power of a server fails just before its k-th change of a file or a directory
// from now, k from 1. A restart removes the crash point.
func (c *Programs) CrashAtWrite(server, k int) {
	text := fmt.Sprintf("server %d will lose power just before its write number %d from now", server, k)
	c.on(server, "crash-point", text, func(*sim.Instance) {
		s := c.servers[server]
		s.update(func() { s.changesLeft = k })
	})
}

func (c *Programs) beforeChange(in *sim.Instance) {
	s, isDue := c.servers[in.Node], false
	s.update(func() { isDue, s.changesLeft = s.changesLeft == 1, max(0, s.changesLeft-1) })
	if isDue && in.Crash() {
		c.Note("crash [%d] at its crash point, just before a write", in.Node)
	}
}

// ResetConnections resets all TCP connections of a server.
func (c *Programs) ResetConnections(server int) {
	c.on(server, "reset", fmt.Sprintf("reset the connections of server %d", server), func(*sim.Instance) {
		if c.servers[server].machine.ResetConnections() > 0 {
			c.CountFault()
		}
	})
}

// countOnEffect counts a fault of a server when it first has an effect.
func (c *Programs) countOnEffect(server int) {
	s := c.servers[server]
	s.update(func() { s.count = sync.OnceFunc(c.CountFault) })
}

// SlowSyncs makes every sync of a server take up to d. Its other goroutines go on meanwhile. 0 undoes it.
func (c *Programs) SlowSyncs(server int, d time.Duration) {
	text := fmt.Sprintf("syncs of server %d take up to %v", server, d)
	if d == 0 {
		text = fmt.Sprintf("the disk of server %d is fast again", server)
	}
	c.Inject("slow-storage", []int{server}, text, func() {
		c.countOnEffect(server)
		c.servers[server].machine.SetSyncTime(d)
	})
}

// FillDisk makes all calls of a server fail that need space on its disk.
func (c *Programs) FillDisk(server int) {
	c.Inject("fill-disk", []int{server}, fmt.Sprintf("the disk of server %d is full", server), func() {
		c.countOnEffect(server)
		c.servers[server].machine.SetFull(true)
	})
}

// FreeDisk undoes FillDisk.
func (c *Programs) FreeDisk(server int) {
	c.Step()
	c.Note("the disk of server %d has space", server)
	c.servers[server].machine.SetFull(false)
}

// FailDisk makes the k-th write or sync of a server from now fail with EIO, k from 1.
func (c *Programs) FailDisk(server, k int) {
	text := fmt.Sprintf("write or sync number %d of server %d from now will fail", k, server)
	c.on(server, "fail-disk", text, func(*sim.Instance) {
		c.countOnEffect(server)
		c.servers[server].machine.FailDisk(k)
	})
}

// SetClock moves the wall clock of a server forward or back, and sets the speed of its clocks in percent. The program
// must declare AnyClocks.
func (c *Programs) SetClock(server int, jump time.Duration, percent int) {
	c.Require(c.program.AnyClocks, "the schedule changes a clock, but Program.AnyClocks is not set")
	text := fmt.Sprintf("the clock of server %d jumps by %v, and runs at %d%%", server, jump, percent)
	c.Inject("clock", []int{server}, text, func() {
		if jump != 0 || percent != 100 {
			c.CountFault()
		}
		c.servers[server].machine.SetClock(jump, percent)
	})
}

// DelayLocks delays one lock in n by up to longest, at some places in the code of all running servers. 0 undoes it.
func (c *Programs) DelayLocks(n int, longest time.Duration) {
	text := fmt.Sprintf("one lock in %d stalls for up to %v", n, longest)
	if longest == 0 {
		n, text = 0, "no lock stalls"
	}
	c.Inject("stall", nil, text, func() {
		for i, s := range c.servers {
			c.countOnEffect(i)
			s.machine.StallLocks(n, longest, c.Seed()<<32^uint64(n)*uint64(longest))
		}
	})
}

// repairMachines ends the faults of this file, and restarts the servers that are down, except some. A wall clock stays
// where it has jumped, and a pause takes its time.
func (c *Programs) repairMachines(except []int) {
	if left := c.pauseEnd - c.Now(); left > 0 {
		c.Sleep(left)
	}
	for _, s := range c.servers {
		s.update(func() { s.changesLeft = 0 })
		s.machine.SetSyncTime(0)
		s.machine.SetFull(false)
		s.machine.FailDisk(0)
		s.machine.StallLocks(0, 0, 0)
		s.machine.SetClock(0, 100)
	}
	for i, s := range c.servers { // A program may refuse all work after an error of its disk.
		if failed, _ := s.machine.DiskErrors(); failed {
			c.Note("the operator restarts server %d, because its disk has returned an error", i)
			c.killOrReboot(s.instance.Load())
		}
	}
	for _, i := range c.Others(except...) {
		if !c.IsUp(i) {
			c.Restart(i)
		}
	}
}
