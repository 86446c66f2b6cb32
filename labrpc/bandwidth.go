package labrpc

import (
	"fmt"
	"time"
)

const (
	// defaultBandwidth is a gigabit per second, in bytes.
	defaultBandwidth = 125_000_000
	// smallMessage is the size up to which a message does not wait for others. Routers with fair queues also let
	// heartbeats pass a large transfer.
	smallMessage = 4 << 10
	// smallPacket is the same for a stream. Programs send large data in pieces of 4 KB.
	smallPacket = 1 << 10
)

// MaxQueueDelay is how long a large message may wait for those before it. Otherwise it is lost, unless it belongs to a
// [Stream]. This way, a sender that keeps resending a large message cannot block its link forever.
const MaxQueueDelay = 2 * time.Second

// SetBandwidth sets how many bytes each link carries per second. The default is a gigabit per second. Messages of more
// than 4 KB, or 1 KB on a stream, leave one after the other. Smaller ones overtake them. SetBandwidth panics unless the
// number is positive.
func (n *Network) SetBandwidth(bytesPerSecond int) {
	if bytesPerSecond <= 0 {
		panic(fmt.Sprintf("labrpc: the bandwidth is %d, but must be positive", bytesPerSecond))
	}
	n.bandwidth.Store(int64(bytesPerSecond))
}

// TransferTime returns how long a link needs to transfer the given number of bytes. Functions of the [Config] may call
// it.
func (n *Network) TransferTime(bytes int) time.Duration {
	return time.Duration(float64(bytes) / float64(n.bandwidth.Load()) * float64(time.Second))
}

// BusyUntil returns the time at which the latest delay so far ends: that of a message, of a stream's retry, or of
// [Network.Stall]. Messages that are held do not count.
func (n *Network) BusyUntil() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.busyUntil
}

// needsQueue reports whether a message is large, and has no place in the queue of its link yet.
func (d *datagram) needsQueue() bool {
	isLarge := d.info.Size > smallMessage || d.stream != nil && d.info.Size > smallPacket
	return isLarge && d.leavesAt == 0
}

// enqueueLocked gives a large message a place in the queue of its link. It returns false if the queue is full.
func (l *Link) enqueueLocked(now time.Duration, d *datagram) bool {
	if d.stream == nil && l.freeAt-now > MaxQueueDelay {
		return false
	}
	l.freeAt = max(l.freeAt, now) + l.net.TransferTime(d.info.Size)
	d.leavesAt = l.freeAt
	return true
}
