package membership

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The rounds in this file only reach states that other scenarios pass through without an election. A split vote then
// shows whether a replica remembers its own vote, and the audit of the disks whether it remembers that for another.

const (
	// newcomer is the replica that the rounds add and remove.
	newcomer = 4
	// votesSnapshotEvery is the snapshot interval of oneVoteAfterSnapshot, in indexes.
	votesSnapshotEvery = 4
)

var needsLearners = raftiface.Features{Learners: true}

func oneVoteDuringChange(c *cluster.Cluster) {
	c.Play(
		cluster.Round{Name: "unknown candidate", Run: voteForUnknownCandidate,
			Missed: "no voter that had missed an addition elected the new voter"},
		cluster.Round{Name: "uncommitted change", Run: splitVoteDuringChange,
			Missed: "no vote was split while a change was uncommitted"},
		cluster.Round{Name: "restarted new voter", Run: splitVoteAfterRestart,
			Missed: "no new voter was a candidate in a split vote after a restart"},
		cluster.Round{Name: "lost demotion", Needs: needsLearners, Run: lostChange{take: demote}.play,
			Missed: "no follower whose demotion was lost was a candidate in a split vote"})
}

func oneVoteAfterSnapshot(c *cluster.Cluster) {
	c.Play(
		cluster.Round{Name: "addition in a snapshot", Prepare: wipeNewcomer, Run: voteBeforeSnapshot,
			Missed: "no new voter took part in an election before its first snapshot"},
		cluster.Round{Name: "addition after a snapshot", Prepare: wipeNewcomer, Run: voteBeforeOlderSnapshot,
			Missed: "no new voter took part in an election before a snapshot without its addition"},
		cluster.Round{Name: "promotion in a snapshot", Needs: needsLearners,
			Prepare: func(c *cluster.Cluster) { c.Learn(newcomer) }, Run: voteBeforeSnapshot,
			Missed: "no learner took part in an election before the snapshot with its promotion"},
		cluster.Round{Name: "removal lost to a snapshot", Run: lostChange{take: remove, toSnapshot: true}.play,
			Missed: "no replica that had lost its removal to a snapshot was a candidate in a split vote"},
		cluster.Round{Name: "demotion lost to a snapshot", Needs: needsLearners,
			Run:    lostChange{take: demote, toSnapshot: true}.play,
			Missed: "no replica that had lost its demotion to a snapshot was a candidate in a split vote"})
	c.RequireInstall()
}

// voteForUnknownCandidate adds a voter while another one is disconnected, and elects the former with the latter's vote.
func voteForUnknownCandidate(c *cluster.Cluster) cluster.Outcome {
	const voter = 0
	c.Remove(newcomer)
	if !addNewcomerWithout(c, voter) {
		return cluster.Played
	}
	return electWith(c, newcomer, voter)
}

// wipeNewcomer removes the newcomer, disconnects it, and restarts it with an empty disk.
func wipeNewcomer(c *cluster.Cluster) {
	c.Remove(newcomer)
	c.Disconnect(newcomer) // Until it is added again, a leader may rely on the entries that it has acknowledged.
	c.Crash(newcomer)
	c.Wipe(newcomer)
	c.Restart(newcomer)
}

// voteBeforeSnapshot makes the disconnected newcomer a voter. It returns in an election, and then needs a snapshot.
//
// A Raft avoids this state if its leaders add a voter only after it has caught up.
func voteBeforeSnapshot(c *cluster.Cluster) cluster.Outcome {
	const candidate = 0
	if !addNewcomerWithout(c, newcomer) {
		c.Join(newcomer) // The leader may still be adding it, and the next round must only wipe a removed replica.
		return cluster.Avoided
	}
	compactLogs(c)
	return electWith(c, candidate, newcomer)
}

// voteBeforeOlderSnapshot is [voteBeforeSnapshot] with snapshots in which the newcomer is not a member.
func voteBeforeOlderSnapshot(c *cluster.Cluster) cluster.Outcome {
	snapshotEvery := func(n int) {
		for replica := range c.Size() {
			c.SnapshotEvery(replica, n)
		}
	}
	compactLogs(c)
	snapshotEvery(0)
	outcome := voteBeforeSnapshot(c)
	snapshotEvery(votesSnapshotEvery)
	return outcome
}

