package programs

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
)

// progress is what a server does while it catches up.
type progress struct {
	syncs int
	bytes int // from other servers
}

// A wait is that of the scenario for the progress of one server.
type wait struct {
	left  progress
	ended chan struct{} // nil if the scenario does not wait
}

// AwaitSyncs waits until a server has ended n more syncs or is down, at most for a time. Syncs count only after it has
// got data from another server. A sync takes time, so the next
// fault finds the server in the sync after these, or idle.
func (c *Programs) AwaitSyncs(server, n int, within time.Duration) {
	if left, isUp := c.await(server, progress{syncs: n}, within); isUp {
		c.Note("server %d has synced %d time(s) meanwhile", server, n-left.syncs)
	}
}

// AwaitData is like [Programs.AwaitSyncs] for n bytes from other servers. So the next fault can hit a transfer.
func (c *Programs) AwaitData(server, n int, within time.Duration) {
	if left, isUp := c.await(server, progress{bytes: n}, within); isUp {
		c.Note("server %d has received %d bytes meanwhile", server, n-left.bytes)
	}
}

func (c *Programs) await(server int, wanted progress, within time.Duration) (left progress, isUp bool) {
	c.Step()
	if c.evidence.awaitsProgress = true; !c.IsUp(server) {
		return wanted, false
	}
	s, ended := c.servers[server], make(chan struct{}, 1)
	s.update(func() { s.wait = wait{wanted, ended} })
	sim.Receive(c.Sim, 0, ended, within+c.formation) // The server may still be starting.
	c.Step()
	s.update(func() { left, s.wait = s.wait.left, wait{} })
	c.evidence.hasSeenSync = c.evidence.hasSeenSync || left.syncs < wanted.syncs
	return left, true
}

// advance counts the progress of a server.
func (s *server) advance(by progress) {
	isDone := false
	s.update(func() {
		if s.heardAt < s.startedAt { // These are the syncs of its start.
			return
		}
		left := &s.wait.left
		left.syncs, left.bytes = left.syncs-by.syncs, left.bytes-by.bytes
		isDone = left.syncs <= 0 && left.bytes <= 0
	})
	if isDone {
		s.endWait()
	}
}

// endWait lets the scenario go on, if it waits for this server.
func (s *server) endWait() {
	s.update(func() {
		select {
		case s.wait.ended <- struct{}{}:
		default:
		}
	})
}
