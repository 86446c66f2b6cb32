//go:build ignore

package machine

import "syscall"

// Package syscall lacks these numbers, or has other names for them.
const (
	sysFstatat       = syscall.SYS_FSTATAT
	sysSyncfs        = 267
	sysRenameat2     = 276
	sysGetrandom     = 278
	sysMemfdCreate   = 279
	sysExecveat      = 281
	sysCopyFileRange = 285
	sysStatx         = 291
)

// modernize does nothing, because arm64 has only the modern calls.
func (c *call) modernize() {}
