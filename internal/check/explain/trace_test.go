package explain

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	. "github.com/raftcheck/raftcheck/internal/check/play"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/check/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

func TestTwoVotesElectTwoLeaders(t *testing.T) {
	r := &record.Result{Failure: &outcome.Failure{Property: outcome.ElectionSafety, What: []string{"two leaders"}}}
	r.Rules.Tolerated = []*rules.InvalidMessage{
		{Rule: outcome.OneVote, Facts: []string{"two votes"}, Event: trace.Event{Message: &trace.Message{}}},
	}
	r.Failure = r.Failure.Explained(DoubleVote(r))
	require.Equal(t, string(outcome.OneVote), r.Failure.Bug)
	require.Equal(t, []string{"two leaders", "two votes"}, r.Failure.Facts())
}

func TestDescribeLeaders(t *testing.T) {
	events := []trace.Event{
		{At: 1 * time.Second, Kind: trace.Shown, From: 2, Term: 1, Leader: true},
		{At: 2 * time.Second, Kind: trace.Shown, From: 0, Term: 2, Leader: true},
		{At: 3 * time.Second, Kind: trace.Shown, From: 2, Term: 2},
		{At: 4 * time.Second, Kind: trace.Halted, From: 0},
	}
	r := &record.Result{Replicas: 3, Trace: &trace.Log{}}
	for _, e := range events {
		r.Trace.Add(e)
	}
	leadersAt := func(at time.Duration) string { return describeLeaders(r, "replica", at) }
	require.Equal(t, "observed leaders at 0.500000s: none", leadersAt(500*time.Millisecond))
	require.Equal(t,
		"observed leaders at 2.500000s: replica 0 (term 2, since 2.000000s), replica 2 (term 1, since 1.000000s)",
		leadersAt(2500*time.Millisecond))
	require.Equal(t,
		"observed leaders at 3.000000s: replica 0 (term 2, since 2.000000s)", leadersAt(3*time.Second))
	require.Equal(t,
		"observed leaders at 4.000000s: replica 0 (term 2, since 2.000000s)", leadersAt(4*time.Second))
	require.Equal(t, "observed leaders at 5.000000s: none", leadersAt(5*time.Second))
}

// Replica 0 has an entry of term 1 at index 2, and applies it after a request of the next leader.
func TestExplainWrongEntry(t *testing.T) {
	for cause, request := range map[string]*trace.Message{
		"no such request that reaches index 2": AppendEntries(2, ID(1, 1), 2),
		"but applied its old one":              AppendEntries(2, ID(1, 1), 2, 2),
		"its log differs from the leader's":    AppendEntries(2, ID(2, 2), 2),
		"":                                     AppendEntries(2, ID(1, 1), 1),
	} {
		s := elected()
		s.Command(trace.Accepted, 0, "old", ID(2, 1))
		s.Elect(1, 2, ID(1, 1), 2, 3)
		s.Command(trace.Accepted, 1, "new", ID(2, 2))
		for _, follower := range []int{2, 3} {
			s.Request(1, follower, AppendEntries(2, rules.Entry{}, 1, 1, 2), Yes(2))
		}
		s.Command(trace.Applied, 1, "new", rules.Entry{Index: 2})
		s.Request(1, 0, request, Yes(2))
		s.Command(trace.Applied, 0, "old", rules.Entry{Index: 2})
		r := s.result()
		require.Equal(t, outcome.StateMachineSafety, r.Failure.Property)
		causes := WrongEntry(r).Causes
		require.Contains(t, strings.Join(causes, "\n"), cause)
		require.Equal(t, cause == "", causes == nil)
	}
}

func TestTwoLeadersLeadToTheQuorum(t *testing.T) {
	s := elected()
	s.Show(0, 1, true)
	s.Show(2, 1, true)
	r := s.result()
	require.Equal(t, outcome.ElectionSafety, r.Failure.Property)
	require.Len(t, r.Failure.Causes, 1)
	require.Contains(t, r.Failure.Causes[0], "replica 2 is leader of term 1 with votes from [2]")
	require.Equal(t, string(outcome.ElectionQuorum), BrokenRule(r).SharedCause)
}

func TestExplainBrokenRule(t *testing.T) {
	s := elected()
	s.Request(2, 1, RequestVote(2, rules.Entry{}), Yes(2))
	r := s.result(outcome.ElectionRestriction)
	r.Failure = &outcome.Failure{Property: outcome.StateMachineSafety, At: time.Second}
	require.Equal(t, string(outcome.ElectionRestriction), BrokenRule(r).SharedCause)
	r.Failure.At = time.Millisecond
	require.Zero(t, BrokenRule(r), "the rule was broken later")
	r.Failure = &outcome.Failure{Property: outcome.ApplyOrder, At: time.Second}
	require.Zero(t, BrokenRule(r), "no vote leads to this")
}

// A Raft can have both bugs, and a summary must not hide one behind the other.
func TestVoteLostInACrashHasItsOwnName(t *testing.T) {
	for _, bug := range []string{"", rules.OneVoteAcrossCrash} {
		s := elected()
		if bug != "" {
			s.Restart(1)
		}
		s.Request(2, 1, RequestVote(1, ID(1, 1)), Yes(1))
		require.Equal(t, bug, s.result().Failure.Bug)

		r := s.result(outcome.OneVote)
		r.Failure = &outcome.Failure{Property: outcome.ElectionSafety}
		require.Equal(t, cmp.Or(bug, string(outcome.OneVote)), DoubleVote(r).Bug)
	}
}
