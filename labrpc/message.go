package labrpc

import (
	"reflect"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/digest"
	"github.com/raftcheck/raftcheck/internal/base/payload"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A datagram is a message in flight on one link.
type datagram struct {
	sender    *Node
	target    *Node // the only node that may receive it; nil if any instance may receive it
	from, to  int
	content   payload.Payload
	info      *trace.Message
	replyType reflect.Type // of a request; nil if it has no reply
	call      *call        // nil if the message belongs to no call
	failed    bool         // the handler returned an error instead of this reply
	sent      time.Duration
	delivery  Delivery // if changed
	changed   bool     // by [Config.Change]

	arrive   func()        // takes the place of the content and of a handler; see [Node.Transmit]
	stream   *Stream       // or nil
	tries    uint64        // how often the stream has sent it again
	leavesAt time.Duration // when the last byte of a large message leaves; 0 until that is known
	waitsAt  *Node         // where it waits for earlier messages of its stream, or for the end of a hold; or nil
	isHeld   bool          // see [Stream.Hold]
}

func (d *datagram) isReply() bool { return d.info.Request != nil }

// hash covers the link and the content. The hash of a reply covers the request.
func (d *datagram) hash(seed uint64) digest.Hash {
	h := digest.Hash(0).Number(seed).Number(uint64(d.from)).Number(uint64(d.to)).Bool(d.isReply())
	if d.isReply() {
		h = h.Number(d.info.Request.ID)
	}
	return h.Text(d.info.Method).Number(uint64(d.content.Hash))
}

// sendLocked puts a message on its link.
func (n *Network) sendLocked(d *datagram) {
	hash := d.hash(n.config.Seed)
	d.sent = n.Now()
	if d.sender.haltedBefore(d.sent) && !d.outlivesSender() {
		d.info.ID = uint64(hash)
		n.failLocked(d)
		return
	}
	if err := d.sender.flood.count(d.sent, d.info.Method); err != nil {
		d.sender.flooded.Store(true)
		go n.config.Report(d.sender.replica, err)
	}
	n.occurrences[hash]++
	d.info.ID = uint64(hash.Number(n.occurrences[hash]))
	d.info.ContentID = uint64(hash)
	d.info.IsTooLarge = n.config.MaxMessage > 0 && d.content.Size > n.config.MaxMessage
	n.bytes += d.info.Size
	n.gobBytes += d.info.Size - d.content.Size + d.content.GobSize // Config.Read may have added to the size.
	if !d.isReply() {
		n.messages[d.from]++
	}
	n.recordLocked(trace.Sent, d.sent, d)
	if d.info.IsTooLarge {
		n.loseLocked(trace.Lost, d.sent, d)
		return
	}
	if n.config.Change != nil {
		d.delivery, d.changed = n.config.Change(d.from, d.to, d.info)
	}
	if n.deferred[d.from] || d.needsQueue() { // Go chooses the order of the messages of one instant.
		n.departAfterLocked(0, d)
		return
	}
	n.departLocked(d, d.sent)
}

func (n *Network) departAfterLocked(wait time.Duration, d *datagram) {
	n.busyUntil = max(n.busyUntil, n.Now()+wait)
	n.schedule.after(wait, d.info.ID, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.departLocked(d, n.Now())
	})
}

// departLocked lets a message leave its sender, unless the sender is stalled or the link is busy.
func (n *Network) departLocked(d *datagram, now time.Duration) {
	link := n.links[d.from][d.to]
	switch wait := max(d.sender.stalledUntil, d.leavesAt) - now; {
	case d.sender.haltedBefore(now) && !d.outlivesSender():
		n.loseLocked(trace.Lost, now, d)
	case wait > 0:
		n.departAfterLocked(wait, d)
	case link.cut && !d.changed:
		n.loseLocked(trace.Cut, now, d)
	case !d.needsQueue() || n.nodes[d.to].halted: // A transfer to a replica that is down fails at its start.
		n.transmitLocked(link, now, d)
	case link.enqueueLocked(now, d):
		n.departAfterLocked(d.leavesAt-now, d)
	default:
		n.loseLocked(trace.Lost, now, d)
	}
}

// transmitLocked decides when copies of a message arrive.
func (n *Network) transmitLocked(link *Link, now time.Duration, d *datagram) {
	drawn, copies := link.conditions.draw(d.info.ID + d.tries)
	delays := drawn[:copies]
	if d.changed {
		delays = d.delivery
	}
	if len(delays) == 0 {
		n.loseLocked(trace.Lost, now, d)
		return
	}
	if n.config.AtMostOnce && d.call != nil && !d.isReply() || d.stream != nil {
		delays = delays[:1]
	}
	if d.call != nil {
		d.call.open += len(delays) - 1
	}
	for _, delay := range delays {
		if !d.changed {
			delay = max(delay, n.leastDelay)
		}
		n.busyUntil = max(n.busyUntil, now+delay)
		n.schedule.after(delay, d.info.ID, func() { n.deliver(d, n.arrive(d)) })
	}
}

