package bubble

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Run calls f in virtual time. It returns when f has returned and its goroutines have ended or
// are known to remain. If the run exceeds its limits, Run abandons it. Run calls progress
// repeatedly, outside the bubble, and progress must not block.
func Run(t *testing.T, seed uint64, limits Limits, progress func() Progress, f func()) Outcome {
	defer seedAll(t, seed)()
	var number atomic.Int64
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
		go abandoned.dieIfTooLarge(limits.Memory, ended)
		return *abandoned
	}
	outcome.At = progress().Now
	return outcome
}

// recordLeft records the goroutines that remain in a bubble. The value v is synctest's panic.
func (o *Outcome) recordLeft(v any, bubble int) {
	left := slices.DeleteFunc(inBubble(allGoroutines(), bubble), func(g goroutine) bool { _, ok := g.foreign(); return !ok })
	if len(left) == 0 {
		*o = Outcome{End: Panicked, Facts: []string{fmt.Sprintf("synctest panicked although all goroutines had ended: %v", v)}, Goroutines: string(debug.Stack())}
		return
	}
	g := preferImplementation(left)[0]
	f, _ := g.foreign()
	o.Left, o.Goroutines = len(left), describe(left)
	o.Facts = []string{fmt.Sprintf("for example in %q at %s (%s)", g.state, f.function, f.position)}
}

// Others describes the other goroutines of the caller's bubble.
func Others() string { return describe(bubbleGoroutines()) }

// Place returns the place of the first goroutine in a dump, with its callers. In the message with
// which the runtime ends a process, this is the goroutine that crashed. It returns "" for an
// empty dump.
func Place(dump string) string {
	all := parseGoroutines(dump)
	if len(all) == 0 {
		return ""
	}
	return all[0].path()
}

// Foreign is like [Place], but only has frames of the implementation.
func Foreign(dump string) string {
	all := parseGoroutines(dump)
	if len(all) == 0 {
		return ""
	}
	return all[0].foreignPath()
}

// Culprit returns the place in the implementation that probably caused a panic. See [goroutine.culprit].
func Culprit(dump string) string {
	if all := parseGoroutines(dump); len(all) > 0 {
		return all[0].culprit()
	}
	return ""
}

// Inside returns the place of a goroutine in the caller's bubble that is in a call to this method
// of the implementation. It returns "" if there is no such call.
func Inside(method string) string {
	for _, g := range bubbleGoroutines() {
		if g.isCalledIn(method) {
			return fmt.Sprintf("%q in %s", g.state, g.foreignPath())
		}
	}
	return ""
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
	// Facts explain why the run failed.
	Facts []string
	// Left is the number of goroutines that remained after the function had returned.
	Left int
	// Goroutines describes the goroutines that remained, or those of an abandoned run.
	Goroutines string
}

// Abandoned reports whether raftcheck abandoned the run. Its goroutines may still run.
func (o Outcome) Abandoned() bool { return o.End != Returned }

// givesUp is the start of the panic message of a process that uses too much memory.
const givesUp = "raftcheck gives up: "

// dieIfTooLarge ends the process if an abandoned run makes it use twice the allowed memory.
// The run cannot be stopped, and it could use all memory of the machine. That is worse than to lose
// the results of other runs in this process.
func (o Outcome) dieIfTooLarge(limit int, ended chan struct{}) {
	for ; !isClosed(ended); time.Sleep(lookEvery) {
		if tooMuchMemory(2*limit) != "" {
			panic(fmt.Sprintf("%s%s: %s; raftcheck abandoned the run, but it does not stop and now uses %d MiB of memory and %d goroutines",
				givesUp, o.End, strings.Join(o.Facts, "; "), memoryHeld(), runtime.NumGoroutine()))
		}
	}
}

// OutcomeOfPanic returns the outcome of a run whose process ended itself because of its memory. It
// parses the runtime's message about the panic, and returns false for other panics.
func OutcomeOfPanic(message string) (o Outcome, ok bool) {
	text, ok := strings.CutPrefix(message, "panic: "+givesUp)
	end, fact, _ := strings.Cut(text, ": ")
	o = Outcome{End: End(end), Facts: []string{fact}}
	return o, ok && o.Abandoned()
}

func isClosed(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
