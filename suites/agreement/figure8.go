package agreement

import (
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/labrpc"
)

// The servers of the paper's Figure 8, where they are called S1 to S5.
type figure struct{ s1, s2, s3, s4, s5 int }

// untilC plays steps (a) to (c): an entry of an earlier term is stored on three of five
// servers, but is not committed. The scenario ends if an election has another result.
func untilC(c *cluster.Cluster) (s figure) {
	c.Commit(5)
	s1 := c.CheckOneLeader()
	s = figure{s1: s1, s2: c.NextAfter(s1, 1), s3: c.NextAfter(s1, 2), s4: c.NextAfter(s1, 3), s5: c.NextAfter(s1, 4)}

	// (a) S1 is leader and partially replicates an entry, to S2.
	c.Partition([]int{s.s1, s.s2})
	_, accepted := c.Start(s.s1)
	c.Require(accepted, "in step (a), S1 (replica %d) refused the command", s.s1)
	c.Sleep(2 * c.Heartbeat())

	// (b) S1 crashes. S5 is elected with the votes of S3, S4 and itself, and
	// accepts a different entry at that index. S5 may also append a no-op when it
	// is elected. It does not reach the others, because the network is slow and S5
	// is disconnected soon.
	c.Crash(s.s1)
	c.SetNetwork(labrpc.Conditions{Delay: 30 * time.Millisecond})
	c.Require(c.Elect(s.s5, s.s3, s.s4), "in step (b), S5 (replica %d) was not elected", s.s5)
	c.Partition([]int{s.s5})
	c.SetNetwork(labrpc.Reliable)
	_, accepted = c.Start(s.s5)
	c.Require(accepted, "in step (b), S5 (replica %d) refused the command", s.s5)

	// (c) S5 crashes. S1 restarts, is elected and goes on replicating: the entry
	// is on S1, S2 and S3.
	c.Crash(s.s5)
	c.Restart(s.s1)
	c.Require(c.Elect(s.s1, s.s2, s.s3), "in step (c), S1 (replica %d) was not elected", s.s1)
	c.Sleep(5 * c.Heartbeat())
	return s
}

// figure8Overwritten continues with step (d). If a new leader appends a no-op, it has
// already committed the entry in step (c), and S5 cannot win.
func figure8Overwritten(c *cluster.Cluster) {
	s := untilC(c)

	// (d) S1 crashes. S5 is elected with the votes of S2, S3 and S4, and
	// replaces the entry by its own.
	c.Crash(s.s1)
	c.Restart(s.s5)
	c.Star(s.s5, s.s2, s.s3, s.s4)
	elected := c.Until(c.ElectionTimeout(), func() bool { return c.IsLeader(s.s5) })
	c.Require(elected, "in step (d), S5 (replica %d) was not elected. It cannot win if leaders append a no-op", s.s5)
	commitMany(c, []int{s.s5, s.s2, s.s3, s.s4}, 1)
	c.CheckNoForeign() // Some leaders append a no-op only after entries of earlier terms.
}

// figure8Committed continues with step (e).
func figure8Committed(c *cluster.Cluster) {
	s := untilC(c)

	// (e) S1 replicates an entry of its own term to S2 and S3 before it crashes,
	// and so commits the earlier one. S5 cannot win an election.
	commitMany(c, []int{s.s1, s.s2, s.s3}, 1)
	c.Crash(s.s1)
	c.Restart(s.s5)
	c.Star(s.s5, s.s2, s.s3, s.s4)
	c.Until(c.ElectionTimeout(), func() bool {
		c.Check(!c.IsLeader(s.s5),
			"replica %d is leader of term %d, but lacks a committed entry that replicas %d and %d have stored",
			s.s5, c.Term(s.s5), s.s2, s.s3)
		return false
	})
}
