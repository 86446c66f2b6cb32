//go:build linux && (amd64 || arm64)

package storage

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
)

const (
	pageSize   = 4096 // is written by the kernel as a whole
	sectorSize = 512  // is written by the disk as a whole
)

// A name is an entry in a directory.
type name struct {
	dir  *file
	base string
}

func (n name) String() string {
	if n.dir == nil {
		return ""
	}
	return path.Join(n.dir.name.String(), n.base)
}

// A change of names, or of the length of a file, is atomic. A file system writes these changes to its journal.
type change struct {
	what   string         // such as "the rename of a to b"
	keeper string         // the file whose sync keeps it
	names  map[name]*file // after the change
	stack  []uintptr      // of the call
}

// A file is a file or a directory.
type file struct {
	disk   *Disk
	name   name
	isDir  bool
	length int64 // that a process sees

	synced int64            // the length without writes
	pages  map[int64][]byte // the content without writes; a page without an entry has zeros
	writes []write          // since the last sync

	writer  []uintptr // the stack of the first of them
	failed  []uintptr // the stack of a sync that failed
	renamed bool      // since the first write

	// fsync forces the journal up to one position, fdatasync up to another.
	fsync, fdatasync int
}

// A write changes the content of a sector, or the length of the file.
type write struct {
	at     int64
	data   []byte // nil if the length becomes at
	tail   bool   // The data are zeros after a truncation, to the end of the page.
	failed bool   // A sync reported an error, and later ones do not write this again.

	// A truncation or an allocation is in the journal.
	position int
	shared   int64 // the smaller one of the old and the new length
}

// touch records that the latest change in the journal is about this file. fdatasync writes only the changes that
// a reader of the file needs.
func (f *file) touch(needed bool) {
	f.fsync = f.disk.position()
	if needed {
		f.fdatasync = f.fsync
	}
}

// write records new content.
func (f *file) write(at int64, data []byte) {
	if f.writer == nil {
		f.writer = callers()
	}
	allocates := false
	for len(data) > 0 {
		page := at / pageSize
		if f.pages[page] == nil {
			f.pages[page], allocates = make([]byte, pageSize), true
		}
		for i := 0; f.failed != nil && i < len(f.writes); i++ {
			if f.writes[i].at/pageSize == page {
				f.writes[i].failed = false // The next sync writes the whole page.
			}
		}
		n := min(len(data), int(sectorSize-at%sectorSize))
		f.writes = append(f.writes, write{at: at, data: bytes.Clone(data[:n])})
		at, data = at+int64(n), data[n:]
		if at > f.length && (len(data) == 0 || at%pageSize == 0) {
			f.length, allocates = at, true
			f.writes = append(f.writes, write{at: at})
		}
	}
	f.touch(allocates)
}

// resize records a truncation or an allocation.
func (f *file) resize(length int64) {
	if length == f.length {
		return
	}
	f.disk.change(fmt.Sprintf("the change of %s from %d to %d bytes", f.name, f.length, length), f.name.String(), f, name{}, name{})
	f.touch(true)
	for i, w := range f.writes {
		if w.failed { // The next sync keeps the new length, but not this.
			f.writes[i].data = w.data[:min(max(length-w.at, 0), int64(len(w.data)))]
		}
	}
	for at := length; f.pages[length/pageSize] != nil && at < min(f.length, pages(length)); at = (at/sectorSize + 1) * sectorSize {
		f.writes = append(f.writes, write{at: at, data: make([]byte, sectorSize-at%sectorSize), tail: true})
	}
	f.writes = append(f.writes, write{at: length, position: f.disk.position(), shared: min(length, f.length)})
	f.length = length
}

// pages returns the length of the pages that a number of bytes needs.
func pages(length int64) int64 { return (length + pageSize - 1) / pageSize * pageSize }

