package results

import (
	"testing"

	"github.com/stretchr/testify/require"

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
		require.Equal(t, c.want, SignatureOf(f, "LateVotes"), c.fact)
	}
	require.Empty(t, SignatureOf(nil, ""), "it passed")
}
