package labrpc

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A Gate reports whether a message must wait at the end of its link. Unlike [Link.Hold], it can select messages by
// their content. It must not block or use the network.
type Gate func(from, to int, m *trace.Message) (waits bool)

// A Fate is the time after which a waiting message arrives, or one of the constants.
type Fate time.Duration

// These fates are not durations.
const (
	Keep Fate = -1 - iota // The message waits until the next call of SetGate.
	Lose                  // The message is lost.
)

// SetGate replaces the gate, which may be nil. The gate also applies to messages in flight. SetGate calls fate for each
// waiting message that the new gate lets pass, in the order of their arrival. fate must not use the network.
func (n *Network) SetGate(gate Gate, fate func() Fate) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gate = gate
	n.gated = slices.DeleteFunc(n.gated, func(d *datagram) bool {
		if gate != nil && gate(d.from, d.to, d.info) {
			return false
		}
		return n.applyFateLocked(d, fate())
	})
}

// ReleaseGated applies a fate to the selected messages that wait at the gate. The gate stays in place. isSelected must
// not use the network.
func (n *Network) ReleaseGated(isSelected func(from, to int, m *trace.Message) bool, fate Fate) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gated = slices.DeleteFunc(n.gated, func(d *datagram) bool {
		if !isSelected(d.from, d.to, d.info) {
			return false
		}
		return n.applyFateLocked(d, fate)
	})
}

// applyFateLocked applies a fate to a waiting message, and reports whether the message has left the gate.
func (n *Network) applyFateLocked(d *datagram, fate Fate) (hasLeft bool) {
	switch fate {
	case Keep:
		return false
	case Lose:
		n.loseLocked(trace.Lost, n.Now(), d)
	default:
		n.schedule.after(time.Duration(fate), 0, func() { n.deliver(d, n.leave(d)) })
	}
	return true
}
