package raftiface_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

func noRaft(raftiface.Env) (raftiface.Raft, error) { return nil, errors.New("no Raft") }

func TestValidateImplementation(t *testing.T) {
	good := raftiface.Implementation{Name: "good", Make: noRaft}
	require.NoError(t, good.Validate())

	for _, c := range []struct {
		name   string
		change func(*raftiface.Implementation)
		want   string
	}{
		{"no name", func(i *raftiface.Implementation) { i.Name = "" }, "Name is empty"},
		{"no Make", func(i *raftiface.Implementation) { i.Make = nil }, "Make is nil"},
		{"negative timing", func(i *raftiface.Implementation) { i.Timing.Election = -time.Second },
			"negative duration: election -1s"},
		{"heartbeat not below election", func(i *raftiface.Implementation) { i.Timing.Heartbeat = 5 * time.Second },
			"interval 5s is not below the election time 5s"},
		{"known issue without reason", func(i *raftiface.Implementation) {
			i.Known = []raftiface.KnownIssue{{Scenario: "election/InitialElection"}}
		}, `known issue 1 needs a property and a reason; got "" and ""`},
		{"known issue without evidence", func(i *raftiface.Implementation) {
			i.Known = []raftiface.KnownIssue{{Property: "Claim", Reason: "it is wrong"}}
		}, `known issue 1 would excuse every bug that violates "Claim"`},
		{"a scenario is no evidence", func(i *raftiface.Implementation) {
			i.Known = []raftiface.KnownIssue{{Scenario: "a/B", Property: "Claim", Reason: "it is wrong"}}
		}, "known issue 1 would excuse every bug"},
		{"seeds without a scenario", func(i *raftiface.Implementation) {
			i.Known = []raftiface.KnownIssue{{Seeds: []uint64{3}, Property: "Claim", Reason: "it is wrong"}}
		}, "known issue 1 has the seeds [3], but does not name their scenario"},
		{"unknown kind of fact", func(i *raftiface.Implementation) {
			i.Known = []raftiface.KnownIssue{{Scenario: "a/B", Property: "Claim", Reason: "it is wrong", Fact: "sad"}}
		}, `known issue 1 has the fact "sad"; want one of ["`},
		{"invalid pattern", func(i *raftiface.Implementation) {
			i.Known = []raftiface.KnownIssue{{Scenario: "a/B", Property: "Claim", Reason: "it is wrong", Pattern: "("}}
		}, "a pattern that is not a regular expression: error parsing regexp: missing closing"},
		{"small MaxMessage", func(i *raftiface.Implementation) { i.MaxMessage = 4096 },
			"message size is 4096, want 0 or at least 1 MiB"},
		{"learners without Membership", func(i *raftiface.Implementation) { i.Features.Learners = true },
			"features declare JointConsensus false and Learners true, but not Membership"},
		{"cluster without replicas", func(i *raftiface.Implementation) { i.Sizes = []int{3, 0} },
			"sizes include 0; a cluster has at least one replica"},
	} {
		t.Run(c.name, func(t *testing.T) {
			impl := good
			c.change(&impl)
			require.ErrorContains(t, impl.Validate(), c.want)
		})
	}
	require.ErrorContains(t, raftiface.Implementation{}.Validate(), "Name is empty")
	require.ErrorContains(t, raftiface.Implementation{}.Validate(), "Make is nil")
}

func TestMissing(t *testing.T) {
	has := raftiface.Features{Snapshots: true, PreVote: true}
	require.Empty(t, has.Missing(raftiface.Features{PreVote: true}))
	require.Equal(t, []string{"ReadIndex", "Learners"},
		has.Missing(raftiface.Features{Snapshots: true, ReadIndex: true, Learners: true}))
}

func TestTimingWithDefaults(t *testing.T) {
	require.Equal(t, raftiface.Timing{Election: 5 * time.Second, Heartbeat: 100 * time.Millisecond},
		raftiface.Timing{}.WithDefaults())
	require.Equal(t, raftiface.Timing{Election: time.Second, Heartbeat: 100 * time.Millisecond},
		raftiface.Timing{Election: time.Second}.WithDefaults())
}

func TestSupports(t *testing.T) {
	require.True(t, raftiface.Implementation{}.Supports(4), "any")
	odd := raftiface.Implementation{Sizes: []int{3, 5}}
	require.True(t, odd.Supports(5))
	require.False(t, odd.Supports(4))
}

// An implementation declares only the features that it has.
func ExampleImplementation() {
	impl := raftiface.Implementation{
		Name:     "my raft",
		Version:  "0.1",
		Make:     func(env raftiface.Env) (raftiface.Raft, error) { return nil, errors.New("to be written") },
		Features: raftiface.Features{Snapshots: true},
		Options:  raftiface.Options{Timing: raftiface.Timing{Election: 2 * time.Second}},
	}
	fmt.Println(impl.Validate())
	// Output: <nil>
}

func TestPatternMustIdentifyABug(t *testing.T) {
	validate := func(quote string) error {
		known := []raftiface.KnownIssue{{Property: "Panic", Pattern: quote, Reason: "r"}}
		return raftiface.Options{Known: known}.Validate()
	}
	for _, quote := range []string{".", ".*", "(?s).+", "^", `\w{3}`, "[a-z]+", "e", "full|", "full|.", "(full)?"} {
		require.ErrorContains(t, validate(quote), "does not identify a bug", quote)
	}
	for _, quote := range []string{"EOF", `tocommit\(\d+\)`, "(?i)disk full|no space", "(pre-)?vote"} {
		require.NoError(t, validate(quote), quote)
	}
}
