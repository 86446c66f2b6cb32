package rules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	. "github.com/raftcheck/raftcheck/internal/check/play"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// checkDecoded checks the events as those of a program with five servers.
func (s *script) checkDecoded(members raftiface.Membership, sender trace.Decoded) *Checker {
	return s.checkDecodedWith(newProgramChecker(members), sender)
}

func newProgramChecker(members raftiface.Membership) *Checker {
	groups := [][]int{{0, 1, 2, 3, 4}}
	return newChecker(Config{Replicas: 5, Members: members, Groups: groups, Compacts: true, Bytes: true})
}

func (s *script) checkDecodedWith(c *Checker, sender trace.Decoded) *Checker {
	for _, e := range s.Events {
		if m := e.Message; m != nil && m.Raft != nil && m.Decoded == nil {
			m.Decoded = &sender
		}
		c.Check(e)
	}
	c.noteOmissions()
	return c
}

func requireRule(t *testing.T, want outcome.Property, c *Checker) {
	t.Helper()
	if want == "" {
		require.Nil(t, c.First, "%+v", c.First)
		return
	}
	require.NotNil(t, c.First)
	require.Equal(t, want, c.First.Rule, "%v", c.First.Facts)
}

// configuring returns an AppendEntries of term 1 with one entry, which has the voters.
func configuring(index, commit int, of ...int) *trace.Message {
	m := AppendEntries(1, ID(index-1, min(index-1, 1)), commit, 1)
	c := trace.Configuration{EntryID: ID(index, 1), Members: voters(of...)}
	m.Decoded = &trace.Decoded{Configurations: []trace.Configuration{c}}
	return m
}

// grown returns a script in which server 0 leads alone, and then adds a server at each of the indexes 2 to n. All
// members have all entries.
func grown(n int) *script {
	s := &script{NewScript()}
	for size := 2; size <= n; size++ {
		for follower := 1; follower < size; follower++ {
			for index := 1; index <= size; index++ {
				s.Request(0, follower, configuring(index, size-1, raftiface.AllVoters(index).Voters...), Yes(1))
			}
		}
	}
	s.Request(0, 1, AppendEntries(1, ID(n, 1), n), Yes(1))
	return s
}

func TestQuorumsOfAProgramFollowItsEntries(t *testing.T) {
	commitWith := func(n int, followers ...int) func(*script) {
		return func(s *script) {
			for _, follower := range followers {
				s.Request(0, follower, AppendEntries(1, ID(n, 1), n, 1), Yes(1))
			}
			s.Request(0, 1, AppendEntries(1, ID(n, 1), n+1), nil)
		}
	}
	leadWith := func(n int, voters ...int) func(*script) {
		return func(s *script) {
			s.Request(1, 0, RequestVote(2, ID(n, 1)), No(2))
			s.Elect(1, 2, ID(n, 1), voters...)
			s.Request(1, 0, AppendEntries(2, ID(n, 1), 0), nil)
		}
	}
	for _, c := range []struct {
		name string
		size int
		then func(*script)
		rule outcome.Property
	}{
		{"three commit with one follower", 3, commitWith(3, 2), ""},
		{"three commit with none", 3, commitWith(3), outcome.CommitQuorum},
		{"three commit with a server that has not joined", 3, func(s *script) {
			s.Request(0, 4, AppendEntries(1, Entry{}, 3, 1, 1, 1), Yes(1))
			commitWith(3, 4)(s)
		}, outcome.CommitQuorum},
		{"five commit with two followers", 5, commitWith(5, 3, 4), ""},
		{"five commit with one", 5, commitWith(5, 1), outcome.CommitQuorum},
		{"four commit with a quorum of three, before they apply the entry", 4, commitWith(4, 1), ""},
		{"three elect with one other vote", 3, leadWith(3, 2), ""},
		{"three elect with none", 3, leadWith(3), outcome.ElectionQuorum},
		{"five elect with two other votes", 5, leadWith(5, 3, 4), ""},
		{"five elect with one", 5, leadWith(5, 2), outcome.ElectionQuorum},
	} {
		// A program may start with one server without saying so.
		for name, first := range map[string]raftiface.Membership{"Joins": voters(0), "all": raftiface.AllVoters(5)} {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				s := grown(c.size)
				requireRule(t, "", s.checkDecoded(first, trace.Decoded{}))
				c.then(s)
				checker := s.checkDecoded(first, trace.Decoded{})
				requireRule(t, c.rule, checker)
				require.Empty(t, checker.Unread)
			})
		}
	}
}

