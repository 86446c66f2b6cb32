package checker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A generator makes random histories.
type generator struct {
	*rand.Rand
	keys           int
	values         int      // how many different values there are; 0: each is written once
	alphabet       []string // if set, the values are taken from it
	hidden         float64  // the share of appends and of refused swaps that return no value
	kinds          []Kind
	concurrent     int // about how many operations run at once
	unknown, never float64
}

var allKinds = []Kind{Get, Get, Put, Append, CompareAndSet}
var registerKinds = []Kind{Get, Get, Put, CompareAndSet}
var deletingKinds = []Kind{Get, Get, Get, Put, Put, CompareAndSet, CompareAndSet, Delete}

// history returns a linearizable history. It executes n operations one after the other, 10 ms apart,
// and lets each begin before and return after that time.
func (g generator) history(n int) History {
	states := make(map[string]State)
	var h History
	for i := 1; i <= n; i++ {
		effect := ms(10 * i)
		op := Operation{
			ID: i, Client: g.IntN(20), Replica: g.IntN(4) - 1, Outcome: Done,
			Input:  Input{Kind: g.kinds[g.IntN(len(g.kinds))], Key: fmt.Sprint("k", g.IntN(g.keys))},
			Call:   max(0, effect-ms(5*g.IntN(2*g.concurrent))), // many at the same instant
			Return: effect + ms(5*g.IntN(2*g.concurrent)),
		}
		before := states[op.Input.Key]
		if op.Input.Kind.hasValue() {
			op.Input.Value = fmt.Sprintf("<%d>", i)
			if g.values > 0 {
				op.Input.Value = strings.Repeat("a", g.IntN(g.values)) // may be empty
			}
			if g.alphabet != nil {
				op.Input.Value = g.alphabet[g.IntN(len(g.alphabet))]
			}
		}
		if op.Input.Kind == CompareAndSet {
			op.Input.Expect = before.Value
			if g.IntN(3) == 0 {
				op.Input.Expect = fmt.Sprintf("<%d>", i-1-i%3)
				if g.alphabet != nil {
					op.Input.Expect = g.alphabet[g.IntN(len(g.alphabet))]
				}
			}
		}
		after, out := Apply(before, op.Input)
		switch {
		case g.Float64() < g.never:
			op.Outcome = NeverHappened
		case g.Float64() < g.unknown:
			op.Outcome, op.Return = Unknown, 0
			if g.IntN(2) == 0 {
				states[op.Input.Key] = after
			}
		default:
			op.Output, states[op.Input.Key] = out, after
			if (op.Input.Kind == Append || op.isFailedSwap()) && g.hidden > 0 && g.Float64() < g.hidden {
				op.Output = Output{Hidden: true}
			}
		}
		h = append(h, op)
	}
	g.Shuffle(len(h), func(i, j int) { h[i], h[j] = h[j], h[i] })
	return h
}

// change changes the result or the outcome of one operation.
func (g generator) change(h History) {
	op := &h[g.IntN(len(h))]
	other := &h[g.IntN(len(h))]
	if op.Input.Kind == Delete {
		op.Call = other.Call
		op.Return = max(other.Call, other.Return)
		op.Outcome = other.Outcome
		return
	}
	if op.Input.Kind == CompareAndSet && op.Outcome == Done && g.IntN(2) == 0 {
		op.Output = Output{Hidden: true}
		return
	}
	if op.Output.Hidden || other.Output.Hidden {
		op.Input.Value, op.Call = op.Input.Value+other.Input.Value, 0
		if op.Input.Kind == Get {
			op.Input.Value, op.Output.Value = "", op.Output.Value+other.Input.Value
		}
		return
	}
	switch g.IntN(5) {
	case 0:
		op.Output.Value = other.Output.Value
	case 1:
		op.Output.Value = other.Input.Value
		op.Output.Found = true
	case 2:
		op.Output.Found = !op.Output.Found
	case 3:
		op.Output = other.Output
	case 4:
		if op.Outcome != Done {
			op.Outcome = NeverHappened
		}
	}
}

func TestLegalHistoriesAreOk(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		g := generator{
			Rand: r, keys: 1 + r.IntN(3), values: r.IntN(2) * 4, kinds: allKinds, concurrent: 1 + r.IntN(4),
			unknown: 0.1 * float64(r.IntN(2)), never: 0.1,
		}
		if r.IntN(2) == 0 {
			g.kinds = registerKinds
		}
		result := Check(g.history(100), DefaultTime)
		require.Equal(t, Ok, result.Verdict, "seed %d: %s", seed, result.Explain())
	}
}

