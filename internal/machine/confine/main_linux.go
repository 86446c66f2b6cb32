//go:build amd64 || arm64

// Command confine replaces itself by the program that the variable RAFTCHECK_CONFINED names. That program can compute,
// and use the descriptors that it inherits. The kernel refuses all else from its first instruction on: files, sockets,
// threads, other processes, and signals to them. See [machine.Confined].
//
// This command must not import package os. In the runtime for whole programs, that package waits for the first step.
package main

import (
	"runtime"
	"syscall"
	"unsafe"
)

// limits are the limits of the program's resources.
var limits = map[int]uint64{
	syscall.RLIMIT_DATA:   1 << 30,
	syscall.RLIMIT_AS:     6 << 30, // Go reserves more than it uses, and so does the memory that the test shares.
	syscall.RLIMIT_FSIZE:  4 << 20, // of standard error
	syscall.RLIMIT_NOFILE: 32,
	syscall.RLIMIT_CORE:   0,
}

// Package syscall lacks these numbers for one of the processors.
var (
	onAMD64      = runtime.GOARCH == "amd64"
	architecture = map[bool]uint32{true: 0xc000003e, false: 0xc00000b7}[onAMD64]
	sysSeccomp   = map[bool]uintptr{true: 317, false: 277}[onAMD64]
	sysGetrandom = map[bool]uintptr{true: 318, false: 278}[onAMD64]
)

func main() {
	for resource, most := range limits {
		var limit syscall.Rlimit
		check("getrlimit", syscall.Getrlimit(resource, &limit))
		most = min(most, limit.Max)
		check("setrlimit", syscall.Setrlimit(resource, &syscall.Rlimit{Cur: most, Max: most}))
	}
	path, _ := syscall.Getenv("RAFTCHECK_CONFINED")
	args, err := syscall.SlicePtrFromStrings([]string{path})
	check("the path", err)
	env, err := syscall.SlicePtrFromStrings(syscall.Environ())
	check("the environment", err)

	// The filter allows execve only with this key in two unused arguments. The key does not survive that call.
	var key [2]uint32
	_, _, errno := syscall.RawSyscall(sysGetrandom, uintptr(unsafe.Pointer(&key)), unsafe.Sizeof(key), 0)
	checkErrno("getrandom", errno)
	install(compile(allowed(key)))
	_, _, errno = syscall.RawSyscall6(syscall.SYS_EXECVE, uintptr(unsafe.Pointer(args[0])),
		uintptr(unsafe.Pointer(&args[0])), uintptr(unsafe.Pointer(&env[0])), uintptr(key[0]), uintptr(key[1]), 0)
	checkErrno("execve", errno)
}

// A rule allows a system call if its arguments meet all conditions.
type rule struct {
	call       uint32
	conditions []condition
}

// A condition says that the lower half of an argument has a value, except for some bits.
type condition struct{ argument, value, except uint32 }

func allow(call uint32, conditions ...condition) rule { return rule{call, conditions} }

// allowed returns what Go's runtime needs with one thread and a virtual clock.
func allowed(key [2]uint32) []rule {
	const archPrctl, privateFutex, threadClock = 158, 128, 3
	const private = syscall.MAP_PRIVATE | syscall.MAP_ANON | syscall.MAP_FIXED | syscall.MAP_NORESERVE
	var rules []rule
	for _, call := range []uint32{
		syscall.SYS_READ, syscall.SYS_WRITE, syscall.SYS_MUNMAP, syscall.SYS_EXIT_GROUP, syscall.SYS_SCHED_YIELD,
		syscall.SYS_RT_SIGACTION, syscall.SYS_RT_SIGPROCMASK, syscall.SYS_RT_SIGRETURN, syscall.SYS_SIGALTSTACK,
		syscall.SYS_EPOLL_CREATE1, syscall.SYS_EPOLL_CTL, syscall.SYS_EPOLL_PWAIT, syscall.SYS_EVENTFD2,
		syscall.SYS_GETPID, syscall.SYS_GETTID, syscall.SYS_TIMER_SETTIME,
	} {
		rules = append(rules, allow(call))
	}
	if onAMD64 {
		rules = append(rules, allow(archPrctl))
	}
	return append(rules,
		// The limit on data would not count other memory.
		allow(syscall.SYS_MMAP, condition{3, 0, private}),
		allow(syscall.SYS_MMAP, condition{3, syscall.MAP_SHARED | syscall.MAP_NORESERVE, 0}),
		// Other futexes and locks of files could reach other processes.
		allow(syscall.SYS_FUTEX, condition{1, privateFutex, 1}),
		allow(syscall.SYS_FCNTL, condition{1, syscall.F_GETFD, 0}),
		allow(syscall.SYS_TGKILL, condition{0, uint32(syscall.Getpid()), 0}),
		allow(syscall.SYS_TIMER_CREATE, condition{0, threadClock, 0}),
		allow(syscall.SYS_EXECVE, condition{3, key[0], 0}, condition{4, key[1], 0}),
	)
}

// compile returns a seccomp filter. Calls without a rule fail with EPERM.
func compile(rules []rule) []syscall.SockFilter {
	const (
		load, and, skipUnless, result = 0x20, 0x54, 0x15, 0x06
		pass, refuse                  = 0x7fff0000, 0x50000 | uint32(syscall.EPERM)
		callAt, architectureAt        = 0, 4 // offsets in struct seccomp_data
		argumentsAt                   = 16
	)
	var filter []syscall.SockFilter
	for _, r := range rules {
		left := 2 + len(r.conditions)
		require := func(offset, value, except uint32) {
			left--
			filter = append(filter,
				syscall.SockFilter{Code: load, K: offset},
				syscall.SockFilter{Code: and, K: ^except},
				syscall.SockFilter{Code: skipUnless, K: value, Jf: uint8(3*left + 1)}) // to the next rule
		}
		require(callAt, r.call, 0)
		require(architectureAt, architecture, 0)
		for _, c := range r.conditions {
			require(argumentsAt+8*c.argument, c.value, c.except)
		}
		filter = append(filter, syscall.SockFilter{Code: result, K: pass})
	}
	return append(filter, syscall.SockFilter{Code: result, K: refuse})
}

// install installs a filter for all threads.
func install(filter []syscall.SockFilter) {
	const noNewPrivileges, setFilter, allThreads = 38, 1, 1
	runtime.LockOSThread()
	_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, noNewPrivileges, 1, 0)
	checkErrno("prctl", errno)
	program := syscall.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	left, _, errno := syscall.RawSyscall(sysSeccomp, setFilter, allThreads, uintptr(unsafe.Pointer(&program)))
	if errno == 0 && left != 0 { // the number of a thread without the filter
		errno = syscall.ESRCH
	}
	checkErrno("seccomp", errno)
}

func checkErrno(what string, errno syscall.Errno) {
	if errno != 0 {
		check(what, errno)
	}
}

func check(what string, err error) {
	if err != nil {
		println("raftcheck cannot confine a process on this machine:", what+":", err.Error())
		syscall.Exit(1)
	}
}
