// Package recorder applies the system calls of this process to the model of package disk. The runtime of raftcheck
// exact passes it the calls that change files. It works only on Linux.
package recorder

import "github.com/raftcheck/raftcheck/internal/disk"

// A Call is a system call on a file of a disk.
type Call struct {
	disk.Op
	Grows bool // It fails on a full disk.
	Stack Stack
}
