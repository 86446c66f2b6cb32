//go:build linux && amd64

package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

const (
	currentDir = -100
	onlyPath   = 0x200000 // O_PATH
)

// A place says which arguments of a call have a directory and a path. dir is -1 for the current directory.
type place struct{ dir, path int }

func pathCalls() map[string]handler {
	here, at := func(i int) place { return place{-1, i} }, func(i int) place { return place{i, i + 1} }
	changing := func(kind protocol.Kind, places ...place) handler {
		return func(t *thread) result { return t.changeNames(kind, places...) }
	}
	return map[string]handler{
		"open":   func(t *thread) result { return t.open(here(0), t.arg(1), t.arg(2)) },
		"openat": func(t *thread) result { return t.open(at(0), t.arg(2), t.arg(3)) },
		"creat": func(t *thread) result {
			return t.open(here(0), syscall.O_CREAT|syscall.O_WRONLY|syscall.O_TRUNC, t.arg(1))
		},
		"mkdir": changing(protocol.Mkdir, here(0)), "mkdirat": changing(protocol.Mkdir, at(0)),
		"unlink rmdir": changing(protocol.Remove, here(0)), "unlinkat": changing(protocol.Remove, at(0)),
		"rename": changing(protocol.Rename, here(0), here(1)), "renameat": changing(protocol.Rename, at(0), at(2)),
		"link": changing(protocol.Link, here(0), here(1)), "linkat": changing(protocol.Link, at(0), at(2)),
		"symlink": changing(protocol.Symlink, here(1)), "symlinkat": changing(protocol.Symlink, at(1)),
		"renameat2": func(t *thread) result {
			if noReplace := int32(1); t.number(4) > noReplace {
				return failure(devices.Unsupported("RENAME_EXCHANGE or RENAME_WHITEOUT", syscall.EINVAL))
			}
			return t.changeNames(protocol.Rename, at(0), at(2))
		},
		"mknod":    func(t *thread) result { return t.makeNode(t.arg(1)) },
		"mknodat":  func(t *thread) result { return t.makeNode(t.arg(2)) },
		"truncate": (*thread).truncate,

		"stat lstat fstat": func(t *thread) result { return t.stat(t.arg(1)) },
		"newfstatat":       func(t *thread) result { return t.stat(t.arg(2)) },
		"statfs fstatfs": func(t *thread) result {
			if t.execute() == 0 {
				put(t, t.arg(1), devices.Usage())
			}
			return made
		},
		"chmod":    func(t *thread) result { return t.changeMode(t.target(here(0))) },
		"fchmodat": func(t *thread) result { return t.changeMode(t.target(at(0))) },
		"fchmod":   func(t *thread) result { return t.changeMode(t.resolve(t.number(0), "")) },
		"utimensat": func(t *thread) result {
			times := new(get[[2]syscall.Timespec](t, t.arg(2)))
			if t.arg(2) == 0 {
				times = nil
			}
			return t.changeTimes(t.target(at(0)), times)
		},
		"utime utimes": func(t *thread) result {
			if t.arg(1) == 0 {
				return t.changeTimes(t.target(here(0)), nil)
			}
			words := get[[4]int64](t, t.arg(1))
			times := [2]syscall.Timespec{1: {Sec: words[2], Nsec: 1000 * words[3]}}
			if t.regs.Orig_rax == syscall.SYS_UTIME {
				times[1] = syscall.Timespec{Sec: get[int64](t, t.arg(1)+8)}
			}
			return t.changeTimes(t.target(here(0)), &times)
		},
	}
}

// relative returns a real path as a path on the disk.
func relative(real string) (path string, isOnDisk bool) {
	rest, isBelow := strings.CutPrefix(real, Root)
	return "." + rest, isBelow && (rest == "" || rest[0] == '/')
}

// ownPaths replaces the other names of the files that depend on the process.
var ownPaths = strings.NewReplacer("/dev/fd/", "/proc/self/fd/", "/proc/thread-self/", "/proc/self/",
	"/dev/stdin", "/proc/self/fd/0", "/dev/stdout", "/proc/self/fd/1", "/dev/stderr", "/proc/self/fd/2")

// reach returns a path with which the supervisor reaches a file of the thread.
func (t *thread) reach(dir int32, path string) string {
	if rest, isOwn := strings.CutPrefix(ownPaths.Replace(path), "/proc/self/"); isOwn {
		return fmt.Sprint("/proc/", t.tid, "/", rest)
	} else if strings.HasPrefix(path, "/") {
		return path
	} else if dir == currentDir {
		return fmt.Sprint("/proc/", t.tid, "/cwd/", path)
	}
	return strings.TrimSuffix(fmt.Sprint("/proc/", t.tid, "/fd/", dir, "/", path), "/")
}

