package runner

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
)

const panicStack = `goroutine 71 [running]:
runtime/debug.Stack()
	/usr/local/go/src/runtime/debug/stack.go:26 +0x5e
github.com/raftcheck/raftcheck/internal/cluster.(*ground).callingFor.func2()
	/src/raftcheck/suites/world/ground.go:110 +0x45
panic({0x7a3a20?, 0xc0001b2048?})
	/usr/local/go/src/runtime/panic.go:783 +0x132
example.com/x/raft.(*log).at(...)
	/home/a student/raft/log.go:12
example.com/x/raft.(*Raft).Start(0xc0001ae000, {0x6f5a20, 0xc000012345})
	/home/a student/raft/raft.go:345 +0x1a5
example.com/x/raft.(*Raft).more(0xc0001ae000)
	/home/a student/raft/raft.go:400 +0x1a5
github.com/raftcheck/raftcheck/internal/cluster.(*ground).callingFor(0xc0001b6000)
	/src/raftcheck/suites/world/ground.go:113 +0x9c
`

// Signatures have no addresses, arguments, times and numbers of goroutines.
func TestSignatures(t *testing.T) {
	for _, c := range []struct {
		property rules.Property
		fact     string
		detail   string
		want     string
	}{
		{rules.NoPanic, "replica 1 panicked in Start: no", panicStack, "Panic in raft.(*Raft).Start (raft.go:345)"},
		{rules.NoPanic, "replica 1 panicked in Start: no", "panic: no\n\n" + panicStack, "Panic in raft.(*Raft).Start (raft.go:345)"},
		{rules.NoPanic, "replica 1 panicked in Start: no", "", "Panic"},
		{rules.ContractStuck, "a goroutine runs in an endless loop without blocking, in a/raft.(*Raft).tick (/x y/raft.go:7)\n  called by a/raft.Make.func1 (/x y/raft.go:9)\n  called by a/b.c (/d.go:1)", "",
			"Stuck in raft.(*Raft).tick (raft.go), called by raft.Make.func1 (raft.go:9)"},
		{rules.NoExit, "the implementation ended the process (exit status 1), for example with os.Exit or log.Fatal, after it printed \"2026/12/24 08:15:01 server 7: no shard\"\nits last output:", "",
			"Exit after \"… … server …: no shard\""},
		{rules.ContractStuck, "most of the time it is in a/raft.(*Raft).print (/raft.go:7)", "", "Stuck in raft.(*Raft).print (raft.go)"},
		{rules.ContractStuck, "a goroutine blocks while it holds a mutex:\n  12 goroutine(s) wait for a mutex, for example in raft.(*Raft).GetState (/raft.go:1)\n  the holder is probably in \"chan send\" at raft.(*Raft).apply (/raft.go:2)\n  or in \"select\" at raft.(*Raft).send (/raft.go:3)", "",
			"Stuck in raft.(*Raft).apply (raft.go:2)"},
		{rules.CommitLiveness, "a mutex is held since Lock in raft.(*Raft).vote (/raft.go:4)\n  a goroutine has waited for it for 2s in raft.(*Raft).tick (/raft.go:5)", "",
			"Stuck in raft.(*Raft).vote (raft.go:4)"},
		{rules.ContractStuck, "GetState has not returned after 5s\nits goroutine is in state \"select\" in raft.(*Raft).GetState (/raft.go:1)\na mutex is held since Lock in raft.(*Raft).apply (/raft.go:2)\n  a goroutine has waited for it for 5s in raft.(*Raft).GetState (/raft.go:1)", "",
			"Stuck in raft.(*Raft).apply (raft.go:2)"},
		{rules.ContractStuck, "GetState has not returned after 5s\nits goroutine is in state \"chan send\" in raft.(*Raft).unlock (/util.go:1)\na mutex is held since Lock in raft.(*Raft).apply (/raft.go:2)\n  a goroutine has waited for it for 5s in raft.(*Raft).tick (/raft.go:1)", "",
			"Stuck in raft.(*Raft).unlock (util.go:1)"},
		{rules.CommitLiveness, "no agreement on #7 within 10s", "", "Commit Liveness"},
		{rules.Progress, "replica 1 is not leader", "", "Progress in LateVotes"},
	} {
		f := &rules.Failure{Property: c.property, Facts: []string{c.fact}, Detail: c.detail}
		require.Equal(t, c.want, signatureOf(f, "LateVotes"), c.fact)
	}
	require.Empty(t, signatureOf(nil, ""), "it passed")
}

func TestSummaryStopsIfAllRunsFailAlike(t *testing.T) {
	failed := func(p rules.Property, facts ...string) results.Run {
		f := &rules.Failure{Property: p, Facts: facts}
		return results.Run{Failure: f, Signature: signatureOf(f, "")}
	}
	spins := failed(rules.ContractStuck, "virtual time has not advanced for 8s", "a goroutine runs in an endless loop, in raft.loop (raft.go:20)")
	later := failed(rules.ContractStuck, "virtual time has not advanced for 9s", "a goroutine runs in an endless loop, in raft.loop (raft.go:21)")
	other := failed(rules.ContractStuck, "virtual time has not advanced for 8s", "a goroutine runs in an endless loop, in raft.tick (raft.go:20)")
	claim := failed(rules.Claim, "it is wrong")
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
		return results.Run{Scenario: scenario, Seed: seed, Failure: &rules.Failure{Property: rules.OneVote, Facts: []string{"x"}}}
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
	}{{"a", 5, 100, true}, {"a", 6, 50, false}, {"b", 9, 900, true}, {"a", 5, 101, false}, {"a", 5, 99, true}, {"a", 4, 500, true}, {"a", 5, 10, false}} {
		require.Equal(t, c.want, all.isSimplest(results.Run{Signature: c.signature, Faults: c.faults, Events: c.events}), "run %d", i)
	}
}
