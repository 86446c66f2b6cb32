//go:build ignore

package syscall

import "unsafe"

// These variables are hooks.DiskCalls and hooks.DiskCall. The simulated disk sets them, and makes the syscalls on
// its files.

// diskCalls is not 0 for the numbers of these syscalls. The bit 2<<i means that argument i is a pointer.
//
//go:linkname diskCalls
var diskCalls [512]uint8

//go:linkname diskCall
var diskCall func(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (r1 uintptr, err Errno, done bool)

// direct is a flag in a syscall number that bypasses diskCall. It must equal hooks.Direct.
const direct = 1 << 30

//go:nosplit
//go:norace
func isDiskCall(trap uintptr) bool { return trap < uintptr(len(diskCalls)) && diskCalls[trap] != 0 }

// diskArgs are the arguments and results of a syscall. The stack may move while diskCall runs, so diskCall gets
// pointers as pointers.
type diskArgs struct {
	args     [6]uintptr
	pointers [6]unsafe.Pointer
	r1       uintptr
	err      Errno
}

// findPointers copies the arguments that are addresses to c.pointers, where Go updates them if the stack moves. The
// stack must not move before then, so the frame must be small, also in a build without optimizations.
//
//go:nosplit
//go:norace
//go:nocheckptr
func (c *diskArgs) findPointers(trap uintptr) {
	for i := 0; i < len(c.args); i++ {
		if diskCalls[trap]&(2<<uint(i)) != 0 {
			*(*uintptr)(unsafe.Pointer(&c.pointers[i])) = c.args[i] // The stack needs no write barrier.
		}
	}
}

// offer passes the syscall to diskCall, and reports whether that has handled it. The stack may have moved meanwhile, so
// offer then refreshes the addresses in c.args.
//
//go:norace
//go:noinline
func (c *diskArgs) offer(trap uintptr) (done bool) {
	c.r1, c.err, done = diskCall(trap, c.args, c.pointers)
	for i, p := range &c.pointers {
		if p != nil {
			c.args[i] = uintptr(p)
		}
	}
	return done
}
