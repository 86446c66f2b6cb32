package raft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// These tests check what the paper and the thesis say about membership changes (§6;
// thesis, chapter 4).

var membershipFeatures = raftiface.Features{Membership: true, JointConsensus: true, Learners: true}

func voters(servers ...int) raftiface.Membership { return raftiface.Membership{Voters: servers} }

// withChangingMembers is withServer with server 0 of a cluster of five. The first
// three servers are members.
func withChangingMembers(t *testing.T, p savedState, test func(t *testing.T, s *testServer)) {
	t.Helper()
	withServerOf(t, membershipFeatures, raftiface.AllVoters(3), 5, p, test)
}

// configurationEntry returns a log entry with a configuration.
func configurationEntry(term int, m raftiface.Membership) LogEntry {
	return LogEntry{Term: term, Command: configuration(m)}
}

// electAndCommit makes the server leader and commits an entry of its term. All
// requests to the members are answered. It returns the next index.
func (s *testServer) electAndCommit() (next int) {
	s.t.Helper()
	s.elect()
	index, _, _ := s.Start("of the term")
	for range 2 {
		s.acceptFrom(1, 2)
	}
	require.Equal(s.t, index, s.state().commit)
	return index + 1
}

func (s *testServer) effectiveMembers() raftiface.Membership {
	s.Raft.mu.Lock()
	defer s.Raft.mu.Unlock()
	return s.members
}

// A server uses the latest configuration in its log, committed or not. If that
// entry is removed, it uses the previous configuration again (§6).
func TestLatestConfigurationIsUsed(t *testing.T) {
	withChangingMembers(t, savedState{term: 5}, func(t *testing.T, s *testServer) {
		require.Equal(t, voters(0, 1, 2), s.effectiveMembers())
		args := AppendEntriesArgs{Term: 5, LeaderID: 1, Entries: []LogEntry{
			entries(0, 5)[0], configurationEntry(5, voters(0, 1, 2, 3)), entries(2, 5)[0],
		}}
		s.sendAppendEntries(args)
		require.Equal(t, voters(0, 1, 2, 3), s.effectiveMembers())
		require.Empty(t, s.delivered())
		s.sendAppendEntries(AppendEntriesArgs{
			Term: 6, LeaderID: 2, PrevLogIndex: 1, PrevLogTerm: 5, Entries: entries(1, 6), LeaderCommit: 2,
		})
		require.Equal(t, voters(0, 1, 2), s.effectiveMembers())
		require.Equal(t, []string{"1", "2"}, s.delivered())
		s.sendAppendEntries(AppendEntriesArgs{
			Term:         6,
			LeaderID:     2,
			PrevLogIndex: 2,
			PrevLogTerm:  6,
			Entries:      []LogEntry{configurationEntry(6, voters(1, 2))},
			LeaderCommit: 3,
		})
		require.Equal(t, []string{"3 voters [1 2]"}, s.delivered())
	})
}

// A snapshot contains the configuration at its index, on other servers and after a
// restart. Configurations in later entries replace it (§7).
func TestSnapshotContainsConfiguration(t *testing.T) {
	four := raftiface.Membership{Voters: []int{0, 1, 2, 3}, Learners: []int{4}}
	restarted := func(t *testing.T, s *testServer) raftiface.Membership {
		r := &Raft{persister: s.store.clone(), peers: s.peers, extensions: extensions{features: membershipFeatures}}
		require.NoError(t, r.restore())
		require.NoError(t, r.initMembers(raftiface.Env{Members: raftiface.AllVoters(3)}))
		return r.members
	}
	t.Run("from the service", func(t *testing.T) {
		withChangingMembers(t, savedState{term: 5}, func(t *testing.T, s *testServer) {
			s.sendAppendEntries(AppendEntriesArgs{Term: 5, LeaderID: 1, LeaderCommit: 3, Entries: []LogEntry{
				entries(0, 5)[0], configurationEntry(5, four), entries(2, 5)[0],
				configurationEntry(5, voters(0, 1, 2))}})
			require.Equal(t, []string{"1", "2 " + four.String(), "3"}, s.delivered())
			s.Snapshot(1, snapshotOf(1))
			require.Equal(t, voters(0, 1, 2), s.baseConfig.membership())
			s.Snapshot(2, snapshotOf(2))
			require.Equal(t, four, s.baseConfig.membership(), "at the configuration's index")
			require.Equal(t, voters(0, 1, 2), s.effectiveMembers())
			s.Snapshot(3, snapshotOf(3))
			require.Equal(t, voters(0, 1, 2), restarted(t, s))
			s.sendAppendEntries(AppendEntriesArgs{
				Term: 6, LeaderID: 1, PrevLogIndex: 3, PrevLogTerm: 5, Entries: entries(3, 6),
			})
			require.Equal(t, four, s.effectiveMembers(), "the later configuration was truncated")
			require.Equal(t, four, restarted(t, s))
		})
	})
	t.Run("from a leader", func(t *testing.T) {
		withChangingMembers(t, savedState{}, func(t *testing.T, s *testServer) {
			args := snapshotArgs(4, 3)
			args.Members = configuration(four)
			s.sendInstallSnapshot(args)
			require.Equal(t, four, s.effectiveMembers())
			require.Equal(t, four, restarted(t, s))
			require.Equal(t, raftiface.ApplyMsg{
				SnapshotValid: true, Snapshot: snapshotOf(4), SnapshotIndex: 4, SnapshotTerm: 3, Membership: four,
			}, <-s.applied)
			s.awaitCandidate()
			for peer := 1; peer <= 2; peer++ {
				s.request(peer).replyVote(RequestVoteReply{Term: 6, VoteGranted: true})
			}
			all := s.requests(3)
			all[len(all)-1].replyAppend(AppendEntriesReply{Term: 6, XLen: 1})
			require.Equal(t, configuration(four), s.request(3).args.(*InstallSnapshotArgs).Members)
		})
	})
}

