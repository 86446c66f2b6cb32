//go:build linux && amd64

package supervisor

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// A process is a process of the program.
type process struct {
	pid, pidfd  int
	threads     []*thread
	descriptors map[int32]*description // those that the supervisor has needed
	vforkedBy   *thread                // waits for its exec or its end; or nil
	crash       []byte                 // describes the signal that has ended it
	hasExited   bool
	status      syscall.WaitStatus
	expectsKill bool // The program itself may have sent it SIGKILL.
	work        int  // in syscalls; see [callsPerTick]

	space int    // numbers its address space
	image        // of its present program
	alarm *timer // or nil
}

// A thread is stopped, except within its methods.
type thread struct {
	*process
	tid      int
	name     string
	regs     syscall.PtraceRegs
	clearsAt uint64 // the futex that says that it has ended
	hasEnded bool
	loop     loop
	spins    int // calls of sched_yield and pauses in a row

	mayHaveSignal bool
	restarts      uint64 // 1 and the number of the call that a signal is interrupting, or 0

	hasCall bool // It stands before a call.
	wait         // of this call
}

var (
	first     *process // The machine's process ends with it.
	processes []*process
	threads   []*thread
	running   *thread // or the thread that ran last
	newborn   []int   // have stopped before the call that has made them
	lastID    int     // of a thread of the program
	spaces    int
)

// reserveID gives the next thread of the namespace a number that only depends on the program.
func reserveID() {
	lastID = max(300, (lastID+1)%32000)
	syscall.Pwrite(lastIDFile, strconv.AppendInt(nil, int64(lastID-1), 10), 0)
}

// freeIDs leaves the low numbers to the supervisor.
func freeIDs() { syscall.Pwrite(lastIDFile, []byte("1"), 0) }

func newProcess(pid int, parent *process) *process {
	spaces++
	p := &process{
		pid: pid, pidfd: int(kernel(sysPidfdOpen, uintptr(pid))), descriptors: map[int32]*description{}, space: spaces,
	}
	if processes = append(processes, p); parent != nil {
		p.image = parent.image
		p.modules, p.rules = nil, map[uint64]rule{}
		for n, d := range parent.descriptors {
			if n >= 0 { // The others belong to calls of the parent.
				p.descriptors[n], d.users = d, d.users+1
			}
		}
		parent.allMemory().CopyTo(p.space)
	}
	return p
}

func (p *process) allMemory() devices.Range { return devices.Range{Space: p.space, Length: 1 << 60} }

func newThread(tid int, p *process) *thread {
	t := &thread{process: p, tid: tid, mayHaveSignal: true}
	threads, p.threads = append(threads, t), append(p.threads, t)
	return t
}

// rename reads the name of the thread.
func (t *thread) rename() {
	name, _ := os.ReadFile(fmt.Sprint("/proc/", t.tid, "/comm"))
	t.setName(strings.TrimSpace(string(name)))
}

func (t *thread) setName(name string) {
	if t.name = name; logsCalls {
		devices.Report(protocol.Record{Kind: protocol.Thread, A: int64(t.tid), Data: []byte(name)})
	}
}

const (
	seccompEvent = 7
	callStop     = syscall.SIGTRAP | 0x80
)

// resume lets the thread run until its next call, or with PTRACE_SYSCALL until the end of this one. It may also end, be
// held, or use up the time of the step.
func (t *thread) resume(how uintptr) {
	t.loop, *sharedClock = loop{}, clock{now, wallZero, readsPerStop} // The stops of [thread.watch] must not change it.
	for signal := syscall.Signal(0); ; {
		sharedClock.now = now
		kernel(syscall.SYS_PTRACE, t.loop.how(how), uintptr(t.tid), 0, uintptr(signal))
		status := t.await()
		if now, signal = sharedClock.now, 0; t.hasEnded {
			t.process.reap()
			return
		}
		switch event := int(status >> 16); {
		case event == seccompEvent && t.loop.isRestarting:
			t.loop.isRestarting = false
		case event == seccompEvent:
			t.load()
			t.hasCall = true
			return
		case status.StopSignal() == callStop:
			t.load()
			return
		case event == syscall.PTRACE_EVENT_EXEC:
			t.exec()
		case event != 0:
			if t.adoptChild(event); t.isHeld {
				return
			}
		case t.loop.isProbe(status.StopSignal()):
			if t.probe(how) {
				return
			}
		case status.StopSignal() == syscall.SIGSEGV && t.load() && t.emulateTicks():
			if t.loop = (loop{}); now >= stepEnd { // The thread may wait for another one.
				return
			}
		default:
			signal, t.loop.isRestarting = t.receive(status.StopSignal()), false
		}
	}
}

// await waits until the thread stops or ends. Other threads can only begin or end meanwhile.
func (t *thread) await() syscall.WaitStatus {
	for {
		tid, status := awaitAny(t)
		if t.hasEnded || tid == t.tid || status.Stopped() && int(status>>16) == syscall.PTRACE_EVENT_EXEC {
			return status
		}
	}
}

