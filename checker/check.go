package checker

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

// Verdict is the result of [Check]. Only Ok is a pass.
type Verdict string

const (
	// Ok means that the history is linearizable.
	Ok Verdict = "ok"
	// Illegal means that the history is not linearizable.
	Illegal Verdict = "illegal"
	// Undecided means that the check ran out of time or memory.
	Undecided Verdict = "undecided"
	// Malformed means that the history cannot have happened as recorded, so it was not checked.
	Malformed Verdict = "malformed"
)

// DefaultTime is a limit for [Check] that is enough for nearly all histories.
const DefaultTime = 10 * time.Second

// memory is how many bytes Porcupine may use for the states that it has seen. The process may take
// twice that, because Go collects garbage only when the heap has grown.
const memory = 1 << 30

// Result is the result of [Check].
type Result struct {
	Verdict Verdict
	// Key is the key that is Illegal or Undecided.
	Key string
	// Operations is the number of operations that were checked.
	Operations int
	// Histories is the number of keys whose history was checked. ByPorcupine is how many of these
	// histories Porcupine decided.
	Histories, ByPorcupine int
	// Contradiction explains the verdict Illegal. Otherwise it is nil.
	Contradiction *Contradiction

	reason  string  // of Undecided or Malformed
	history History // for WriteHTML
}

// Check decides whether a history is linearizable: whether each operation seems to take effect at
// one moment between its call and its return, as [Apply] specifies (Herlihy and Wing, 1990). An
// operation with unknown outcome may take effect at any time after its call, or never.
//
// A history is linearizable if the history of each key is. There are two procedures for a key:
//
//   - checkUnique decides it if the clients wrote each value once, as those of raftcheck do. It also
//     finds the operations that contradict each other.
//   - Porcupine decides all other histories. It tries the orders of concurrent operations.
//
// Porcupine alone would be too slow. An operation with unknown outcome is concurrent with all that
// follow, and a history is illegal only if no order is right. For 300 operations on one key, 16 of
// them with unknown outcome, Porcupine often takes longer than 10 seconds, and checkUnique less than
// one millisecond.
//
// Check may take half as long again as the limit to explain a contradiction. The limit is real time,
// so do not call Check in a testing/synctest bubble.
func Check(h History, limit time.Duration) Result {
	if err := h.validate(); err != nil {
		return Result{Verdict: Malformed, reason: "invalid history: " + err.Error()}
	}
	deadline := time.Now().Add(limit)
	result := Result{Verdict: Ok, history: h}
	keys := h.byKey()
	for _, ops := range keys {
		result.Operations += len(ops)
	}
	for _, ops := range keys {
		share := time.Until(deadline) / 2 // the rest is for other keys
		verdict, c, byPorcupine := checkKey(ops, share)
		result.Histories++
		if byPorcupine {
			result.ByPorcupine++
		}
		if verdict == Ok || verdict == result.Verdict {
			continue
		}
		result.Verdict, result.Key, result.history = verdict, ops[0].Input.Key, ops
		if verdict == Illegal {
			result.Contradiction = explain(ops, c, limit/2)
			return result
		}
		result.reason = fmt.Sprintf("key %s is undecided: Porcupine ran out of time (%v) or memory (%d MiB) with %d operations",
			name(result.Key), share.Round(time.Millisecond), memory>>20, len(ops))
	}
	return result
}

// checkKey decides the history of one key.
func checkKey(ops History, limit time.Duration) (verdict Verdict, c *Contradiction, byPorcupine bool) {
	ops = reveal(ops)
	verdict, c = checkUnique(ops)
	if verdict == Undecided {
		verdict = search(ops, limit, memory)
		byPorcupine = verdict != Undecided
		if verdict == Illegal {
			c = unexplained(ops)
		}
	}
	return verdict, c, byPorcupine
}

// byKey returns the history of each key, the shortest first. It omits operations without effect:
// those that never happened, and reads without a result.
func (h History) byKey() []History {
	var all []History
	places := map[string]int{}
	for _, op := range h {
		if op.Outcome == NeverHappened || op.Outcome == Unknown && op.Input.Kind == Get {
			continue
		}
		place, known := places[op.Input.Key]
		if !known {
			place = len(all)
			places[op.Input.Key] = place
			all = append(all, nil)
		}
		all[place] = append(all[place], op)
	}
	slices.SortStableFunc(all, func(a, b History) int { return cmp.Compare(len(a), len(b)) })
	return all
}

// search checks the history of one key with Porcupine.
func search(ops History, limit time.Duration, memory int) Verdict {
	m, hasMemory := limitMemory(model(), len(ops), memory)
	result := porcupine.CheckOperationsTimeout(m, operations(ops), max(limit, 1)) // 0 would mean forever
	switch {
	case result == porcupine.Ok:
		return Ok
	case result == porcupine.Illegal && hasMemory():
		return Illegal
	}
	return Undecided
}

// limitMemory makes a search end when it has used a number of bytes. Porcupine keeps each state that
// it has seen, with one bit for each operation. Without a limit, a long history takes gigabytes
// within seconds.
func limitMemory(m porcupine.Model, operations, bytes int) (limited porcupine.Model, hasMemory func() bool) {
	const overhead = 200 // the bytes of a kept state besides the bits
	var left atomic.Int64
	left.Store(int64(bytes / (operations/8 + overhead)))
	step, equal := m.Step, m.Equal
	m.Step = func(state, input, output any) (bool, any) {
		if left.Load() <= 0 {
			return false, state
		}
		ok, next := step(state, input, output)
		if ok {
			left.Add(-1)
		}
		return ok, next
	}
	m.Equal = func(a, b any) bool {
		same := equal(a, b)
		if same {
			left.Add(1) // Porcupine has seen the state before and does not keep it again
		}
		return same
	}
	return m, func() bool { return left.Load() > 0 }
}

// operations returns a history for Porcupine.
func operations(h History) []porcupine.Operation {
	ops := make([]porcupine.Operation, len(h))
	for i, op := range h {
		ops[i] = porcupine.Operation{ClientId: op.Client, Input: op.Input, Call: int64(op.Call), Return: math.MaxInt64}
		if op.Outcome == Done {
			ops[i].Return = int64(op.Return)
			if !op.Output.Hidden {
				ops[i].Output = op.Output
			}
		}
	}
	return ops
}
