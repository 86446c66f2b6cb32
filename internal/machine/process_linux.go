//go:build amd64 || arm64

package machine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/internal/machine/supervisor"
	"github.com/raftcheck/raftcheck/internal/process"
)

// ErrUnsupported is nil if this machine can run whole programs. Otherwise it says what they need.
var ErrUnsupported error

// An osProcess is a real process. It ends when this process ends.
type osProcess struct {
	pid           int      // 0 after it has ended
	wake, done    int      // this end of the pipes
	stderr, crash *os.File // in memory
	output        []byte   // what println and C code have printed; it is set at the end
	shared        []byte
	inbox, outbox protocol.Box
	records       []protocol.Record // room for the records of a step
	waited        time.Duration     // for its steps, in real time
	measured      time.Duration     // the value of waited when its memory was measured
	isTooLarge    bool
	isSupervisor  bool
	answer        bool // to the record that has interrupted its step
}

// startProcess starts a command, which waits for its first step. root is the directory of its machine.
func startProcess(command Command, env []string, root string) (_ *osProcess, err error) {
	if err := withholdInherited(); err != nil {
		return nil, err
	}
	p := &osProcess{wake: -1, done: -1, isSupervisor: command.IsNative}
	var theirs []int
	defer func() {
		for _, fd := range theirs {
			syscall.Close(fd)
		}
		if err != nil {
			p.close()
		}
	}()
	inherit := func(fd int, failure error) uintptr {
		if err = errors.Join(err, failure); failure == nil {
			theirs = append(theirs, fd)
		}
		return uintptr(fd)
	}
	for _, file := range []**os.File{&p.stderr, &p.crash} {
		fd, err := memoryFile()
		if err != nil {
			return nil, err
		}
		*file = os.NewFile(uintptr(fd), "output")
	}
	var toNode, toTest [2]int
	files := []uintptr{
		0: inherit(syscall.Open(os.DevNull, syscall.O_CLOEXEC, 0)), 1: p.stderr.Fd(), 2: p.stderr.Fd(),
		protocol.Shared: inherit(memoryFile()), protocol.Root: inherit(syscall.Open(root, syscall.O_CLOEXEC, 0)),
		protocol.Crash: p.crash.Fd(),
	}
	if err = cmp.Or(err, syscall.Pipe2(toNode[:], syscall.O_CLOEXEC)); err != nil {
		return nil, err
	}
	files[protocol.Wake], p.wake = inherit(toNode[0], nil), toNode[1]
	// A process that never reads the pipe must not block this one.
	if err = cmp.Or(syscall.SetNonblock(p.wake, true), syscall.Pipe2(toTest[:], syscall.O_CLOEXEC)); err != nil {
		return nil, err
	}
	files[protocol.Done], p.done = inherit(toTest[1], nil), toTest[0]
	if err = p.share(int(files[protocol.Shared]), command.Environ); err != nil {
		return nil, err
	}
	attributes := &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL} // Ctrl-C is for the test.
	if command.IsNative {
		attributes = inNamespaces()
	}
	process.OnPermanentThread(func() {
		p.pid, err = syscall.ForkExec(command.Path, command.Args, &syscall.ProcAttr{
			Dir: cmp.Or(command.Dir, root), Env: env, Files: files, Sys: attributes,
		})
	})
	return p, err
}

// inNamespaces returns the attributes of a supervisor. It ends by itself when its pipe from the test is closed.
func inNamespaces() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Setpgid:     true,
		AmbientCaps: []uintptr{unix.CAP_NET_ADMIN, unix.CAP_SYS_CHROOT, unix.CAP_SYS_PTRACE, unix.CAP_SYS_ADMIN},
		Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET |
			syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: supervisor.User, HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: supervisor.User, HostID: os.Getegid(), Size: 1}},
	}
}

// withholdInherited keeps the descriptors that this process has inherited from its children. Go does that only for
// those that it opens itself, and a confined process may write to any descriptor.
var withholdInherited = sync.OnceValue(func() error {
	open, err := os.ReadDir("/proc/self/fd")
	for _, entry := range open {
		if fd, _ := strconv.Atoi(entry.Name()); fd > syscall.Stderr {
			syscall.CloseOnExec(fd)
		}
	}
	return err
})

// roomyMemory returns a file system in memory, or "" if it is small, as in a container.
func roomyMemory() string {
	var fs syscall.Statfs_t
	if syscall.Statfs("/dev/shm", &fs) != nil || fs.Bavail*uint64(fs.Bsize) < 1<<30 {
		return ""
	}
	return "/dev/shm"
}

func memoryFile() (int, error) {
	const closeOnExec = 1
	memfdCreate := map[string]uintptr{"amd64": 319, "arm64": 279}[runtime.GOARCH]
	fd, _, err := syscall.Syscall(memfdCreate, uintptr(unsafe.Pointer(new(byte))), closeOnExec, 0)
	if err != 0 {
		return -1, os.NewSyscallError("memfd_create", err)
	}
	return int(fd), nil
}

