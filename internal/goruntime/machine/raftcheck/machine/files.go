//go:build ignore

package machine

import (
	"internal/strconv"
	"runtime"
	"syscall"
	"unsafe"

	"raftcheck/devices"
	"raftcheck/protocol"
)

// A file is an open file whose calls need more than the kernel. Copies of a descriptor share it.
type file struct {
	*devices.File // on the disk, or nil
	use           use
	copies        int // the number of descriptors
}

type use int

const (
	onDisk use = iota // in the machine's directory
	output            // standard output or error
	random            // /dev/urandom
)

// descriptors holds the open files that need emulation. The real kernel handles all other files.
var descriptors = map[uintptr]*file{1: {use: output, copies: 1}, 2: {use: output, copies: 1}}

// hasDescriptor reports whether the first argument of a call can be a socket.
func (c *call) hasDescriptor() bool {
	switch c.trap {
	case syscall.SYS_KILL, syscall.SYS_EXIT_GROUP, syscall.SYS_SENDFILE, syscall.SYS_SPLICE, _SYS_COPY_FILE_RANGE,
		_SYS_PIDFD_OPEN, syscall.SYS_PRLIMIT64, syscall.SYS_SCHED_GETAFFINITY:
		return false
	}
	return true
}

// onFile handles the syscalls about open files. done is false for any other syscall.
func onFile(c *call) (r uintptr, err syscall.Errno, done bool) {
	fd := c.number(0)
	f := descriptors[fd]
	switch c.trap {
	case syscall.SYS_WRITE, syscall.SYS_PWRITE64:
		r, err = f.write(c, c.bytes(1))
	case syscall.SYS_WRITEV, syscall.SYS_PWRITEV:
		r, err = f.write(c, gather(c.vector(1)))
	case syscall.SYS_READ:
		if f != nil && f.use == random {
			return fillRandom(c.bytes(1)), 0, true
		}
		r, err = c.kernel()
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC:
		if f.isOnDisk() {
			err = f.EndSync(c.syncStart, c.trap == syscall.SYS_FDATASYNC)
		}
	case syscall.SYS_SYNC, _SYS_SYNCFS:
		if c.trap == syscall.SYS_SYNC || f.isOnDisk() {
			const onlyData = false
			allFiles.EndSync(c.syncStart, onlyData)
		}
	case syscall.SYS_FTRUNCATE, syscall.SYS_FALLOCATE:
		if !f.isOnDisk() {
			r, err = c.kernel()
		} else if c.trap == syscall.SYS_FTRUNCATE {
			err = f.Resize(fd, int64(c.number(1)))
		} else {
			err = f.Allocate(fd, c.number(1), int64(c.number(2)), int64(c.number(3)))
		}
	case syscall.SYS_MMAP, syscall.SYS_MUNMAP, syscall.SYS_MPROTECT, syscall.SYS_MREMAP, syscall.SYS_MSYNC:
		r, err = onMemory(c)
	case syscall.SYS_FSTAT:
		r, err = c.kernel()
		if err == 0 {
			adjust((*syscall.Stat_t)(c.Pointers[1]))
		}
	case syscall.SYS_CLOSE:
		r, err = c.kernel()
		release(fd)
	case syscall.SYS_DUP, syscall.SYS_DUP3, syscall.SYS_FCNTL:
		r, err = c.kernel()
		if err == 0 && (c.trap != syscall.SYS_FCNTL || isDuplication(c.number(1))) {
			f.copyTo(r)
		} else if err == 0 && c.number(1) == syscall.F_SETFL && f.isOnDisk() {
			f.SetFlags(c.number(2))
		}
	case syscall.SYS_SYNC_FILE_RANGE, syscall.SYS_FADVISE64, syscall.SYS_READAHEAD:
		// These are hints, which guarantee no durability.
	case syscall.SYS_IOCTL:
		if request := c.number(1); request>>8&0xff == 'T' { // the _IOC_TYPE of terminals and pipes
			r, err = c.kernel()
		} else {
			err = devices.Unsupported("the ioctl 0x"+strconv.FormatUint(uint64(request), 16), syscall.ENOTTY)
		}
	case syscall.SYS_PREAD64, syscall.SYS_READV, syscall.SYS_PREADV, syscall.SYS_LSEEK, syscall.SYS_GETDENTS64,
		syscall.SYS_FLOCK, syscall.SYS_FCHDIR, _SYS_MEMFD_CREATE, syscall.SYS_GETSOCKOPT, syscall.SYS_SETSOCKOPT,
		syscall.SYS_GETSOCKNAME, syscall.SYS_GETPEERNAME, syscall.SYS_SHUTDOWN:
		r, err = c.kernel()
	case syscall.SYS_FCHMOD, syscall.SYS_FCHOWN:
		if f.isOnDisk() {
			r, err = c.kernel()
			reportMode(fd)
		}
	default:
		return 0, 0, false
	}
	return r, err, true
}

// wouldBlock reports whether the kernel would stop the only thread, because the call reads from an empty pipe.
func (c *call) wouldBlock() bool {
	fd := c.number(0)
	if c.trap != syscall.SYS_READ || !runtime.MachinePolls || descriptors[fd] != nil || socketOf(fd) != nil {
		return false
	}
	flags, err := kernel(syscall.SYS_FCNTL, fd, syscall.F_GETFL)
	if err != 0 || flags&(syscall.O_NONBLOCK|syscall.O_WRONLY) != 0 {
		return false
	}

	poll := pollfd{fd: int32(fd), events: devices.POLLIN}
	var noTime syscall.Timespec
	ready, err := kernel(syscall.SYS_PPOLL, unsafe.Pointer(&poll), 1, unsafe.Pointer(&noTime))
	return ready == 0 || err == syscall.EINTR
}

