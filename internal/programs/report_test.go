package programs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
)

func TestLossesToQuote(t *testing.T) {
	first, last := loss{at: 2 * time.Second}, loss{at: 3 * time.Second}
	both := []loss{first, last}
	require.Equal(t, both, lossesToQuote(both, rules.Recovery, first.at))
	require.Equal(t, []loss{first}, lossesToQuote(both, rules.Linearizability, time.Second))
	require.Equal(t, []loss{last}, lossesToQuote(both, rules.ServiceLiveness, 0))
}

func TestQuoteEndsWithTheMessageOfNode(t *testing.T) {
	var l log
	for _, text := range []string{
		"  throw err;", "Error: Cannot find module 'a'", "    at node:internal/main:28:49 {",
		"  code: 'MODULE_NOT_FOUND',", "  requireStack: []", "}", "", "Node.js v20.19.2",
	} {
		l.add(0, text)
	}
	require.Equal(t, []string{"    0.000000s    throw err;", "    0.000000s  Error: Cannot find module 'a'"},
		quoteEnd(l.lines(), 0))
}

func TestSuspectsBeginAtTheMissingWrite(t *testing.T) {
	for _, witness := range []checker.Kind{checker.Get, checker.CompareAndSet} {
		r := &rules.Result{Failure: &rules.Failure{Property: rules.Linearizability}}
		r.Check.Verdict = checker.Illegal
		r.Check.Contradiction = &checker.Contradiction{Operations: []checker.Operation{
			{Input: checker.Input{Kind: checker.Put}, Call: time.Second},
			{Input: checker.Input{Kind: witness}, Call: time.Minute},
		}}
		from, _, _ := new(Programs).suspects(r)
		require.Equal(t, time.Second, from, witness)
	}
}
