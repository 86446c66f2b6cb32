//go:build linux && amd64

package supervisor

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
)

// The kernel keeps and delivers the signals. The supervisor only interrupts the calls that it holds.

func signalCalls() map[string]handler {
	return map[string]handler{
		"kill tkill tgkill rt_sigqueueinfo rt_tgsigqueueinfo": (*thread).kill,
		"pause":         func(t *thread) result { return t.hold(0, nil) },
		"rt_sigsuspend": func(t *thread) result { t.maskAt = t.arg(0); return t.hold(0, nil) },
		"rt_sigtimedwait": timed(2, func(t *thread) result {
			if t.signals().pending&get[signalSet](t, t.arg(0)) != 0 {
				return toKernel
			}
			t.limit(t.durationAt(t.arg(2)))
			return t.hold(failure(syscall.EAGAIN), nil)
		}),
		"signalfd signalfd4": func(t *thread) result {
			if fd := t.execute(); fd >= 0 {
				d := t.adopt(int32(fd))
				isStale := func(other *description) bool { return other == d || other.users == 0 }
				signalFiles = append(slices.DeleteFunc(signalFiles, isStale), d)
				d.signals = new(get[signalSet](t, t.arg(1)))
			}
			return made
		},
		"wait4": func(t *thread) result { return t.awaitChild(2, 3, func(r result) bool { return r == 0 }) },
		"waitid": func(t *thread) result {
			const pidOffset = 16
			return t.awaitChild(3, 4, func(r result) bool { return r == 0 && get[int32](t, t.arg(2)+pidOffset) == 0 })
		},
	}
}

// A signalSet has a bit for each signal.
type signalSet uint64

func setOf(signals ...syscall.Signal) (set signalSet) {
	for _, s := range signals {
		set |= 1 << (s - 1)
	}
	return set
}

// These signals do nothing without a handler, or make a process crash. Nothing could continue a stopped process.
var (
	stopping = setOf(syscall.SIGSTOP, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	silent   = setOf(syscall.SIGCHLD, syscall.SIGURG, syscall.SIGWINCH, syscall.SIGCONT) | stopping
	crashing = setOf(syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGILL, syscall.SIGFPE, syscall.SIGABRT, syscall.SIGTRAP)
)

var signalFiles []*description // of signalfd

type signalState struct{ pending, blocked, ignored, caught signalSet }

func (t *thread) readStatus() []byte {
	text, _ := os.ReadFile(fmt.Sprint("/proc/", t.tid, "/status"))
	return text
}

func statusField(status []byte, name string) string {
	_, rest, _ := bytes.Cut(status, []byte("\n"+name+":\t"))
	return string(firstLine(rest))
}

func (t *thread) signals() signalState {
	status := t.readStatus()
	field := func(name string) signalSet {
		set, _ := strconv.ParseUint(statusField(status, name), 16, 64)
		return signalSet(set)
	}
	pending := (field("SigPnd") | field("ShdPnd")) &^ setOf(syscall.SIGSTOP) // That one is from [thread.watch].
	return signalState{pending, field("SigBlk"), field("SigIgn"), field("SigCgt")}
}

// hasSignal reports whether a signal would interrupt the thread's call.
func (t *thread) hasSignal() bool {
	if !t.mayHaveSignal {
		return false
	}
	s := t.signals()
	if t.mayHaveSignal = s.pending != 0; t.maskAt != 0 {
		s.blocked = get[signalSet](t, t.maskAt)
	}
	return s.pending&^s.blocked&^s.ignored&(s.caught|^silent) != 0
}

// restartsCall is the error with which the kernel restarts a call, if the handler of the signal has SA_RESTART.
const restartsCall = syscall.Errno(512)

// interrupt ends a call because of a signal.
func (t *thread) interrupt() result {
	if t.maskAt != 0 { // The handler runs with the mask of the call.
		t.executeAs(syscall.SYS_RT_SIGSUSPEND, t.maskAt, 8)
		return made
	}
	if t.canRestart {
		t.restarts = 1 + t.regs.Orig_rax
	}
	return failure(syscall.EINTR)
}

// receive is called when the kernel is about to deliver a signal. It returns the signal to deliver, or 0.
func (t *thread) receive(s syscall.Signal) syscall.Signal {
	if t.load(); stopping&setOf(s) != 0 {
		return 0
	}
	if silent&setOf(s) == 0 && t.isSignalFromHost() {
		exitByHost(s)
	}
	if t.restarts != 0 {
		t.regs.Orig_rax, t.restarts = t.restarts-1, 0
		t.amend(failure(restartsCall))
	}
	if crashing&setOf(s) == 0 {
		return s
	}
	if state := t.signals(); (state.caught|state.ignored)&setOf(s) == 0 {
		t.crash = fmt.Appendf(nil, "thread %q got signal %d (%v)\n%s", t.name, s, s, t.describeStack())
	}
	return s
}

// signal sends a signal to the process. Linux prefers its first thread.
func (p *process) signal(s syscall.Signal) {
	syscall.Kill(p.pid, s)
	p.noticeSignal()
}

func (p *process) noticeSignal() {
	for _, t := range p.threads {
		t.noticeSignal()
	}
	preferred = p.threads[0]
}

func (t *thread) noticeSignal() {
	if t.mayHaveSignal = true; t.isInterruptible {
		t.isHeld = false
	}
	for _, d := range signalFiles {
		d.wake()
	}
}

// noticeSignals is called when any process may have got a signal.
func noticeSignals() {
	for _, p := range slices.Clone(processes) {
		var registers syscall.PtraceRegs
		if p.hasExited || syscall.PtraceGetRegs(p.threads[0].tid, &registers) != nil { // It has got SIGKILL.
			p.reap()
		} else {
			p.noticeSignal()
		}
	}
}

func (t *thread) kill() result {
	const supervisor = 1
	if t.number(0) == supervisor {
		return failure(syscall.EPERM)
	}
	t.noteKill()
	target := int(t.number(1))
	isToThread := t.regs.Orig_rax == syscall.SYS_TGKILL && syscall.Signal(t.number(2)) != syscall.SIGKILL
	if t.execute(); !isToThread {
		noticeSignals()
	} else if i := slices.IndexFunc(threads, func(t *thread) bool { return t.tid == target }); i >= 0 {
		threads[i].noticeSignal()
	}
	return made
}

// awaitChild takes the places of the arguments with the options and the usage of resources.
func (t *thread) awaitChild(options, usage int, wouldWait func(result) bool) result {
	r := t.attempt(options, t.arg(options)|syscall.WNOHANG, &exits, func(r result) bool {
		return t.arg(options)&syscall.WNOHANG == 0 && wouldWait(r)
	})
	if r == made {
		put(t, t.arg(usage), syscall.Rusage{})
	}
	return r
}
