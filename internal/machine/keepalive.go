package machine

import (
	"cmp"
	"slices"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// Linux gives up after these times, unless the program has set TCP_USER_TIMEOUT.
const (
	dialTimeout = 127 * time.Second
	sendTimeout = 924 * time.Second
)

// retryInterval is the time between the probes of an end whose data wait. They stand for the retransmissions and the
// window probes of Linux, which find out that the peer has forgotten the connection.
const retryInterval = 5 * time.Second

// These kinds of packets find out whether the other end exists. No process sees them.
const (
	probe protocol.Kind = iota + 1000
	probeAnswer
)

// timers end a connection to another machine when the peer does not answer.
type timers struct {
	heardAt    time.Duration // the last sign of the peer
	probes     int           // since then
	waitsSince time.Duration // for the next acknowledgement, if data are in flight
	retriedAt  time.Duration

	checkAt     time.Duration // is not after the deadline, if cancelCheck is set
	cancelCheck func() bool   // or nil
}

// hear records a sign of the peer.
func (e *end) hear() {
	e.heardAt, e.probes = e.cluster.net.Now(), 0
	e.watch()
}

// deadline returns when the end gives up, or when keep-alive has its next turn.
func (e *end) deadline() (at time.Duration, isKeepAlive bool) {
	switch o := e.options; {
	case e.peer == nil:
		return e.waitsSince + cmp.Or(o.UserTimeout, dialTimeout), false
	case e.sent > e.peer.received:
		return e.waitsSince + cmp.Or(o.UserTimeout, sendTimeout), false
	case o.Idle > 0:
		return e.heardAt + o.Idle + time.Duration(e.probes)*o.Interval, true
	}
	return never, false
}

// nextRetry returns when the end sends a probe because its data wait.
func (e *end) nextRetry() time.Duration {
	if e.peer == nil || e.sent <= min(e.peer.received, e.peer.window) {
		return never
	}
	return max(e.heardAt, e.waitsSince, e.retriedAt) + retryInterval
}

// watch makes sure that check is called by the deadline. Most packets only move the deadline back, and need no timer.
func (e *end) watch() {
	at, _ := e.deadline()
	at = min(at, e.nextRetry())
	if e.stream == nil || e.isClosed || e.hasEnded || at == never || e.cancelCheck != nil && e.checkAt <= at {
		return
	}
	e.stopTimer()
	e.checkAt, e.cancelCheck = at, e.cluster.net.AfterAs(uint64(e.number), at-e.cluster.net.Now(), e.check)
}

func (e *end) stopTimer() {
	if e.cancelCheck != nil {
		e.cancelCheck()
		e.cancelCheck = nil
	}
}

func (e *end) check() {
	defer e.lock()()
	e.cancelCheck = nil
	now, hasGivenUp := e.cluster.net.Now(), e.probes >= e.options.Probes
	if timeout := e.options.UserTimeout; timeout > 0 {
		hasGivenUp = e.probes > 0 && now-e.heardAt >= timeout
	}
	switch at, isKeepAlive := e.deadline(); {
	case e.isClosed || e.hasEnded || now < min(at, e.nextRetry()):
	case now < at:
		e.retriedAt = now
		e.sendOnce(probe)
	case isKeepAlive && !hasGivenUp:
		e.probes++
		e.sendOnce(probe)
	default:
		e.fail(syscall.ETIMEDOUT)
	}
	e.watch()
}

// sendOnce sends a packet that is not sent again if it is lost. The machine sends it, also for an earlier process.
func (e *end) sendOnce(kind protocol.Kind) {
	in, p := e.Machine.instance, e.peer
	if in == nil {
		return
	}
	in.node.Transmit(p.number, e.message(e.name+packetNames[kind], nil), func() {
		defer e.lock()()
		switch isForgotten := p.isGone || p.hasEnded && !slices.Contains(p.killed, p.node); {
		case kind == protocol.Reset:
			p.receive(kind, nil)
		case kind == probeAnswer:
			p.hear()
		case isForgotten:
			p.sendOnce(protocol.Reset)
		default:
			p.hear()
			p.sendOnce(probeAnswer)
		}
	})
}
