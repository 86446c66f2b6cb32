package checker

import (
	"cmp"
	"fmt"
	"slices"
	"time"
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
	// Empty means that no operation has a result, so there was nothing to check.
	Empty Verdict = "empty"
	// Malformed means that the history cannot have happened as recorded, so it was not checked.
	Malformed Verdict = "malformed"
	// Ambiguous means that a file from [ReadHistory] has two readings, of which only one is linearizable.
	Ambiguous Verdict = "ambiguous"
	// Disputed means that Porcupine and the fast checker disagree. This is a bug in raftcheck.
	Disputed Verdict = "disputed"
)

// DefaultTime is a limit for [Check] that is enough for nearly all histories.
const DefaultTime = 10 * time.Second

// Result is the result of [Check].
type Result struct {
	Verdict Verdict
	// Key is the key that is Illegal, Undecided or Disputed.
	Key string
	// Operations is the number of operations that were checked.
	Operations int
	// Kinds has the sorted kinds of the checked operations that have a result.
	Kinds []Kind
	// Histories is the number of keys whose history was checked. ByPorcupine is how many of these
	// histories Porcupine decided.
	Histories, ByPorcupine int
	// Contradiction explains the verdict Illegal. Otherwise it is nil.
	Contradiction *Contradiction

	opinions opinions // on Key
	reason   string   // of a verdict other than Ok and Illegal
	history  History  // of Key, or of all keys
}

// Check decides whether a history is linearizable: whether each operation seems to take effect at
// one moment between its call and its return, as [Apply] specifies (Herlihy and Wing, 1990). An
// operation with unknown outcome may take effect at any time after its call, or never.
//
// No key exists at the start, unless the history is from [History.WithInitialValue].
//
// A history is linearizable if the history of each key is. Two procedures check each key:
//
//   - Porcupine tries the orders of concurrent operations. This can take exponential time. It gets a long history in
//     segments.
//   - The fast checker needs no search, but can only pass a history if the clients wrote each value once. It
//     also finds the operations that contradict each other. It often leaves a history to Porcupine
//     if the key was deleted several times, or if a compare-and-set hides the value that it found.
//
// Porcupine gets a number of steps that depends only on the history. If they are not enough, the fast
// checker decides alone. If that cannot decide either, Porcupine runs until the limit.
//
// If the file of a history allows several readings, Check decides each, and they must agree.
//
// Check may take 50% longer than the limit to explain a contradiction. The limit is real time,
// so do not call Check in a testing/synctest bubble.
func Check(h History, limit time.Duration) Result { return checkReadings(h, limit) }

// A fastChecker decides the history of one key, or returns Undecided. Tests use wrong ones.
type fastChecker func(History) (Verdict, *Contradiction)

func check(h History, limit time.Duration, fast fastChecker) Result {
	if err := h.validate(); err != nil {
		return Result{Verdict: Malformed, reason: "invalid history: " + err.Error()}
	}
	deadline := time.Now().Add(limit)
	r := Result{Verdict: Ok, history: h}
	keys := slices.DeleteFunc(h.indexesByKey(), func(indexes []int) bool {
		return !slices.ContainsFunc(indexes, func(i int) bool { return h[i].hasResult() })
	})
	if len(keys) == 0 {
		r.Verdict = Empty
		r.reason = fmt.Sprintf("none of %d operations has a result, so there is nothing to check", len(h))
	}
	for i, indexes := range keys {
		ops := h.at(indexes)
		share := time.Until(deadline)
		if i < len(keys)-1 {
			share /= 2 // the rest is for other keys
		}
		r.count(ops)
		o := checkKey(ops, share, fast)
		r.Histories++
		if o.porcupine != Undecided {
			r.ByPorcupine++
		}
		verdict := o.verdict()
		if verdict == Ok && slices.ContainsFunc(ops, Operation.hasVersion) {
			r.checkVersions(ops)
			if r.Verdict == Illegal {
				return r
			}
		}
		if verdict == Ok || verdict == r.Verdict {
			continue
		}
		r.Verdict = verdict
		r.Key = ops[0].Input.Key
		r.history = ops
		r.opinions = o
		switch verdict {
		case Illegal:
			r.Contradiction = explain(ops, h.ofKey(r.Key), o.contradiction, limit/2)
			return r
		case Disputed:
			r.reason = o.describeDispute(r.Key)
			return r
		}
		limit := fmt.Sprintf("time (%v)", max(0, share).Round(time.Millisecond))
		if o.isOutOfMemory {
			limit = fmt.Sprintf("memory (%d MiB)", maxMemory>>20)
		}
		const format = "key %s is undecided: Porcupine ran out of %s with %d operations"
		r.reason = fmt.Sprintf(format, name(r.Key), limit, len(ops))
	}
	return r
}

// count adds the operations of a key to the statistics.
func (r *Result) count(ops History) {
	for _, op := range ops {
		if op.source.initial {
			continue
		}
		r.Operations++
		if i, found := slices.BinarySearch(r.Kinds, op.Input.Kind); !found && op.Outcome == Done {
			r.Kinds = slices.Insert(r.Kinds, i, op.Input.Kind)
		}
	}
}

// opinions are what the two procedures say about the history of one key: Ok, Illegal or Undecided.
type opinions struct {
	porcupine, fast Verdict
	contradiction   *Contradiction // nil unless the fast checker or a segment shows one
	isOutOfMemory   bool           // Porcupine is Undecided for this reason.
}

// checkKey checks the history of one key with both procedures.
func checkKey(ops History, limit time.Duration, fast fastChecker) (o opinions) {
	o.fast, o.contradiction = fast(ops)
	var inSegment *Contradiction
	o.porcupine, inSegment = searchSegments(ops)
	o.contradiction = cmp.Or(o.contradiction, inSegment)
	if o.porcupine == Undecided {
		o.porcupine = search(ops, stepBudget(ops))
	}
	if o.verdict() == Undecided {
		o.porcupine, o.isOutOfMemory = searchWithin(inferAppendResults(ops), timeBudget(limit), nil)
	}
	return o
}

func (o opinions) verdict() Verdict {
	switch {
	case o.porcupine == Undecided:
		return o.fast
	case o.fast == Undecided || o.fast == o.porcupine:
		return o.porcupine
	}
	return Disputed
}

// byKey returns the history of each key, the shortest first. It omits operations without effect:
// those that never happened, and reads without a result.
func (h History) byKey() (all []History) {
	for _, indexes := range h.indexesByKey() {
		all = append(all, h.at(indexes))
	}
	return all
}

// indexesByKey is like byKey, but copies no operations.
func (h History) indexesByKey() [][]int {
	var all [][]int
	places := map[string]int{}
	for i := range h {
		op := &h[i]
		if op.Outcome == NeverHappened || op.Outcome == Unknown && op.Input.Kind == Get || !op.Input.Kind.HasKey() {
			continue
		}
		place, known := places[op.Input.Key]
		if !known {
			place = len(all)
			places[op.Input.Key] = place
			all = append(all, nil)
		}
		all[place] = append(all[place], i)
	}
	slices.SortStableFunc(all, func(a, b []int) int { return cmp.Compare(len(a), len(b)) })
	return all
}

// at returns a copy of some operations.
func (h History) at(indexes []int) History {
	ops := make(History, len(indexes))
	for i, index := range indexes {
		ops[i] = h[index]
	}
	return ops
}
