//go:build ignore

package machine

import (
	"internal/strconv"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"raftcheck/protocol"
)

// A file is an open file whose calls need more than the kernel. Copies of a descriptor share it.
type file struct {
	use    use
	number int64 // in records
	flags  uintptr
	inode  uint64
	copies int
}

type use int

const (
	onDisk use = iota // in the machine's directory
	output            // standard output or error
	random            // /dev/urandom
)

var (
	descriptors = map[uintptr]*file{1: {use: output, copies: 1}, 2: {use: output, copies: 1}}
	opened      int64 // number of files so far
	writes      int64 // number of writes so far
)

// disk is what the test has said about the disk.
var disk struct {
	syncTime time.Duration
	isFull   bool
	failIn   int64 // counts down the writes and syncs until one fails; 0 means none

	unmeasured int  // bytes since the test has measured the files
	isAtSize   bool // the latest measurement has left no room
}

const pageSize = 4096

// hasRoom reports whether more bytes fit on the disk. The test measures the files only now and then.
func hasRoom(bytes int) bool {
	if disk.unmeasured += max(bytes, pageSize); disk.unmeasured > 8<<20 || disk.isAtSize {
		disk.unmeasured, disk.isAtSize = 0, await(protocol.Record{Kind: protocol.AskRoom, A: int64(bytes)}) == 0
	}
	return !disk.isAtSize
}

// syncDuration draws the time of a sync. One in a hundred is much slower than the others.
func syncDuration() time.Duration {
	if runtime.MachineRand()%100 == 0 {
		return upTo(disk.syncTime + 50*time.Millisecond)
	}
	return upTo(disk.syncTime)
}

// isFailing reports whether this write or sync fails.
func isFailing() bool {
	if disk.failIn == 0 {
		return false
	}
	disk.failIn--
	return disk.failIn == 0
}

// hasDescriptor reports whether the first argument of a call can be a socket.
func (c *call) hasDescriptor() bool {
	switch c.trap {
	case syscall.SYS_KILL, syscall.SYS_EXIT_GROUP, syscall.SYS_SENDFILE, syscall.SYS_SPLICE, sysCopyFileRange,
		sysPidfdOpen, syscall.SYS_PRLIMIT64, syscall.SYS_SCHED_GETAFFINITY:
		return false
	}
	return true
}

// onFile makes the calls about open files.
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
		err = f.sync(c.trap == syscall.SYS_FDATASYNC, c.writesBefore)
	case syscall.SYS_SYNC, sysSyncfs:
		reportSync(protocol.Record{Kind: protocol.SyncAll})
	case syscall.SYS_FTRUNCATE:
		err = f.resize(fd, int64(c.number(1)))
	case syscall.SYS_FALLOCATE:
		err = f.allocate(fd, c.number(1), int64(c.number(2)), int64(c.number(3)))
	case syscall.SYS_MMAP, syscall.SYS_MUNMAP, syscall.SYS_MPROTECT, syscall.SYS_MREMAP, syscall.SYS_MSYNC:
		r, err = onMemory(c)
	case syscall.SYS_FSTAT:
		if r, err = c.kernel(); err == 0 {
			adjust((*syscall.Stat_t)(c.Pointers[1]))
		}
	case syscall.SYS_CLOSE:
		r, err = c.kernel()
		release(fd)
	case syscall.SYS_DUP, syscall.SYS_DUP3, syscall.SYS_FCNTL:
		r, err = c.kernel()
		if err == 0 && (c.trap != syscall.SYS_FCNTL || isDuplication(c.number(1))) {
			f.copyTo(r)
		} else if err == 0 && c.number(1) == syscall.F_SETFL && f != nil {
			f.flags = f.flags&^syscall.O_APPEND | c.number(2)&syscall.O_APPEND
		}
	case syscall.SYS_SYNC_FILE_RANGE, syscall.SYS_FADVISE64, syscall.SYS_READAHEAD: // They promise nothing.
	case syscall.SYS_IOCTL:
		if request := c.number(1); request>>8&0xff == 'T' { // is about terminals and pipes
			r, err = c.kernel()
		} else {
			err = lack("the ioctl 0x"+strconv.FormatUint(uint64(request), 16), syscall.ENOTTY)
		}
	case syscall.SYS_PREAD64, syscall.SYS_READV, syscall.SYS_PREADV, syscall.SYS_LSEEK, syscall.SYS_GETDENTS64,
		syscall.SYS_FLOCK, syscall.SYS_FCHDIR, sysMemfdCreate, syscall.SYS_GETSOCKOPT, syscall.SYS_SETSOCKOPT,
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
	const readable = 1
	poll, noTime := [2]int32{int32(fd), readable}, syscall.Timespec{}
	ready, err := kernel(syscall.SYS_PPOLL, unsafe.Pointer(&poll), 1, unsafe.Pointer(&noTime))
	return ready == 0 || err == syscall.EINTR
}

