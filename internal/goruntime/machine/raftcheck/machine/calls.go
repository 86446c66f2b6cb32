//go:build ignore

package machine

import (
	"internal/strconv"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"raftcheck/devices"
	"raftcheck/protocol"
)

// A call is a system call. It must never be in the heap, because its pointers may point into a stack. Go would not
// update them when this stack moves. TestCallsStayOnTheStack checks this.
type call struct {
	trap uintptr
	syscall.MachineArgs
	syncStart devices.SyncStart
}

// newCall returns a call with arguments that are numbers, pointers or paths.
func newCall(trap uintptr, args ...any) call {
	c := call{trap: trap}
	for i, arg := range args {
		switch arg := arg.(type) {
		case int:
			c.Numbers[i] = uintptr(arg)
		case uintptr:
			c.Numbers[i] = arg
		case unsafe.Pointer:
			c.Pointers[i] = arg
		case string:
			c.Pointers[i] = unsafe.Pointer(unsafe.StringData(arg + "\x00"))
		}
	}
	return c
}

// kernel makes a real system call.
func kernel(trap uintptr, args ...any) (uintptr, syscall.Errno) {
	c := newCall(trap, args...)
	return c.kernel()
}

func (c *call) kernel() (uintptr, syscall.Errno) {
	return syscall.MachineKernel(c.trap, &c.MachineArgs)
}

// onDescriptor implements [devices.Process.Kernel].
func onDescriptor(trap, fd uintptr, p unsafe.Pointer, a, b, c uintptr) (uintptr, syscall.Errno) {
	var args syscall.MachineArgs
	args.Numbers[0] = fd
	args.Numbers[1] = a
	args.Numbers[2] = b
	args.Numbers[3] = c
	args.Pointers[1] = p
	return syscall.MachineKernel(trap, &args)
}

// number returns an argument that is a number.
func (c *call) number(i int) uintptr { return c.Numbers[i] }

// setNumber changes an argument.
func (c *call) setNumber(i int, n uintptr) { c.Numbers[i], c.Pointers[i] = n, nil }

// bytes returns an argument whose length is the next one.
func (c *call) bytes(i int) []byte {
	if c.Pointers[i] == nil {
		return nil
	}
	return unsafe.Slice((*byte)(c.Pointers[i]), c.Numbers[i+1])
}

// vector is like bytes for an array of buffers.
func (c *call) vector(i int) []syscall.Iovec {
	return unsafe.Slice((*syscall.Iovec)(c.Pointers[i]), c.Numbers[i+1])
}

// text returns an argument that is a path.
func (c *call) text(i int) string {
	p := c.Pointers[i]
	n := 0
	for p != nil && *(*byte)(unsafe.Add(p, n)) != 0 {
		n++
	}
	return string(unsafe.Slice((*byte)(p), n))
}

// gather returns the content of several buffers.
func gather(vector []syscall.Iovec) (data []byte) {
	for _, v := range vector {
		data = append(data, unsafe.Slice(v.Base, v.Len)...)
	}
	return data
}

// handle emulates a syscall of the program, on the goroutine that makes it. It first lets the virtual duration of the
// syscall pass, while other goroutines run. It then pins the goroutine, so that the effect is atomic.
func handle(trap uintptr, args syscall.MachineArgs) (uintptr, syscall.Errno) {
	c := call{trap: trap, MachineArgs: args}
	c.modernize()
	if f := descriptors[c.number(0)]; f != nil && f.use == output {
		runtime.MachineCountOutput()
	}

	if wait := c.duration(); wait > 0 {
		c.beginSync()
		time.Sleep(wait) // Other goroutines run meanwhile.
	}
	const pipePollInterval = 10 * time.Millisecond
	for c.wouldBlock() {
		time.Sleep(pipePollInterval)
	}

	runtime.MachinePin()
	defer runtime.MachineUnpin()
	if s := socketOf(c.number(0)); s != nil && c.hasDescriptor() {
		r, err := s.handle(&c)
		if s.blocks && (err == syscall.EAGAIN || err == syscall.EINPROGRESS) {
			reportUnsupported("waited for a socket in blocking mode")
		}
		return r, err
	}
	if r, err, done := onFile(&c); done {
		return r, err
	}
	if r, err, done := onPath(&c); done {
		return r, err
	}
	if r, err, done := onMachine(&c); done {
		return r, err
	}
	return 0, c.refuse()
}

// duration returns how much virtual time a call takes.
func (c *call) duration() time.Duration {
	switch c.trap {
	case syscall.SYS_NANOSLEEP:
		return time.Duration((*syscall.Timespec)(c.Pointers[0]).Nano())
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC, syscall.SYS_SYNC, _SYS_SYNCFS:
		return devices.SyncDuration()
	case syscall.SYS_MSYNC:
		if c.number(2)&syscall.MS_SYNC != 0 {
			return devices.SyncDuration()
		}
	case syscall.SYS_WRITE, syscall.SYS_PWRITE64, syscall.SYS_WRITEV, syscall.SYS_PWRITEV:
		if f := descriptors[c.number(0)]; f.isOnDisk() && f.Flags&syscall.O_DSYNC != 0 {
			return devices.SyncDuration()
		}
	}
	return 0
}

