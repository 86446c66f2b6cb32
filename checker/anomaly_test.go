package checker

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// script returns operations one after the other, such as "put a; get a". A read without a value finds no key. "?" ends
// a write with unknown outcome, "!" one that failed, and "..." one that returns just before the last two operations.
func script(text string) (h History) {
	steps := strings.Split(text, "; ")
	for i, step := range steps {
		words := append(strings.Fields(strings.TrimRight(step, "?!.")), "", "")
		op := Operation{ID: i + 1, Outcome: Done, Call: ms(10*i + 1), Return: ms(10*i + 2)}
		op.Input = Input{Kind: Kind(words[0]), Key: "x", Value: words[1]}
		switch op.Input.Kind {
		case Get:
			op.Input.Value, op.Output = "", Output{Value: words[1], Found: words[1] != ""}
		case Append:
			op.Output.Hidden = true
		case CompareAndSet:
			op.Input.Expect = words[1]
			op.Input.Value = words[2]
			op.Output = Output{words[1], true, true, false}
		case "refused":
			op.Input, op.Output.Hidden = Input{Kind: CompareAndSet, Key: "x", Value: words[2], Expect: words[1]}, true
		}
		switch step[len(step)-1] {
		case '?':
			op.Outcome, op.Output = Unknown, Output{}
		case '!':
			op.Outcome, op.Output = NeverHappened, Output{}
		case '.':
			op.Return = ms(10 * (len(steps) - 2))
		}
		h = append(h, op)
	}
	return h
}

func TestAnomalies(t *testing.T) {
	const overwritten = `get(x) returned "a", which #3 put(x, "b") had overwritten`
	for text, want := range map[string]struct {
		anomaly Anomaly
		claim   string
	}{
		"put a; get a; put b; get a":               {StaleRead, "stale read: #4 " + overwritten},
		"put a; get a; put b; get a; get a; get b": {StaleRead, ""},
		"put a; put b; get a; put c; get c":        {StaleRead, ""},
		"put a; put b; get a; put a; get a":        {StaleRead, ""},
		"put a; put a; put b; get a":               {StaleRead, ""},
		"put a; put b?; get b; get a":              {StaleRead, `but #3 get(x) had already returned "b"`},
		"put a; delete; put b; get":                {StaleRead, `no such key, but #3 put(x, "b") had taken effect`},
		"put a; append b; get a; get ab":           {StaleRead, ""},
		"put a...; get a; put b; get a; get b":     {StaleRead, ""},

		"put a; delete; get a; get a": {LostWrite,
			`lost write: #2 delete(x) had taken effect, but #3 get(x) returned "a", and no later operation`},
		"put a; get; get":                          {LostWrite, ""},
		"put a; put b; cas a c":                    {LostWrite, ""},
		"put a; put b; get a; cas a c; get c":      {LostWrite, ""},
		"append a; append b; append c; get ac":     {LostWrite, `#2 append(x, "b")`},
		"put a; append b; get a; append c; get ac": {LostWrite, ""},

		"put a; append b; get abb": {DuplicateWrite,
			`duplicate write: #2 append(x, "b") took effect twice, as #3 get(x) returned "abb"`},
		"append a; get a; put b; get ba": {DuplicateWrite, `#2 saw it before #3 put(x, "b"), and #4 after it`},
		"put a...; get a; put b; get a; get a": {DuplicateWrite,
			`#1 put(x, "a") took effect twice: #2 saw it before #3 put(x, "b"), and #4 after it`},

		"put a; get b":             {UnwrittenValue, `value that nobody wrote: #2 get(x) returned "b"`},
		"put a; append b; get azb": {UnwrittenValue, ""},

		"put a?; get a; put b; get a; get a": {"", "#4 " + overwritten}, // lost, or sent again
		"put a!; get a":                      {"", "had not been written"},
		"get a; put a":                       {"", "had not been written"},
		"put a; refused z b; get b":          {"", `#2 cas(x, "z", "b") did not swap, but took effect`},
		"append a; append b; get ba":         {"", ""},
		"append a; append a; get aaa":        {"", ""},
	} {
		c := Check(script(text), DefaultTime).Contradiction
		require.NotNil(t, c, text)
		require.Equal(t, want.anomaly, c.Anomaly, "%s: %v", text, c)
		require.Contains(t, c.Claim, want.claim, text)
	}
}