func TestLeaderOfAProgramMayUseARemovalBeforeItSendsIt(t *testing.T) {
	s := grown(4)
	s.Request(0, 3, AppendEntries(1, ID(4, 1), 4, 1), Yes(1))
	s.Request(0, 1, AppendEntries(1, ID(4, 1), 5), nil) // with the voters 0, 1 and 3
	requireRule(t, "", s.checkDecoded(voters(0), trace.Decoded{}))
}

// TestServerThatHasJoinedHasOneVote lets server 2 request votes, and vote for server 0. It is a voter from index 3 on.
func TestServerThatHasJoinedHasOneVote(t *testing.T) {
	for index, want := range map[int]outcome.Property{2: "", 3: outcome.OneVote} {
		s := grown(2)
		s.Request(0, 1, configuring(3, 2, 0, 1, 2), Yes(1))
		s.Request(0, 1, AppendEntries(1, ID(3, 1), 3), Yes(1))
		s.Request(2, 0, RequestVote(2, ID(index, 1)), nil)
		s.Elect(0, 2, ID(3, 1), 2)
		requireRule(t, want, s.checkDecoded(voters(0), trace.Decoded{}))
	}
}

// TestPromotionCommittedInALaterTerm has the course of Figure 8: the promotion of server 4 is created in term 1 and
// committed in term 3, while that server has an entry of term 2 at the same index.
func TestPromotionCommittedInALaterTerm(t *testing.T) {
	promotion := configuring(5, 4, 0, 1, 2, 3, 4)
	s := grown(4)
	s.Request(0, 4, AppendEntries(1, Entry{}, 4, 1, 1, 1, 1), Yes(1))
	s.Add(trace.Sent, 0, 4, promotion)

	s.Elect(1, 2, ID(4, 1), 2, 3)
	s.Request(1, 4, AppendEntries(2, ID(4, 1), 4, 2), Yes(2))

	s.Elect(0, 3, ID(5, 1), 2, 3)
	for _, follower := range []int{2, 3} {
		resent := AppendEntries(3, ID(4, 1), 4, 1, 3)
		resent.Decoded = promotion.Decoded
		s.Request(0, follower, resent, Yes(3))
	}
	s.Request(0, 2, AppendEntries(3, ID(6, 3), 6), Yes(3))

	s.Request(4, 2, RequestVote(4, ID(5, 2)), nil)
	s.Elect(3, 4, ID(6, 3), 4)
	requireRule(t, "", s.checkDecoded(voters(0), trace.Decoded{}))
}

// TestOnlyALeaderCanHaveRemovedItself lets a server request votes in term 3, and vote for server 2 in that term. Server
// 0 has led term 1.
func TestOnlyALeaderCanHaveRemovedItself(t *testing.T) {
	sendCommand := func(index int) steps {
		return steps{func(s *script) { s.Request(0, 3, AppendEntries(1, ID(index-1, 1), 4, 1), nil) }}
	}
	winSilently := steps{func(s *script) { s.Elect(1, 2, ID(4, 1), 2, 3) }}

	for _, c := range []struct {
		name      string
		size      int
		before    steps
		candidate int
		last      Entry
		rule      outcome.Property
	}{
		{"a follower", 4, nil, 1, ID(4, 1), outcome.OneVote},
		{"a follower with an entry that was not decoded", 4, nil, 1, ID(5, 1), outcome.OneVote},
		{"a follower of a leader that was not decoded", 4, nil, 1, ID(5, 2), outcome.OneVote},
		{"a leader whose entries are replicated", 4, nil, 0, ID(4, 1), outcome.OneVote},
		{"a leader that has sent its last entry", 4, sendCommand(5), 0, ID(5, 1), outcome.OneVote},
		{"a leader that has not sent the entry before", 4, sendCommand(6), 0, ID(6, 1), ""},
		{"a leader of four with an unsent entry", 4, nil, 0, ID(5, 1), ""},
		{"a leader of five with an unsent entry", 5, nil, 0, ID(6, 1), ""},
		{"a leader that has sent nothing", 4, winSilently, 1, ID(5, 2), ""},
	} {
		campaign := func(s *script) { s.Request(c.candidate, 2, RequestVote(3, c.last), nil) }
		vote := func(s *script) { s.Elect(2, 3, c.last, c.candidate) }
		for order, both := range map[string]steps{"request first": {campaign, vote}, "vote first": {vote, campaign}} {
			t.Run(c.name+"/"+order, func(t *testing.T) {
				s := grown(c.size).then(c.before).then(both)
				requireRule(t, c.rule, s.checkDecoded(voters(0), trace.Decoded{}))
			})
		}
	}
}

