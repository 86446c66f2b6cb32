//go:build linux && amd64

package supervisor

import (
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// Package syscall lacks these numbers.
const (
	sysGetcpu, sysReadMemory, sysWriteMemory, sysSeccomp = unix.SYS_GETCPU, 310, 311, unix.SYS_SECCOMP
	sysPidfdOpen, sysPidfdGetfd, sysMountSetattr         = 434, 438, 442
)

// A handler decides what happens to the call before which a thread stands.
type handler func(*thread) result

// harmless are the calls that neither wait nor show anything of the real machine. They do not stop.
const harmless = `brk madvise rt_sigprocmask rt_sigaction rt_sigreturn rt_sigpending sigaltstack getpid gettid getppid
	getuid geteuid getgid getegid getgroups getresuid getresgid setuid setgid setreuid setregid setresuid setresgid
	setgroups getpgrp getpgid setpgid getsid setsid lseek pread64 preadv set_robust_list get_robust_list execve execveat
	arch_prctl access faccessat faccessat2 getcwd chdir fchdir readlink readlinkat getdents umask uname
	getrlimit setrlimit prlimit64 capget capset pipe pipe2 socketpair eventfd eventfd2 memfd_create membarrier
	getpriority sched_getparam sched_getscheduler sched_get_priority_max sched_get_priority_min inotify_init
	inotify_init1 inotify_add_watch inotify_rm_watch chown fchown lchown fchownat personality shmget shmat shmdt shmctl
	restart_syscall`

// A filter stops a call only if an argument has one of some bits.
var filters = map[string]struct{ arg, bits uint32 }{
	"mmap": {3, syscall.MAP_SHARED | syscall.MAP_DENYWRITE}, "mprotect": {2, syscall.PROT_WRITE},
}

// makeFilter returns the program for seccomp.
func makeFilter() []syscall.SockFilter {
	const load, ifEqual, ifSet, decide, allow, stop = 0x20, 0x15, 0x45, 0x06, 0x7fff0000, 0x7ff00000
	const architecture, amd64, arguments, refuse = 4, 0xc000003e, 16, 0x50000 | uint32(syscall.ENOSYS)
	program := []syscall.SockFilter{
		{Code: load, K: architecture}, {Code: ifEqual, K: amd64, Jt: 1}, {Code: decide, K: refuse}, {Code: load},
	}
	free := strings.Fields(harmless)
	for number, name := range callNames() {
		if f, isFiltered := filters[name]; isFiltered {
			program = append(program, []syscall.SockFilter{
				{Code: ifEqual, K: uint32(number), Jf: 4}, {Code: load, K: arguments + 8*f.arg},
				{Code: ifSet, K: f.bits, Jt: 1}, {Code: decide, K: allow}, {Code: decide, K: stop},
			}...)
		} else if slices.Contains(free, name) {
			program = append(program, []syscall.SockFilter{
				{Code: ifEqual, K: uint32(number), Jf: 1}, {Code: decide, K: allow},
			}...)
		}
	}
	return append(program, syscall.SockFilter{Code: decide, K: stop})
}

var handlers []handler // by number

func handlerOf(number uint64) handler {
	if handlers == nil {
		handlers = make([]handler, len(callNames()))
		for _, group := range []map[string]handler{
			systemCalls(), signalCalls(), waitCalls(), timerCalls(), descriptorCalls(), pollCalls(), transferCalls(),
			socketCalls(), fileCalls(), pathCalls(), aioCalls(),
		} {
			for names, h := range group {
				for name := range strings.FieldsSeq(names) {
					handlers[slices.Index(callNames(), name)] = h
				}
			}
		}
		handlers[sysRandomDevice] = func(*thread) result { return result(random.Uint32()) }
	}
	if number < uint64(len(handlers)) && handlers[number] != nil {
		return handlers[number]
	}
	return func(t *thread) result { return t.lack(protocol.Optional, "", syscall.ENOSYS) }
}

// lack makes a call fail that raftcheck does not simulate, and names it in the result. The form may be "".
func (t *thread) lack(harm protocol.Harm, form string, err syscall.Errno) result {
	call := strings.TrimSpace(CallName(int(t.regs.Orig_rax)) + " " + form)
	devices.ReportLack(harm, "the program made the system call "+call+", which failed: raftcheck does not simulate it")
	return failure(err)
}

// always returns the handler of a call with a fixed result.
func always(r result) handler { return func(*thread) result { return r } }
