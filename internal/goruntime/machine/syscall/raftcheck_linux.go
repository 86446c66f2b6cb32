//go:build ignore

package syscall

import (
	"internal/goarch"
	"internal/runtime/syscall/linux"
	"unsafe"
)

// MachineArgs are the arguments of a system call. The stack may move during MachineCall, so each argument that may be
// an address is a pointer. The others are numbers.
type MachineArgs struct {
	Numbers  [6]uintptr
	Pointers [6]unsafe.Pointer
}

// Package raftcheck/machine sets these functions.
var (
	// MachineCall makes all system calls.
	MachineCall func(trap uintptr, args MachineArgs) (uintptr, Errno)
	// MachineGetenv looks up a variable that the environment lacks.
	MachineGetenv func(key string) (value string, found bool)
)

// The kernel maps memory between these addresses. A number in this range does no impact as a pointer, because it is not
// in the heap.
const firstAddress, lastAddress = 1 << 16, 1 << 48

//go:nosplit
func callMachine(trap uintptr, numbers [6]uintptr) (r1 uintptr, err Errno) {
	args := MachineArgs{Numbers: numbers}
	for i, n := range &numbers {
		if firstAddress <= n && n < lastAddress {
			args.Pointers[i] = unsafe.Pointer(n)
		}
	}
	r1, err = MachineCall(trap, args)
	if err != 0 {
		r1 = ^uintptr(0)
	}
	return r1, err
}

// secondResult returns what is in the register of a second result. Linux leaves an argument there, and some programs
// depend on that.
//
//go:nosplit
func secondResult(a2, a3 uintptr, err Errno) uintptr {
	if err != 0 {
		return 0
	} else if goarch.IsArm64 == 1 {
		return a2
	}
	return a3
}

// MachineKernel makes a real system call.
//
//go:nosplit
func MachineKernel(trap uintptr, args *MachineArgs) (uintptr, Errno) {
	a := args.Numbers
	for i, p := range &args.Pointers {
		if p != nil {
			a[i] = uintptr(p)
		}
	}
	r1, _, err := linux.Syscall6(trap, a[0], a[1], a[2], a[3], a[4], a[5])
	return r1, Errno(err)
}
