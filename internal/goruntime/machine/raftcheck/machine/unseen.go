//go:build ignore

package machine

import (
	"internal/stringslite"
	"runtime"
	"syscall"
	"unsafe"

	"raftcheck/protocol"
)

// No system call shows how mapped memory or C code changes a file. The test finds these changes by comparing the real
// files with its simulated disk. So the process must not run ahead of the test where the power can fail.

// hasUnseenWrites is true after the first call of C, and after the first writable mapping of a file.
var hasUnseenWrites bool

// beforeChange lets the power fail before a change of a file.
func beforeChange() {
	if hasUnseenWrites {
		await(protocol.Record{Kind: protocol.Changing})
	}
}

// reportSync reports a sync. The power can fail just before it and just after it.
func reportSync(r protocol.Record) {
	if report(r); hasUnseenWrites {
		await(protocol.Record{Kind: protocol.Waiting})
	}
}

var (
	placesOfC = map[uintptr]bool{}
	callsC    bool
)

// beforeC reports the first call of each C function, except for those that only manage memory.
func beforeC(place uintptr) {
	runtime.MachinePin()
	defer runtime.MachineUnpin()
	if placesOfC[place] {
		return
	}
	placesOfC[place] = true
	name := runtime.FuncForPC(place).Name()
	if _, function, ok := stringslite.Cut(name, "._Cfunc_"); ok {
		name = function
	}
	isAllocation := name == "calloc" || name == "realloc" || stringslite.HasSuffix(name, "._cgo_cmalloc")
	if !isAllocation && name != "free" {
		hasUnseenWrites, callsC = true, true
		report(protocol.Record{Kind: protocol.CallsC, Data: []byte(name)})
	}
}

// shareTimeWithC gives the real file the time of its latest change. So stat shows a later change by C code, and the
// next process sees the same time.
func (f *file) shareTimeWithC(fd uintptr) {
	if in := inodeOf(f.inode); callsC {
		now := syscall.NsecToTimespec(in.modified)
		kernel(syscall.SYS_UTIMENSAT, fd, 0, unsafe.Pointer(&[2]syscall.Timespec{now, now}))
		in.modified = 0
	}
}

// A mapping is shared memory with the content of a file on the disk. It keeps the file open.
type mapping struct {
	*file
	address, length, offset uintptr
	writer                  int64 // the caller that has made the memory writable, or 0
}

var mappings []*mapping

// overlap returns the part of the file that a range of addresses has. The length is 0 if they have nothing in common.
func (m *mapping) overlap(address, length uintptr) (offset, common uintptr) {
	from, to := max(address, m.address), min(address+length, m.address+m.length)
	return m.offset + from - m.address, max(from, to) - from
}

func (m *mapping) protect(access uintptr) {
	if m.writer == 0 && access&syscall.PROT_WRITE != 0 {
		m.writer, hasUnseenWrites = caller(), true
		report(protocol.Record{Kind: protocol.Mapped, A: m.number, C: m.writer})
	}
}

// adopt lets the simulated disk take the changes of the memory as writes.
func (m *mapping) adopt() {
	if m.writer != 0 {
		await(protocol.Record{Kind: protocol.Adopt, A: m.number, C: m.writer})
	}
}

// onMemory makes the calls about mappings.
func onMemory(c *call) (uintptr, syscall.Errno) {
	address, length := c.number(0), (c.number(1)+pageSize-1)&^(pageSize-1)
	if c.trap == syscall.SYS_MSYNC {
		return 0, syncMemory(c)
	}
	r, err := c.kernel()
	if err != 0 {
		return 0, err
	}
	if c.trap == syscall.SYS_MMAP {
		address = r // It replaces what was there.
	}
	left := mappings[:0]
	for _, m := range mappings {
		switch _, common := m.overlap(address, length); {
		case common == 0:
		case c.trap == syscall.SYS_MPROTECT:
			m.protect(c.number(2))
		case c.trap == syscall.SYS_MREMAP:
			m.address, m.length, m.offset = r, c.number(2), m.offset+address-m.address
		case common == m.length:
			m.adopt()
			m.release()
			continue
		}
		left = append(left, m)
	}
	mappings = left
	isShared := c.number(3)&(syscall.MAP_SHARED|syscall.MAP_ANONYMOUS) == syscall.MAP_SHARED
	if f := descriptors[c.number(4)]; c.trap == syscall.SYS_MMAP && isShared && f.isOnDisk() {
		f.copies++
		mappings = append(mappings, &mapping{file: f, address: r, length: length, offset: c.number(5)})
		mappings[len(mappings)-1].protect(c.number(2))
	}
	return r, 0
}

// syncs returns the part of a mapping's file that a call syncs.
func (c *call) syncs(m *mapping) (offset, length uintptr) {
	switch f := descriptors[c.number(0)]; c.trap {
	case syscall.SYS_MSYNC:
		if c.number(2)&syscall.MS_SYNC != 0 {
			return m.overlap(c.number(0), c.number(1))
		}
	case syscall.SYS_SYNC, sysSyncfs:
		return m.offset, m.length
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC:
		if f.isOnDisk() && f.inode == m.inode {
			return m.offset, m.length
		}
	}
	return 0, 0
}

// beginSync takes the changes of memory that a call syncs. Those that follow while it runs stay unsynced.
func (c *call) beginSync() {
	runtime.MachinePin()
	defer runtime.MachineUnpin()
	for _, m := range mappings {
		if _, length := c.syncs(m); length > 0 {
			m.adopt()
		}
	}
}

func syncMemory(c *call) syscall.Errno {
	const async = syscall.MS_ASYNC // only checks the addresses
	if _, err := kernel(syscall.SYS_MSYNC, c.number(0), c.number(1), async); err != 0 {
		return err
	}
	for _, m := range mappings {
		offset, length := c.syncs(m)
		if length == 0 {
			continue
		}
		if isFailing() {
			return m.fail(syscall.EIO, true)
		}
		part := (*[16]byte)(unsafe.Pointer(&[2]uintptr{offset, length}))
		reportSync(protocol.Record{Kind: protocol.Sync, A: m.number, B: 1, C: c.writesBefore, Data: part[:]})
	}
	return 0
}