// TestLongHistoriesWithDeletes has a thousand operations on one key, and many writes with unknown outcome. The
// illegal history ends with a value that was deleted, or with a refusal of the right value.
func TestLongHistoriesWithDeletes(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 3))
		g := generator{
			Rand: r, keys: 1, kinds: deletingKinds, concurrent: 2, unknown: 0.05, hidden: 1,
		}
		h := g.history(1000)
		result := Check(h, time.Hour)
		require.Equal(t, Ok, result.Verdict, "seed %d: %s", seed, result.Explain())
		require.Equal(t, []Kind{CompareAndSet, Delete, Get, Put}, result.Kinds)

		then := func(in Input, out Output) {
			in.Key = "k0"
			at := ms(20_000 + 10*len(h))
			h = append(h, Operation{ID: len(h) + 1, Input: in, Output: out, Call: at, Return: at + 1, Outcome: Done})
		}
		then(put("<last>"), Output{})
		if seed%2 == 0 {
			then(Input{Kind: Delete}, Output{})
		} else {
			then(Input{Kind: CompareAndSet, Expect: "<last>", Value: "<next>"}, Output{Hidden: true})
		}
		then(Input{Kind: Get}, Output{Value: "<last>", Found: true})
		o := checkKey(h.byKey()[0], time.Hour, checkFast)
		require.Equal(t, Illegal, o.verdict(), "seed %d", seed)
	}
}

// linearizable tries all orders of the operations.
func linearizable(ops History) bool {
	var all []Operation
	for _, op := range ops {
		if op.Outcome != NeverHappened {
			all = append(all, op)
		}
	}
	states := make(map[string]State)
	var place func(rest []Operation) bool
	place = func(rest []Operation) bool {
		if !slices.ContainsFunc(rest, func(op Operation) bool { return op.Outcome == Done }) {
			return true // the others may never take effect
		}
		for i, op := range rest {
			returnedBefore := func(other Operation) bool { return other.Outcome == Done && other.Return < op.Call }
			if slices.ContainsFunc(rest, returnedBefore) {
				continue
			}
			before := states[op.Input.Key]
			after, out := Apply(before, op.Input)
			if op.Outcome == Done && (op.Output.Swapped != out.Swapped || !op.Output.Hidden && op.Output != out) {
				continue
			}
			states[op.Input.Key] = after
			if place(slices.Delete(slices.Clone(rest), i, i+1)) {
				return true
			}
			states[op.Input.Key] = before
		}
		return false
	}
	return place(all)
}

// alphabets have values that repeat, are empty, or are parts of each other.
var alphabets = [][]string{
	{"<1>", "<2>", "<3>"},
	{"<1>", "<2>", "<3>", "<4>", "<5>", "<6>", "<>", "", "<1><2>"},
	{"a", "b", "ab", "ba", "aa", "aba"},
	{"", "a", "b", "c", "d"},
}

// Both procedures agree with the definition.
func TestAgainstTheDefinition(t *testing.T) {
	var illegal, unique, keys int
	const histories = 20_000
	verdictOf := func(h History) Verdict {
		if linearizable(h) {
			return Ok
		}
		return Illegal
	}
	for seed := range uint64(histories) {
		r := rand.New(rand.NewPCG(seed, 2))
		g := generator{
			Rand: r, keys: 1 + r.IntN(2), values: r.IntN(2) * 3, kinds: allKinds, concurrent: 1 + r.IntN(3),
			unknown: 0.2, never: 0.1,
		}
		g.kinds = [][]Kind{
			allKinds, registerKinds, {Get, Get, Put, Append, Append},
			deletingKinds, {Get, Get, Put, Delete}, append([]Kind{Get}, kinds...),
		}[r.IntN(6)]
		g.unknown = []float64{0.2, 0.5}[r.IntN(2)]
		g.hidden = float64(r.IntN(3)) / 2
		if r.IntN(2) == 0 {
			g.alphabet = alphabets[r.IntN(len(alphabets))]
		}
		h := g.history(3 + r.IntN(5))
		for range r.IntN(3) {
			g.change(h)
		}
		result := Check(h, DefaultTime)
		if result.Verdict == Empty {
			isDone := func(op Operation) bool { return op.Outcome == Done }
			require.False(t, slices.ContainsFunc(h, isDone), "seed %d", seed)
			continue
		}
		require.Equal(t, verdictOf(h), result.Verdict, "seed %d: %s\n%v", seed, result.Explain(), h)
		if result.Verdict == Illegal {
			illegal++
			at := result.Contradiction.At
			require.False(t, linearizable(h.until(at)), "seed %d: the history is still linearizable at %v\n%v\n%s",
				seed, at, h, result.Explain())
		}
		for _, ops := range h.byKey() {
			keys++
			want := verdictOf(ops)
			if verdict, c := checkFast(ops); verdict != Undecided {
				unique++
				require.Equal(t, want, verdict, "seed %d: %v\n%v", seed, c, ops)
			}
			require.Equal(t, want, search(ops, timeBudget(DefaultTime)), "seed %d: %v", seed, ops)
			require.Equal(t, want, search(inferAppendResults(ops), timeBudget(DefaultTime)), "seed %d: %v", seed, ops)
		}
	}
	t.Logf("%d of %d histories are illegal; the fast checker decided %d of %d keys", illegal, histories, unique, keys)
	require.Greater(t, illegal, histories/10)
	require.Less(t, illegal, histories*9/10)
	require.Greater(t, unique, keys/3)
}

// ms is a time in milliseconds.
func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }
