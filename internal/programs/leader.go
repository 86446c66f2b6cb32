package programs

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// Leader returns the running server whose decoded messages show the latest leader. Otherwise it asks the servers.
func (c *Programs) Leader() (leader int, ok bool) {
	if c.program.Decode == nil {
		return c.askForLeader()
	}
	c.Step()
	if leader, ok = c.shownLeader(); ok {
		return leader, true
	}
	return c.askForLeader() // A single server sends no messages.
}

// shownLeader returns the running server whose decoded messages show that it leads the latest term.
func (c *Programs) shownLeader() (leader int, ok bool) {
	term := 0
	for i := range c.servers {
		if shown := c.LastShown(i); shown.Leader && shown.Term > term && c.IsUp(i) {
			leader, term = i, shown.Term
		}
	}
	return leader, term > 0
}

// GuessLeader returns the target of a fault that aims at the leader while the schedule knows of none. Unless decoded
// messages show a leader, that is the server that has answered the latest write.
func (c *Programs) GuessLeader() int {
	c.Step()
	if leader, ok := c.shownLeader(); ok {
		return leader
	}

	c.requests.mu.Lock()
	guess := c.requests.lastWriter
	c.requests.mu.Unlock()

	c.evidence.hasGuessedLeader = true
	c.Note("no leader is known, so server %d takes its place in the next action", guess)
	return guess
}

// proveLeader ends a run whose faults had to guess the leader, if even the healthy cluster does not show one.
func (c *Programs) proveLeader() {
	if !c.evidence.hasGuessedLeader {
		return
	}

	isFound := c.hastyClient().Retry(c.timing.Election, func() bool {
		_, ok := c.Leader()
		return ok
	})
	if !isFound {
		c.Fail(rules.ContractProgram, fmt.Sprintf("the faults could not aim at the leader: although the cluster "+
			"accepts writes, IsLeader has not returned true within %v for any server. Fix it, or leave it out",
			leaderTimeout))
	}
}

// leaderTimeout is how long a server may take to say whether it is the leader.
const leaderTimeout = 100 * time.Millisecond

// askForLeader returns a running server that says that it is the leader. If the client cannot ask that, it returns the
// server that has answered the latest write.
func (c *Programs) askForLeader() (leader int, ok bool) {
	if c.asker == nil {
		c.asker = c.newClient(leaderTimeout)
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
