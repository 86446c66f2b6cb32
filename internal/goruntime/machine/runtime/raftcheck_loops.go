//go:build ignore

package runtime

import "unsafe"

// Virtual time stands still during a step. So a goroutine that checks a condition again and again without waiting
// would stop it forever. On a real machine, such code works. So a goroutine sleeps for a moment
//   - if it makes very many calls in one step that such a loop may have, such as Lock and time.Now
//   - if a step takes seconds of processor time, for example because a loop only loads an atomic variable.
//
// The second case does not depend on the seed alone, unless all rounds of the loop are equal.
//
// The pauses of a loop get longer, and so do its turns. An endless loop thus costs only seconds of processor time.
const (
	callsBeforePause = 1 << 16
	callsOfALoop     = 1 << 10 // the same for a goroutine that has looped before
	tick             = 4e6     // of processor time
	ticksBeforePause = 500
	ticksOfALoop     = 2 // the same in a function that has looped before
	loopPause        = 10e6
	pausesOfALength  = 32

	// A loop is endless after this virtual time and these pauses, or after these ticks.
	endlessTime, endlessPauses, endlessTicks = 30e9, 250, 1250
)

// goroutineCalls is in each goroutine.
type goroutineCalls struct {
	goroutine uint64 // the number of the goroutine, because the runtime uses its memory again
	step      int64  // of the latest calls
	count     int
	loops     bool
	hasWorked bool // since its latest pause
	pause     timer
}

// loop describes the pauses since the latest step in which a goroutine has left its loop. All goroutines share it,
// because a loop may consist of several that wake each other.
var loop struct {
	since, pauses, ticks int64
	isResumed            bool // a pause has ended in this step, and no other has begun since
	wasInterrupted       bool // the latest pause came from a tick
}

var endsLoops bool

// MachineEndless is the number of a goroutine that is in an endless loop, or 0.
var MachineEndless uint64

// nextPause returns the length of the pause that a goroutine begins.
func nextPause(gp *g, isInterrupted bool) int64 {
	if !endsLoops {
		return loopPause
	}
	if loop.pauses++; loop.pauses == 1 {
		loop.since, loop.ticks = faketime, 0
	}
	loop.isResumed, loop.wasInterrupted = false, isInterrupted
	if faketime-loop.since >= endlessTime && loop.pauses >= endlessPauses || loop.ticks >= endlessTicks {
		MachineEndless = gp.goid
	}
	return loopPause * (1 + loop.pauses/pausesOfALength)
}

// forgetEndedLoop is called between two steps.
func forgetEndedLoop() {
	if loop.isResumed {
		loop.pauses, loop.isResumed = 0, false
	}
}

// MachineProgress records that the goroutine has given work to another one, or to another machine.
func MachineProgress() { getg().calls.hasWorked = true }

// MachineSent records that the process has sent a packet. A loop that polls may have made that possible, so it is not
// endless. That does not excuse a loop without calls, because its turns cost too much processor time.
func MachineSent() {
	if !loop.wasInterrupted {
		loop.pauses = 0
	}
}

// MachineCountOutput is countCall for a write to the log, which costs the test more than other calls.
func MachineCountOutput() {
	if endsLoops {
		getg().calls.count += 7
		countCall()
	}
}

// canSleep reports whether the running code is outside of the runtime and of package raftcheck/machine.
func canSleep(gp *g) bool {
	return gp == gp.m.curg && gp.m.locks == 0 && gp.m.mallocing == 0 && gp.m.preemptoff == "" && stepper != 0
}

