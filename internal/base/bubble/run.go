package bubble

import (
	"encoding/json"
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/project"
)

// Run calls f in virtual time. It returns when f has returned and its goroutines have ended or
// are known to remain. If the run exceeds its limits, Run abandons it. Run calls progress
// repeatedly, outside the bubble, and progress must not block.
func Run(t *testing.T, seed uint64, limits Limits, progress func() Progress, f func()) Outcome {
	restore := seedAll(t, seed)
	defer restore()

	// The bubble gets its own goroutine, so that this one can act as the watchdog and return without it.
	var number atomic.Int64 // the bubble's number in goroutine dumps, or 0 before it starts
	outcome := Outcome{End: Returned}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() {
			if v := recover(); v != nil {
				outcome.recordLeft(v, int(number.Load()))
			}
		}()
		synctest.Test(t, func(*testing.T) {
			number.Store(int64(currentGoroutine().bubble))
			f()
		})
	}()

	w := newWatchdog(limits, progress, func() int { return int(number.Load()) })
	if abandoned := w.watch(ended); abandoned != nil {
		hasAbandoned.Store(true)
		go abandoned.dieIfTooLarge(limits.Memory, ended)
		return *abandoned
	}

	outcome.At = progress().Now
	return outcome
}

// recordLeft records the goroutines that remain in a bubble. The value v is synctest's panic.
func (o *Outcome) recordLeft(v any, bubble int) {
	isOwn := func(g goroutine) bool {
		_, ok := g.foreign()
		return !ok
	}

	left := slices.DeleteFunc(inBubble(allGoroutines(), bubble), isOwn)
	if len(left) == 0 {
		what := fmt.Sprintf("synctest panicked although all goroutines had ended: %v", v)
		*o = Outcome{End: Panicked, Facts: []string{what}, Goroutines: string(debug.Stack())}
		return
	}

	g := preferImplementation(left)[0]
	f, _ := g.foreign()
	o.Left = len(left)
	o.Goroutines = describe(left)
	o.Facts = []string{fmt.Sprintf("for example in %q at %s (%s)", g.state, f.function, f.position)}
	o.Places = placesOf(f)

	for _, g := range left {
		f, _ := g.foreign()
		o.LeftIn = append(o.LeftIn, f.function)
	}

	slices.Sort(o.LeftIn)
	o.LeftIn = slices.Compact(o.LeftIn)
}

// A Finding is a text about goroutines, and the code that it blames.
type Finding struct {
	// Text is for people. It is "" if nothing was found.
	Text string
	// Places has a function and perhaps its caller, such as "example.com/raft.(*Raft).tick (raft.go:12)". They are
	// equal in runs with the same bug.
	Places []string
}

// DescribeOtherGoroutines describes the other goroutines of the caller's bubble.
func DescribeOtherGoroutines() string { return describe(bubbleGoroutines()) }

// Place returns the place of the first goroutine in a dump, with its callers. In the message with
// which the runtime ends a process, this is the goroutine that crashed. It finds nothing in an
// empty dump.
func Place(dump string) Finding {
	g, ok := crashedGoroutine(dump)
	if !ok {
		return Finding{}
	}
	return g.path()
}

// InNode is the place of all that a node in another language does. Only raftcheck's adapter is on the stack then.
const InNode = "the node's process"

// Foreign is like the text of [Place], but only has frames of the implementation. It can be [InNode].
func Foreign(dump string) string {
	g, ok := crashedGoroutine(dump)
	if !ok {
		return ""
	}
	if f, _ := g.foreign(); f.importPath() == project.Module+"/internal/sim/node" {
		return InNode
	}
	return g.foreignPath().Text
}

// FindCall returns the place of a goroutine in the caller's bubble that is in a call to this method
// of the implementation. It finds nothing if there is no such call.
func FindCall(method string) Finding {
	for _, g := range bubbleGoroutines() {
		if g.isCalledIn(method) {
			path := g.foreignPath()
			return Finding{Text: fmt.Sprintf("%q in %s", g.state, path.Text), Places: path.Places}
		}
	}
	return Finding{}
}

