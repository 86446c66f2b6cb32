//go:build linux && amd64

package supervisor

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"syscall"
	"time"
	"unsafe"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// A thread may wait for another one without a call, by reading memory again and again. The supervisor stops a thread
// that runs for long, and follows its instructions. If its registers repeat, it pauses the thread at the lowest address
// of the loop. That does not depend on the time of the stop, so the run repeats.

const (
	tick = 10 * time.Millisecond
	// A loop must repeat within some instructions. Their number grows with the time that the thread has run.
	fewestFollowed, mostFollowed, timePerFollowed = 300, 6000, 50 * time.Microsecond
	// longestRun is the processor time after which any thread is paused, and longestSleep the real time that one may
	// wait in the kernel.
	longestRun, longestSleep = 5 * time.Second, 10 * time.Second
	// mostMemory is the number of bytes that all processes may keep in memory.
	mostMemory = 2 << 30
)

// A loop is what the supervisor knows about a thread since its last call.
type loop struct {
	began, spent, nextProbe time.Duration // processor time; began is 0 before the first tick
	asleep                  time.Duration
	seen                    []syscall.PtraceRegs // while it follows the instructions
	pausesAt                *syscall.PtraceRegs  // or nil
	isRestarting            bool                 // The stop has interrupted a call, which the kernel begins again.
}

// startTicks makes a timer interrupt the supervisor while it waits.
func startTicks() {
	const restarts = 0x10000000
	var action [4]uint64
	kernel(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGALRM), 0, uintptr(unsafe.Pointer(&action)), 8)
	action[1] &^= restarts
	kernel(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGALRM), uintptr(unsafe.Pointer(&action)), 0, 8)
	const noStops = 1 // Otherwise each stop of a thread sends a signal.
	kernel(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGCHLD), uintptr(unsafe.Pointer(&[4]uint64{1: noStops})), 0, 8)
	period := syscall.NsecToTimeval(int64(tick))
	kernel(syscall.SYS_SETITIMER, 0, uintptr(unsafe.Pointer(&[2]syscall.Timeval{period, period})))
}

var ticks int

// watch is called at a tick while the thread runs.
func (t *thread) watch() {
	if ticks++; ticks%8 == 0 {
		boundMemory()
	}
	const processClock = 2
	var used syscall.Timespec
	kernel(syscall.SYS_CLOCK_GETTIME, uintptr(^t.pid<<3|processClock), uintptr(unsafe.Pointer(&used)))
	l, total := &t.loop, time.Duration(used.Nano())
	if l.began == 0 {
		l.began, l.nextProbe = total, tick/2
		return
	}
	if l.asleep += tick; total-l.began > l.spent {
		l.asleep = 0
		t.work += callsPerTick
	}
	if l.spent = total - l.began; l.asleep > longestSleep {
		giveUp(fmt.Sprintf("thread %q has waited in the kernel after the call %s, where raftcheck cannot hold it",
			t.name, CallName(int(t.regs.Orig_rax))))
	} else if l.spent >= l.nextProbe && l.seen == nil {
		l.nextProbe = 2 * l.spent
		syscall.Tgkill(t.pid, t.tid, syscall.SIGSTOP)
	}
}

func boundMemory() {
	total := 0
	for _, p := range processes {
		var all, resident, shared int
		text, _ := os.ReadFile(fmt.Sprint("/proc/", p.pid, "/statm"))
		fmt.Sscan(string(text), &all, &resident, &shared)
		total += (resident - shared) * pageSize
	}
	if total > mostMemory {
		exit(protocol.Record{A: signalStatus + int64(syscall.SIGKILL), B: int64(protocol.ByMemoryLimit)})
	}
}

// giveUp ends a program that raftcheck cannot run.
func giveUp(sentence string) {
	devices.ReportLack(protocol.Harmful, sentence)
	exit(protocol.Record{A: signalStatus + int64(syscall.SIGKILL)})
}

// how returns the request of ptrace that continues the thread.
func (l *loop) how(usual uintptr) uintptr {
	if l.seen != nil {
		return syscall.PTRACE_SINGLESTEP
	}
	return usual
}

// isProbe reports whether a signal comes from the supervisor. A program cannot stop itself, so SIGSTOP always counts.
func (l *loop) isProbe(s syscall.Signal) bool {
	return s == syscall.SIGSTOP || s == syscall.SIGTRAP && l.seen != nil
}

// otherState returns a hash of the other places in which a loop may make progress: the clock, the registers for floats,
// and the top of the stack.
func (t *thread) otherState() uint64 {
	const redZone, frames = 128, 1024
	var floats [512]byte
	kernel(syscall.SYS_PTRACE, syscall.PTRACE_GETFPREGS, uintptr(t.tid), 0, uintptr(unsafe.Pointer(&floats)))
	stack := t.read(t.regs.Rsp-redZone, redZone+frames)
	return uint64(now) ^ uint64(crc32.ChecksumIEEE(append(stack, floats[:]...)))<<32
}

// probe looks at a thread that it has stopped. It reports whether the thread is paused.
func (t *thread) probe(how uintptr) bool {
	const firstRestart, lastRestart = -516, -512
	call, l := t.regs, &t.loop
	t.load()
	r := int64(t.regs.Rax)
	isInterrupted := t.regs.Orig_rax != noCall && firstRestart <= r && r <= lastRestart
	if isInterrupted || how != syscall.PTRACE_CONT || l.began == 0 {
		// Only the call of the latest stop would stop again. The others are harmless.
		l.seen, l.isRestarting = nil, isInterrupted && t.regs.Orig_rax == call.Orig_rax
		t.regs = call
		return false
	}
	regs := t.regs
	regs.Eflags, regs.Orig_rax = regs.Eflags&0xff, t.otherState() // without the flags of the debugger
	if i := slices.Index(l.seen, regs); i >= 0 && l.pausesAt == nil {
		l.pausesAt = new(slices.MinFunc(l.seen[i:], func(a, b syscall.PtraceRegs) int {
			return cmp.Or(cmp.Compare(a.Rip, b.Rip), bytes.Compare(bytesOf(&a), bytesOf(&b)))
		}))
	}
	followed := min(max(fewestFollowed, int(l.spent/timePerFollowed)), mostFollowed)
	switch l.seen = append(l.seen, regs); {
	case l.pausesAt != nil && *l.pausesAt == regs:
	case l.pausesAt != nil && len(l.seen) < 2*followed, len(l.seen) < followed:
		return false
	case l.spent < longestRun>>min(t.spins, 8):
		l.seen, l.pausesAt = nil, nil
		return false
	default:
		devices.ReportLack(protocol.Preempted, fmt.Sprintf("thread %q ran for seconds without a system call, "+
			"so raftcheck paused it. Such a run is slow, and may not repeat\n%s", t.name, t.describeStack()))
	}
	t.spins++
	t.isHeld, t.until = true, now+stepTime<<min(t.spins-1, 10)
	return true
}
