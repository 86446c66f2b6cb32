//go:build ignore

package sync

import _ "unsafe" // for go:linkname

// A Holder says which goroutine has locked a mutex, and where. Package runtime has the same type.
type Holder struct {
	goroutine uint64
	at        [4]uintptr
}

// Locking is called before a goroutine locks a mutex. Package runtime implements it.
//
//go:linkname Locking
func Locking(h *Holder)

// Locked is called after that.
//
//go:linkname Locked
func Locked(h *Holder)

// LockedIf is Locked for methods that may fail to lock.
func LockedIf(h *Holder, locked *bool) {
	if *locked {
		Locked(h)
	} else {
		countCall()
	}
}

//go:linkname countCall runtime.countCall
func countCall()
