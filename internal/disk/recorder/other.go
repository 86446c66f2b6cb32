//go:build !linux || !(amd64 || arm64)

package recorder

import (
	"math/rand/v2"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/disk"
)

// A Disk is never used on this operating system.
type Disk struct {
	Fault  func(call Call) syscall.Errno
	Synced func()
}

func NewDisk(*disk.Disk) *Disk                             { return nil }
func (*Disk) Mount() string                                { return "" }
func (*Disk) PowerLoss(*rand.Rand, ...disk.Op) []disk.Loss { return nil }
func (*Disk) Close()                                       {}
