package hashicorpraft

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

func voters(replicas ...int) raftiface.Membership { return raftiface.Membership{Voters: replicas} }

// learning returns the configuration with other learners.
func learning(m raftiface.Membership, learners ...int) raftiface.Membership {
	m.Learners = learners
	return m
}

// change changes the configuration, and checks after ten seconds that all members have applied it.
func (c *cluster) change(t *testing.T, to raftiface.Membership) {
	require.True(t, c.rafts[c.leader(t)].ChangeMembership(to), "%v", to)
	time.Sleep(10 * time.Second)
	for _, replica := range to.Members() {
		require.Equal(t, to, c.view(replica), "replica %d", replica)
	}
}

// view returns the latest configuration that a replica has delivered.
func (c *cluster) view(replica int) raftiface.Membership {
	_, views := c.seen(replica)
	last := 0
	for index := range views {
		last = max(last, index)
	}
	return views[last]
}

// seen returns the commands and configurations that a replica delivered, by index.
func (c *cluster) seen(replica int) (map[int]any, map[int]raftiface.Membership) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.log[replica]), maps.Clone(c.views[replica])
}

// restart restarts a replica with its saved state.
func (c *cluster) restart(t *testing.T, replica int, members raftiface.Membership) {
	c.rafts[replica].Kill()
	c.nodes[replica].Halt()
	c.mu.Lock()
	c.log[replica] = map[int]any{}
	c.views[replica] = map[int]raftiface.Membership{}
	c.last[replica] = 0
	c.mu.Unlock()
	c.start(t, replica, members)
}

func TestMembershipChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, voters(0, 1, 2))
		defer c.kill()
		leader := c.leader(t)
		time.Sleep(10 * time.Second)
		for _, outside := range []int{3, 4} {
			term, _ := c.rafts[outside].GetState()
			require.Zero(t, term, "a replica that is no member starts an election")
		}
		for replica := range c.rafts {
			_, views := c.seen(replica)
			require.Empty(t, views, "Env.Members is not delivered")
		}

		four := voters(0, 1, 2, 3)
		follower := (leader + 1) % 3
		three := four.Without(follower)
		c.change(t, learning(voters(0, 1, 2), 3))
		c.change(t, four)
		c.change(t, learning(four, 4))
		c.change(t, learning(three, follower, 4))
		index, _, ok := c.rafts[leader].Start("to all members")
		require.True(t, ok)
		time.Sleep(time.Second)
		for _, member := range append(three.Voters, 4) {
			commands, _ := c.seen(member)
			require.Equal(t, "to all members", commands[index])
		}
		commands, _ := c.seen(follower)
		require.Equal(t, "to all members", commands[index], "it is a learner now")

		c.change(t, learning(three, 4))
		c.change(t, three)
		c.change(t, three.Without(leader))
		require.NotEqual(t, leader, c.leader(t), "the leader removed itself")
		c.change(t, three)
	})
}

func TestChangeMembershipAcceptsOnlySingleSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, learning(voters(0, 1, 2), 3))
		defer c.kill()
		leader := c.leader(t)
		time.Sleep(time.Second)
		require.False(t, c.rafts[(leader+1)%3].ChangeMembership(voters(0, 1, 2, 3)), "a follower accepts a change")
		require.False(t, c.rafts[4].ChangeMembership(voters(0, 1, 2, 3)),
			"a replica that is no member accepts a change")
		for _, to := range []raftiface.Membership{
			learning(voters(0, 1, 2), 3),
			voters(0, 1, 2, 4),
			voters(0, 1),
			learning(voters(0, 1, 3), 2),
			{Voters: []int{0, 1, 2, 3}, Outgoing: []int{0, 1, 2}},
			{Learners: []int{3}},
		} {
			require.False(t, c.rafts[leader].ChangeMembership(to), "%v", to)
		}
		require.True(t, c.rafts[leader].ChangeMembership(voters(0, 1, 2)))
	})
}

func TestChangeMembershipRefusesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4, voters(0, 1, 2))
		defer c.kill()
		leader := c.leader(t)
		time.Sleep(time.Second)
		begin := time.Now()
		c.disks[leader].delay.Store(int64(time.Second))
		require.True(t, c.rafts[leader].ChangeMembership(voters(0, 1, 2, 3)), "the library is idle")
		require.False(t, c.rafts[leader].ChangeMembership(learning(voters(0, 1, 2), 3)),
			"the library waits for its disk")
		require.Less(t, time.Since(begin), refusal)
		c.disks[leader].delay.Store(0)
		c.net.SetConditions(labrpc.Conditions{Delay: 100 * time.Millisecond})
		time.Sleep(time.Second - time.Since(begin) + time.Millisecond)

		begin = time.Now()
		require.False(t, c.rafts[leader].ChangeMembership(learning(voters(0, 1, 2), 3)),
			"a change is not committed yet")
		require.Less(t, time.Since(begin), refusal)
		time.Sleep(time.Second)
		require.Equal(t, voters(0, 1, 2, 3), c.view(leader), "a refused change took effect")
		c.change(t, voters(0, 1, 2))
	})
}

func TestMembershipAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := voters(0, 1, 2)
		c := newCluster(t, 4, first)
		defer c.kill()
		c.change(t, learning(first, 3))
		c.change(t, voters(0, 1, 2, 3))
		_, want := c.seen(3)
		for i := range c.rafts {
			c.restart(t, i, first)
		}
		c.leader(t)
		time.Sleep(time.Second)
		for i := range c.rafts {
			_, views := c.seen(i)
			require.Equal(t, want, views)
		}
		c.change(t, voters(0, 1, 2))
	})
}

func TestTransferOnlyToVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, learning(voters(0, 1, 2), 3))
		defer c.kill()
		leader := c.leader(t)
		time.Sleep(time.Second)
		for _, to := range []int{leader, 3, 4, 5, -1} {
			require.False(t, c.rafts[leader].TransferLeadership(to), "to %d", to)
		}
		require.True(t, c.rafts[leader].TransferLeadership((leader+1)%3))
	})
}

func TestNoTransferToRemovedVoterAfterLateSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		defer c.kill()
		leader := c.leader(t)
		follower, removed := (leader+1)%3, (leader+2)%3
		time.Sleep(time.Second)
		index, term, ok := c.rafts[leader].Start("before the removal")
		require.True(t, ok)
		time.Sleep(time.Second)
		c.change(t, raftiface.AllVoters(3).Without(removed))

		first := members{bootstrapIndex, configurationOf(raftiface.AllVoters(3))}
		c.install(t, leader, follower, snapshot{index: uint64(index), term: uint64(term), members: first})
		require.True(t, c.rafts[leader].TransferLeadership(follower))
		time.Sleep(time.Second)
		require.Equal(t, follower, c.leader(t))
		reverted := membershipOf(c.rafts[follower].raft.GetConfiguration().Configuration())
		require.True(t, reverted.Votes(removed), "the library no longer has the bug snapshotRevertsMembers")

		require.False(t, c.rafts[follower].TransferLeadership(removed))
		require.True(t, c.rafts[follower].TransferLeadership(leader))
	})
}

// install sends a follower a snapshot of the current term, which may be older than its state.
func (c *cluster) install(t *testing.T, leader, follower int, s snapshot) {
	c.mu.Lock()
	c.last[follower] = 0
	c.mu.Unlock()

	data := s.encode()
	address := []byte(serverAddress(leader))
	request := raft.InstallSnapshotRequest{
		RPCHeader:          raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: address, Addr: address},
		SnapshotVersion:    raft.SnapshotVersionMax,
		Term:               s.term,
		LastLogIndex:       s.index,
		LastLogTerm:        s.term,
		Configuration:      raft.EncodeConfiguration(s.members.servers),
		ConfigurationIndex: s.members.index,
		Size:               int64(len(data)),
	}
	var reply InstallSnapshotReply
	c.rafts[follower].node.InstallSnapshot(&InstallSnapshotArgs{Request: request, Data: data}, &reply)
	require.True(t, reply.Response.Success)
}

func TestLatestMembersIgnoresTrailingLogs(t *testing.T) {
	d, err := openDisk(memory{})
	require.NoError(t, err)
	r := &Raft{node: &Node{disk: d}, fsm: newFSM(nil, nil)}
	lost := members{3, configurationOf(voters(0, 1))}
	entry := raft.Log{Index: lost.index, Term: 1, Type: raft.LogConfiguration}
	entry.Data = raft.EncodeConfiguration(lost.servers)
	require.NoError(t, logStore{disk: d}.StoreLog(&entry))
	require.Equal(t, lost, r.latestMembers())

	first := members{bootstrapIndex, configurationOf(voters(0, 1, 2))}
	r.fsm.state = snapshot{index: 5, term: 2, members: first}
	d.state.meta = &raft.SnapshotMeta{Index: 5, Term: 2}
	require.Equal(t, first, r.latestMembers())
}

func TestSnapshotHasTheConfigurationAtItsIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.fsm.start()
		configure := func(index uint64, m raftiface.Membership) { s.fsm.StoreConfiguration(index, configurationOf(m)) }
		configure(bootstrapIndex, voters(0, 1, 2))
		s.apply(2, 2)
		configure(3, voters(0, 1, 2, 3))
		s.apply(4, 4)
		configure(5, learning(voters(0, 1, 2, 3), 4))
		s.apply(6, 6)
		require.Equal(t, []int{2, configured + 3, 4, configured + 5, 6}, s.got())

		for _, test := range []struct {
			index uint64
			want  raftiface.Membership
			then  []int
		}{
			{2, voters(0, 1, 2), []int{-2, configured + 3, 4, configured + 5, 6}},
			{3, voters(0, 1, 2, 3), []int{-3, 4, configured + 5, 6}},
			{4, voters(0, 1, 2, 3), []int{-4, configured + 5, 6}},
			{6, learning(voters(0, 1, 2, 3), 4), []int{-6}},
		} {
			require.True(t, s.fsm.setContent(test.index, []byte("state")))
			taken, err := s.fsm.Snapshot()
			require.NoError(t, err)

			other := newService(t)
			other.fsm.start()
			require.NoError(t, other.fsm.Restore(reader(taken)))
			require.Equal(t, test.want, membershipOf(taken.(snapshot).members.servers))
			require.Equal(t, test.want, other.snapshots()[0].Membership)
			require.Equal(t, test.then, other.got())
			require.Equal(t, members{5, configurationOf(learning(voters(0, 1, 2, 3), 4))}, other.fsm.members())
		}
	})
}

func TestConfigurationRoundTrip(t *testing.T) {
	m := learning(voters(0, 2, 3), 1, 4)
	c := configurationOf(m)
	require.Equal(t, m, membershipOf(c))
	slices.Reverse(c.Servers)
	require.Equal(t, m, membershipOf(c), "the order does not matter")
	require.Equal(t, raft.Nonvoter, configurationOf(m).Servers[1].Suffrage)
	require.Panics(t, func() { membershipOf(raft.Configuration{Servers: []raft.Server{{ID: "not a number"}}}) })
}
