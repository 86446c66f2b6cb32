package protocol

import (
	"time"
	"unsafe"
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
