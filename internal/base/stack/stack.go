// Package stack saves the time that goroutines spend on growing their stacks.
package stack

// Grow gives a new goroutine the stack that a call of the implementation needs. Its stack would otherwise be copied
// twice, when it has many frames.
//
//go:noinline
func Grow() byte {
	var room [10 << 10]byte
	return room[index]
}

// index is 0. The compiler must not know that.
var index int
