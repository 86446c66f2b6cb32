//go:build linux && (amd64 || arm64)

package recorder

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/disk"
)

// A Disk has the files of one simulated computer:
//
//	d := recorder.NewDisk()
//	defer d.Close()
//	start(d.Mount())
//	losses := d.PowerLoss(random) // at any time, also in Fault
//	start(d.Mount())
//
// Each mount is a directory of its own. Code of the process that has ended may still run. It works in the old
// directory, and changes nothing on the disk.
type Disk struct {
	// Fault is called before each system call that changes or syncs files. If it returns an error, the call fails
	// with it. With ENOSPC, only calls that need space fail. Fault may also sleep, like a disk that hangs.
	Fault func(call disk.Op) syscall.Errno
	// Synced is called after each sync. It may be nil.
	Synced func()

	model  *disk.Disk
	base   string // has a directory for each mount
	mounts int
}

// mu guards all disks and files. It is not held while Fault runs.
var mu sync.Mutex

// A file is a file of a mounted disk. The zero value is any other file.
type file struct {
	*disk.File
	disk *Disk
}

var files = map[inode]file{}

// An inode identifies a file of the operating system.
type inode struct{ device, number uint64 }

func inodeOf(st syscall.Stat_t) inode { return inode{uint64(st.Dev), st.Ino} }

var disks atomic.Int64

// NewDisk returns an empty disk.
func NewDisk() *Disk {
	memory := "/dev/shm"
	if _, err := os.Stat(memory); err != nil {
		memory = os.TempDir()
	}
	name := fmt.Sprintf("raftcheck-disk-%07d-%07d", os.Getpid(), disks.Add(1)) // always of the same length
	d := &Disk{model: disk.New(), base: filepath.Join(memory, name)}
	must(os.RemoveAll(d.base)) // of an earlier process with this number
	return d
}

// Mount returns a directory with the content of the disk. The process that used the disk before must have ended:
// by PowerLoss or by Kill.
func (d *Disk) Mount() string {
	d.mounts++
	root := filepath.Join(d.base, fmt.Sprintf("%04d", d.mounts))
	written, err := d.model.WriteTo(root)
	must(err)
	mu.Lock()
	defer mu.Unlock()
	for at, f := range written {
		files[inodeOf(stat(at))] = file{f, d}
	}
	return root
}

// Kill ends the process that uses the disk. Everything that it has written becomes durable.
func (d *Disk) Kill() {
	mu.Lock()
	defer mu.Unlock()
	d.unmount()
	d.model.SyncAll()
}

// PowerLoss ends the process that uses the disk. See [disk.Disk.PowerLoss].
func (d *Disk) PowerLoss(r *rand.Rand, spared ...disk.Op) []disk.Loss {
	mu.Lock()
	defer mu.Unlock()
	d.unmount()
	return d.model.PowerLoss(r, spared...)
}

// unmount ends the recording of calls.
func (d *Disk) unmount() {
	maps.DeleteFunc(files, func(_ inode, f file) bool { return f.disk == d })
}

// Close removes the files.
func (d *Disk) Close() {
	mu.Lock()
	d.unmount()
	mu.Unlock()
	must(os.RemoveAll(d.base))
}

func must(err error) {
	if err != nil {
		panic("raftcheck: simulated disk: " + err.Error())
	}
}

// A stack is the stack of a system call.
type stack []uintptr

func callers() stack {
	s := make(stack, 32)
	return s[:runtime.Callers(2, s)]
}

// String names the innermost function outside of the standard library, such as "main.save, save.go:12".
func (s stack) String() string {
	frames := runtime.CallersFrames(s)
	for standard := ""; ; {
		f, more := frames.Next()
		switch {
		case strings.HasPrefix(f.Function, "syscall.Syscall"):
			standard = path.Dir(path.Dir(f.File)) + "/"
		case standard == "", strings.HasPrefix(f.File, standard), strings.HasPrefix(f.Function, "golang.org/x/sys/"):
		default:
			return fmt.Sprintf("%s, %s:%d", path.Base(f.Function), path.Base(f.File), f.Line)
		}
		if !more {
			return ""
		}
	}
}
