package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

func heartbeatMessage() *trace.Message {
	return &trace.Message{Raft: &raftiface.Message{Kind: raftiface.MessageAppendEntries}}
}

func TestFirstBlocksOneMessageOfEachKind(t *testing.T) {
	waits, first, entries := First.gate([]int{0}, 0), heartbeatMessage(), heartbeatMessage()
	entries.Raft.Entries = []raftiface.EntryID{{Index: 1, Term: 1}}
	require.True(t, waits(0, 1, first))
	require.True(t, waits(0, 1, first), "the network asks again while a message waits")
	require.False(t, waits(0, 1, heartbeatMessage()))
	require.True(t, waits(0, 2, heartbeatMessage()))
	require.True(t, waits(0, 1, entries))
	require.False(t, waits(1, 2, heartbeatMessage()))
}

func TestRequestsLetsOnlyRepliesToTheVictimsPass(t *testing.T) {
	waits, reply := Requests.gate([]int{0}, 0), &trace.Message{Request: heartbeatMessage()}
	require.False(t, waits(1, 0, reply))
	require.True(t, waits(0, 1, reply))
	require.True(t, waits(1, 0, heartbeatMessage()))
}

func TestVotersLeavesAQuorum(t *testing.T) {
	config := configFor(raft.Full())
	config.Replicas, config.Members = 7, 5
	var victims []int
	r := Run(t, config, func(c *Cluster) {
		c.FollowCues()
		c.Block([]int{3, 0, 1, 2, 4}, Voters, Deliver)
		victims = c.victims
	})
	require.Nil(t, r.Failure)
	require.Equal(t, []int{3, 0, 5, 6}, victims)
}

func TestTrickleSpreadsOldMessages(t *testing.T) {
	var unblocked time.Duration
	var follower int
	r := Run(t, configFor(raft.Implementation()), func(c *Cluster) {
		c.FollowCues()
		follower = c.NextAfter(c.CheckOneLeader(), 1)
		c.Block([]int{follower}, Deaf, Deliver)
		c.Sleep(250 * time.Millisecond)
		c.Unblock(Trickle)
		unblocked = c.Now()
		c.Sleep(10 * time.Millisecond)
	})
	require.Nil(t, r.Failure)
	var arrivals []time.Duration
	for _, e := range r.Trace.Events() {
		if e.Kind == trace.Delivered && e.To == follower && e.At > unblocked {
			arrivals = append(arrivals, (e.At - unblocked).Round(time.Millisecond))
		}
	}
	require.Equal(t, []time.Duration{time.Millisecond, 2 * time.Millisecond}, arrivals[:2])
}
