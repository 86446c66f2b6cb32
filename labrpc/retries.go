package labrpc

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/digest"
)

// Many Rafts start a goroutine for each request and retry it until it is answered, as the paper allows (§5.5). During
// an outage these loops pile up, and if each call failed within failWithin, a few minutes would cost millions of
// messages. So once a link has such a retry storm, its calls fail only at callLimit, much as in the labs' own Raft
// tests. When the outage ends, they fail as soon as usual, so recovery takes no longer. With [Config.CallsHang], every
// outage is like that from its first call.

// A link has a retry storm once stormFailures calls have failed on it within stormWindow of an outage.
const (
	stormFailures = 500
	stormWindow   = time.Second
)

// An outage tracks the calls that fail because a link is cut or its receiver is down.
type outage struct {
	windowBegin time.Duration
	failures    int         // since windowBegin; it stays at stormFailures during a storm
	waiting     []*datagram // lost during the storm, oldest first; their calls may have reached callLimit
}

// failSoonLocked fails the call of a lost message after a random time of up to failWithin, except in a retry storm.
func (n *Network) failSoonLocked(d *datagram) {
	fresh := dice{digest.Mix(d.info.ID)} // the delay must not depend on what happened to the message
	n.schedule.after(fresh.upTo(n.failWithin), d.info.ID, func() {
		n.mu.Lock()
		defer n.mu.Unlock()

		link := n.links[d.from][d.to]
		isUnreachable := link.cut || n.nodes[d.to].halted
		switch {
		case !isUnreachable || d.call.caller.halted:
			d.call.finishLocked(nil)
		case !n.config.CallsHang && link.outage.failures < stormFailures:
			link.outage.count(n.Now())
			d.call.finishLocked(nil)
		default:
			link.outage.add(d)
		}
	})
}

func (o *outage) count(now time.Duration) {
	if now-o.windowBegin >= stormWindow {
		o.windowBegin = now
		o.failures = 0
	}
	o.failures++
}

// add makes a call wait for the end of the outage, and forgets the oldest ones that have ended meanwhile.
func (o *outage) add(d *datagram) {
	for len(o.waiting) > 0 && o.waiting[0].call.finished {
		o.waiting = o.waiting[1:]
	}
	o.waiting = append(o.waiting, d)
}

// HasHangingCall reports whether a call waits for the end of an outage of the link.
func (l *Link) HasHangingCall() bool {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	return slices.ContainsFunc(l.outage.waiting, func(d *datagram) bool { return !d.call.finished })
}

// resetOutageLocked ends the link's retry storm, if it has one. Another one begins if the outage goes on.
func (l *Link) resetOutageLocked() {
	for _, d := range l.outage.waiting {
		if !d.call.finished {
			l.net.failSoonLocked(d)
		}
	}
	l.outage = outage{}
}

// resetOutagesLocked resets the outages of the links to and from a replica that has booted or halted.
func (n *Network) resetOutagesLocked(replica int) {
	for other := range n.links {
		n.links[replica][other].resetOutageLocked()
		n.links[other][replica].resetOutageLocked()
	}
}