// addNewcomerWithout disconnects a replica and makes the newcomer a voter. If the leader does not make that change, the
// replica is connected again.
func addNewcomerWithout(c *cluster.Cluster, absent int) (isAdded bool) {
	c.CommitOnMembers()
	c.Disconnect(absent)
	if !promotedAway(c, c.CheckOneLeader(c.Others(absent, newcomer)...), newcomer) {
		c.Connect(absent)
		c.CommitOnMembers() // The change may still be in the log, and must not take effect during the next round.
		return false
	}
	c.Commit(c.Size() - 1)
	return true
}

// electWith lets a disconnected voter return when a candidate asks for its vote.
func electWith(c *cluster.Cluster, candidate, voter int) cluster.Outcome {
	c.Reboot(c.Others(voter)...)
	isElected := c.Elect(candidate, c.Others(candidate)...)
	c.Heal()
	c.CommitOnMembers()
	return cluster.ReachedIf(isElected)
}

// splitVoteDuringChange splits the vote while the followers have a change that the leader cannot commit. It adds the
// newcomer. With joint consensus, it also removes a follower.
func splitVoteDuringChange(c *cluster.Cluster) cluster.Outcome {
	c.Change(raftiface.AllVoters(c.Size()))
	c.Remove(newcomer)
	c.CommitOnMembers()
	leader := c.CheckOneLeader(c.Members().Voters...)
	to := c.Members().WithVoter(newcomer)
	if c.Features().JointConsensus {
		to = to.Without(c.Others(leader, newcomer)[0])
	}

	replies := c.Hold(msg.Replies.From(c.Others(leader, newcomer)...).To(leader))
	accepted := c.AskChange(leader, to)
	c.Sleep(2 * c.Heartbeat())
	candidates := c.SplitVote()
	replies.End(sim.Lose)
	c.Commit(1)
	return cluster.ReachedIf(accepted && len(candidates) > 1)
}

// splitVoteAfterRestart restarts all replicas after an addition. They may not know that it is committed.
func splitVoteAfterRestart(c *cluster.Cluster) cluster.Outcome {
	c.Remove(newcomer)
	c.Join(newcomer)
	c.CommitOnMembers()
	c.Reboot(c.Others()...)
	candidates := c.SplitVote()
	c.CommitOnMembers()
	return cluster.ReachedIf(slices.Contains(candidates, newcomer))
}

// A lostChange is one that a leader sends to a single follower, and that the others replace.
type lostChange struct {
	// take returns a configuration that takes the vote of a victim.
	take func(from raftiface.Membership, leader, follower int) (to raftiface.Membership, victim int)
	// toSnapshot means that the victim learns of the loss from a snapshot, which has other members than it knows.
	toSnapshot bool
}

// remove takes the leader, because it need not send anything to a follower that it removes.
func remove(from raftiface.Membership, leader, _ int) (raftiface.Membership, int) {
	return from.Without(leader), leader
}

func demote(from raftiface.Membership, _, follower int) (raftiface.Membership, int) {
	return from.WithLearner(follower), follower
}

// play splits the vote after the victim has caught up.
func (l lostChange) play(c *cluster.Cluster) cluster.Outcome {
	c.Change(raftiface.AllVoters(c.Size()))
	c.CommitOnMembers()
	leader := c.CheckOneLeader()
	follower := c.Others(leader, newcomer)[0]
	to, victim := l.take(c.Members(), leader, follower)
	c.Separate([]int{leader, follower})
	accepted := c.AskChange(leader, to)
	c.Sleep(2 * c.Heartbeat())

	c.Disconnect(leader, follower)
	c.Commit(c.Size() - 2)
	c.Heal()
	c.Disconnect(victim)
	c.Commit(c.Size() - 1)
	if l.toSnapshot {
		c.Remove(c.Others(victim)[0])
		compactLogs(c)
	}
	c.Connect(victim)
	c.CommitOnMembers()

	candidates := c.SplitVote()
	c.CommitOnMembers()
	return cluster.ReachedIf(accepted && slices.Contains(candidates, victim))
}

// compactLogs commits commands on all members but one, until that one needs a snapshot.
func compactLogs(c *cluster.Cluster) {
	for range 2*votesSnapshotEvery + c.TrailingEntriesToMiss() {
		c.Commit(len(c.Members().Members()) - 1)
	}
}
