package programs

import (
	"time"
)

// Leader returns the running server whose decoded messages show the latest leader. Otherwise it asks the servers.
func (c *Programs) Leader() (leader int, ok bool) {
	if c.program.Decode == nil {
		return c.askForLeader()
	}
	c.Step()
	term := 0
	for i := range c.servers {
		if shown := c.LastShown(i); shown.Leader && shown.Term > term && c.IsUp(i) {
			leader, term = i, shown.Term
		}
	}
	if term == 0 { // A single server sends no messages.
		return c.askForLeader()
	}
	return leader, true
}

// askForLeader returns a running server that says that it is the leader. If the client cannot ask that, it returns the
// server that has answered the latest write.
func (c *Programs) askForLeader() (leader int, ok bool) {
	if c.asker == nil {
		c.asker = c.newClient(100 * time.Millisecond)
	}
	c.Step()
	c.requests.mu.Lock()
	first := c.requests.lastWriter
	c.requests.mu.Unlock()
	for i := range c.servers {
		if leader = c.NextAfter(first, i); c.IsUp(leader) {
			got := c.asker.ask(request{Server: leader, Function: isLeader})
			if c.asker.Sleep(0); got.IsLeader || got.Lacking {
				return leader, c.IsUp(leader)
			}
		}
	}
	return 0, false
}

// findLeaders asks for the leader until the faults stop, unless decoded messages show it.
func (c *Programs) findLeaders() {
	if c.program.Decode != nil && c.Size() > 1 { // A single server sends no messages.
		return
	}
	c.pool.Go(func() {
		for ; !c.pool.IsStopped(); c.asker.Sleep(c.timing.Election / 25) {
			if leader, ok := c.Leader(); ok && leader != c.Roles().Leader {
				c.NoteLeader(leader)
			}
		}
	})
}
