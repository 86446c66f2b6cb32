//go:build linux && (amd64 || arm64)

package recorder

import (
	"fmt"
	"path"
	"runtime"
	"slices"
	"syscall"
	"unsafe"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

// unsupported has renameat2 and copy_file_range. They fail, and programs then use other calls.
var unsupported = map[string][]uintptr{"amd64": {316, 326}, "arm64": {276, 285}}[runtime.GOARCH]

func init() {
	for trap, pointers := range map[uintptr]uint8{ // with a bit for each argument
		syscall.SYS_OPENAT: 0b10, syscall.SYS_MKDIRAT: 0b10, syscall.SYS_UNLINKAT: 0b10,
		syscall.SYS_RENAMEAT: 0b1010, syscall.SYS_LINKAT: 0b1010, syscall.SYS_SYMLINKAT: 0b101,
		syscall.SYS_WRITE: 0b10, syscall.SYS_PWRITE64: 0b10,
		syscall.SYS_TRUNCATE: 0b1, syscall.SYS_FTRUNCATE: 0, syscall.SYS_FALLOCATE: 0, syscall.SYS_MMAP: 0,
		syscall.SYS_FSYNC: 0, syscall.SYS_FDATASYNC: 0, unsupported[0]: 0, unsupported[1]: 0,
	} {
		hooks.DiskCalls[trap] = 1 | pointers<<1
	}
	hooks.DiskCall = func(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (uintptr, syscall.Errno) {
		c := call{trap, args, pointers}
		return c.handle()
	}
}

// A call is a system call that may change files on a disk.
type call struct {
	trap     uintptr
	args     [6]uintptr
	pointers [6]unsafe.Pointer // has those arguments that are pointers
}

// An effect is what a call does to a disk.
type effect struct {
	disk   *Disk
	op     disk.Op
	grows  bool             // It fails on a full disk.
	record func(r1 uintptr) // is called after success
}

// handle makes the call, and records its effect.
func (c *call) handle() (r1 uintptr, err syscall.Errno) {
	if slices.Contains(unsupported, c.trap) {
		return 0, syscall.ENOSYS
	}
	mu.Lock()
	defer mu.Unlock()
	e, err := c.effect()
	if e.disk != nil && e.disk.Fault != nil {
		mu.Unlock()
		fault := e.disk.Fault(e.op)
		mu.Lock()
		if fault == syscall.ENOSPC && !e.grows {
			fault = 0
		}
		if e, err = c.effect(); e.disk != nil { // The power may be lost now.
			err = max(err, fault)
		}
	}
	switch c.trap {
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC:
		if err != 0 {
			c.file(0).FailSync(callers())
		}
	case syscall.SYS_WRITE, syscall.SYS_PWRITE64: // On a full disk, only the last page of the file has room.
		if err == syscall.ENOSPC {
			f := c.file(0)
			if room := f.Room(c.offset(f)); room > 0 {
				c.args[2], err = min(c.args[2], uintptr(room)), 0
			}
		}
	}
	if err != 0 {
		return 0, err
	}
	if r1, err = c.kernel(); err == 0 && e.disk != nil {
		e.record(r1)
		if synced := e.disk.Synced; synced != nil && e.op.Kind == disk.Sync {
			mu.Unlock()
			synced()
			mu.Lock()
		}
	}
	return r1, err
}

// kernel makes the call. It does not tell the scheduler, so no other goroutine runs meanwhile.
func (c *call) kernel() (r1 uintptr, err syscall.Errno) {
	args := c.args
	for i, p := range c.pointers {
		if p != nil {
			args[i] = uintptr(p)
		}
	}
	r1, _, err = syscall.RawSyscall6(c.trap, args[0], args[1], args[2], args[3], args[4], args[5])
	return r1, err
}

// effect returns what the call will do. It has no disk if the call changes none. If simulated disks do not
// support the call, it returns an error.
func (c *call) effect() (e effect, err syscall.Errno) {
	switch c.trap {
	case syscall.SYS_OPENAT, syscall.SYS_MKDIRAT, syscall.SYS_UNLINKAT, syscall.SYS_RENAMEAT:
		if n := c.name(0); n.disk != nil {
			e = c.change(n)
		}
		return e, 0
	case syscall.SYS_LINKAT, syscall.SYS_SYMLINKAT: // as on a file system without links
		arg := map[uintptr]int{syscall.SYS_LINKAT: 2, syscall.SYS_SYMLINKAT: 1}[c.trap]
		if c.name(arg).disk != nil {
			err = syscall.EPERM
		}
		return e, err
	case syscall.SYS_MMAP: // This package does not see writes to memory.
		if c.args[2]&syscall.PROT_WRITE != 0 && c.args[3]&syscall.MAP_SHARED != 0 && c.file(4).disk != nil {
			err = syscall.ENODEV
		}
		return e, err
	}
	f := c.file(0)
	if f.disk == nil {
		return e, 0
	}
	e.disk = f.disk
	switch c.trap {
	case syscall.SYS_WRITE, syscall.SYS_PWRITE64:
		e.op, e.grows = disk.Op{Kind: disk.Write, Path: f.Path(), Bytes: int64(c.args[2])}, c.args[2] > 0
		at := c.offset(f)
		e.record = func(n uintptr) {
			f.Write(at, unsafe.Slice((*byte)(c.pointers[1]), n), callers())
			switch c.flags() & syscall.O_SYNC {
			case syscall.O_SYNC:
				f.Sync()
			case syscall.O_DSYNC:
				f.SyncData()
			}
		}
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC:
		e.op = disk.Op{Kind: disk.Sync, Path: f.Path()}
		e.record = func(uintptr) {
			if !f.IsDir() && stat(descriptor(c.args[0])).Size != f.Size() {
				panic("raftcheck: " + f.Path() + " was changed by a system call that simulated disks do not support")
			}
			if c.trap == syscall.SYS_FSYNC {
				f.Sync()
			} else {
				f.SyncData()
			}
		}
	case syscall.SYS_FALLOCATE: // The new part is a hole, which needs no memory.
		length := f.Size()
		switch c.args[1] {
		case 0:
			length = max(length, int64(c.args[2]+c.args[3]))
		case 1: // keeps the length
		default:
			return effect{}, syscall.EOPNOTSUPP
		}
		c.trap, c.args[1], e.grows = syscall.SYS_FTRUNCATE, uintptr(length), true
		fallthrough
	default:
		e.op = disk.Op{Kind: disk.Resize, Path: f.Path(), Bytes: int64(c.args[1]), Before: f.Size()}
		e.record = func(uintptr) { f.Resize(int64(c.args[1]), callers()) }
	}
	return e, 0
}

// change returns the effect of a call that changes names.
func (c *call) change(n name) effect {
	d, f := n.disk, n.disk.model.Lookup(n.path)
	creation := disk.Op{Kind: disk.Create, Path: n.path}
	create := func(add func(string, disk.Caller) (*disk.File, error), real string) {
		created, err := add(n.path, callers())
		must(err)
		files[inodeOf(stat(real))] = file{created, d}
	}
	switch {
	case c.trap == syscall.SYS_MKDIRAT:
		return effect{d, creation, true, func(uintptr) { create(d.model.Mkdir, text(c.pointers[1])) }}
	case c.trap == syscall.SYS_UNLINKAT:
		op := disk.Op{Kind: disk.Remove, Path: n.path}
		return effect{d, op, false, func(uintptr) { _ = d.model.Remove(n.path, callers()) }}
	case c.trap == syscall.SYS_RENAMEAT:
		to := c.name(2)
		op := disk.Op{Kind: disk.Rename, Path: n.path, To: to.path}
		return effect{d, op, false, func(uintptr) { _ = d.model.Rename(n.path, to.path, callers()) }}
	case f == nil && c.args[2]&syscall.O_CREAT != 0:
		return effect{d, creation, true, func(fd uintptr) { create(d.model.Create, descriptor(fd)) }}
	case f != nil && c.args[2]&syscall.O_TRUNC != 0:
		op := disk.Op{Kind: disk.Resize, Path: n.path, Before: f.Size()}
		return effect{d, op, false, func(uintptr) { f.Resize(0, callers()) }}
	}
	return effect{}
}

// offset returns the place in the file where the next write begins.
func (c *call) offset(f file) int64 {
	if c.flags()&syscall.O_APPEND != 0 {
		return f.Size()
	}
	if c.trap == syscall.SYS_PWRITE64 {
		return int64(c.args[3])
	}
	at, _, _ := syscall.RawSyscall(syscall.SYS_LSEEK, c.args[0], 0, 1)
	return int64(at)
}

// flags returns those with which the file was opened.
func (c *call) flags() uintptr {
	flags, _, _ := syscall.RawSyscall(syscall.SYS_FCNTL, c.args[0], syscall.F_GETFL, 0)
	return flags
}

// file returns the file for an argument that is a descriptor or a path.
func (c *call) file(arg int) file {
	if p := c.pointers[arg]; p != nil {
		return fileAt(text(p))
	}
	return fileAt(descriptor(c.args[arg]))
}

// A name is a path on a disk. The zero value is any other path.
type name struct {
	disk *Disk
	path string
}

// name returns the name for two arguments: a directory and a path.
func (c *call) name(arg int) name { return locate(c.args[arg], text(c.pointers[arg+1])) }

func locate(dir uintptr, to string) name {
	if !path.IsAbs(to) && int32(dir) >= 0 {
		to = path.Join(descriptor(dir), to)
	}
	parent := fileAt(path.Dir(path.Clean(to)))
	if parent.disk == nil {
		return name{}
	}
	return name{parent.disk, path.Join(parent.Path(), path.Base(to))}
}

// descriptor returns a path for an open file.
func descriptor(fd uintptr) string { return fmt.Sprintf("/proc/self/fd/%d", int32(fd)) }

// fileAt returns the file with a path.
func fileAt(path string) file { return files[inodeOf(stat(path))] }

// stat returns an empty result if there is no such file.
func stat(path string) (st syscall.Stat_t) {
	_ = syscall.Stat(path, &st)
	return st
}

// text copies a path.
func text(p unsafe.Pointer) string {
	n := 0
	for *(*byte)(unsafe.Add(p, n)) != 0 {
		n++
	}
	return string(unsafe.Slice((*byte)(p), n))
}
