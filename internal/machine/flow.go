package machine

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/labrpc"
)

// flow counts the bytes of an end. The process stops writing when its send buffer and the peer's window are full.
type flow struct {
	sent               int64
	consumed, received int64 // by the program, and by its machine; consumed <= received
	window             int64 // the latest offset that the end has announced; see [protocol.Window]
	isCut              bool  // a reset has discarded data, so no later data arrive

	// windows goes to the peer like the stream. Its packets do not wait for data, and never cause a reset.
	windows *labrpc.Stream
}

// sendData sends the bytes of a step. If they need several segments, they become two packets of random sizes. So a
// fault can leave any prefix of them. Decoded messages travel with the first packet, because they may end in it.
func (e *end) sendData(data []byte) {
	if e.sent == e.peer.received {
		e.waitsSince = e.cluster.net.Now()
	}
	e.sent += int64(len(data))
	first, rest := data, []byte(nil)
	if e.stream != nil && len(data) > protocol.SegmentSize {
		cut := 1 + e.rand.IntN(len(data)-1)
		first, rest = data[:cut], data[cut:]
	}
	if arrive := func() { e.deliver(first) }; !e.sendDecoded(data, len(first), arrive) {
		e.transmit(protocol.Data, first, arrive)
	}
	if rest != nil {
		e.transmit(protocol.Data, rest, func() {
			// Linux sends a write of up to ten segments at once, so a later reset does not cut it.
			e.isCut = e.isCut || e.isReset && len(data) > 10*protocol.SegmentSize
			e.deliver(rest)
		})
	}
	e.watch()
}

// deliver gives data to the peer. The acknowledgement needs no packet.
func (e *end) deliver(data []byte) {
	if !e.isCut {
		e.peer.receive(protocol.Data, data)
		e.waitsSince = e.cluster.net.Now()
		e.hear()
	}
}

// consume records that the program has read n bytes.
func (e *end) consume(n int64) {
	if e.consumed += n; e.hasOpened() && !slices.Contains(e.sockets.emptied, e) {
		e.sockets.emptied = append(e.sockets.emptied, e)
	}
}

// hasOpened reports whether the window has moved far enough to be worth a packet.
func (e *end) hasOpened() bool { return e.consumed+e.options.ReceiveBuffer/2 >= e.window }

// announceWindows is called at the end of a step, so that many reads need one packet.
func (in *instance) announceWindows() {
	for _, e := range in.sockets.emptied {
		e.announceWindow()
	}
	in.sockets.emptied = nil
}

// announceWindow tells the peer about the window if it has opened, or if the receive buffer has become smaller.
func (e *end) announceWindow() {
	window := e.consumed + e.options.ReceiveBuffer
	if e.isClosed || e.peer == nil || e.peer.isFinished || window >= e.window && !e.hasOpened() {
		return
	}
	gain := window - e.window
	e.window = window
	arrive := func() {
		defer e.lock()()
		if p := e.peer; !p.isClosed && !p.hasEnded {
			p.tell(protocol.Record{Kind: protocol.Window, A: p.socket, B: e.window})
		}
	}
	if e.windows == nil { // A machine copies a gigabyte per second. Otherwise a busy writer would hold up the time.
		e.cluster.net.AfterAs(uint64(e.number), time.Duration(gain), arrive)
		return
	}
	e.windows.Send(e.message(e.name+packetNames[protocol.Window], nil), arrive)
}
