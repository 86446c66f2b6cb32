package unreliable

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/labrpc"
)

// timeout is how long a commit may take on a network that loses messages, so
// that no unlucky run fails a correct Raft.
const timeout = time.Minute

func unreliableAgree(c cluster.Basic) {
	c.SetNetwork(labrpc.Unreliable)
	var taken []cluster.Proposal
	for range 49 {
		leader := c.CheckOneLeader()
		for range 4 {
			if p, ok := c.Start(leader); ok {
				taken = append(taken, p)
			}
		}
		c.CommitWithin(timeout, 1)
	}
	// Like a client, repeat the commands that were lost with their leader.
	for _, p := range taken {
		if !c.WaitApplied(p, 1, 2*time.Second) {
			c.CommitWithin(timeout, 1)
		}
	}
	c.CommitWithin(timeout, c.Size())
}

// reordering delays a third of all messages by up to two seconds, which is
// several elections, and delivers a fifth of them twice.
var reordering = labrpc.Conditions{Delay: 100 * time.Microsecond, Jitter: 26 * time.Millisecond, Loss: 0.1,
	Duplicate: 0.2, Late: 0.3, LateBy: 2 * time.Second}

func figure8(c cluster.Basic) {
	c.SetNetwork(labrpc.Unreliable)
	c.CommitWithin(timeout, 1)
	away, disconnected := map[int]bool{}, 0
	for round := range 1000 {
		if round == 200 {
			network := reordering
			network.LateBy = c.Scaled(network.LateBy)
			c.SetNetwork(network)
		}
		leader := -1
		for i := range c.Size() {
			if _, ok := c.Start(i); ok && !away[i] {
				leader = i
			}
		}
		if c.Rand.IntN(10) == 0 {
			c.Sleep(c.Scaled(time.Duration(c.Rand.IntN(500)) * time.Millisecond))
		} else {
			c.Sleep(time.Duration(c.Rand.IntN(13)) * time.Millisecond)
		}
		if leader >= 0 && c.Rand.IntN(2) == 0 {
			c.Disconnect(leader)
			away[leader] = true
			disconnected++
		}
		if back := c.Rand.IntN(c.Size()); c.Size()-len(away) < 3 && away[back] {
			c.Connect(back)
			delete(away, back)
		}
	}
	c.Connect(c.Others()...)
	c.SetNetwork(labrpc.Unreliable)
	c.CommitWithin(timeout, c.Size())
	c.Require(disconnected >= 3, "only %d leaders were disconnected; Figure 8 needs three", disconnected)
}

func churn(c cluster.Basic, network labrpc.Conditions) {
	c.SetNetwork(network)
	c.StartClients(3, 4)
	for range 20 {
		if c.Rand.IntN(5) == 0 {
			c.Disconnect(c.Rand.IntN(c.Size()))
		}
		if i := c.Rand.IntN(c.Size()); c.Rand.IntN(2) == 0 {
			if !c.IsUp(i) {
				c.Restart(i)
			}
			c.Connect(i)
		}
		if i := c.Rand.IntN(c.Size()); c.Rand.IntN(5) == 0 && c.IsUp(i) {
			c.Crash(i)
		}
		c.Sleep(c.Scaled(700 * time.Millisecond))
	}
	c.StopClients()
	c.RestartAll()
	c.Heal()
	c.CommitWithin(timeout, c.Size())
}

// pause stops leaders for seconds while they still receive commands, like a long garbage
// collection or the migration of a virtual machine. Afterwards they send all their
// messages at once, in a term that may be over.
func pause(c cluster.Basic) {
	c.StartClients(3, 5)
	for range 10 {
		leader := c.CheckOneLeader()
		c.Pause(leader, c.Scaled(time.Duration(500+c.Rand.IntN(4000))*time.Millisecond))
		for range 10 {
			c.Start(leader)
			c.Sleep(c.Scaled(time.Duration(c.Rand.IntN(100)) * time.Millisecond))
		}
		if c.Rand.IntN(2) == 0 {
			c.Pause(c.NextAfter(leader, 1+c.Rand.IntN(4)), c.Scaled(time.Duration(c.Rand.IntN(2000))*time.Millisecond))
		}
		c.Sleep(c.Scaled(time.Duration(c.Rand.IntN(4000)) * time.Millisecond))
	}
	c.StopClients()
	c.CommitWithin(timeout, c.Size())
}