func isDuplication(command uintptr) bool {
	return command == syscall.F_DUPFD || command == syscall.F_DUPFD_CLOEXEC
}

// isOnDisk, like the other methods, accepts a file that is nil. Such a descriptor needs only the kernel.
func (f *file) isOnDisk() bool { return f != nil && f.use == onDisk }

func (f *file) copyTo(fd uintptr) {
	if release(fd); f != nil {
		descriptors[fd] = f
		f.copies++
	}
}

func release(fd uintptr) {
	if f := descriptors[fd]; f != nil {
		delete(descriptors, fd)
		f.release()
	}
}

func (f *file) release() {
	if f.copies--; f.copies == 0 && f.use == onDisk {
		report(protocol.Record{Kind: protocol.Released, A: f.number})
	}
}

// reportMode reports the mode of an open file, so that it survives a power loss.
func reportMode(fd uintptr) {
	if path, isOnDisk := relative(realPath(fd)); isOnDisk {
		report(protocol.Record{Kind: protocol.Mode, A: int64(stat(fd).Mode), Data: []byte(path)})
	}
}

func (f *file) write(c *call, data []byte) (uintptr, syscall.Errno) {
	if f != nil && f.use == output {
		report(protocol.Record{Kind: protocol.Print, Data: data})
		return uintptr(len(data)), 0
	}
	if !f.isOnDisk() || len(data) == 0 {
		return c.kernel()
	}
	fd, at := c.number(0), c.number(3)
	if f.flags&syscall.O_APPEND != 0 {
		at = uintptr(stat(fd).Size)
	} else if c.trap == syscall.SYS_WRITE || c.trap == syscall.SYS_WRITEV {
		at, _ = kernel(syscall.SYS_LSEEK, fd, 0, 1)
	}
	if isFailing() {
		return 0, f.fail(syscall.EIO, false)
	}
	if disk.isFull { // Only the last page of the file has room.
		room := (stat(fd).Size+4095)&^4095 - int64(at)
		if room <= 0 || room < int64(len(data)) && c.trap != syscall.SYS_WRITE && c.trap != syscall.SYS_PWRITE64 {
			return 0, f.fail(syscall.ENOSPC, false)
		}
		if room < int64(len(data)) {
			c.setNumber(2, uintptr(room))
		}
	}
	if !hasRoom(len(data)) {
		return 0, syscall.ENOSPC
	}
	beforeChange()
	n, err := c.kernel()
	if err == syscall.ENOSPC {
		reportLimit("the real file system that has the files of the servers is full. This is no fault of the program")
	}
	if err != 0 {
		return 0, err
	}
	writes++
	f.change(protocol.Record{Kind: protocol.Write, B: int64(at), Data: data[:n]})
	f.shareTimeWithC(fd)
	if f.flags&syscall.O_DSYNC != 0 {
		onlyData := f.flags&syscall.O_SYNC != syscall.O_SYNC
		reportSync(protocol.Record{Kind: protocol.Sync, A: f.number, B: bit(onlyData), C: writes})
	}
	return n, 0
}

// sync only reports the call, because the real files need not survive anything.
func (f *file) sync(onlyData bool, writesBefore int64) syscall.Errno {
	switch {
	case !f.isOnDisk():
	case isFailing():
		return f.fail(syscall.EIO, true)
	default:
		reportSync(protocol.Record{Kind: protocol.Sync, A: f.number, B: bit(onlyData), C: writesBefore})
	}
	return 0
}