// arrive is called when a copy of a message comes to the end of its link. It returns the
// node that receives it, or nil.
func (n *Network) arrive(d *datagram) (target *Node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.Now()
	if d.sender.halted && d.sender.haltedAt == d.sent && !d.outlivesSender() {
		// The order of a replica's goroutines in the instant of its crash is random, so all
		// messages of this instant are lost.
		n.loseLocked(trace.Lost, now, d)
		return nil
	}
	link := n.links[d.from][d.to]
	if hold := n.holdForLocked(link, d); hold != nil {
		n.recordLocked(trace.Held, now, d)
		hold.waiting = append(hold.waiting, d)
		return nil
	}
	return n.leaveLocked(link, now, d)
}

// leave is called when a copy of a message that was held leaves its link.
func (n *Network) leave(d *datagram) (target *Node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.leaveLocked(n.links[d.from][d.to], n.Now(), d)
}

func (n *Network) leaveLocked(link *Link, now time.Duration, d *datagram) (target *Node) {
	if link.cut && !d.changed {
		n.loseLocked(trace.Cut, now, d)
		return nil
	}
	return n.admitLocked(n.nodes[d.to], now, d)
}

// admitLocked returns the node if it receives the message now. If the node is stalled, the
// message waits.
func (n *Network) admitLocked(target *Node, now time.Duration, d *datagram) *Node {
	switch wait := target.stalledUntil - now; {
	case d.stream != nil && d.stream.silent:
		n.loseLocked(trace.Lost, now, d)
		return nil
	case !target.acceptsLocked(d):
		n.loseLocked(trace.Unreachable, now, d)
		return nil
	case wait > 0:
		n.schedule.after(wait, d.info.ID, func() { n.deliver(d, n.admit(target, d)) })
		return nil
	case d.stream != nil && !d.stream.isNextLocked(d, target):
		return nil
	default:
		n.recordLocked(trace.Delivered, now, d)
		return target
	}
}

func (n *Network) admit(target *Node, d *datagram) *Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.admitLocked(target, n.Now(), d)
}

// deliver gives a copy of a message to the node that receives it, if there is one.
func (n *Network) deliver(d *datagram, target *Node) {
	switch {
	case target == nil:
	case d.arrive != nil:
		d.arrive()
	case d.failed:
		n.finish(d.call, nil)
	case d.isReply():
		n.finish(d.call, &d.content)
	case d.call != nil:
		n.serve(d, target)
	default:
		target.handle(d)
	}
}

// loseLocked is called when a copy of a message is lost.
func (n *Network) loseLocked(kind trace.Kind, now time.Duration, d *datagram) {
	if d.stream != nil && d.stream.retriesLocked(d, kind) {
		return
	}
	n.recordLocked(kind, now, d)
	n.failLocked(d)
}

func (n *Network) recordLocked(kind trace.Kind, now time.Duration, d *datagram) {
	n.record(trace.Event{At: now, Kind: kind, From: d.from, To: d.to, Message: d.info})
}

// A call waits for the first copy of its reply. It fails when no copy of the request or the
// reply is left, or after callLimit.
type call struct {
	caller   *Node
	open     int // copies of request and reply in flight, and running handlers
	finished bool
	answer   chan *payload.Payload // receives nil if the call fails
}

// call sends a request and returns the reply, or nil if the call fails.
func (n *Network) call(request *datagram) (answer *payload.Payload) {
	c := &call{caller: request.sender, open: 1, answer: make(chan *payload.Payload, 1)}
	request.call = c
	giveUp := n.startCall(c, request)
	answer = <-c.answer
	n.schedule.cancel(giveUp)
	return answer
}

func (n *Network) startCall(c *call, request *datagram) (giveUp *task) {
	n.mu.Lock()
	defer n.mu.Unlock()
	// A transport with a queue or with retries brings a delayed request to the receiver's next instance. A long
	// transfer breaks off instead, and it is the caller who must repeat it.
	if request.needsQueue() {
		request.target = n.nodes[request.to]
	}
	n.sendLocked(request)
	return n.schedule.after(callLimit, request.info.ID, func() { n.finish(c, nil) })
}

// serve runs the handler for one copy of a request and sends the reply.
func (n *Network) serve(request *datagram, target *Node) {
	a, ok := target.handle(request)
	info := &trace.Message{Method: request.info.Method, Request: request.info, Size: a.content.Size}
	switch {
	case a.err != nil:
		n.describe(info, a.err)
	case ok:
		n.describe(info, a.reply)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !ok {
		n.failLocked(request)
		return
	}
	n.sendLocked(&datagram{sender: target, target: request.sender, from: request.to, to: request.from,
		content: a.content, info: info, call: request.call, failed: a.err != nil})
}

// failLocked is called when a copy of a message is lost, or when its handler fails. If no
// copy is left, the call fails after a while.
func (n *Network) failLocked(d *datagram) {
	c := d.call
	if c == nil {
		return
	}
	c.open--
	if c.open == 0 {
		n.failSoonLocked(d)
	}
}

func (n *Network) finish(c *call, answer *payload.Payload) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c.finishLocked(answer)
}

func (c *call) finishLocked(answer *payload.Payload) {
	if !c.finished {
		c.finished = true
		c.answer <- answer
	}
}