// share maps the memory that both processes use.
func (p *osProcess) share(fd int, variables []string) (err error) {
	if err := syscall.Ftruncate(fd, protocol.SharedSize); err != nil {
		return err
	}
	const access, flags = syscall.PROT_READ | syscall.PROT_WRITE, syscall.MAP_SHARED | syscall.MAP_NORESERVE
	if p.shared, err = syscall.Mmap(fd, 0, protocol.SharedSize, access, flags); err != nil {
		return os.NewSyscallError("mmap", err)
	}
	var environ protocol.Box
	p.inbox, p.outbox, environ = protocol.Boxes(p.shared)
	for _, variable := range variables {
		environ.Append(protocol.Record{Data: []byte(variable)})
	}
	return nil
}

// run lets the process make a step. It returns nil unless the process has ended.
//
// The calls are raw. Otherwise Go would wake another thread for each step, which takes longer than most steps.
func (p *osProcess) run(timeout time.Duration) *Exit {
	const slice = 100 * time.Millisecond
	var b byte
	if p.answer {
		b = 1
	}
	p.outbox.Clear()
	syscall.RawSyscall(syscall.SYS_WRITE, uintptr(p.wake), uintptr(unsafe.Pointer(&b)), 1)
	hung := false
	for waited := time.Duration(0); !p.isReadable(slice); waited += slice {
		p.boundMemory()
		if waited >= timeout+5*time.Second {
			syscall.Kill(p.pid, syscall.SIGKILL)
		} else if waited >= timeout && !hung {
			hung = true
			syscall.Kill(p.pid, syscall.SIGABRT) // Go prints the stacks.
		}
	}
	n, _, _ := syscall.RawSyscall(syscall.SYS_READ, uintptr(p.done), uintptr(unsafe.Pointer(&b)), 1)
	if p.boundMemory(); n == 1 && !hung && !p.isTooLarge {
		return nil
	}
	if n == 1 { // It has handled the signal, and is idle.
		syscall.Kill(p.pid, syscall.SIGKILL)
	}
	status := p.wait()
	exit := &Exit{Status: status.ExitStatus(), Crash: string(contentOf(p.crash, 0)), Hung: hung}
	exit.TooLarge = p.isTooLarge
	p.output = append(contentOf(p.stderr, p.trimOutput()), '\n')
	if goroutineHeader.Match(p.output) && exit.Status == 2 {
		// Only standard error has the first line of a fatal error. And a program may choose another file for crashes.
		begin := crashHeader.FindIndex(p.output)
		exit.Crash, p.output = string(p.output[begin[0]:]), p.output[:begin[0]]
	}
	if status.Signaled() {
		exit.Status = 128 + int(status.Signal())
		exit.Killed = !hung && slices.Contains(hostSignals, status.Signal())
	}
	return exit
}

// hostSignals can only come from outside of the test, because a simulated signal of these kinds makes a process exit.
var hostSignals = []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP}

// These lines are in a report of Go's runtime.
var (
	goroutineHeader = regexp.MustCompile(`(?m)^goroutine \d+ .*\]:$`)
	crashHeader     = regexp.MustCompile(`(?m)^(panic: |fatal error: |SIG[A-Z]+: |goroutine \d+ )`)
)

func contentOf(f *os.File, from int64) []byte {
	content, _ := io.ReadAll(io.NewSectionReader(f, from, mostOutput))
	return content
}

// boundMemory kills a process that takes too much memory. It looks only after the process has run for a while.
func (p *osProcess) boundMemory() {
	if (p.waited - p.measured).Abs() < 20*time.Millisecond {
		return
	}
	p.measured = p.waited
	p.trimOutput()
	var all, resident int
	pages, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.pid))
	if fmt.Sscan(string(pages), &all, &resident); resident*os.Getpagesize() > MostMemory {
		p.isTooLarge = true
		syscall.Kill(p.pid, syscall.SIGKILL)
	}
}

// trimOutput frees all but the end of the real standard error. It returns where this end begins.
func (p *osProcess) trimOutput() int64 {
	const punchHole = 3
	info, err := p.stderr.Stat()
	if err != nil || info.Size() <= mostOutput {
		return 0
	}
	syscall.Fallocate(int(p.stderr.Fd()), punchHole, 0, info.Size()-mostOutput)
	return info.Size() - mostOutput
}

// isReadable waits up to d until the process has ended its step.
func (p *osProcess) isReadable(d time.Duration) bool {
	const readable = 1
	poll := struct {
		fd             int32
		wanted, result int16
	}{fd: int32(p.done), wanted: readable}
	for left := syscall.NsecToTimespec(int64(d)); ; runtime.Gosched() { // The kernel updates the time.
		n, _, err := syscall.RawSyscall6(syscall.SYS_PPOLL,
			uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&left)), 0, 0, 0)
		if err != syscall.EINTR {
			p.waited += d - time.Duration(left.Nano())
			return n != 0
		}
	}
}

func (p *osProcess) wait() (status syscall.WaitStatus) {
	for err := error(syscall.EINTR); err == syscall.EINTR; {
		_, err = syscall.Wait4(p.pid, &status, 0, nil)
	}
	p.pid = 0
	return status
}

// close kills the process, and frees its memory. The data of its records are then no longer valid.
func (p *osProcess) close() {
	if p.pid > 0 {
		syscall.Kill(p.pid, syscall.SIGKILL)
		p.wait()
	}
	syscall.Close(p.wake)
	syscall.Close(p.done)
	p.stderr.Close()
	p.crash.Close()
	syscall.Munmap(p.shared)
}