func TestReadsFromAnotherServerDoNotProveALostWrite(t *testing.T) {
	const unknownServer = -1
	for text, want := range map[string]Anomaly{
		"put a; put b; get a; get a":               StaleOrLost,
		"put a; put b; get a; get a; get b":        StaleRead,
		"put a; put b; cas a c":                    LostWrite,
		"put a; put b; get a; cas a c":             LostWrite,
		"put a; append b; get a; append c; get ac": LostWrite,
	} {
		for _, server := range []int{1, unknownServer} {
			h := script(text)
			for i := 2; i < len(h); i++ {
				h[i].Replica = server
			}
			require.Equal(t, want, Check(h, DefaultTime).Contradiction.Anomaly, text)
		}
	}

	h := script("put a; put b; get a; get a")
	h[2].Replica = 1
	require.Equal(t, LostWrite, Check(h, DefaultTime).Contradiction.Anomaly, "both servers have missed the write")
}

// inject executes a history again in the order of its IDs, with one anomaly.
func (g generator) inject(h History, anomaly Anomaly) {
	slices.SortFunc(h, func(a, b Operation) int { return cmp.Compare(a.ID, b.ID) })
	victim, states := g.IntN(len(h)), []State{{}}
	for i := range h {
		op, before := &h[i], states[len(states)-1]
		after, out := Apply(before, op.Input)
		switch {
		case op.Outcome == NeverHappened:
			after = before
		case i != victim:
		case anomaly == StaleRead && op.Input.Kind == Get:
			_, out = Apply(states[g.IntN(len(states))], op.Input)
		case anomaly == UnwrittenValue && op.Input.Kind == Get:
			out = Output{Value: "?" + out.Value, Found: true}
		case anomaly == LostWrite:
			after = before
		case anomaly == DuplicateWrite:
			if again := &h[max(0, i-1-g.IntN(3))]; again.Outcome != NeverHappened {
				after, _ = Apply(after, again.Input)
				again.Return = max(again.Return, op.Return)
			}
		}
		states = append(states, after)
		if op.Outcome == Done && (!op.Output.Hidden || out.Swapped) {
			op.Output = out
		}
	}
}

// canReach reports whether writes can lead to a state, in any order. Each may take effect several times if repeats is
// set. A swap always succeeds.
func canReach(from, to State, writes History, repeats bool, visited map[State]bool) bool {
	if from == to {
		return true
	}
	if repeats && visited[from] {
		return false
	}
	visited[from] = true
	for i, op := range writes {
		in, rest := op.Input, writes
		if in.Kind == CompareAndSet {
			in.Kind = Put
		}
		if !repeats {
			rest = slices.Delete(slices.Clone(writes), i, i+1)
		}
		next, _ := Apply(from, in)
		if next != from && strings.HasPrefix(to.Value, next.Value) && canReach(next, to, rest, repeats, visited) {
			return true
		}
	}
	return false
}

