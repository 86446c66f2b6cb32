//go:build ignore

package runtime

// The descriptors of simulated sockets are in this range, which real descriptors do not reach.
const (
	NodeFirstSocket = 10000
	NodeMostSockets = 1 << 14
)

// NodePolls is true if the program has real descriptors that can wait, such as pipes. Otherwise the scheduler need not
// ask the kernel.
var NodePolls bool

var socketPolls [NodeMostSockets]*pollDesc

// pollSocket begins or ends the polling of a descriptor, if it is a simulated socket.
func pollSocket(fd uintptr, pd *pollDesc) (isSocket bool) {
	if fd < NodeFirstSocket || fd >= NodeFirstSocket+NodeMostSockets {
		return false
	}
	socketPolls[fd-NodeFirstSocket] = pd
	return true
}

// NodeWake wakes the goroutines that wait for a simulated socket.
func NodeWake(fd uintptr) {
	pd := socketPolls[fd-NodeFirstSocket]
	if pd == nil {
		return
	}
	var woken gList
	netpollAdjustWaiters(netpollready(&woken, pd, 'r'+'w'))
	for !woken.empty() {
		goready(woken.pop(), 1)
	}
}