// FindCallsOfTest returns the calls from a test file for which other goroutines of the test wait. It leaves out the
// goroutine of the test function itself.
func FindCallsOfTest(test string) []string { return callsOfTest(bubbleGoroutines(), test) }

func callsOfTest(goroutines []goroutine, test string) (calls []string) {
	for _, g := range goroutines {
		stack := slices.DeleteFunc(slices.Clone(g.stack), func(f frame) bool { return !f.isForeign() })
		i := slices.IndexFunc(stack, func(f frame) bool { return strings.Contains(f.position, "_test.go:") })
		if i > 0 && !g.isCalledIn(test) {
			called := stack[i-1]
			calls = append(calls, fmt.Sprintf("%s (%s), called at %s",
				called.function, called.position, path.Base(stack[i].position)))
		}
	}
	slices.Sort(calls)
	return slices.Compact(calls)
}

// An End is how a run ended.
type End string

const (
	// Returned means that the function returned. It may have left goroutines.
	Returned End = "returned"
	// Stuck means that nothing happened for longer than the limits allow.
	Stuck End = "stuck"
	// Slow means that events happened, but virtual time advanced too slowly.
	Slow End = "slow"
	// TooLarge means that the process held more memory than the limits allow.
	TooLarge End = "too large"
	// Panicked means that package synctest panicked although no goroutine was left.
	Panicked End = "panicked"
)

// An Outcome describes how and why a run ended.
type Outcome struct {
	End End
	// At is the virtual time at the last check before the end.
	At time.Duration
	// Facts begin with what happened. The others are likely causes.
	Facts []string
	// Places are those of a [Finding].
	Places []string
	// Left is the number of goroutines that remained after the function had returned.
	Left int
	// LeftIn has the functions of the implementation in which they remained, sorted and without duplicates.
	LeftIn []string
	// Goroutines describes the goroutines that remained, or those of an abandoned run.
	Goroutines string
}

// Abandoned reports whether raftcheck abandoned the run. Its goroutines may still run.
func (o Outcome) Abandoned() bool { return o.End != Returned }

// outcomeMark is before the outcome, as JSON, in the panic of a process that uses too much memory.
const outcomeMark = "RAFTCHECK_OUTCOME="

// dieIfTooLarge ends the process if an abandoned run makes it use twice the allowed memory.
// The run cannot be stopped, and it could use all memory of the machine. That is worse than to lose
// the results of other runs in this process.
func (o Outcome) dieIfTooLarge(limit int, ended chan struct{}) {
	for !isClosed(ended) {
		if tooMuchMemory(2*limit) != "" {
			panic(o.panicMessage())
		}
		time.Sleep(checkInterval)
	}
}

// panicMessage returns the value of the panic: a line for people, and one for [OutcomeOfPanic].
func (o Outcome) panicMessage() string {
	o.Facts = append(slices.Clone(o.Facts), fmt.Sprintf(
		"raftcheck abandoned the run, but it does not stop and now uses %d MiB of memory and %d goroutines",
		memoryHeld(), runtime.NumGoroutine()))
	o.Goroutines = ""          // the panic prints them
	data, _ := json.Marshal(o) // it has only strings and numbers
	return fmt.Sprintf("raftcheck gives up: %s\n%s%s", strings.Join(o.Facts, "; "), outcomeMark, data)
}

// OutcomeOfPanic returns the outcome of a run whose process ended itself because of its memory. It
// takes the runtime's message about the panic, and returns false for other panics.
func OutcomeOfPanic(message string) (o Outcome, ok bool) {
	_, data, _ := strings.Cut(message, outcomeMark)
	err := json.NewDecoder(strings.NewReader(data)).Decode(&o)
	return o, err == nil && slices.Contains([]End{Stuck, Slow, TooLarge, Panicked}, o.End)
}

func isClosed(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
