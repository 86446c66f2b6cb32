package checker

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// sequence returns a history of key x in which each operation returns before the next one is called. The
// value of a Get is its result. Appends return no value.
func sequence(steps ...Input) History {
	var h History
	for i, in := range steps {
		op := Operation{Input: in, Call: ms(10 * i), Return: ms(10*i + 5), Outcome: Done}
		op.Input.Key, op.Output.Hidden = "x", in.Kind == Append
		if in.Kind == Get {
			op.Input.Value, op.Output = "", Output{Value: in.Value, Found: true}
		}
		h = append(h, op)
	}
	return withIDs(h)
}

func put(value string) Input      { return Input{Kind: Put, Value: value} }
func get(value string) Input      { return Input{Kind: Get, Value: value} }
func appendTo(value string) Input { return Input{Kind: Append, Value: value} }

func TestPorcupineDecidesWhatTheFastCheckerCan(t *testing.T) {
	h := generator{Rand: rand.New(rand.NewPCG(1, 3)), keys: 5, kinds: allKinds, concurrent: 3,
		unknown: 0.05}.history(500)
	r := Check(h, 0)
	require.Equal(t, Ok, r.Verdict, "the fast checker can decide, so real time does not matter")
	require.Equal(t, []int{5, 5}, []int{r.Histories, r.ByPorcupine})
	require.Equal(t, fmt.Sprintf("linearizable (operations: %d), decided by Porcupine", r.Operations), r.Explain())
}

func TestDisagreementIsNoPass(t *testing.T) {
	r := check(sequence(put("a"), put("b"), get("a")), DefaultTime, func(History) (Verdict, *Contradiction) {
		return Ok, nil
	})
	require.Equal(t, Disputed, r.Verdict)
	require.Contains(t, r.Explain(), "the two checks of key x disagree")
	require.Contains(t, r.Explain(), "Porcupine: not linearizable\n  raftcheck's fast checker: linearizable")

	r = check(sequence(put("a"), get("a")), DefaultTime, func(ops History) (Verdict, *Contradiction) {
		return Illegal, newContradiction("a wrong claim", &ops[1])
	})
	require.Equal(t, Disputed, r.Verdict)
	require.Nil(t, r.Contradiction)
	require.Contains(t, r.Explain(),
		"Porcupine: linearizable\n  raftcheck's fast checker: not linearizable: a wrong claim")
}

// Porcupine tries the puts in the order of their calls, and needs 2^39 steps to make the first one the last.
func TestFastCheckerDecidesIfPorcupineRunsOutOfSteps(t *testing.T) {
	var h History
	for i := range 40 {
		h = append(h, Operation{Input: Input{Kind: Put, Key: "x", Value: fmt.Sprint(i)}, Call: ms(i), Return: ms(100)})
	}
	read := func(value string, at time.Duration) History {
		return History{{Input: Input{Kind: Get, Key: "x"}, Output: Output{Value: value, Found: true}, Call: at,
			Return: at}}
	}
	done := func(parts ...History) History {
		all := withIDs(parts...)
		for i := range all {
			all[i].Outcome = Done
		}
		return all
	}
	r := Check(done(h, read("0", ms(200))), time.Hour)
	require.Equal(t, Ok, r.Verdict)
	require.Equal(t, []int{1, 0}, []int{r.Histories, r.ByPorcupine})
	require.Contains(t, r.Explain(), "Porcupine for 0 of 1 keys, and by raftcheck's fast checker")

	r = Check(done(h, read("0", ms(200)), read("1", ms(300))), time.Hour)
	require.Equal(t, Illegal, r.Verdict)
	require.Contains(t, r.Explain(), "decided by raftcheck's fast checker; Porcupine ran out of steps")
}

// Each of these writes would double the orders that Porcupine tries.
func TestWritesThatNoClientSawCostNothing(t *testing.T) {
	h := sequence(put("a"), put("b"), get("a"))
	for i := range 300 {
		in := Input{Kind: []Kind{Put, Append, CompareAndSet}[i%3], Key: "x", Value: fmt.Sprint(i)}
		h = append(h, Operation{Input: in, Outcome: Unknown})
	}
	require.Equal(t, Illegal, search(withIDs(h), budget{steps: 100, memory: maxMemory}))
}

// The 10 appends have 3.6 million orders, but only 1,024 subsets.
func TestOrdersThatNoClientSawAreOneState(t *testing.T) {
	var h History
	value := ""
	for i := range 10 {
		op := sequence(appendTo(fmt.Sprint(i)))[0]
		op.Call = time.Duration(i)
		h, value = append(h, op), op.Input.Value+value
	}
	h = withIDs(h, sequence(put(""), get(value))[1:])
	require.Equal(t, Ok, search(h, stepBudget(h)))
}

func TestRepeatedValuesAreLinearizable(t *testing.T) {
	for _, h := range []History{
		sequence(put("<2>"), appendTo("<2>"), get("<2><2>")),
		sequence(appendTo("<2>"), appendTo("<2>"), get("<2><2>")),
		sequence(put("<1>"), appendTo("<2>"), get("<1><2>"), put("<3>"), appendTo("<2>"), get("<3><2>")),
		sequence(put(""), get("")),
	} {
		r := Check(h, DefaultTime)
		require.Equal(t, Ok, r.Verdict, r.Explain())
	}
}

func TestHistoryWithoutResultsIsNoPass(t *testing.T) {
	for _, outcome := range []Outcome{Unknown, NeverHappened} {
		h := sequence(put("a"), get("a"))
		h[0].Outcome, h[1].Outcome = outcome, outcome
		r := Check(h, DefaultTime)
		require.Equal(t, Empty, r.Verdict)
		require.Zero(t, r.Operations+r.Histories+r.ByPorcupine)
		require.Equal(t, "none of 2 operations has a result, so there is nothing to check", r.Explain())
	}
}