// awaitAny waits for an event of any thread. It watches a thread that runs meanwhile, which may be nil.
func awaitAny(watched *thread) (tid int, status syscall.WaitStatus) {
	for {
		r, _, err := syscall.RawSyscall6(syscall.SYS_WAIT4, math.MaxUint64, uintptr(unsafe.Pointer(&status)),
			syscall.WALL, 0, 0, 0)
		if tid = int(r); err == 0 {
			break
		} else if err != syscall.EINTR {
			panic(os.NewSyscallError("wait4", err))
		} else if watched != nil {
			watched.watch()
		}
	}
	if watched != nil && tid == watched.tid && status.Stopped() {
		return tid, status
	}
	switch i := slices.IndexFunc(threads, func(t *thread) bool { return t.tid == tid }); {
	case i < 0 && status.Stopped():
		newborn = append(newborn, tid)
	case i >= 0 && !status.Stopped():
		t := threads[i]
		if t.remove(); tid == t.pid { // The first thread ends last.
			t.hasExited, t.status = true, status
		}
		if t.hasExited && status.Signal() == syscall.SIGKILL && !t.expectsKill {
			exitByHost(syscall.SIGKILL)
		}
	}
	return tid, status
}

func (t *thread) remove() {
	t.hasEnded, t.hasCall = true, false
	hasEnded := func(t *thread) bool { return t.hasEnded }
	threads, t.threads = slices.DeleteFunc(threads, hasEnded), slices.DeleteFunc(t.threads, hasEnded)
}

func (t *thread) clone() result {
	reserveID()
	return toKernel
}

// adoptChild takes over a new thread or process.
func (t *thread) adoptChild(event int) {
	tid := int(must(syscall.PtraceGetEventMsg(t.tid)))
	for freeIDs(); !slices.Contains(newborn, tid); {
		awaitAny(nil)
	}
	newborn = nil
	flags, p := uint64(0), t.process
	if t.regs.Orig_rax == syscall.SYS_CLONE {
		flags = t.arg(0)
	}
	if flags&syscall.CLONE_THREAD == 0 {
		p = newProcess(tid, p)
	}
	child := newThread(tid, p)
	if child.setName(t.name); flags&syscall.CLONE_CHILD_CLEARTID != 0 {
		child.clearsAt = t.arg(3)
	}
	if child.load(); event == syscall.PTRACE_EVENT_VFORK {
		p.vforkedBy, t.isHeld = t, true
	}
}

// leaveProgram is called after an exec, and at the end of the process.
func (p *process) leaveProgram() {
	if p.vforkedBy != nil {
		p.vforkedBy.isHeld, p.vforkedBy = false, nil
	}
	p.allMemory().Unmap()
	hasChanged, exits, unlocks = true, exits+1, unlocks+1
}

// exec handles a new program. The thread now has the number of its process, and the other threads have ended.
func (t *thread) exec() {
	for _, other := range slices.Clone(t.threads) {
		if other != t {
			other.remove()
		}
	}
	if busiest == t.process { // Its command line has changed.
		busiest = nil
	}
	t.tid, t.clearsAt = t.pid, 0
	t.forgetAll(func(n int32) bool {
		_, err := os.Lstat(fmt.Sprint("/proc/", t.pid, "/fd/", n))
		return err != nil
	})
	t.leaveProgram()
	t.finishCall()
	t.prepareProgram()
}

// reap waits for the end of a process that is ending.
func (p *process) reap() {
	for !p.hasExited {
		awaitAny(nil)
	}
	if !slices.Contains(processes, p) {
		return
	}
	if processes = slices.DeleteFunc(processes, func(other *process) bool { return other == p }); p == first {
		p.endMachine()
	}
	if p.crash != nil {
		lastCrashed = p
		devices.Report(protocol.Record{Kind: protocol.Print, Data: fmt.Appendf(nil, "%s\n", firstLine(p.crash))})
	}
	p.forgetAll(func(int32) bool { return true })
	p.leaveProgram()
	p.alarm.stop()
	syscall.Close(p.pidfd)
	noticeSignals()
}

func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	return line
}

func (p *process) endMachine() {
	status := p.status.ExitStatus()
	if p.status.Signaled() {
		status = signalStatus + int(p.status.Signal())
	}
	if status == 0 && len(processes) > 0 {
		devices.ReportLack(protocol.Probed, "the command has exited while its other processes ran, so raftcheck "+
			"ended them. A server must stay in the foreground")
	}
	exit(protocol.Record{A: int64(status), Data: crashOf(p, status)})
}

func (t *thread) exitProcess() result {
	t.resume(syscall.PTRACE_CONT)
	return made
}

// exitThread ends a thread. The first one only waits until the others have ended: the kernel shows the descriptors of a
// process through it.
func (t *thread) exitThread() result {
	hasLeft := func(other *thread) bool { return other.hasCall && other.regs.Orig_rax == syscall.SYS_EXIT }
	switch {
	case len(t.threads) == 1:
		return t.exitProcess()
	case t.tid == t.pid:
		put(t, t.clearsAt, uint32(0))
		t.wakeFutex(t.clearsAt, 1, anyWaiter, true)
		t.clearsAt, t.isHeld = 0, true
		return held
	}
	kernel(syscall.SYS_PTRACE, syscall.PTRACE_CONT, uintptr(t.tid))
	t.await()
	t.wakeFutex(t.clearsAt, 1, anyWaiter, true)
	if len(t.threads) == 1 && hasLeft(t.threads[0]) {
		t.threads[0].isHeld = false
	}
	return made
}
