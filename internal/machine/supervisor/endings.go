//go:build linux && amd64

package supervisor

import (
	"slices"
	"syscall"
	"unsafe"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// reportStderr copies a finished write to standard error. Runtimes and sanitizers print their reports there, and the
// test needs them even if a start script has redirected the descriptor to a file.
func (t *thread) reportStderr() {
	const longest = 64 << 10
	if int(t.number(0)) == syscall.Stderr {
		devices.Report(protocol.Record{Kind: protocol.Stderr, Data: t.read(t.arg(1), min(t.arg(2), longest))})
	}
}

// noteKill marks the processes to which the thread's call may send SIGKILL. A tracer never learns who sent that
// signal, so any other process that dies of it was killed by the host.
func (t *thread) noteKill() {
	signalArg := 1
	if t.regs.Orig_rax == syscall.SYS_TGKILL || t.regs.Orig_rax == syscall.SYS_RT_TGSIGQUEUEINFO {
		signalArg = 2
	}
	if syscall.Signal(t.number(signalArg)) != syscall.SIGKILL {
		return
	}

	target := int(t.number(0))
	isGroup := target <= 0
	for _, p := range processes {
		if isGroup || slices.ContainsFunc(p.threads, func(t *thread) bool { return t.tid == target }) {
			p.expectsKill = true
		}
	}
}

// isSignalFromHost reports whether the signal at which the thread has stopped was sent from outside of the machine's
// PID namespace. Linux gives such a sender the PID 0.
func (t *thread) isSignalFromHost() bool {
	const siUser = 0 // SI_USER
	var info struct {
		_    [2]int32
		code int32
		_    int32
		pid  int32
		_    [108]byte
	}
	r := kernel(syscall.SYS_PTRACE, syscall.PTRACE_GETSIGINFO, uintptr(t.tid), 0, uintptr(unsafe.Pointer(&info)))
	return r == 0 && info.code == siUser && info.pid == 0
}

// exitByHost ends the machine after a signal that neither the test nor the program has sent.
func exitByHost(s syscall.Signal) {
	exit(protocol.Record{A: signalStatus + int64(s), B: int64(protocol.ByHost)})
}

// signalStatus plus the number of a signal is the exit status with which a shell reports that signal.
const signalStatus = 128

// lastCrashed is the latest process that a signal has crashed, or nil.
var lastCrashed *process

// crashOf describes the crash with which the first process has ended, or returns nil. A start script that does not
// exec its server passes on the server's crash as its own exit status.
func crashOf(p *process, status int) []byte {
	if p.crash == nil && lastCrashed != nil && status == signalStatus+int(lastCrashed.status.Signal()) {
		return lastCrashed.crash
	}
	return p.crash
}
