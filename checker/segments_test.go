package checker

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Tiny segments have many cuts, with operations of every kind across them.
func TestSegmentsAgreeWithOneSearch(t *testing.T) {
	const histories = 4000
	decided := map[Verdict]int{}
	for seed := range uint64(histories) {
		r := rand.New(rand.NewPCG(seed, 4))
		g := generator{
			Rand: r, keys: 1, kinds: [][]Kind{allKinds, registerKinds, deletingKinds}[r.IntN(3)],
			concurrent: 1 + r.IntN(4), unknown: 0.1 * float64(r.IntN(3)), hidden: float64(r.IntN(3)) / 2,
		}
		if r.IntN(2) == 0 {
			g.alphabet = alphabets[r.IntN(len(alphabets))]
		}
		h := g.history(10 + r.IntN(20))
		for range r.IntN(3) {
			g.change(h)
		}
		ops := h.byKey()[0]
		verdict, c := segmentation{length: 1 + r.IntN(5), lookahead: r.IntN(4)}.search(ops)
		decided[verdict]++
		if verdict == Illegal {
			ops = ops.until(c.At)
		}
		if verdict != Undecided {
			require.Equal(t, search(ops, timeBudget(time.Hour)), verdict, "seed %d: %v", seed, ops)
		}
	}
	require.Greater(t, decided[Ok], histories/4)
	require.Greater(t, decided[Illegal], histories/8)
}

func TestUndecidedNamesTheMemoryLimit(t *testing.T) {
	ops := undecidable("x")
	for i := range 100_000 {
		at := time.Second + ms(i)
		ops = append(ops, Operation{Input: Input{Kind: Put, Key: "x", Value: "0"}, Call: at, Return: at, Outcome: Done})
	}
	require.Contains(t, Check(withIDs(ops), time.Hour).Explain(), "ran out of memory (1024 MiB)")
}

// Jepsen's registers have few values, so no result says which write it has seen.
func TestLongRegistersAreDecided(t *testing.T) {
	for _, unknown := range []float64{0, 0.02, 0.1} {
		g := generator{
			Rand: rand.New(rand.NewPCG(1, 5)), keys: 1, kinds: registerKinds, concurrent: 2, unknown: unknown,
			alphabet: []string{"1", "2", "3", "4", "5"},
		}
		h := g.history(12_000)
		h = slices.Clip(h)
		result := Check(h, time.Hour)
		require.Equal(t, Ok, result.Verdict, result.Explain())
		require.Equal(t, 1, result.ByPorcupine)

		then := func(h History, in Input, out Output) History {
			in.Key = "k0"
			at := time.Hour + ms(len(h))
			return append(h, Operation{ID: len(h) + 1, Input: in, Output: out, Call: at, Return: at + 1, Outcome: Done})
		}
		stale := then(then(h, put("old"), Output{}), put("new"), Output{})
		stale = then(stale, Input{Kind: Get}, Output{Value: "old", Found: true})
		result = Check(stale, time.Hour)
		require.Equal(t, Illegal, result.Verdict, result.Explain())
		require.Equal(t, stale[len(stale)-1].Return, result.Contradiction.At)

		if unknown == 0 { // Only Porcupine sees this one.
			refused := then(h, put("1"), Output{})
			refused = then(refused, Input{Kind: CompareAndSet, Expect: "1", Value: "2"}, Output{Hidden: true})
			result = Check(refused, time.Hour)
			require.Equal(t, Illegal, result.Verdict, result.Explain())
			require.Equal(t, refused[len(refused)-1].Return, result.Contradiction.At)
		}
	}
}
