//go:build linux && amd64

package supervisor

import (
	"math"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

const (
	// callTime is the nanoseconds that a system call takes. A step ends when its calls have taken stepTime.
	callTime, stepTime = 1000, 1_000_000
	never              = math.MaxInt64
	// switchOneIn is how often the seed lets another thread run at a call.
	switchOneIn = 16
)

var (
	random        *rand.Rand
	now, wallZero int64 // the monotonic clock, and the wall clock minus it
	stepEnd       int64
	stalls        protocol.Record // the latest one of its kind

	hasChanged bool    // The condition of a call that waits may have become true.
	preferred  *thread // runs next if it can; or nil
	ready      []*thread

	logsCalls bool
	calls     []protocol.Call // of this step
)

func wallClock() int64 { return now + wallZero }

func beginStep() {
	wantsStacks := false
	devices.BeginStep(func(r protocol.Record) {
		switch r.Kind {
		case protocol.Step:
			now, wallZero = max(now, r.A), r.B-r.A
			stepEnd = now + stepTime
		case protocol.Signal:
			if first != nil {
				first.signal(syscall.Signal(r.A))
			}
		case protocol.Stall:
			stalls = r
		case protocol.AskStacks:
			wantsStacks = true
		case protocol.LogCalls:
			logsCalls = true
		}
	})
	if wantsStacks {
		devices.Report(protocol.Record{Kind: protocol.Stacks, Data: describeThreads()})
	}
}

func endStep() {
	next := int64(never)
	var canRun int64
	for _, t := range threads {
		if !t.isHeld {
			next = now
			canRun = 1
		} else if t.until != 0 {
			next = min(next, t.until)
		}
	}
	for _, t := range timers {
		next = min(next, t.due)
	}
	if reportCalls(); next != never {
		next = max(next, now)
	}
	reportBusiest()
	devices.HandOver(protocol.Record{Kind: protocol.Idle, A: next % never, B: canRun})
}

func reportCalls() {
	if len(calls) > 0 {
		devices.Report(protocol.Record{Kind: protocol.Calls, Data: bytesOfAll(calls)})
		calls = calls[:0]
	}
}

// pick returns the next thread, or nil if the step ends.
func pick() *thread {
	fireTimers()
	ready = ready[:0]
	for _, t := range threads {
		if t.isHeld && (t.until != 0 && t.until <= now || hasChanged && t.isReady != nil && t.isReady()) {
			t.isHeld = false
		}
		if !t.isHeld {
			ready = append(ready, t)
		}
	}
	if hasChanged = false; len(ready) == 0 || now >= stepEnd {
		return nil
	}
	t := preferred
	if preferred = nil; t != nil && slices.Contains(ready, t) {
		return t
	}
	return ready[random.IntN(len(ready))]
}

// run runs a thread until it waits, or until the seed lets another one run.
func (t *thread) run() {
	for running = t; ; {
		if t.hasCall && !t.makeCall() {
			return
		}
		if t.resume(syscall.PTRACE_CONT); !t.hasCall {
			return
		}
		if now += callTime; now >= stepEnd || random.IntN(switchOneIn) == 0 {
			return
		}
	}
}

// makeCall handles the call before which the thread stands. It reports whether the thread can go on.
func (t *thread) makeCall() bool {
	number := t.regs.Orig_rax
	if t.until, t.isReady, t.isInterruptible = 0, nil, false; t.since == 0 {
		if t.since = now; t.stall() {
			return false
		}
	}
	r := handlerOf(number)(t)
	switch {
	case r == held || t.hasEnded:
		return false
	case r == toKernel:
		hasChanged = true
	case r != made:
		t.answer(r)
	}
	t.work++
	if number == syscall.SYS_WRITE {
		t.reportStderr()
	}
	if logsCalls {
		calls = append(calls, protocol.Call{
			At: now, Hash: t.regs.Rip ^ uint64(t.checksum)<<32, Thread: int32(t.tid), Number: int32(number),
		})
	}
	if number != syscall.SYS_SCHED_YIELD && number != syscall.SYS_CLOCK_GETTIME {
		t.spins = 0
	}
	if t.keptAs != 0 {
		t.forget(t.keptAs)
	}
	t.hasCall, t.wait = false, wait{}
	return true
}

// stall delays some calls, as a lock in a Go program is delayed. The seed chooses a quarter of the calls of each
// thread, so that the others overtake them.
func (t *thread) stall() bool {
	place := uint64(t.tid)<<16 ^ t.regs.Orig_rax ^ uint64(stalls.C)
	if stalls.A == 0 || len(t.threads) == 1 || place*0x9e3779b97f4a7c15>>62 != 0 || random.Int64N(stalls.A) != 0 {
		return false
	}
	devices.Report(protocol.Record{Kind: protocol.Stalled})
	t.isHeld, t.until = true, now+int64(devices.UpTo(time.Duration(stalls.B)))
	return true
}
