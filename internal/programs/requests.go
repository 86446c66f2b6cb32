package programs

import (
	"github.com/raftcheck/raftcheck/internal/clients"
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