// countCall lets the goroutine sleep if it has called countCall very often in this step. The goroutine has a
// processor, so pointers may be written.
//
//go:yeswritebarrierrec
func countCall() {
	gp := getg()
	c := &gp.calls
	if c.goroutine != gp.goid {
		c.goroutine, c.count, c.loops = gp.goid, 0, false
	}
	if c.step != steps {
		c.step, c.count = steps, 0
	}
	c.count++
	turn := callsBeforePause
	if c.loops {
		n := int(loop.pauses / pausesOfALength)
		turn = callsOfALoop * (1 + n*n*n) // A finite loop ends before it counts as endless.
	}
	if c.count < turn || !canSleep(gp) {
		return
	}
	hasWorked := c.hasWorked
	if c.count, c.loops, c.hasWorked = 0, true, false; hasWorked {
		timeSleep(loopPause)
		return
	}
	timeSleep(nextPause(gp, false))
	loop.isResumed = true
}

// MachineBeforeLock may be nil. It is called before a goroutine locks a mutex, and may sleep. The number stands for the
// place in the code.
var MachineBeforeLock func(place uintptr)

//go:linkname beforeLock internal/sync.beforeLock
//go:noinline
func beforeLock() {
	countCall()
	if MachineBeforeLock != nil && canSleep(getg()) {
		var callers [2]uintptr
		fpTracebackPCs(unsafe.Pointer(getcallerfp()), callers[:])
		MachineBeforeLock(callers[0] + 31*callers[1])
	}
}

var (
	ticksInStep int
	interrupted uintptr // the instruction at the latest tick
)

// MachineLoops has the first functions in which a goroutine was paused by its processor time.
var MachineLoops [16]uintptr

// MachineWatchLoops starts a timer that interrupts this thread after each tick. If the kernel refuses, a loop without
// calls hangs, and the test reports its stack. Unless it ends loops, all pauses are equal.
func MachineWatchLoops(ends bool) {
	endsLoops = ends
	var event sigevent
	event.notify, event.signo, event.sigev_notify_thread_id = _SIGEV_THREAD_ID, sigPreempt, int32(getg().m.procid)
	var every itimerspec
	every.it_value.setNsec(tick)
	every.it_interval.setNsec(tick)
	var timer int32
	if timer_create(_CLOCK_THREAD_CPUTIME_ID, &event, &timer) == 0 {
		timer_settime(timer, 0, &every, nil)
	}
}

// isLooping is called by the signal handler after each tick. It reports whether the goroutine should pause.
func isLooping(gp *g, pc uintptr) bool {
	if loop.isResumed {
		loop.ticks++
	}
	if ticksInStep++; ticksInStep < ticksOfALoop || stepper == 0 || readgstatus(gp) != _Grunning {
		return false
	}
	interrupted = pc
	return ticksInStep >= ticksBeforePause || loop.isResumed && loop.wasInterrupted || *loopIn(pc) != 0
}

var otherLoop uintptr

// loopIn returns the element of MachineLoops for the function with an instruction.
func loopIn(pc uintptr) *uintptr {
	f := findfunc(pc)
	for i := 0; i < len(MachineLoops) && f.valid(); i++ {
		if MachineLoops[i] == 0 || MachineLoops[i] == f.entry() {
			return &MachineLoops[i]
		}
	}
	otherLoop = 0
	return &otherLoop
}

// pauseLoop is called on the system stack when a goroutine is preempted. If a tick has interrupted the goroutine,
// pauseLoop parks it and does not return. The goroutine has a processor, so pointers may be written.
//
//go:yeswritebarrierrec
func pauseLoop(gp *g) {
	if !gp.asyncSafePoint {
		return
	}
	if f := findfunc(interrupted); f.valid() && (loop.pauses == 0 || !loop.wasInterrupted) {
		*loopIn(interrupted) = f.entry()
	}
	ticksInStep = 0
	t := &gp.calls.pause
	if t.f == nil {
		t.init(resumeLoop, gp)
	}
	t.reset(faketime+nextPause(gp, true), 0)
	gp.waitreason = waitReasonSleep
	m := getg().m
	m.waitTraceBlockReason, m.waitlock, m.waitunlockf = traceBlockSleep, nil, nil
	park_m(gp)
}

func resumeLoop(gp any, seq uintptr, delay int64) {
	loop.isResumed = endsLoops
	goroutineReady(gp, seq, delay)
}
