package rules

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	. "github.com/raftcheck/raftcheck/internal/check/play"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Each script ends with an invalid message. Its cause must follow from the events, and is "" without evidence.
func TestCausesNeedEvidence(t *testing.T) {
	vote := func(s *script, candidate, voter, term int) {
		s.Request(candidate, voter, RequestVote(term, ID(1, 1)), Yes(term))
	}
	for name, c := range map[string]struct {
		events func(s *script)
		cause  string
	}{
		"second vote":          {func(s *script) { vote(s, 1, 4, 2); vote(s, 3, 4, 2) }, ""},
		"vote of a candidate":  {func(s *script) { vote(s, 1, 4, 2); vote(s, 3, 1, 2) }, ""},
		"vote of a leader":     {func(s *script) { vote(s, 2, 0, 1) }, ""},
		"vote after heartbeat": {func(s *script) { vote(s, 2, 1, 1) }, "a message from the leader of term 1"},

		"lost entry": {func(s *script) { s.Request(1, 2, RequestVote(2, Entry{}), nil) }, ""},
		"lost in a crash": {func(s *script) {
			s.Restart(1)
			s.Request(1, 2, RequestVote(2, Entry{}), nil)
		}, "replica 1 crashed"},
		"vote after a crash": {func(s *script) {
			s.Restart(1)
			s.Request(2, 1, RequestVote(2, Entry{}), Yes(2))
		}, "replica 1 crashed"},
		"old leader obeyed": {func(s *script) {
			s.Elect(1, 2, ID(1, 1), 2, 3)
			s.Request(1, 3, AppendEntries(2, ID(1, 1), 1, 2), Yes(2))
			s.Request(0, 3, AppendEntries(1, ID(1, 1), 1), Yes(2))
			s.Request(3, 2, RequestVote(3, ID(1, 1)), nil)
		}, "accepted a request of term 1"},
		"tail kept": {func(s *script) {
			s.Elect(1, 2, ID(1, 1), 2, 3)
			s.Request(1, 3, AppendEntries(2, ID(1, 1), 1, 2), Yes(2))
			s.Request(3, 2, RequestVote(3, ID(5, 1)), nil)
		}, ""},
		"vote that no truncation excuses": {func(s *script) {
			s.Request(0, 1, AppendEntries(1, ID(1, 1), 1, 1), Yes(1))
			s.Request(0, 1, AppendEntries(1, ID(1, 1), 1), Yes(1))
			s.Request(2, 1, RequestVote(2, Entry{}), Yes(2))
		}, ""},
		"conflict not stored": {func(s *script) {
			s.Request(0, 3, AppendEntries(1, ID(1, 1), 1, 1), Yes(1))
			s.Elect(1, 2, ID(1, 1), 2, 4)
			s.RequestUnsaved(1, 3, AppendEntries(2, ID(1, 1), 1, 2), Yes(2))
		}, "had received an entry of an earlier term"},
	} {
		s := elected()
		c.events(s)
		f := s.result().Failure
		require.NotNil(t, f, name)
		require.Contains(t, strings.Join(f.Causes, "\n"), c.cause, name)
		require.Equal(t, c.cause == "", len(f.Causes) == 0, "%s: %v", name, f)
	}
}

// Replica 2 says that it is leader of term 2 for a second, and sends nothing.
func TestSilentLeaderWithoutVotes(t *testing.T) {
	for property, voters := range map[outcome.Property][]int{outcome.ElectionQuorum: nil, outcome.Heartbeats: {3, 4}} {
		s, now := elected(), time.Duration(0)
		s.Elect(2, 2, ID(1, 1), voters...)
		o := observe(Config{
			Replicas: 5, Members: raftiface.AllVoters(5), Ignored: []outcome.Property{outcome.PersistBeforeReply},
		})
		o.Begin(func() time.Duration { return now })
		o.checker.models[0].slowestLeader = time.Millisecond
		s.Show(2, 2, true)
		s.At += time.Second
		s.Show(2, 3, false)
		for _, e := range s.Events {
			now = e.At
			o.Add(e)
			o.CheckHeartbeats(2, raftiface.DefaultHeartbeat, false)
		}
		require.Equal(t, property, o.failure.Property)
	}
}

