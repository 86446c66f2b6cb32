//go:build amd64 || arm64

package machine

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"unsafe"
)

// A processorSet has a bit for each processor.
type processorSet [128]byte

var pinned struct {
	sync.Mutex
	users   int
	release func() // of the claim, while there are users
}

// allowed returns the processors that this process had before its first [Pin], or nil.
var allowed = sync.OnceValue(func() *processorSet {
	if set := new(processorSet); affinity(syscall.SYS_SCHED_GETAFFINITY, 0, set) == 0 {
		return set
	}
	return nil
})

// Pin keeps this process and its new children on one processor, until release is called. Only one of them runs
// at a time. A supervisor is half as fast if it must wake another processor at each system call.
func Pin() (release func()) {
	if allowed() == nil {
		return func() {}
	}
	pinned.Lock()
	defer pinned.Unlock()
	if pinned.users++; pinned.users == 1 {
		var present uint32
		var only processorSet
		getcpu := map[string]uintptr{"amd64": 309, "arm64": 168}[runtime.GOARCH]
		syscall.RawSyscall(getcpu, uintptr(unsafe.Pointer(&present)), 0, 0)
		processor, release := claim("raftcheck", allowed(), int(present))
		only[processor/8], pinned.release = 1<<(processor%8), release
		setAffinity(&only)
	}
	return func() {
		pinned.Lock()
		defer pinned.Unlock()
		if pinned.users--; pinned.users == 0 {
			setAffinity(allowed())
			pinned.release()
		}
	}
}

// claim chooses a processor of a set that has the fewest claims of a group, preferably the present one. A claim is the
// abstract name of a socket that does not listen. So other processes see it, and it ends with this process.
func claim(group string, set *processorSet, present int) (processor int, release func()) {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return present, func() {}
	}
	for i, size := 0, 8*len(set); ; i++ {
		if processor = (present + i) % size; set[processor/8]&(1<<(processor%8)) == 0 {
			continue
		}
		name := fmt.Sprintf("@%s/processor/%d/%d", group, processor, i/size)
		if syscall.Bind(fd, &syscall.SockaddrUnix{Name: name}) != syscall.EADDRINUSE { // Other errors only cost time.
			return processor, func() { syscall.Close(fd) }
		}
	}
}

// setAffinity changes all threads, also those that begin meanwhile. An error only costs time.
func setAffinity(set *processorSet) {
	for changed, before := map[int]bool{}, -1; len(changed) > before; {
		before = len(changed)
		threads, _ := os.ReadDir("/proc/self/task")
		for _, thread := range threads {
			tid, _ := strconv.Atoi(thread.Name())
			affinity(syscall.SYS_SCHED_SETAFFINITY, tid, set)
			changed[tid] = true
		}
	}
}

func affinity(trap uintptr, tid int, set *processorSet) syscall.Errno {
	_, _, err := syscall.RawSyscall(trap, uintptr(tid), uintptr(len(set)), uintptr(unsafe.Pointer(set)))
	return err
}