// onMachine handles the syscalls about the process and its machine. done is false for any other syscall.
func onMachine(c *call) (r uintptr, err syscall.Errno, done bool) {
	switch c.trap {
	case syscall.SYS_SOCKET:
		r, err = newSocket(int(c.number(0)), int(c.number(1)), int(c.number(2)))
	case syscall.SYS_GETPID:
		r = uintptr(devices.Machine.PID)
	case _SYS_GETRANDOM:
		r = fillRandom(c.bytes(0))
	case syscall.SYS_CLOCK_GETTIME:
		now := readClock(c.number(0))
		*(*syscall.Timespec)(c.Pointers[1]) = syscall.NsecToTimespec(now)
	case syscall.SYS_GETTIMEOFDAY:
		*(*syscall.Timeval)(c.Pointers[0]) = syscall.NsecToTimeval(time.Now().UnixNano())
	case syscall.SYS_UNAME:
		r, err = c.kernel()
		setNodename((*syscall.Utsname)(c.Pointers[0]))
	case syscall.SYS_SYSINFO:
		*(*syscall.Sysinfo_t)(c.Pointers[0]) = syscall.Sysinfo_t{Totalram: 8 << 30, Freeram: 4 << 30, Unit: 1}
	case syscall.SYS_GETRUSAGE:
		*(*syscall.Rusage)(c.Pointers[1]) = syscall.Rusage{}
	case syscall.SYS_NANOSLEEP, syscall.SYS_SCHED_YIELD, syscall.SYS_SETPRIORITY, syscall.SYS_MLOCK,
		syscall.SYS_MLOCKALL, syscall.SYS_MUNLOCK, syscall.SYS_MUNLOCKALL:
		// These succeed without an effect. The time of a nanosleep has already passed.
	case syscall.SYS_KILL:
		err = kill(int64(c.number(0)), syscall.Signal(c.number(1)))
	case syscall.SYS_WAIT4, syscall.SYS_WAITID:
		err = syscall.ECHILD
	case syscall.SYS_EXECVE:
		devices.ReportLimit(protocol.Optional, "the program tried to start "+c.text(0)+", which failed: "+
			"another process would be outside of the simulation")
		err = syscall.EPERM
	case syscall.SYS_PIPE2, syscall.SYS_SOCKETPAIR, syscall.SYS_EVENTFD2, syscall.SYS_INOTIFY_INIT1:
		runtime.MachinePolls = true // Only this process has these descriptors.
		r, err = c.kernel()
	case syscall.SYS_EXIT_GROUP, syscall.SYS_MADVISE, syscall.SYS_PRLIMIT64, syscall.SYS_GETRLIMIT,
		syscall.SYS_SETRLIMIT, syscall.SYS_UMASK,
		syscall.SYS_GETGROUPS, syscall.SYS_GETPRIORITY, syscall.SYS_PRCTL, syscall.SYS_RT_SIGACTION,
		syscall.SYS_RT_SIGPROCMASK, syscall.SYS_INOTIFY_ADD_WATCH, syscall.SYS_INOTIFY_RM_WATCH:
		r, err = c.kernel()
	case syscall.SYS_SENDFILE, syscall.SYS_SPLICE, _SYS_COPY_FILE_RANGE, _SYS_PIDFD_OPEN:
		err = c.refuseFastPath()
	default:
		return 0, 0, false
	}
	return r, err, true
}

// readClock returns the time of a clock in nanoseconds. Every clock other than the wall clock shows the uptime.
func readClock(id uintptr) int64 {
	uptime := time.Second + time.Since(booted)
	if id == _CLOCK_REALTIME || id == _CLOCK_REALTIME_COARSE {
		return time.Now().UnixNano()
	}
	return int64(uptime)
}

// setNodename replaces the real host name in a result of uname.
func setNodename(uts *syscall.Utsname) {
	field := unsafe.Slice((*byte)(unsafe.Pointer(&uts.Nodename)), len(uts.Nodename))
	clear(field)
	copy(field, "server"+strconv.Itoa(int(devices.Machine.Number)))
}

// kill sends a signal. The machine has no other process.
func kill(pid int64, signal syscall.Signal) syscall.Errno {
	const ownGroup = 0
	real, _ := kernel(syscall.SYS_GETPID)
	isSelf := pid == devices.Machine.PID || pid == int64(real)
	isOwnGroup := pid == ownGroup || pid == -devices.Machine.PID
	if !isSelf && !isOwnGroup {
		return syscall.ESRCH
	}
	if signal != 0 {
		deliver(signal)
	}
	return 0
}

func fillRandom(p []byte) uintptr {
	devices.FillRandom(p)
	return uintptr(len(p))
}

// confine makes the kernel refuse real sockets and other programs. C code and assembly do not call handle.
func confine() {
	const (
		load    = syscall.BPF_LD | syscall.BPF_W | syscall.BPF_ABS
		ifEqual = syscall.BPF_JMP | syscall.BPF_JEQ | syscall.BPF_K
	)
	filter := []syscall.SockFilter{
		{Code: load}, // the number of the call
		{Code: ifEqual, K: syscall.SYS_SOCKET, Jt: 3},
		{Code: ifEqual, K: syscall.SYS_EXECVE, Jt: 2},
		{Code: ifEqual, K: _SYS_EXECVEAT, Jt: 1},
		{Code: syscall.BPF_RET, K: _SECCOMP_RET_ALLOW},
		{Code: syscall.BPF_RET, K: _SECCOMP_RET_ERRNO | uint32(syscall.EPERM)},
	}
	program := &syscall.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	kernel(syscall.SYS_PRCTL, _PR_SET_NO_NEW_PRIVS, 1)
	_, err := kernel(syscall.SYS_PRCTL, syscall.PR_SET_SECCOMP, _SECCOMP_MODE_FILTER, unsafe.Pointer(program))
	if err != 0 {
		devices.ReportHarmlessLimit("this kernel has no seccomp filters, so C code could use the real network")
	}
}