// Summaries prefer a run with a cause. The sender, which each repeated run knows, must not count as one.
func TestSenderIsNoCause(t *testing.T) {
	s, request := elected(), RequestVote(2, Entry{})
	request.Place = "raft.go:7"
	s.Request(1, 2, request, nil)
	f := s.result().Failure
	require.Empty(t, f.Causes)
	require.Equal(t, []string{"the message was sent by raft.go:7"}, f.Context)
}

// Replica 0 wins another election after its restart, so it has not lost its term.
func TestRequestWithoutTerm(t *testing.T) {
	s := elected()
	s.Restart(0)
	s.Elect(0, 2, ID(1, 1), 1, 3)
	s.Request(0, 1, AppendEntries(2, ID(1, 1), 1), Yes(2))
	s.Request(0, 2, InstallSnapshot(0, ID(1, 1)), nil)
	f := s.result().Failure
	require.Equal(t, outcome.TermMonotonicity, f.Property)
	require.Contains(t, f.String(), "must set the Term field")
	require.NotContains(t, f.String(), "persisted")
}

func TestLossesNearASnapshot(t *testing.T) {
	l := newMessageLog(3)
	loss := func(last Entry) string {
		had := claim{term: 5, entry: ID(9, 5), event: &trace.Event{At: time.Second}}
		return strings.Join(l.addLoss(&InvalidMessage{}, 1, had, &last).Facts, "\n")
	}
	require.Contains(t, loss(ID(9, 0)), "LastLogTerm must be the term of the last entry")
	require.Empty(t, loss(ID(8, 5)))
	l.replicas[1].installed = ID(7, 5)
	require.Equal(t, "it has received a snapshot up to index 7", loss(Entry{}))
}

func TestFollowersSendHeartbeats(t *testing.T) {
	s := &script{NewScript()}
	s.Show(1, 0, false)
	s.Request(0, 2, AppendEntries(0, Entry{}, 0), nil)
	s.Request(1, 2, AppendEntries(0, Entry{}, 0), nil)
	text := s.result().Failure.String()
	require.Contains(t, text, "replica 1 never requested votes in term 0")
	require.Contains(t, text, "GetState of replica 1 returned term 0 and isLeader = false")
	require.Contains(t, text, leadersOnly)
	require.NotContains(t, text, "GetState of replica 0", "it was never asked")
}

func TestLossStatesItsRule(t *testing.T) {
	for advice, between := range map[string]func(*script){
		keepAfterSnapshot: func(s *script) { s.Request(0, 1, InstallSnapshot(1, ID(1, 1)), Yes(1)) },
		keepAfterRequest:  func(s *script) { s.Request(0, 1, AppendEntries(1, ID(1, 1), 1), Yes(1)) },
		keepAcrossCrash:   func(s *script) { s.Restart(1) },
	} {
		s := elected()
		s.Request(0, 1, AppendEntries(1, ID(1, 1), 1, 1), Yes(1))
		between(s)
		s.Request(0, 1, AppendEntries(1, ID(2, 1), 1, 1), No(1))
		require.Equal(t, []string{advice}, s.result().Failure.Context)
	}
}

func TestServicesHaveNoGetState(t *testing.T) {
	c := newMessageLog(3).checker
	c.recordSinceBoot(trace.Event{Kind: trace.Shown, Term: 2})
	explain := func() string {
		invalid := &InvalidMessage{Rule: outcome.ElectionSafety}
		c.addLeadership(invalid, sentMessage{Message: AppendEntries(1, Entry{}, 0).Raft})
		return fmt.Sprintf("%#v", invalid)
	}
	require.Contains(t, explain(), "GetState of")
	c.safety = nil
	require.NotContains(t, explain(), "GetState of")
}

func TestStartReturnsAnIndexTwice(t *testing.T) {
	s := elected()
	for _, command := range []string{"a", "b"} {
		s.Command(trace.Starting, 0, command, Entry{})
		s.Command(trace.Accepted, 0, command, ID(2, 1))
	}
	f := s.result().Failure
	require.Equal(t, outcome.StartIndex, f.Property)
	require.Contains(t, f.String(), "Start returned index 2 twice in term 1")
}
