package cluster

import (
	"testing"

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
