package cluster

import "github.com/raftcheck/raftcheck/internal/clients"

// Write gives n commands to each replica that believes that it is leader. It does not wait for them.
func (c *Cluster) Write(n int) {
	c.Step()
	latest := c.Roles().Leader
	for _, i := range c.Others() {
		for k := 0; k < n && (i == latest || c.LastShown(i).Leader); k++ {
			c.Step()
			c.startNow(i, newValue, 0)
		}
	}
}

// Read starts a read at each replica, if the implementation declares ReadIndex. It does not wait for them.
func (c *Cluster) Read() {
	if !c.config.Implementation.Features.ReadIndex {
		return
	}
	c.Step()
	latest := c.Roles().Leader
	for _, i := range c.Others() {
		if i == latest || c.LastShown(i).Leader || c.Rand.IntN(c.Size()) == 0 {
			c.pool.OnSpare(clients.MaxSpares, func(cl *clients.Client) { cl.GetFrom(i, "k0") })
		}
	}
}

// WriteLarge gives n commands of some bytes each to the latest leader. It does not wait for them.
func (c *Cluster) WriteLarge(n, bytes int) {
	if leader := c.Roles().Leader; leader >= 0 {
		c.StartLarge(leader, n, bytes)
	}
}