// hasAnomaly decides by brute force whether the result of an operation shows an anomaly. known ends with its return.
func hasAnomaly(anomaly Anomaly, read Operation, known, h History) bool {
	with := func(ops ...Operation) History {
		isReplaced := func(op Operation) bool { return op.ID == ops[0].ID }
		return append(slices.DeleteFunc(slices.Clone(known), isReplaced), ops...)
	}
	early := read
	early.Call = 0
	switch anomaly {
	case StaleRead:
		return !read.hasWritten() && linearizable(with(early))
	case UnwrittenValue:
		return !canReach(State{}, read.seen(), h, true, map[State]bool{})
	case DuplicateWrite:
		needsRepetition := !canReach(State{}, read.seen(), known, false, map[State]bool{})
		return needsRepetition && canReach(State{}, read.seen(), known, true, map[State]bool{}) ||
			slices.ContainsFunc(known, func(op Operation) bool {
				again := op
				if op.Input.Kind == Append {
					again.Outcome = Unknown
				}
				return linearizable(with(op, again))
			})
	}
	// The result is impossible after an acknowledged write, even if all other results are unknown. It is possible
	// without that write. And a stale read does not explain the whole history.
	blind := slices.Clone(known)
	for i, op := range blind {
		if op.ID != read.ID && op.Input.Kind == Append && op.Outcome == Done {
			blind[i].Output = Output{Hidden: true}
		} else if op.ID != read.ID && !op.hasWritten() && op.Outcome == Done {
			blind[i].Outcome = NeverHappened
		}
	}
	isMissed := func(write Operation) bool {
		others := slices.DeleteFunc(slices.Clone(known), func(op Operation) bool { return op.ID == write.ID })
		return write.hasWritten() && write.Return < read.Call &&
			canReach(State{}, read.seen(), others, false, map[State]bool{})
	}
	known = h
	return !linearizable(blind) && slices.ContainsFunc(blind, isMissed) &&
		(read.hasWritten() || !linearizable(with(early)))
}

// A name agrees with its definition, and with the anomaly that was injected. A write that is lost or repeated may
// look like a weaker anomaly.
func TestAnomaliesAgainstTheirDefinitions(t *testing.T) {
	injectable := []Anomaly{StaleRead, LostWrite, DuplicateWrite, UnwrittenValue}
	mayLookLike := map[Anomaly][]Anomaly{
		StaleRead: {StaleRead}, UnwrittenValue: {UnwrittenValue}, LostWrite: {LostWrite, StaleOrLost, StaleRead},
		DuplicateWrite: {DuplicateWrite, LostWrite, StaleOrLost, StaleRead},
		"":             {StaleRead, LostWrite, DuplicateWrite, UnwrittenValue, StaleOrLost},
	}
	counts := map[[2]Anomaly]int{}
	for seed := range uint64(10_000) {
		r := rand.New(rand.NewPCG(seed, 5))
		g := generator{Rand: r, keys: 1, concurrent: 1 + r.IntN(2), unknown: 0.15, never: 0.05}
		g.kinds = [][]Kind{allKinds, registerKinds, {Get, Append}, {Get, Put}, deletingKinds, kinds}[r.IntN(6)]
		g.hidden = float64(r.IntN(2))
		if r.IntN(3) == 0 {
			g.alphabet = alphabets[r.IntN(len(alphabets))]
		}
		h, injected := g.history(5+r.IntN(5)), injectable[seed%4]
		g.inject(h, injected)
		if seed%5 == 0 {
			g.change(h)
			injected = ""
		}
		c := Check(h, DefaultTime).Contradiction
		if c == nil {
			continue
		}
		counts[[2]Anomaly{injected, c.Anomaly}]++
		if c.Anomaly == "" {
			continue
		}
		require.Contains(t, mayLookLike[injected], c.Anomaly, "seed %d, %s: %v\n%v", seed, injected, c, h)
		known := slices.DeleteFunc(h.until(c.At), func(op Operation) bool { return op.Outcome == NeverHappened })
		isProof := func(op Operation) bool {
			return op.showsValue() && op.Return == c.At && hasAnomaly(c.Anomaly, op, known, h)
		}
		require.True(t, slices.ContainsFunc(c.Operations, isProof), "seed %d: %v\n%v", seed, c, h)
	}
	for _, anomaly := range injectable {
		t.Logf("injected %s: %d have that name, %d none", anomaly, counts[[2]Anomaly{anomaly, anomaly}],
			counts[[2]Anomaly{anomaly, ""}])
		require.Greater(t, counts[[2]Anomaly{anomaly, anomaly}], 50, anomaly)
	}
}
