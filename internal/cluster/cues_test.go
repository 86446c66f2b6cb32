package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

func ignoreCue(Cue, int) {}

// TestFaultComesBetweenTwoSteps blocks a leader after it has sent an entry, and before a follower has it.
func TestFaultComesBetweenTwoSteps(t *testing.T) {
	referencePasses(t, func(c *Cluster) {
		c.StopStalls()
		c.FollowCues()
		c.Probe(nil)
		leader, before := c.Roles().Leader, c.Now()
		applied := c.Applied(leader)

		c.Write(1)
		c.Await([]Cue{SendsEntries}, time.Second, ignoreCue)
		assert.Equal(t, leader, c.Roles().Actor)
		assert.Less(t, c.Now()-before, 100*time.Microsecond)
		c.Block([]int{leader}, Apart, Deliver)

		var meanwhile []Cue
		c.Await([]Cue{Elected}, time.Minute, func(cue Cue, _ int) { meanwhile = append(meanwhile, cue) })
		next := c.Roles().Leader
		assert.Equal(t, []Cue{Elected}, meanwhile)
		assert.Equal(t, Roles{Actor: next, Peer: leader, Leader: next, Former: leader, Victim: leader}, c.Roles())
		assert.Equal(t, applied, c.Applied(leader))

		before = c.Now()
		c.Await([]Cue{Installs}, time.Second, ignoreCue)
		assert.InDelta(t, time.Second, c.Now()-before, float64(2*time.Millisecond), "without its cue, Await times out")
	})
}

func TestCuesOfClientsAndDisks(t *testing.T) {
	referencePasses(t, func(c *Cluster) {
		c.FollowCues()
		c.Probe(nil)
		awaits := func(cue Cue, cause func()) {
			before := c.Now()
			cause()
			c.Await([]Cue{cue}, time.Minute, ignoreCue)
			assert.Less(t, c.Now()-before, time.Second, cue)
		}
		awaits(Saves, func() { c.Write(1) })
		awaits(Acknowledges, func() { c.Go(func() { c.NewClient().Put("a", "1") }) })
		awaits(Starts, func() { c.Reboot(2) })
		assert.Equal(t, 2, c.Roles().Actor)
	})
}

func TestForms(t *testing.T) {
	beat := &trace.Message{Raft: &raftiface.Message{Kind: raftiface.MessageAppendEntries}, ID: 1 << 20}
	entry := &trace.Message{Raft: &raftiface.Message{Kind: beat.Raft.Kind, Entries: make([]raftiface.EntryID, 1)}}
	vote := &trace.Message{Raft: &raftiface.Message{Kind: raftiface.MessageRequestVote}}
	// Replicas 0 and 1 are victims, and replica 2 is leader.
	messages := []struct {
		from, to int
		*trace.Message
	}{{0, 1, vote}, {0, 2, vote}, {2, 0, beat}, {2, 0, entry}, {3, 0, &trace.Message{}}, {3, 2, vote}}
	for form, want := range map[Form]string{
		Apart: ".WWWW.", Mute: ".W....", Deaf: "..WWW.", Entries: "...W..", Elections: ".W....", Half: ".W.WW.",
		Others: "..WW.W",
	} {
		got := ""
		for _, m := range messages {
			got += map[bool]string{true: "W", false: "."}[form.gate([]int{0, 1}, 2)(m.from, m.to, m.Message)]
		}
		require.Equal(t, want, got, form)
		require.NotEmpty(t, form.describe())
	}
}
