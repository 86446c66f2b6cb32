package machine

import (
	"fmt"
	"strings"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// These bounds keep a program from taking all memory of the real machine.
const (
	// MostMemory is the number of bytes that a process may keep in memory. Its garbage collector aims at less.
	MostMemory = 2 << 30
	// diskSize is the number of bytes of all files. Holes do not count, and so neither does fallocate.
	diskSize = 256 << 20
	// DiskMemory is the most bytes that a disk takes in the test. It has the cached and the durable content.
	DiskMemory = 3 * diskSize
	// mostUnsynced is the number of bytes after which the kernel writes them to the disk without a sync.
	mostUnsynced = 32 << 20
	// longestLine is the number of bytes after which a line of the output is broken.
	longestLine = 64 << 10
	// mostOutput is how many bytes are kept of what println and C code print.
	mostOutput = 4 << 20
)

// hasRoom reports whether more bytes fit on the disk.
func (in *instance) hasRoom(bytes int64) bool {
	var waiting int64
	for _, w := range in.waiting {
		waiting += int64(len(w.data))
	}
	if waiting > mostUnsynced { // Otherwise they wait, because a sync that has begun must not cover them.
		in.passOnWrites(nil, in.writes)
		waiting = 0
	}
	bytes += waiting
	files := map[*disk.File]bool{}
	for _, file := range in.files.disk.All() {
		files[file] = true
	}
	for _, file := range in.openFiles {
		files[file] = file != nil
	}
	var unsynced int64
	for file, exists := range files {
		if exists {
			bytes, unsynced = bytes+file.Space(), unsynced+file.Unsynced()
		}
	}
	if unsynced > mostUnsynced {
		in.files.disk.SyncAll()
		for _, file := range in.openFiles { // It may have no name.
			if file != nil {
				file.SyncData()
			}
		}
		in.cluster.limits[fmt.Sprintf("a server had more than %d MiB without a sync, so its kernel wrote them to "+
			"the disk", mostUnsynced>>20)] = protocol.Harmless
	}
	if bytes > diskSize {
		in.cluster.limits[in.describeLimit(fmt.Sprintf("the program has filled its disk, so calls failed with ENOSPC. "+
			"A simulated disk has %d MiB", diskSize>>20))] = protocol.Harmful
	}
	return bytes <= diskSize
}

// withFirst returns the stacks of goroutines in an order that begins with one of them.
func withFirst(stacks string, goroutine int64) string {
	if at := strings.Index(stacks, fmt.Sprintf("\ngoroutine %d [", goroutine)); at >= 0 {
		return stacks[at+1:] + "\n" + stacks[:at]
	}
	return stacks
}