// Voters can start elections. So can servers that are removed by a configuration
// that is not yet committed (thesis, sections 4.2.1 and 4.2.2).
func TestCanCampaign(t *testing.T) {
	learner := raftiface.Membership{Voters: []int{1, 2}, Learners: []int{0}}
	for _, c := range []struct {
		name    string
		initial raftiface.Membership
		log     []raftiface.Membership // configurations in the log
		commit  int
		want    bool
	}{
		{"is a voter", voters(0, 1, 2), nil, 0, true},
		{"joins as a voter", voters(1, 2, 3), []raftiface.Membership{voters(0, 1, 2, 3)}, 0, true},
		{"is an outgoing voter", voters(0, 1, 2),
			[]raftiface.Membership{{Voters: []int{2, 3}, Outgoing: []int{0, 1, 2}}}, 1, true},
		{"is removed, not committed", voters(0, 1, 2), []raftiface.Membership{voters(1, 2)}, 0, true},
		{"becomes a learner, not committed", voters(0, 1, 2), []raftiface.Membership{learner}, 0, true},
		{"is removed", voters(0, 1, 2), []raftiface.Membership{voters(1, 2)}, 1, false},
		{"becomes a learner", voters(0, 1, 2), []raftiface.Membership{learner}, 1, false},
		{"has not joined", voters(1, 2, 3), nil, 0, false},
		{"joins as a learner", voters(1, 2), []raftiface.Membership{learner}, 0, false},
		{"is removed, then another change", voters(0, 1, 2), []raftiface.Membership{voters(1, 2), voters(1)}, 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			withServerOf(t, membershipFeatures, c.initial, 5, savedState{term: 5}, func(t *testing.T, s *testServer) {
				args := AppendEntriesArgs{Term: 5, LeaderID: 1, LeaderCommit: c.commit}
				for _, m := range c.log {
					args.Entries = append(args.Entries, configurationEntry(5, m))
				}
				s.sendAppendEntries(args)
				var now TimeoutNowReply
				if !c.want {
					s.TimeoutNow(&TimeoutNowArgs{Term: 5}, &now)
				}
				sleep(maxElectionTimeout)
				require.Equal(t, c.want, s.state().role == candidate)
				require.True(t, s.sendRequestVote(RequestVoteArgs{
					Term: 9, CandidateID: 4, LastLogIndex: 9, LastLogTerm: 5,
				}).VoteGranted,
					"every server votes")
			})
		})
	}
}

// Votes and acknowledgements count by the latest configuration. A joint
// configuration needs a majority of both sides. Learners never count (§6; thesis,
// section 4.2.1).
func TestQuorumsOfConfigurations(t *testing.T) {
	joint := raftiface.Membership{Voters: []int{0, 3, 4}, Outgoing: []int{0, 1, 2}}
	learners := raftiface.Membership{Voters: []int{0, 1, 2}, Learners: []int{3, 4}}
	without := raftiface.Membership{Voters: []int{1, 2}, Outgoing: []int{0, 1, 2}}
	for _, c := range []struct {
		m     raftiface.Membership
		agree []int
		want  bool
	}{
		{joint, []int{3, 4}, false},
		{joint, []int{1, 2}, false},
		{joint, []int{2, 3}, true},
		{learners, []int{3, 4}, false},
		{learners, []int{2}, true},
		{without, []int{1}, false},
		{without, []int{1, 2}, true},
	} {
		withChangingMembers(t, savedState{term: 4}, func(t *testing.T, s *testServer) {
			s.sendAppendEntries(AppendEntriesArgs{
				Term: 4, LeaderID: 1, Entries: []LogEntry{configurationEntry(4, c.m)},
			})
			term := s.awaitCandidate()
			for _, peer := range c.agree {
				s.request(peer).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
			}
			require.Equal(t, c.want, s.state().role == leader, "%v votes in %v", c.agree, c.m)
			for peer := 1; peer < 5 && !c.want; peer++ { // now all servers vote
				for _, q := range s.requests(peer) {
					if _, vote := q.args.(*RequestVoteArgs); vote {
						q.replyVote(RequestVoteReply{Term: term, VoteGranted: true})
					}
				}
			}
			require.Equal(t, leader, s.state().role)
			index, _, _ := s.Start("x")
			for range 2 {
				s.acceptFrom(c.agree...)
			}
			require.Equal(t, c.want, s.state().commit >= index, "%v acknowledge in %v", c.agree, c.m)
		})
	}
}

