//go:build ignore

package machine

import "syscall"

// Package syscall lacks these numbers, or has other names for them.
const (
	sysFstatat       = syscall.SYS_NEWFSTATAT
	sysSyncfs        = 306
	sysRenameat2     = 316
	sysGetrandom     = 318
	sysMemfdCreate   = 319
	sysExecveat      = 322
	sysCopyFileRange = 326
	sysStatx         = 332
)

// modernize replaces a call that only amd64 has by the one that all processors have.
func (c *call) modernize() {
	first, second, a := c.Pointers[0], c.Pointers[1], c.Numbers
	switch c.trap {
	case syscall.SYS_OPEN:
		*c = newCall(syscall.SYS_OPENAT, atCurrentDir, first, a[1], a[2])
	case syscall.SYS_CREAT:
		*c = newCall(syscall.SYS_OPENAT, atCurrentDir, first, syscall.O_CREAT|syscall.O_WRONLY|syscall.O_TRUNC, a[1])
	case syscall.SYS_STAT:
		*c = newCall(sysFstatat, atCurrentDir, first, second)
	case syscall.SYS_LSTAT:
		*c = newCall(sysFstatat, atCurrentDir, first, second, atNoFollow)
	case syscall.SYS_ACCESS:
		*c = newCall(syscall.SYS_FACCESSAT, atCurrentDir, first, a[1])
	case syscall.SYS_READLINK:
		*c = newCall(syscall.SYS_READLINKAT, atCurrentDir, first, second, a[2])
	case syscall.SYS_MKDIR:
		*c = newCall(syscall.SYS_MKDIRAT, atCurrentDir, first, a[1])
	case syscall.SYS_RMDIR:
		*c = newCall(syscall.SYS_UNLINKAT, atCurrentDir, first, atRemoveDir)
	case syscall.SYS_UNLINK:
		*c = newCall(syscall.SYS_UNLINKAT, atCurrentDir, first)
	case syscall.SYS_RENAME:
		*c = newCall(syscall.SYS_RENAMEAT, atCurrentDir, first, atCurrentDir, second)
	case syscall.SYS_LINK:
		*c = newCall(syscall.SYS_LINKAT, atCurrentDir, first, atCurrentDir, second)
	case syscall.SYS_SYMLINK:
		*c = newCall(syscall.SYS_SYMLINKAT, first, atCurrentDir, second)
	case syscall.SYS_CHMOD:
		*c = newCall(syscall.SYS_FCHMODAT, atCurrentDir, first, a[1])
	case syscall.SYS_DUP2:
		*c = newCall(syscall.SYS_DUP3, a[0], a[1])
	}
}