func TestResentConfigurationIsNotLost(t *testing.T) {
	s := grown(3)
	s.Request(0, 2, configuring(1, 3, 0), Yes(1))
	require.Empty(t, s.checkDecoded(voters(0), trace.Decoded{}).models[0].members.superseded)
}

// TestRulesThatBytesCannotShow runs each script as calls, which break the rule, and as bytes, which do not.
func TestRulesThatBytesCannotShow(t *testing.T) {
	for _, c := range []struct {
		name   string
		rule   outcome.Property
		sender trace.Decoded
		off    []outcome.Property
		script func(s *script)
	}{
		{"a request for votes has waited in a queue", outcome.ElectionTimeout, trace.Decoded{}, timedRules,
			func(s *script) {
				s.rejectHeartbeats(10 * time.Millisecond)
			}},
		{"C code has synced", outcome.PersistBeforeReply, trace.Decoded{HidesSyncs: true},
			[]outcome.Property{outcome.ElectionTimeout, outcome.PersistBeforeReply}, func(s *script) {
				s.RequestUnsaved(0, 1, AppendEntries(1, ID(1, 1), 1, 1), Yes(1))
			}},
		{"a candidate could not save its vote", outcome.OneVote, trace.Decoded{HasDiskError: true},
			timedRules, func(s *script) {
				s.Request(1, 2, RequestVote(2, ID(1, 1)), nil)
				s.Elect(3, 2, ID(1, 1), 1)
			}},
		{"a voter could not save the term", outcome.TermMonotonicity, trace.Decoded{HasDiskError: true},
			timedRules, func(s *script) {
				s.Request(3, 1, RequestVote(5, ID(1, 1)), No(5))
				s.Restart(1)
				s.Request(1, 2, RequestVote(2, ID(1, 1)), nil)
			}},
		{"an acknowledgement has waited in a queue", outcome.TermMonotonicity, trace.Decoded{}, timedRules,
			func(s *script) {
				s.Request(0, 1, AppendEntries(1, ID(1, 1), 1, 1), nil)
				s.Request(1, 2, RequestVote(2, ID(2, 1)), nil)
				s.Request(0, 1, AppendEntries(1, ID(1, 1), 1, 1), nil)
				s.At -= time.Millisecond // A later datagram could have been queued, too.
				s.Send(1, 0, raftiface.Message{Kind: raftiface.MessageAppendEntriesReply, Term: 1, Yes: true, Match: 2})
			}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := elected()
			c.script(s)
			s.requireInvalid(t, c.rule, raftiface.AllVoters(5))
			checker := s.checkDecoded(raftiface.AllVoters(5), c.sender)
			requireRule(t, "", checker)
			require.Equal(t, c.off, checker.IncompleteRules())
		})
	}
}

func TestSilentDecoderTurnsOffAllRules(t *testing.T) {
	s := &script{NewScript()}
	s.Add(trace.Sent, 0, 1, &trace.Message{Method: "TCP 7000", Size: 10})
	c := s.checkDecoded(raftiface.AllVoters(5), trace.Decoded{})
	require.Equal(t, Rules(), c.IncompleteRules())
	require.Len(t, c.DescribeDecoding(), 1)
	require.Contains(t, c.DescribeDecoding()[0], "could not read any message between the servers")
}

// A follower may reject entries whose predecessor it has compacted, and no event shows the snapshots of a program.
func TestWipedServerMayCompactUnseen(t *testing.T) {
	s := elected()
	s.Add(trace.Halted, 2, -1, nil)
	s.Add(trace.Wiped, 2, -1, nil)
	s.Add(trace.Booted, 2, -1, nil)
	s.Request(0, 1, AppendEntries(1, Entry{}, 0, 1, 1), Yes(1))
	s.Request(0, 2, AppendEntries(1, Entry{}, 0, 1, 1), Yes(1))
	s.Request(0, 2, AppendEntries(1, ID(2, 1), 2, 1), nil)
	s.Restart(2)
	s.Request(0, 2, AppendEntries(1, ID(2, 1), 2, 1), No(1))
	requireRule(t, "", s.checkDecoded(voters(0, 1, 2), trace.Decoded{}))
}
