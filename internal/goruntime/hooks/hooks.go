// Package hooks has the variables that the changed runtime shares with raftcheck. The linker gives each of them the
// same address as the variable that its go:linkname names. In a program with Go's unmodified runtime, they stay zero
// and have no effect.
//
// The types here are copies of those in the changed runtime. TestHooksMatchTheRuntime compares them. This package
// imports only the standard library.
package hooks

import (
	"iter"
	"runtime"
	"slices"
	"syscall"
	"time"
	"unsafe" // also for go:linkname
)

// Seed is the state of Go's random choices in a bubble. The changed runtime starts with 1.
//
//go:linkname Seed runtime.bubbleSeed
var Seed uint64

// Node returns the number of the goroutine's node, or 0. It changes the number if the new one is not 0. New goroutines
// inherit the number.
//
//go:linkname Node runtime.bubbleNode
var Node func(number int) int

// Lateness is added to all timers in bubbles.
//
//go:linkname Lateness runtime.bubbleLate
var Lateness time.Duration

// Printed is called with what goroutines in a bubble write to standard output and standard error.
//
//go:linkname Printed os.bubblePrinted
var Printed func(text []byte)

// A LockWait is a goroutine that waits for a mutex of package sync.
type LockWait struct {
	Mutex     unsafe.Pointer // identifies the mutex
	Goroutine uint64
	Lasts     time.Duration // how long the goroutine has waited, in virtual time
	Holder    uint64        // the goroutine that has locked the mutex
	Taken     Callers       // where the holder locked it; zero if the mutex is a copy of a locked one
}

// LockWaits returns the goroutines of the caller's bubble that wait for a mutex.
//
//go:linkname LockWaits runtime.bubbleWaits
var LockWaits func() []LockWait

// A Step is the latest thing that a goroutine, or the one that started it, has done at this instant.
type Step int

// The runtime sets the first two steps.
const (
	Woke    Step = iota // it has done nothing else
	Called              // raftcheck has called a handler or another method
	Locked              // it has locked a mutex of the implementation
	Delayed             // it has waited before such a lock
)

// Locking sets the function that is called before a goroutine of the caller's bubble locks a mutex. That function may
// let the goroutine sleep. It gets the goroutine's step, and returns the new one.
//
//go:linkname Locking runtime.bubbleLocking
var Locking func(f func(at Callers, before Step) Step)

// Aside calls f without affecting the run. The locks of f are not delayed, its calls do not count as a loop,
// and later code gets the same random numbers as without f. If f locks a mutex that is in use, it panics.
//
//go:linkname Aside runtime.bubbleAside
var Aside func(f func())

// A Loop is where a goroutine has looped without waiting.
type Loop struct {
	Start  uintptr // the function of the go statement
	At     Callers
	Chance bool // the loop was preempted by a signal, so At is not deterministic
}

// Loops has the first loops that the runtime has found.
//
//go:linkname Loops runtime.bubbleLoops
var Loops [16]Loop

// Pause asks the runtime to let the running goroutine of a bubble sleep. The runtime then resets it.
//
//go:linkname Pause runtime.bubblePause
var Pause bool

// DiskCalls is not 0 for the numbers of the system calls that [DiskCall] makes. The bit 2<<i means that argument i is
// a pointer. Only Linux has it.
//
//go:linkname DiskCalls syscall.diskCalls
var DiskCalls [512]uint8

// DiskCall may make a system call in place of package syscall. It reports whether it has. The pointers may point to the
// stack, so they must not be stored on the heap.
//
//go:linkname DiskCall syscall.diskCall
var DiskCall func(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (r1 uintptr, err syscall.Errno, done bool)

// Direct is a flag in the syscall number of syscall.RawSyscall6. Such a call does not reach [DiskCall]. Go's unmodified
// runtime does not know the bit.
const Direct = 1 << 30

// Panicked is called if a goroutine of a node does not recover from a panic. Then only this goroutine ends. While
// Panicked is set, an access to an invalid address in a new goroutine is a panic too.
//
//go:linkname Panicked runtime.bubblePanicked
var Panicked func(value any)

// Exited is called if a goroutine in a bubble calls os.Exit. If it returns, the process ends.
//
//go:linkname Exited os.bubbleExited
var Exited func(code int)

// Vanish ends the caller's goroutine without its deferred calls.
//
//go:linkname Vanish runtime.bubbleVanish
var Vanish func()

// Stopped is true for the numbers of nodes whose timers no longer fire. Their goroutines sleep forever.
//
//go:linkname Stopped runtime.bubbleStopped
var Stopped []bool

// Timers counts the timers that have fired in bubbles.
//
//go:linkname Timers runtime.bubbleTimers
var Timers int

// Callers are return addresses on the stack of a goroutine, the innermost first.
type Callers [4]uintptr

// Stack returns the innermost return addresses of its caller. It is much faster than runtime.Callers.
//
//go:linkname Stack runtime.bubbleStack
var Stack func() [8]uintptr

// Frames yields the frames of the callers, with inlined functions.
func (at Callers) Frames() iter.Seq[runtime.Frame] { return FramesOf(at[:]) }

// FramesOf yields the frames of return addresses, with inlined functions.
func FramesOf(at []uintptr) iter.Seq[runtime.Frame] {
	return func(yield func(runtime.Frame) bool) {
		var all [24]uintptr
		n := expand(all[:], slices.Concat([]uintptr{0}, at)) // the first element is the number of frames to skip
		frames := runtime.CallersFrames(all[:n])
		for more := true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			if f.Function != "" && !yield(f) {
				return
			}
		}
	}
}

// expand is also in Go's unmodified runtime.
//
//go:linkname expand runtime.pprof_fpunwindExpand
func expand(dst, src []uintptr) int