// sync makes the content durable, and the journal up to a position.
func (f *file) sync(position int) {
	f.disk.force(position)
	f.writes = slices.DeleteFunc(f.writes, func(w write) bool {
		if !w.failed {
			f.apply(w)
		}
		return !w.failed
	})
	if len(f.writes) == 0 {
		f.writer, f.failed, f.renamed = nil, nil, false
	}
}

// failSync records a sync with an error. A process still sees the new content.
func (f *file) failSync() {
	f.failed = callers()
	for i, w := range f.writes {
		f.writes[i].failed = w.data != nil
	}
}

func (f *file) apply(w write) {
	if w.data != nil {
		copy(f.pages[w.at/pageSize][w.at%pageSize:], w.data)
		return
	}
	if w.at < f.synced {
		f.cut(w.at)
	}
	f.synced = w.at
}

// cut clears the content after an offset.
func (f *file) cut(at int64) {
	for page, data := range f.pages {
		clear(data[min(max(at-page*pageSize, 0), pageSize):])
	}
}

// onlySync ends the explanation of most lost content.
const onlySync = "only a sync of the file keeps them"

// survive applies the writes that a power loss keeps, if the journal has survived up to a position. It explains
// the loss of others. Without random numbers, it keeps all.
func (f *file) survive(r *rand.Rand, position int) (loss string) {
	most, torn := some(r, len(f.writes)), r != nil && r.IntN(2) == 0
	kept := map[int64]int{}     // the number of writes that have reached a sector
	old := int64(math.MaxInt64) // Later changes of the length are lost, and writes after this place, which are in new blocks.
	lost, total := 0, 0
	for i, w := range f.writes {
		sector := w.at / sectorSize
		if w.data == nil {
			sector = -1 // The length can survive without the content.
		}
		if _, drawn := kept[sector]; !drawn {
			if kept[sector] = most; torn {
				kept[sector] = some(r, len(f.writes))
			}
		}
		if w.position > position {
			old = min(old, pages(w.shared))
		}
		survives := w.at < old && (w.data != nil || old == math.MaxInt64) && (r == nil || w.position > 0 || i < kept[sector] && !w.failed)
		if survives {
			f.apply(w)
		}
		if !w.tail {
			total += len(w.data)
			if !survives {
				lost += len(w.data)
			}
		}
	}
	f.cut(f.synced)
	if lost = max(lost, min(total, int(f.length-f.synced))); lost > 0 {
		loss = fmt.Sprintf("%d of %d unsynced bytes of %s%s; ", lost, total, f.name, caller(f.writer))
		switch {
		case f.failed != nil:
			loss += fmt.Sprintf("a sync%s failed, and later ones do not write them again", caller(f.failed))
		case f.renamed:
			loss += "the file was renamed before a sync"
		default:
			loss += onlySync
		}
	}
	f.length, f.writes, f.writer, f.failed, f.renamed = f.synced, nil, nil, nil, false
	return loss
}

// writeTo creates the file.
func (f *file) writeTo(path string) {
	out, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o600)
	must(err)
	defer out.Close()
	for page, data := range f.pages {
		if page*pageSize < f.length {
			_, err := out.WriteAt(data, page*pageSize)
			must(err)
		}
	}
	must(out.Truncate(f.length))
}

// callers returns the stack of a system call.
func callers() []uintptr {
	stack := make([]uintptr, 32)
	return stack[:runtime.Callers(2, stack)]
}

// caller names the innermost function outside of the standard library, such as " (by main.save, save.go:12)".
func caller(stack []uintptr) string {
	frames := runtime.CallersFrames(stack)
	for standard := ""; ; {
		f, more := frames.Next()
		switch {
		case strings.HasPrefix(f.Function, "syscall.Syscall"):
			standard = path.Dir(path.Dir(f.File)) + "/"
		case standard != "" && !strings.HasPrefix(f.File, standard) && !strings.HasPrefix(f.Function, "golang.org/x/sys/"):
			return fmt.Sprintf(" (by %s, %s:%d)", path.Base(f.Function), path.Base(f.File), f.Line)
		}
		if !more {
			return ""
		}
	}
}