// A leader appends the requested configuration directly if at most one voter
// changes. Otherwise it appends a joint configuration first, and the requested one
// after that is committed (§6; thesis, section 4.1).
func TestLeaderChangesMembers(t *testing.T) {
	old := raftiface.AllVoters(3)
	for _, c := range []struct {
		to    raftiface.Membership
		joint raftiface.Membership // zero if no joint configuration is needed
	}{
		{voters(0, 1, 2, 3), raftiface.Membership{}},
		{voters(0, 1), raftiface.Membership{}},
		{raftiface.Membership{Voters: []int{0, 1, 2}, Learners: []int{3, 4}}, raftiface.Membership{}},
		{raftiface.Membership{Voters: []int{0, 1}, Learners: []int{2}}, raftiface.Membership{}},
		{voters(0, 1, 3), raftiface.Membership{Voters: []int{0, 1, 3}, Outgoing: old.Voters}},
		{voters(0), raftiface.Membership{Voters: []int{0}, Outgoing: old.Voters}},
		{raftiface.Membership{Voters: []int{0, 3}, Learners: []int{1, 4}},
			raftiface.Membership{Voters: []int{0, 3}, Outgoing: old.Voters, Learners: []int{4}}},
	} {
		t.Run(c.to.String(), func(t *testing.T) {
			withChangingMembers(t, savedState{term: 4}, func(t *testing.T, s *testServer) {
				next := s.electAndCommit()
				s.delivered()
				require.True(t, s.ChangeMembership(c.to))
				first := c.to
				if c.joint.Joint() {
					first = c.joint
				}
				require.Equal(t, first, s.effectiveMembers())
				require.Equal(t, next, s.Raft.log.lastIndex())
				require.False(t, s.ChangeMembership(old), "another change is in progress")
				for range 3 {
					s.acceptFrom(1, 2, 3, 4)
				}
				require.Equal(t, c.to, s.effectiveMembers())
				if c.joint.Joint() {
					require.Equal(t, []string{"2 " + first.String(), "3 " + c.to.String()}, s.delivered())
				} else {
					require.Equal(t, []string{"2 " + c.to.String()}, s.delivered())
				}
				s.requireStored()
				require.True(t, s.ChangeMembership(old), "the change is complete")
			})
		})
	}
}

// ChangeMembership returns false on a server that is not the leader, before an
// entry of the leader's term is committed, during another change, and for an
// invalid configuration.
func TestChangeMembershipRefused(t *testing.T) {
	four := voters(0, 1, 2, 3)
	withChangingMembers(t, savedState{term: 4, log: []int{4}}, func(t *testing.T, s *testServer) {
		s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 1, PrevLogIndex: 1, PrevLogTerm: 4, LeaderCommit: 1})
		require.False(t, s.ChangeMembership(four), "a follower")
		s.elect()
		require.False(t, s.ChangeMembership(four), "no entry of its term is committed")
		s.Start("of the term")
		for range 2 {
			s.acceptFrom(1)
		}
		for _, m := range []raftiface.Membership{
			{},
			voters(0, 5),
			{Voters: []int{0, 1}, Outgoing: []int{0, 1, 2}},
			{Voters: []int{0, 1, 2}, Learners: []int{2}},
		} {
			require.False(t, s.ChangeMembership(m), "%v", m)
		}
		require.Equal(t, 2, s.Raft.log.lastIndex())
		require.True(t, s.TransferLeadership(2))
		require.False(t, s.ChangeMembership(four), "a leadership transfer is in progress")
		sleep(maxElectionTimeout)
		require.True(t, s.ChangeMembership(four))
		s.Kill()
		require.False(t, s.ChangeMembership(four), "killed")
	})
}

