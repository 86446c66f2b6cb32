//go:build linux && amd64

package supervisor

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

func fileCalls() map[string]handler {
	// onDisk returns a handler that leaves all other descriptors to the kernel.
	onDisk := func(h func(t *thread, d *description) syscall.Errno) handler {
		return func(t *thread) result {
			if d := t.description(0); d != nil && d.file != nil {
				return failure(h(t, d))
			}
			return toKernel
		}
	}
	return map[string]handler{
		"fsync fdatasync": func(t *thread) result {
			d := t.description(0)
			if d == nil || d.canWait || d.flags()&onlyPath != 0 {
				return toKernel
			} else if d.file == nil {
				return d.syncElsewhere()
			}
			return t.sync(d.file, t.regs.Orig_rax == syscall.SYS_FDATASYNC)
		},
		"getdents64": (*thread).listDirectory,
		"sync":       func(t *thread) result { return t.sync(nil, false) },
		"syncfs": func(t *thread) result {
			if d := t.description(0); d == nil || d.flags()&onlyPath != 0 {
				return toKernel
			} else if d.file == nil { // It belongs to another file system.
				return 0
			}
			return t.sync(nil, false)
		},
		"ftruncate": onDisk(func(t *thread, d *description) syscall.Errno {
			return d.file.Resize(d.fd, int64(t.arg(1)))
		}),
		"fallocate": onDisk(func(t *thread, d *description) syscall.Errno {
			return d.file.Allocate(d.fd, uintptr(t.number(1)), int64(t.arg(2)), int64(t.arg(3)))
		}),
		"sync_file_range fadvise64 readahead": always(0), // They promise nothing.
		"flock": func(t *thread) result {
			return t.lock(1, t.arg(1)|syscall.LOCK_NB, t.arg(1)&syscall.LOCK_NB == 0)
		},

		"mmap": (*thread).mapFile, "msync": (*thread).syncMemory,
		"munmap": func(t *thread) result { return t.changeMemory(func(r devices.Range, _ result) { r.Unmap() }) },
		"mprotect": func(t *thread) result {
			return t.changeMemory(func(r devices.Range, _ result) { r.Protect(uintptr(t.arg(2))) })
		},
		"mremap": func(t *thread) result {
			return t.changeMemory(func(r devices.Range, to result) { r.Move(uintptr(to), uintptr(t.arg(2))) })
		},
	}
}

// listDirectory hides the real inodes and the real order of one call. It orders the names by a hash, as ext4 does.
func (t *thread) listDirectory() result {
	const lengthAt, nameAt = 16, 19
	n := t.execute()
	var entries [][]byte
	for rest := t.read(t.arg(1), uint64(max(n, 0))); len(rest) > nameAt; {
		length := binary.NativeEndian.Uint16(rest[lengthAt:])
		entries, rest = append(entries, rest[:length]), rest[length:]
	}
	nameOf := func(entry []byte) []byte { return entry[nameAt : nameAt+bytes.IndexByte(entry[nameAt:], 0)] }
	for _, entry := range entries {
		binary.NativeEndian.PutUint64(entry, 1+uint64(crc32.ChecksumIEEE(nameOf(entry))))
	}
	slices.SortFunc(entries, func(a, b []byte) int {
		return cmp.Or(bytes.Compare(a[:8], b[:8]), bytes.Compare(nameOf(a), nameOf(b)))
	})
	t.write(t.arg(1), slices.Concat(entries...))
	return made
}

// awaitDisk lets a sync take its time. Other threads run meanwhile.
func (t *thread) awaitDisk() result {
	if t.deadline != 0 {
		return t.delay(0)
	}
	return t.delay(int64(devices.SyncDuration()))
}

// sync syncs a file, or all files if f is nil.
func (t *thread) sync(f *devices.File, onlyData bool) result {
	if t.deadline == 0 {
		t.syncStart = f.BeginSync()
	}
	if t.awaitDisk() == held {
		return held
	}
	return failure(f.EndSync(t.syncStart, onlyData))
}

// syncedScratch has the paths in [ScratchDirs] that the program has synced and not removed since.
var syncedScratch = map[string]bool{}

// syncElsewhere tells the test if the program relies on a file that its next start will not find.
func (d *description) syncElsewhere() result {
	path := d.path()
	if d.isScratch && !d.isOutput && !strings.HasSuffix(path, " (deleted)") {
		addScratch(path)
	}
	return 0
}

func addScratch(path string) {
	if !syncedScratch[path] {
		syncedScratch[path] = true
		devices.Report(protocol.Record{Kind: protocol.ScratchSynced, Data: []byte(path)})
	}
}

// followScratch updates [syncedScratch] after a successful change of names outside of the disk.
func followScratch(kind protocol.Kind, from, to string) {
	if !syncedScratch[from] {
		return
	}
	if kind == protocol.Remove || kind == protocol.Rename {
		delete(syncedScratch, from)
		devices.Report(protocol.Record{Kind: protocol.ScratchRemoved, Data: []byte(from)})
	}
	if kind == protocol.Rename || kind == protocol.Link {
		addScratch(to)
	}
}

// lock makes a call about the lock of a file, with an argument that does not wait.
func (t *thread) lock(i int, value uint64, waits bool) result {
	r := t.attempt(i, value, &unlocks, func(r result) bool {
		return waits && (r == failure(syscall.EAGAIN) || r == failure(syscall.EACCES))
	})
	if r == made {
		unlocks++
	}
	return r
}

func (t *thread) memory() devices.Range {
	return devices.Range{Space: t.space, Address: uintptr(t.arg(0)), Length: uintptr(t.arg(1))}
}

// mapFile handles shared memory, and the parts of libraries.
func (t *thread) mapFile() result {
	access, flags := t.arg(2), t.arg(3)
	isCode := flags&syscall.MAP_SHARED == 0
	if flags&syscall.MAP_ANON != 0 || isCode && access&syscall.PROT_EXEC == 0 {
		return toKernel
	}
	d := t.description(4)
	switch {
	case d == nil:
	case isCode && strings.Contains(d.path(), "libstdc++"):
		if at := t.execute(); at >= 0 {
			t.replaceRandomDevice(d.path(), uint64(at), t.arg(5), t.arg(1))
		}
		return made
	case !isCode && d.file != nil:
		if at, memory := t.execute(), t.memory(); at >= 0 {
			memory.Address = uintptr(at)
			memory.Unmap() // It replaces what was there.
			d.file.Map(memory, uintptr(t.arg(5)), uintptr(access))
		}
		return made
	}
	return toKernel
}

// changeMemory calls a function with the result of a call that has changed the memory of a file.
func (t *thread) changeMemory(changed func(devices.Range, result)) result {
	if !t.memory().HasFile() {
		return toKernel
	}
	if r := t.execute(); r >= 0 {
		changed(t.memory(), r)
	}
	return made
}

func (t *thread) syncMemory() result {
	if t.number(2)&^syscall.MS_INVALIDATE != syscall.MS_SYNC || t.arg(0)%pageSize != 0 || !t.memory().HasFile() {
		return toKernel
	}
	if t.deadline == 0 {
		t.syncStart = t.memory().BeginSync()
	}
	if t.awaitDisk() == held {
		return held
	}
	return failure(t.memory().EndSync(t.syncStart))
}