// resolve returns the real path of a file, or "" if it does not exist.
func (t *thread) resolve(dir int32, path string) string {
	fd, err := syscall.Open(t.reach(dir, path), onlyPath|syscall.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer syscall.Close(fd)
	return (&description{fd: uintptr(fd)}).path()
}

func (t *thread) named(p place) (dir int32, path string) {
	if dir = currentDir; p.dir >= 0 {
		dir = t.number(p.dir)
	}
	return dir, t.text(t.arg(p.path))
}

// target returns the real path of the file that two arguments name.
func (t *thread) target(p place) string { return t.resolve(t.named(p)) }

// entry is like target for an entry of a directory, which need not exist and may be a symbolic link.
func (t *thread) entry(p place) string {
	dir, path := t.named(p)
	parent, name := filepath.Split(strings.TrimRight(path, "/"))
	if real := t.resolve(dir, parent+"."); real != "" {
		return filepath.Join(real, name)
	}
	return ""
}

func (t *thread) open(p place, flags, mode uint64) result {
	const unnamed = 0x400000
	dir, path := t.named(p)
	pathAt, shown := t.arg(p.path), shownPath(path)
	if match := nameOfThread.FindStringSubmatch(path); match != nil && flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return t.openName(match[1], flags)
	} else if shown == "" && path != "" {
		return failure(syscall.ENOENT)
	} else if shown != path {
		pathAt = t.share(0, []byte(shown+"\x00"))
	} else if flags&(syscall.O_ACCMODE|syscall.O_CREAT|syscall.O_TRUNC|syscall.O_DIRECT) == 0 || flags&onlyPath != 0 {
		return toKernel
	}
	real := t.resolve(dir, shown)
	isNew := real == "" && flags&syscall.O_CREAT != 0
	if isNew {
		real = t.entry(p)
	}
	if _, isOnDisk := relative(real); isOnDisk {
		if err := prepareOpen(flags&unnamed != 0, isNew); err != 0 {
			return failure(err)
		} else if isNew || flags&syscall.O_TRUNC != 0 {
			devices.BeforeChange()
		}
	} else if info, err := os.Stat(real); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		return failure(devices.RefuseChange(real)) // A mount that is read-only does not protect it.
	}
	switch fd := t.executeAs(syscall.SYS_OPENAT, uint64(dir), pathAt, flags&^(syscall.O_DIRECT|syscall.O_SYNC), mode); {
	case fd == failure(syscall.EROFS):
		devices.RefuseChange(filepath.Dir(real))
	case fd >= 0:
		d := t.describe(int32(fd))
		if d.findOnDisk(uintptr(flags), isNew); isNew {
			touchParent(real)
		}
		if flags&syscall.O_DSYNC != 0 {
			d.syncElsewhere()
		}
	}
	return made
}

// nameOfThread matches the file through which pthread_setname_np names another thread.
var nameOfThread = regexp.MustCompile(`^/proc/self/task/(\d+)/comm$`)

// openName opens a file that takes the name of a thread for reports. The real one is read-only.
func (t *thread) openName(tid string, flags uint64) result {
	i := slices.IndexFunc(t.threads, func(other *thread) bool { return strconv.Itoa(other.tid) == tid })
	if i < 0 {
		return failure(syscall.ENOENT)
	}
	if fd := t.executeAs(syscall.SYS_OPEN, t.share(0, []byte(os.DevNull+"\x00")), flags); fd >= 0 {
		t.describe(int32(fd)).names = t.threads[i]
	}
	return made
}

func prepareOpen(isUnnamed, isNew bool) syscall.Errno {
	if isUnnamed {
		return devices.Unsupported("O_TMPFILE", syscall.EOPNOTSUPP)
	} else if isNew {
		return devices.CheckRoom()
	}
	return 0
}

func touchParent(real string) {
	var st syscall.Stat_t
	if _, isOnDisk := relative(real); isOnDisk && syscall.Stat(filepath.Dir(real), &st) == nil {
		devices.Touch(st.Ino)
	}
}

// noteCreation gives a new directory, symbolic link or socket its number and its time.
func noteCreation(real string) (st syscall.Stat_t) {
	if _, isOnDisk := relative(real); isOnDisk && syscall.Lstat(real, &st) == nil {
		devices.Created(st.Ino)
		touchParent(real)
	}
	return st
}

