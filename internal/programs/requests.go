package programs

import (
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// Write lets up to n idle clients write, each at another server. It does not wait for them.
func (c *Programs) Write(n int) {
	for i := range min(n, c.Size()) {
		server := c.NextAfter(max(0, c.Roles().Leader), i)
		c.pool.OnSpare(clients.MostSpares, func(cl *clients.Client) {
			cl.DoAt(server, cl.Draw(clients.Writes, c.keys))
		})
	}
}

// Read lets idle clients read at each server. It does not wait for them.
func (c *Programs) Read() {
	for server := range c.Size() {
		c.pool.OnSpare(clients.MostSpares, func(cl *clients.Client) { cl.DoAt(server, cl.Draw(clients.Reads, c.keys)) })
	}
}

// Probe ends all faults, and checks that the program accepts a write. It checks no promise: the data of a program may
// be on only some of its servers, so a majority of them need not be a quorum.
func (c *Programs) Probe([]sim.Promise) {
	c.RunProbe(nil, nil, func([]int) {
		c.repairMachines()
		c.RestartAll()
		c.awaitWrite(c.pool.Prober().Port.(*port), "after the faults stopped")
	})
}
