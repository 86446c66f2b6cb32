//go:build linux && amd64

package supervisor

import (
	"bytes"
	"fmt"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

func systemCalls() map[string]handler {
	return map[string]handler{
		"clone fork vfork": (*thread).clone, "exit": (*thread).exitThread, "exit_group": (*thread).exitProcess,
		"set_tid_address": func(t *thread) result { t.clearsAt = t.arg(0); return toKernel },
		"prctl":           (*thread).prctl,

		"clock_gettime": func(t *thread) result { return reply(t, 1, syscall.NsecToTimespec(readClock(t.number(0)))) },
		"clock_getres":  func(t *thread) result { return reply(t, 1, syscall.NsecToTimespec(1)) },
		"gettimeofday":  func(t *thread) result { return reply(t, 0, syscall.NsecToTimeval(wallClock())) },
		"time":          func(t *thread) result { return reply(t, 0, wallClock()/1e9) + result(wallClock()/1e9) },
		"times":         func(t *thread) result { return reply(t, 0, syscall.Tms{}) + result(now/1e7) },
		"getrusage":     func(t *thread) result { return reply(t, 1, syscall.Rusage{}) },
		"sysinfo": func(t *thread) result {
			const all = mostMemory
			return reply(t, 0, syscall.Sysinfo_t{Uptime: now / 1e9, Totalram: all, Freeram: all / 2, Unit: 1})
		},
		"adjtimex":      func(t *thread) result { return reply(t, 0, clockState()) },
		"clock_adjtime": func(t *thread) result { return reply(t, 1, clockState()) },
		"getrandom": func(t *thread) result {
			t.write(t.arg(0), randomData(t.arg(1)))
			return result(t.arg(1))
		},
		"getcpu":            func(t *thread) result { return reply(t, 0, uint32(0)) + reply(t, 1, uint32(0)) },
		"sched_getaffinity": func(t *thread) result { return reply(t, 2, uint64(1)) + 8 },
		"mincore": func(t *thread) result { // The real answer depends on the cache of the kernel.
			if t.execute() == 0 {
				t.write(t.arg(2), bytes.Repeat([]byte{1}, int((t.arg(1)+pageSize-1)/pageSize)))
			}
			return made
		},

		`sched_setaffinity sched_setscheduler sched_setparam setpriority ioprio_set ioprio_get mlock mlock2 munlock
		mlockall munlockall`: always(0),
		// Libraries try these calls first, and use others on an old kernel.
		`rseq clone3 openat2 statx pidfd_open get_mempolicy set_mempolicy mbind perf_event_open
		sched_getattr sched_setattr pkey_alloc cachestat fchmodat2 name_to_handle_at
		futex_waitv`: always(failure(syscall.ENOSYS)),
		"io_uring_setup seccomp landlock_create_ruleset bpf userfaultfd ptrace unshare": func(t *thread) result {
			return t.lack(protocol.Optional, "", syscall.ENOSYS)
		},
		// Go's io.Copy falls back only after this error.
		"splice": func(t *thread) result { return t.lack(protocol.Probed, "", syscall.EINVAL) },
		"getxattr lgetxattr fgetxattr listxattr llistxattr flistxattr": always(failure(syscall.ENOTSUP)),
		"setxattr lsetxattr fsetxattr": func(*thread) result {
			return failure(devices.Unsupported("extended attributes", syscall.ENOTSUP))
		},
	}
}

// reply writes a value to the address in an argument, and returns 0.
func reply[T any](t *thread, i int, v T) result {
	put(t, t.arg(i), v)
	return 0
}

// readClock returns what a clock shows. Those of processor time are like the monotonic one.
func readClock(id int32) int64 {
	const wall, coarseWall, atomic = 0, 5, 11
	if id == wall || id == coarseWall || id == atomic {
		return wallClock()
	}
	return now
}

func clockState() syscall.Timex { return syscall.Timex{Time: syscall.NsecToTimeval(wallClock())} }

func (t *thread) prctl() result {
	switch t.number(0) {
	case syscall.PR_SET_NAME:
		name := t.text(t.arg(1))
		t.setName(name[:min(len(name), 15)])
	case syscall.PR_SET_PDEATHSIG:
		t.expectsKill = t.expectsKill || syscall.Signal(t.number(1)) == syscall.SIGKILL
	case syscall.PR_SET_DUMPABLE: // It would hide the memory from the supervisor.
		return 0
	case syscall.PR_SET_TSC, syscall.PR_SET_SECCOMP:
		return t.lack(protocol.Optional, fmt.Sprint("with the option ", t.number(0)), syscall.EINVAL)
	}
	return toKernel
}