// changeNames makes and reports a call that changes directories. The simulated disk has no sockets and no pipes.
func (t *thread) changeNames(kind protocol.Kind, places ...place) result {
	from, to := t.entry(places[0]), t.entry(places[len(places)-1])
	if follows := int32(0x400); t.regs.Orig_rax == syscall.SYS_LINKAT && t.number(4)&follows != 0 {
		from = t.target(places[0])
	}
	path, isOnDisk := relative(to)
	var st syscall.Stat_t
	exists := syscall.Lstat(from, &st) == nil
	if st.Mode&syscall.S_IFMT == syscall.S_IFSOCK || st.Mode&syscall.S_IFMT == syscall.S_IFIFO {
		touchParent(from)
		touchParent(to)
		return toKernel
	} else if !isOnDisk {
		r := t.execute()
		if r == 0 {
			followScratch(kind, from, to)
		}
		if r == failure(syscall.EROFS) && exists == (kind != protocol.Mkdir && kind != protocol.Symlink) {
			devices.RefuseChange(to)
		}
		return made
	}
	old := ""
	switch {
	case kind == protocol.Symlink:
		old = t.text(t.arg(0))
	case len(places) == 2:
		old, _ = relative(from)
	case kind == protocol.Mkdir && !exists:
		if err := devices.CheckRoom(); err != 0 {
			return failure(err)
		}
	}
	if devices.BeforeChange(); t.execute() != 0 {
		return made
	}
	touchParent(from)
	touchParent(to)
	if devices.ReportNames(kind, old, path); kind == protocol.Mkdir {
		devices.ReportMode(path, noteCreation(to).Mode)
	} else if kind == protocol.Symlink {
		noteCreation(to)
	}
	return made
}

// makeNode refuses named pipes, because their open waits in the kernel.
func (t *thread) makeNode(mode uint64) result {
	return t.lack(protocol.Optional, fmt.Sprintf("with the mode %#o", mode&syscall.S_IFMT), syscall.EPERM)
}

func (t *thread) truncate() result {
	real := t.target(place{-1, 0})
	path, isOnDisk := relative(real)
	if !isOnDisk {
		return toKernel
	}
	fd, err := syscall.Open(real, syscall.O_WRONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return toKernel
	}
	defer syscall.Close(fd)
	f := devices.Opened(uintptr(fd), path, syscall.O_WRONLY, false)
	defer f.Release()
	return failure(f.Resize(uintptr(fd), int64(t.arg(1))))
}

func (t *thread) changeMode(real string) result {
	var st syscall.Stat_t
	if path, isOnDisk := relative(real); t.execute() == 0 && isOnDisk && syscall.Stat(real, &st) == nil {
		devices.ReportMode(path, st.Mode)
	}
	return made
}

func (t *thread) changeTimes(real string, times *[2]syscall.Timespec) result {
	var st syscall.Stat_t
	if _, isOnDisk := relative(real); t.execute() == 0 && isOnDisk && syscall.Stat(real, &st) == nil {
		devices.SetTimes(st.Ino, times)
	}
	return made
}

var otherInodes = map[[2]uint64]uint64{}

// stat hides the numbers and times that differ from run to run, or from user to user.
func (t *thread) stat(at uint64) result {
	if t.execute() != 0 {
		return made
	}
	st := get[syscall.Stat_t](t, at)
	kind := st.Mode & syscall.S_IFMT
	isOwn := slices.Contains(ownDevices, st.Dev) ||
		kind != syscall.S_IFREG && kind != syscall.S_IFDIR && kind != syscall.S_IFLNK
	if !devices.Adjust(&st) {
		key := [2]uint64{st.Dev, st.Ino}
		if otherInodes[key] == 0 {
			otherInodes[key] = uint64(len(otherInodes) + 1)
		}
		if st.Dev, st.Ino = 2, otherInodes[key]; isOwn && (kind != syscall.S_IFREG || isRecent(st.Mtim)) {
			st.Mtim = syscall.NsecToTimespec(wallZero + 1e9)
		}
		st.Atim, st.Ctim = st.Mtim, st.Mtim
	}
	put(t, at, st)
	return made
}

var started = time.Now()

// isRecent reports whether a real time is one of this process.
func isRecent(t syscall.Timespec) bool { return time.Unix(t.Unix()).After(started.Add(-time.Second)) }
