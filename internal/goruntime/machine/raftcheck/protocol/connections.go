package protocol

import (
	"time"
	"unsafe"
)

// These kinds control the flow on connection A. Offsets count the bytes of one direction from its beginning.
const (
	SetOptions Kind = iota + 300 // from a process: it has dialed, accepted or changed A, and Data are its [Options]
	Consumed                     // from a process: the program has read B more bytes
	Window                       // from the test: the other end has room for the bytes before the offset B
)

// ReceiveBuffer is the size of a receive buffer, unless the program sets it. It is the default of Linux.
const ReceiveBuffer = 128 << 10

// SegmentSize is the most data that a packet of TCP has on Ethernet.
const SegmentSize = 1448

// Options are the options of a socket that the test needs.
type Options struct {
	ReceiveBuffer  int64
	Idle, Interval time.Duration // before the first keep-alive probe, and after each; Idle is 0 without keep-alive
	Probes         int           // number of probes without an answer that end the connection
	UserTimeout    time.Duration // or 0
	ResetsOnClose  bool
}

// Bytes returns the memory of the options.
func (o *Options) Bytes() []byte { return unsafe.Slice((*byte)(unsafe.Pointer(o)), unsafe.Sizeof(*o)) }