// A new leader refuses to change a configuration of an earlier term that is not
// committed. If it is a joint configuration, the leader completes the change after
// it has committed an entry of its own (§6).
func TestNewLeaderFinishesJointConfiguration(t *testing.T) {
	joint := raftiface.Membership{Voters: []int{0, 3, 4}, Outgoing: []int{0, 1, 2}}
	withChangingMembers(t, savedState{term: 4}, func(t *testing.T, s *testServer) {
		s.sendAppendEntries(AppendEntriesArgs{Term: 4, LeaderID: 1, Entries: []LogEntry{configurationEntry(4, joint)}})
		term := s.awaitCandidate()
		s.request(1).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
		s.request(3).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
		s.acceptFrom(1, 3)
		require.Zero(t, s.state().commit, "the entry has an earlier term")
		require.False(t, s.ChangeMembership(voters(0, 1, 2)))
		s.Start("x")
		s.acceptFrom(1, 3)
		require.Equal(t, voters(0, 3, 4), s.effectiveMembers())
		require.Equal(t, 2, s.state().commit)
		sleep(heartbeatInterval)
		s.acceptFrom(3)
		require.Equal(t, []string{"1 " + joint.String(), "2", "3 voters [0 3 4]"}, s.delivered())
		s.requests(1)
		sleep(heartbeatInterval)
		require.Empty(t, s.requests(1), "server 1 was removed")
	})
}

// A leader that removes itself stays leader until the change is committed, but does
// not count itself. After that it starts no election (§6).
func TestLeaderRemovesItself(t *testing.T) {
	withChangingMembers(t, savedState{term: 4}, func(t *testing.T, s *testServer) {
		s.electAndCommit()
		s.delivered()
		s.Start("before the change")
		require.True(t, s.ChangeMembership(voters(1, 2)))
		s.acceptFrom(1)
		require.Equal(t, 1, s.state().commit, "one of two voters has acknowledged")
		s.acceptFrom(2)
		require.Equal(t, 2, s.state().commit)
		require.Equal(t, leader, s.state().role)
		s.Start("after the change")
		s.acceptFrom(1)
		require.Equal(t, leader, s.state().role)
		s.acceptFrom(2)
		require.Equal(t, follower, s.state().role)
		require.Equal(t, []string{"2", "3 voters [1 2]"}, s.delivered())
		term := s.state().term
		sleep(10 * maxElectionTimeout)
		require.Equal(t, term, s.state().term)
		require.Equal(t, follower, s.state().role)
	})
}

// A removed server receives no more messages, and its late replies do not count.
// When it is added again, it receives all entries: its disk may be new.
func TestRemovedServerGetsNoMessages(t *testing.T) {
	withChangingMembers(t, savedState{term: 4, log: []int{4}}, func(t *testing.T, s *testServer) {
		s.elect()
		s.Start("of the term")
		s.acceptFrom(1)
		s.acceptFrom(1)
		require.Equal(t, 2, s.state().commit)
		sleep(heartbeatInterval)
		all := s.requests(2)
		late, later := all[len(all)-1], all[len(all)-2]
		require.True(t, s.ChangeMembership(voters(0, 1)))
		late.replyAppend(AppendEntriesReply{Term: s.state().term, XLen: 1})
		require.Empty(t, s.requests(2), "the leader sends to a removed server")
		s.acceptFrom(1)
		require.Equal(t, 3, s.state().commit)
		require.False(t, s.TransferLeadership(2))
		sleep(3 * heartbeatInterval)
		s.handleHeartbeatTimeout(2, s.state().term) // its timer may have expired before the removal
		require.Empty(t, s.requests(2))
		require.True(t, s.ChangeMembership(raftiface.AllVoters(3)))
		later.replyAppend(AppendEntriesReply{Term: s.state().term, Success: true})
		require.Zero(t, s.progress[2].matchIndex)
		s.request(2).replyAppend(AppendEntriesReply{Term: s.state().term, XLen: 1})
		_, a := s.appendEntriesTo(2)
		require.Len(t, a.Entries, 4)
	})
}

// If members can change, Env.Members must be a valid configuration.
func TestInitialMembers(t *testing.T) {
	r := &Raft{peers: make([]raftiface.Peer, 3), extensions: extensions{features: membershipFeatures}}
	require.EqualError(t, r.initMembers(raftiface.Env{}),
		"raft: Env.Members: voters []: a cluster has at least one voter")
	require.EqualError(t, r.initMembers(raftiface.Env{Members: voters(3)}),
		"raft: Env.Members: voters [3]: want replicas from 0 to 2 in ascending order, without duplicates")
	r.peers = make([]raftiface.Peer, 65)
	require.EqualError(t, r.initMembers(raftiface.Env{Members: voters(0)}),
		"raft: Env.Peers has 65 servers; a cluster whose members can change has at most 64")
}
