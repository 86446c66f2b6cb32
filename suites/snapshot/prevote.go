package snapshot

import (
	"sync/atomic"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// voteBeforeInstall and oldInstallReply raise the term of a replica by isolating it, which has no effect on a Raft with
// pre-votes. The rounds in this file reach the same states by holding back single messages, so they need messages that
// raftcheck can read. They assert nothing: the protocol invariants and the next commit catch the bugs.

// stagedRounds leaves room for rounds that an unexpected election spoils.
const stagedRounds = 3

// stage plays a round several times on a healed cluster, and reports whether it ever reached its target state.
func stage(c *cluster.Cluster, round func(c *cluster.Cluster) (reached bool)) (everReached bool) {
	for range stagedRounds {
		c.Commit(c.Size())
		reached := round(c)
		everReached = everReached || reached

		c.Unblock(sim.Lose)
		c.Heal()
		c.RestartAll()
	}
	return everReached
}

// stageVoteBeforeInstall lets two candidates win the pre-vote of a lagging voter, one after the other. The vote request
// of the first is held back, so the second campaigns in the same term. It wins and sends the voter a snapshot.
func stageVoteBeforeInstall(c *cluster.Cluster) (reached bool) {
	winner := c.CheckOneLeader()
	late := c.NextAfter(winner, 1)
	voter := c.NextAfter(winner, 2)
	index := leaveBehind(c, voter)
	c.Partition([]int{late, voter})
	c.Reboot(winner) // now it is a follower

	var request, snapshot atomic.Pointer[raftiface.Message]
	c.BlockTo(voter, "a candidate's messages, and entries after a snapshot", func(from int, m *trace.Message) bool {
		if isKind(m, raftiface.MessageInstallSnapshot) {
			snapshot.Store(m.Raft)
		}
		if from == late && isKind(m, raftiface.MessageRequestVote) {
			request.CompareAndSwap(nil, m.Raft)
		}
		if from == late {
			return request.Load() != nil
		}
		// With the winner's no-op in its log, the voter would refuse the late candidate even if it forgot its vote.
		return snapshot.Load() != nil && m.Raft != nil && len(m.Raft.Entries) > 0
	})
	c.Restart(voter)
	requested := c.Until(c.ElectionTimeout(), func() bool { return request.Load() != nil })
	if !requested {
		return false
	}

	c.Partition([]int{winner, voter})
	installed := c.Until(c.Timeout(), func() bool {
		return snapshot.Load() != nil && c.Applied(voter) > index-interval
	})
	if !installed {
		return false
	}

	// A voter may ignore all candidates as long as it hears from a leader (thesis, section 4.2.3).
	c.Partition([]int{voter})
	c.Sleep(c.ElectionTimeout())
	term := c.Term(voter)
	c.Partition([]int{late, voter})
	c.Unblock(sim.Deliver)
	c.Sleep(c.Heartbeat())
	return request.Load().Term == term && snapshot.Load().Term == term
}

// stageOldInstallReply holds back a snapshot until its receiver has learned a later term from another leader. Then it
// holds back the reply until the sender of the snapshot leads again.
func stageOldInstallReply(c *cluster.Cluster) (reached bool) {
	leader := c.CheckOneLeader()
	behind := c.NextAfter(leader, 1)
	rest := c.Others(leader, behind)
	leaveBehind(c, behind)

	var snapshot atomic.Pointer[raftiface.Message]
	c.BlockTo(behind, "snapshots", func(from int, m *trace.Message) bool {
		isSnapshot := isKind(m, raftiface.MessageInstallSnapshot)
		if isSnapshot && from == leader {
			snapshot.Store(m.Raft)
		}
		return isSnapshot
	})
	c.Restart(behind)
	sent := c.Until(c.Timeout(), func() bool { return snapshot.Load() != nil })
	if !sent {
		return false
	}

	c.Partition(c.Others(leader))
	isOutdated := c.Until(c.ElectionTimeout(), func() bool { return c.Term(behind) > snapshot.Load().Term })
	if !isOutdated {
		return false
	}

	// The next block releases the snapshots, and the partition loses those of the new leader.
	c.Partition([]int{leader, behind}, rest)
	var hasReply atomic.Bool
	c.BlockTo(leader, "replies to snapshots", func(from int, m *trace.Message) bool {
		if from != behind || !isSnapshotReply(m) {
			return false
		}
		hasReply.Store(true)
		return true
	})
	replied := c.Until(c.Heartbeat(), hasReply.Load)
	if !replied {
		return false
	}
	c.Crash(behind)

	c.CheckLeaderAfter(snapshot.Load().Term, rest...)
	c.Heal()
	c.Commit(len(rest) + 1)
	elected := c.Elect(leader, rest...)
	c.HealLink(behind, leader)
	c.Unblock(sim.Deliver)
	c.Sleep(c.Heartbeat() / 10)
	return elected
}

// leaveBehind crashes a replica, and commits enough commands that the others take snapshots. It returns the index of
// the last command.
func leaveBehind(c *cluster.Cluster, replica int) (index int) {
	c.Crash(replica)
	for range 2*interval + c.TrailingEntriesToMiss() {
		index = c.Commit(c.Size() - 1)
	}
	return index
}

// isKind reports whether a message, which may be nil, is readable and of the given kind.
func isKind(m *trace.Message, kind raftiface.MessageKind) bool {
	return m != nil && m.Raft != nil && m.Raft.Kind == kind
}