func (f *file) resize(fd uintptr, length int64) syscall.Errno {
	if f.isOnDisk() {
		beforeChange()
	}
	_, err := kernel(syscall.SYS_FTRUNCATE, fd, uintptr(length))
	if err == 0 && f.isOnDisk() {
		f.change(protocol.Record{Kind: protocol.Resize, B: length})
		f.shareTimeWithC(fd)
	}
	return err
}

// allocate makes a file longer, or clears a part of it. A new part is a hole, which needs no memory.
func (f *file) allocate(fd, mode uintptr, at, bytes int64) syscall.Errno {
	const keepsLength, punches, clears = 1, 2, 0x10
	if f.isOnDisk() && (mode == punches|keepsLength || mode&^keepsLength == clears) {
		if _, err := kernel(syscall.SYS_FALLOCATE, fd, punches|keepsLength, int(at), int(bytes)); err != 0 {
			return lack("a hole in a file", err)
		}
		await(protocol.Record{Kind: protocol.Adopt, A: f.number, C: caller()})
		mode &= keepsLength
	}
	length := at + bytes
	switch {
	case mode > keepsLength:
		return lack("fallocate with the mode "+strconv.Itoa(int(mode)), syscall.EOPNOTSUPP)
	case length <= stat(fd).Size:
		return 0
	case disk.isFull && f.isOnDisk():
		return f.fail(syscall.ENOSPC, false)
	case mode == keepsLength:
		return 0
	}
	return f.resize(fd, length)
}

// change reports a change of the file's content.
func (f *file) change(r protocol.Record) {
	r.A, r.C = f.number, caller()
	inodeOf(f.inode).modified = time.Now().UnixNano()
	report(r)
}

// fail reports that a fault makes a call fail, and returns the error.
func (f *file) fail(err syscall.Errno, isSync bool) syscall.Errno {
	r := protocol.Record{Kind: protocol.Failed, B: bit(isSync), C: caller()}
	if f != nil {
		r.A = f.number
	}
	report(r)
	return err
}

// A stack has the innermost calls of a goroutine.
type stack [24]uintptr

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
	for frames, more := runtime.CallersFrames(append([]uintptr(nil), s[:n]...)), true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		lines = append(lines, f.Function+"\t"+f.File+":"+strconv.Itoa(f.Line)+"\n"...)
	}
	report(protocol.Record{Kind: protocol.Caller, A: number, Data: lines})
	return number
}

func stat(fd uintptr) (st syscall.Stat_t) {
	kernel(syscall.SYS_FSTAT, fd, unsafe.Pointer(&st))
	return st
}

// An inode has what stat says about a file in place of the kernel, because the real values differ from run to run.
type inode struct {
	number   uint64
	modified int64 // or 0 if this process has not changed the file; the test then has set the real time
}

var (
	// inodes is a list, because the layout of a map would depend on the real numbers.
	inodes     []*inode
	realInodes []uint64
	device     = stat(protocol.Root).Dev
)

// inodeOf returns the inode of a file on the disk by its real number.
func inodeOf(real uint64) *inode {
	for i := len(realInodes) - 1; i >= 0; i-- {
		if realInodes[i] == real {
			return inodes[i]
		}
	}
	inodes, realInodes = append(inodes, &inode{number: uint64(len(inodes) + 1)}), append(realInodes, real)
	return inodes[len(inodes)-1]
}

func adjust(st *syscall.Stat_t) {
	if st.Dev != device {
		return
	}
	in := inodeOf(st.Ino)
	if in.modified != 0 {
		st.Mtim = syscall.NsecToTimespec(in.modified)
	}
	if st.Size == socketFileSize && st.Blocks == 0 {
		st.Mode, st.Size = st.Mode&^syscall.S_IFMT|syscall.S_IFSOCK, 0
	}
	st.Dev, st.Ino, st.Atim, st.Ctim = 1, in.number, st.Mtim, st.Mtim
	st.Blksize, st.Blocks = 4096, (st.Size+4095)/4096*8
}
