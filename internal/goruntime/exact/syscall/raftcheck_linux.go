//go:build ignore

package syscall

import "unsafe"

// These variables are hooks.DiskCalls and hooks.DiskCall. The simulated disk sets them, and makes the
// system calls that change files.

// diskCalls is not 0 for the numbers of these system calls. The bit 2<<i means that argument i is a pointer.
//
//go:linkname diskCalls
var diskCalls [512]uint8

//go:linkname diskCall
var diskCall func(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (r1 uintptr, err Errno)

// callDisk lets diskCall make a system call. The stack may move there, so diskCall gets pointers as pointers.
//
//go:nosplit
func callDisk(trap uintptr, args [6]uintptr) (r1 uintptr, err Errno, done bool) {
	if trap >= uintptr(len(diskCalls)) || diskCalls[trap] == 0 {
		return 0, 0, false
	}
	var pointers [6]unsafe.Pointer
	for i := range pointers {
		if diskCalls[trap]&(2<<i) != 0 {
			pointers[i] = unsafe.Pointer(args[i])
		}
	}
	r1, err = diskCall(trap, args, pointers)
	return r1, err, true
}
