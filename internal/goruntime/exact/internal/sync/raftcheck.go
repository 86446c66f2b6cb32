//go:build ignore

package sync

import "unsafe" // also for go:linkname

// Locking is called before a goroutine locks a mutex. It returns the argument for Locked. Package runtime implements
// the functions without a body.
//
//go:linkname Locking
func Locking(mutex unsafe.Pointer) (holder unsafe.Pointer)

// Locked is called when the goroutine has the mutex.
//
//go:linkname Locked
func Locked(holder unsafe.Pointer)

// LockedIf replaces Locking and Locked in methods that may fail to lock.
func LockedIf(mutex unsafe.Pointer, locked *bool) {
	if *locked {
		Locked(useHolder(mutex))
	} else {
		countCall()
	}
}

// Unlocked is called after a goroutine has unlocked a mutex.
//
//go:linkname Unlocked
func Unlocked(mutex unsafe.Pointer)

//go:linkname useHolder
func useHolder(mutex unsafe.Pointer) (holder unsafe.Pointer)

//go:linkname countCall runtime.countCall
func countCall()