func isDuplication(command uintptr) bool {
	return command == syscall.F_DUPFD || command == syscall.F_DUPFD_CLOEXEC
}

// isOnDisk, like the other methods, accepts a file that is nil. Such a descriptor needs only the kernel.
func (f *file) isOnDisk() bool { return f != nil && f.use == onDisk }

// copyTo makes fd refer to the file, and releases the file that fd referred to before.
func (f *file) copyTo(fd uintptr) {
	release(fd)
	if f != nil {
		descriptors[fd] = f
		f.copies++
	}
}

// release forgets a descriptor that has been closed.
func release(fd uintptr) {
	if f := descriptors[fd]; f != nil {
		delete(descriptors, fd)
		f.copies--
		if f.copies == 0 && f.use == onDisk {
			f.Release()
		}
	}
}

// reportMode reports the mode of an open file, so that it survives a power loss.
func reportMode(fd uintptr) {
	if path, isOnDisk := relative(realPath(fd)); isOnDisk {
		devices.ReportMode(path, stat(fd).Mode)
	}
}

func (f *file) write(c *call, data []byte) (uintptr, syscall.Errno) {
	switch {
	case f == nil || f.use == random:
		return c.kernel()
	case f.use == output:
		devices.Report(protocol.Record{Kind: protocol.Print, Data: data})
		return uintptr(len(data)), 0
	case c.trap == syscall.SYS_WRITE || c.trap == syscall.SYS_WRITEV:
		return f.Write(c.number(0), data, devices.CurrentOffset)
	case int64(c.number(3)) < 0:
		return 0, syscall.EINVAL
	}
	return f.Write(c.number(0), data, int64(c.number(3)))
}

// beginSync notes which writes an fsync covers, before its duration passes. It ignores other syscalls.
func (c *call) beginSync() {
	runtime.MachinePin()
	defer runtime.MachineUnpin()
	switch f := descriptors[c.number(0)]; c.trap {
	case syscall.SYS_MSYNC:
		c.syncStart = c.memory().BeginSync()
	case syscall.SYS_SYNC, _SYS_SYNCFS:
		c.syncStart = allFiles.BeginSync()
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC:
		if f.isOnDisk() {
			c.syncStart = f.BeginSync()
		}
	}
}

// allFiles is the nil file, which stands for the whole disk in BeginSync and EndSync.
var allFiles *devices.File

// memory returns the first two arguments of a call.
func (c *call) memory() devices.Range {
	return devices.Range{Address: c.number(0), Length: c.number(1)}
}

// onMemory handles the syscalls about memory mappings.
func onMemory(c *call) (uintptr, syscall.Errno) {
	memory := c.memory()
	if c.trap == syscall.SYS_MSYNC {
		return 0, msync(memory, c.number(2), c.syncStart)
	}

	r, err := c.kernel()
	if err != 0 {
		return r, err
	}

	switch c.trap {
	case syscall.SYS_MPROTECT:
		memory.Protect(c.number(2))
	case syscall.SYS_MREMAP:
		memory.Move(r, c.number(2))
	case syscall.SYS_MUNMAP:
		memory.Unmap()
	case syscall.SYS_MMAP:
		prot := c.number(2)
		flags := c.number(3)
		fd := c.number(4)
		offset := c.number(5)

		memory.Address = r
		memory.Unmap() // The new mapping replaces any old ones.
		isShared := flags&(syscall.MAP_SHARED|syscall.MAP_ANONYMOUS) == syscall.MAP_SHARED
		if f := descriptors[fd]; isShared && f.isOnDisk() {
			f.Map(memory, offset, prot)
		}
	}
	return r, err
}

// msync completes an msync that began at start.
func msync(memory devices.Range, flags uintptr, start devices.SyncStart) syscall.Errno {
	isSync := flags&syscall.MS_SYNC != 0
	if isSync && flags&syscall.MS_ASYNC != 0 {
		return syscall.EINVAL
	}

	// With MS_ASYNC, the real kernel only validates the addresses.
	_, err := kernel(syscall.SYS_MSYNC, memory.Address, memory.Length, syscall.MS_ASYNC)
	if err != 0 || !isSync {
		return err
	}
	return memory.EndSync(start)
}

// A stack has the innermost calls of a goroutine.
type stack [maxFrames]uintptr

// maxFrames limits the depth of the stacks that this package inspects.
const maxFrames = 24

var callers = map[stack]int64{}

// caller returns the number of the code that makes the current call. It reports the frames of a new one.
func caller() int64 {
	var s stack
	n := runtime.Callers(2, s[:])
	if number, known := callers[s]; known {
		return number
	}
	number := int64(len(callers) + 1)
	callers[s] = number
	var lines []byte
	frames := runtime.CallersFrames(append([]uintptr(nil), s[:n]...)) // The copy keeps s off the heap.
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		lines = append(lines, f.Function+"\t"+f.File+":"+strconv.Itoa(f.Line)+"\n"...)
	}
	devices.Report(protocol.CallerArgs{Caller: number, Frames: lines}.Record())
	return number
}

func stat(fd uintptr) (st syscall.Stat_t) {
	kernel(syscall.SYS_FSTAT, fd, unsafe.Pointer(&st))
	return st
}

// adjust makes a result of stat deterministic, and shows the placeholder file of a Unix socket as a socket.
func adjust(st *syscall.Stat_t) {
	isSocket := st.Size == socketFileSize && st.Blocks == 0
	isOnDisk := devices.NormalizeStat(st)
	if isOnDisk && isSocket {
		st.Mode = st.Mode&^syscall.S_IFMT | syscall.S_IFSOCK
		st.Size = 0
		st.Blocks = 0
	}
}
