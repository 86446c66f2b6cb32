package driver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
)

func TestSummaryStopsIfAllRunsFailAlike(t *testing.T) {
	failed := func(p rules.Property, places ...string) results.Run {
		f := &rules.Failure{Property: p, Places: places}
		return results.Run{Failure: f, Signature: results.SignatureOf(f, "")}
	}
	spins := failed(rules.ContractStuck, "a/raft.loop (raft.go)")
	later := failed(rules.ContractStuck, "a/raft.loop (raft.go)")
	other := failed(rules.ContractStuck, "a/raft.tick (raft.go)")
	claim := failed(rules.Claim)
	known := spins
	known.Known = "why"
	for name, c := range map[string]struct {
		runs []results.Run
		want bool
	}{
		"three equal failures":  {[]results.Run{spins, later, spins}, true},
		"four equal failures":   {[]results.Run{spins, spins, spins, spins}, true},
		"two equal failures":    {[]results.Run{spins, later}, false},
		"the second run passes": {[]results.Run{spins, {}, spins, spins}, false},
		"the first run passes":  {[]results.Run{{}, spins, spins, spins}, false},
		"another function":      {[]results.Run{spins, other, spins, spins}, false},
		"another property":      {[]results.Run{claim, claim, claim}, false},
		"known issues":          {[]results.Run{known, known, known}, false},
	} {
		all := newSummary()
		for _, r := range c.runs {
			all.add(r)
		}
		require.Equal(t, c.want, all.reasonToStop() != "", name)
	}
}

func TestRulesThatManyScenariosBreakAreIgnored(t *testing.T) {
	breaks := func(scenario string, seed uint64) results.Run {
		return results.Run{Scenario: scenario, Seed: seed, Failure: &rules.Failure{Property: rules.OneVote}}
	}
	all := newSummary()
	for _, r := range []results.Run{breaks("A", 1), breaks("A", 2), breaks("A", 3), breaks("B", 1)} {
		all.add(r)
	}
	require.Empty(t, all.brokenRules(), "two scenarios")
	known := breaks("C", 1)
	known.Known = "why"
	all.add(known)
	require.Empty(t, all.brokenRules(), "a known issue does not count")
	all.add(breaks("C", 1))
	require.Equal(t, []rules.Property{rules.OneVote}, all.brokenRules())
}

func TestOnlySimplerFailuresAreRepeated(t *testing.T) {
	all := newSummary()
	for i, c := range []struct {
		signature      string
		faults, events int
		want           bool
	}{
		{"a", 5, 100, true}, {"a", 6, 50, false}, {"b", 9, 900, true}, {"a", 5, 101, false},
		{"a", 5, 99, true}, {"a", 4, 500, true}, {"a", 5, 10, false},
	} {
		r := results.Run{Signature: c.signature, Failure: &rules.Failure{}, Faults: c.faults, Events: c.events}
		require.Equal(t, c.want, all.isSimplest(r), "run %d", i)
	}
}
