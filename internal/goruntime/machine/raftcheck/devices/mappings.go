//go:build linux

package devices

import (
	"syscall"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// No system call shows how mapped memory changes a file. The test finds these changes by comparing the real files with
// its simulated disk. So the process must not run ahead of the test where the power can fail.

// hasUntrackedWrites is true after the first writable mapping of a file, and after [ExpectUntrackedWrites].
var hasUntrackedWrites bool

// ExpectUntrackedWrites is called before code runs whose calls do not reach this package.
func ExpectUntrackedWrites() { hasUntrackedWrites = true }

// BeforeChange lets the power fail before a change of a file or a directory.
func BeforeChange() {
	if hasUntrackedWrites {
		askTest(protocol.Record{Kind: protocol.Changing})
	}
}

// reportSync reports a sync. The power can fail just before it and just after it.
func reportSync(r protocol.Record) {
	Report(r)
	if hasUntrackedWrites {
		askTest(protocol.Record{Kind: protocol.Waiting})
	}
}

// A Range is a range of addresses.
type Range struct {
	// Space tells apart the address spaces of a machine with several processes.
	Space           int
	Address, Length uintptr
}

// A mapping is shared memory with the content of a file on the disk. It keeps the file open.
type mapping struct {
	*File
	Range
	offset uintptr // where the mapping begins in the file
	writer int64   // the caller that has made the memory writable, or 0
}

var mappings []*mapping

func wholePages(length uintptr) uintptr { return (length + pageSize - 1) &^ (pageSize - 1) }

// overlap returns the part of the file that a range has. The length is 0 if they have nothing in common.
func (m *mapping) overlap(r Range) (offset, common uintptr) {
	from := max(r.Address, m.Address)
	to := min(r.Address+wholePages(r.Length), m.Address+m.Length)
	if r.Space != m.Space {
		return 0, 0
	}
	return m.offset + from - m.Address, max(from, to) - from
}

// each calls f for each mapping that overlaps the range.
func (r Range) each(f func(m *mapping)) {
	for _, m := range mappings {
		if _, common := m.overlap(r); common > 0 {
			f(m)
		}
	}
}

// HasFile reports whether a part of the range is the memory of a file.
func (r Range) HasFile() (has bool) {
	r.each(func(*mapping) { has = true })
	return has
}

// Map is called after a shared mapping of the file has been made.
func (f *File) Map(r Range, offset, access uintptr) {
	f.users++
	r.Length = wholePages(r.Length)
	mappings = append(mappings, &mapping{File: f, Range: r, offset: offset})
	r.Protect(access)
}

// Protect is called after mprotect.
func (r Range) Protect(access uintptr) {
	r.each(func(m *mapping) {
		if m.writer == 0 && access&syscall.PROT_WRITE != 0 {
			m.writer = process.Caller()
			hasUntrackedWrites = true
			Report(protocol.MappedArgs{File: m.number, Caller: m.writer}.Record())
		}
	})
}

// Move is called after mremap.
func (r Range) Move(address, length uintptr) {
	r.each(func(m *mapping) {
		m.offset += r.Address - m.Address
		m.Address = address
		m.Length = wholePages(length)
	})
}

// CopyTo is called after a fork has made another address space.
func (r Range) CopyTo(space int) {
	r.each(func(m *mapping) {
		copied := *m
		copied.Space = space
		m.users++
		mappings = append(mappings, &copied)
	})
}

// Unmap is called when the range has lost its memory.
func (r Range) Unmap() {
	left := mappings[:0]
	for _, m := range mappings {
		if _, common := m.overlap(r); common == m.Length {
			m.adopt()
			m.Release()
		} else {
			left = append(left, m)
		}
	}
	mappings = left
}

// adopt lets the simulated disk take the changes of the memory as writes.
func (m *mapping) adopt() {
	if m.writer != 0 {
		askTest(protocol.AdoptArgs{File: m.number, Caller: m.writer}.Record())
	}
}

// BeginSync begins an msync. Changes that follow while it runs stay unsynced.
func (r Range) BeginSync() SyncStart {
	r.each((*mapping).adopt)
	return SyncStart(writes)
}

// EndSync ends an msync.
func (r Range) EndSync(start SyncStart) (err syscall.Errno) {
	r.each(func(m *mapping) {
		isReadOnly := m.Flags&syscall.O_ACCMODE == syscall.O_RDONLY // Linux skips such a mapping.
		if err != 0 || isReadOnly {
			return
		}
		if countTowardFault() {
			m.reportSyncFault()
			err = syscall.EIO
			return
		}

		const onlyData = true
		offset, length := m.overlap(r)
		m.syncPages(offset, length, start, onlyData)
	})
	return err
}
