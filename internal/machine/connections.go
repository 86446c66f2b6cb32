package machine

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// sockets are the stream sockets of a process.
type sockets struct {
	ends      map[int64]*end // that are open, by their numbers in records
	listeners []listener
	accepted  int64  // number of connections so far
	emptied   []*end // in this step; they may have to announce their windows
}

type listener struct {
	number  int64
	address string
}

// An end is one end of a connection. Packets are addressed to ends and not to ports, so a late packet never reaches a
// later connection.
type end struct {
	*instance
	socket  int64          // its number in records
	peer    *end           // nil until the other machine has seen the connection
	stream  *labrpc.Stream // to the peer; nil if both ends are on one machine
	name    string         // for the trace, such as "TCP 2380"
	decoder *decoder       // or nil
	options protocol.Options
	flow
	timers

	isFinished bool // it sends no more data
	isClosed   bool
	isReset    bool // it has sent RST
	isGone     bool // it sends no packet again
}

// packetNames are the names of packets without data in the trace.
var packetNames = map[protocol.Kind]string{
	protocol.Dial: " SYN", protocol.Connected: " SYN-ACK", protocol.Finish: " FIN", protocol.Reset: " RST",
	protocol.Window: " window", probe: " keep-alive", probeAnswer: " ACK",
}

// repeatOnNetwork repeats a record about a socket.
func (in *instance) repeatOnNetwork(r protocol.Record) {
	e := in.sockets.ends[r.A]
	switch {
	case r.Kind == protocol.Datagram:
		in.sendDatagram(r)
	case r.Kind == protocol.Data && r.A == 0:
		data := bytes.Clone(r.Data)
		in.outside(func() { in.events.Received(data) })
	case r.Kind == protocol.Listen:
		in.sockets.listeners = append(in.sockets.listeners, listener{r.A, string(r.Data)})
		in.noteListen(string(r.Data))
	case r.Kind == protocol.Dial:
		in.dial(r.A, string(r.Data[:r.B]), string(r.Data[r.B:]))
	case r.Kind == protocol.Close && e == nil:
		in.sockets.listeners = slices.DeleteFunc(in.sockets.listeners, func(l listener) bool { return l.number == r.A })
	case e == nil: // The connection was reset meanwhile.
	case r.Kind == protocol.Data:
		e.sendData(bytes.Clone(r.Data))
	case r.Kind == protocol.Finish:
		e.finish()
	case r.Kind == protocol.Consumed:
		e.consume(r.B)
	case r.Kind == protocol.SetOptions:
		copy(e.options.Bytes(), r.Data)
		e.announceWindow()
		e.watch()
	default:
		e.release()
	}
}

// machineAt returns the machine with an address. All other addresses that a process reports are its own.
func (in *instance) machineAt(address netip.Addr) *Machine {
	for _, m := range in.cluster.machines {
		if addressOf(protocol.FirstAddress+int64(m.number)) == address {
			return m
		}
	}
	return in.Machine
}

// message describes a packet for the trace.
func (in *instance) message(name string, data []byte) *trace.Message {
	m := &trace.Message{Method: name, Size: len(data)}
	if in.cluster.config.Contents && len(data) > 0 {
		m.Content = preview(data)
	}
	return m
}

// preview returns the beginning of data as text. A dot stands for bytes that cannot be printed.
func preview(data []byte) string {
	const longest = 120
	var text []byte
	for _, b := range data[:min(len(data), longest)] {
		if b >= ' ' && b <= '~' {
			text = append(text, b)
		} else if !bytes.HasSuffix(text, []byte(".")) {
			text = append(text, '.')
		}
	}
	return string(text)
}

func (in *instance) sendDatagram(r protocol.Record) {
	to := in.machineAt(addressOf(r.B))
	arrived := protocol.Record{
		Kind: protocol.Datagram, A: r.C, B: protocol.FirstAddress + int64(in.number), C: r.A, Data: bytes.Clone(r.Data),
	}
	in.node.Transmit(to.number, in.message(fmt.Sprint("UDP ", r.C), r.Data), func() {
		defer to.lock()()
		to.tell(arrived)
	})
}

// dial opens a connection. An address is that of TCP, or the path of a Unix socket.
func (in *instance) dial(socket int64, from, address string) {
	parsed, _ := netip.ParseAddrPort(address)
	to := in.machineAt(parsed.Addr())
	in.noteDial(to, parsed)
	e := in.newEnd(socket, to, fmt.Sprint("TCP ", parsed.Port()))
	e.transmit(protocol.Dial, nil, func() {
		if !e.isClosed && to.instance != nil {
			to.instance.accept(e, address, from)
		}
	})
}

func (in *instance) newEnd(socket int64, to *Machine, name string) *end {
	now := in.cluster.net.Now()
	e := &end{
		instance: in, socket: socket, name: name,
		options: protocol.Options{ReceiveBuffer: protocol.ReceiveBuffer, ResetsOnClose: true}, // until it is accepted
		flow:    flow{window: protocol.ReceiveBuffer}, timers: timers{heardAt: now, waitsSince: now},
	}
	if to != in.Machine {
		e.stream, e.windows = in.node.Stream(to.number, e.refused), in.node.Stream(to.number, func() {})
	}
	in.sockets.ends[socket] = e
	return e
}

// refused is called when a packet has found that the process of the other end has ended.
func (e *end) refused() {
	defer e.lock()()
	if onlyFinish := e.isFinished && e.peer != nil && e.sent == e.peer.received; !onlyFinish || !e.peer.isClosed {
		e.receive(protocol.Reset, nil)
	}
}

// accept answers the first packet of a connection.
func (in *instance) accept(dialer *end, address, from string) {
	in.sockets.accepted++
	e := in.newEnd(-in.sockets.accepted, dialer.Machine, dialer.name)
	e.peer, dialer.peer = dialer, e
	parsed, _ := netip.ParseAddrPort(address)
	dialer.decoder, e.decoder = in.cluster.decoding.connect(dialer.number, in.number, int(parsed.Port()))
	everywhere := fmt.Sprint("0.0.0.0:", parsed.Port())
	var listeners []listener // several with SO_REUSEPORT
	for _, l := range in.sockets.listeners {
		if l.address == address || l.address == everywhere && parsed.IsValid() {
			listeners = append(listeners, l)
		}
	}
	if len(listeners) > 0 {
		l := listeners[in.sockets.accepted%int64(len(listeners))]
		in.tell(protocol.Record{Kind: protocol.Incoming, A: e.socket, B: l.number, Data: []byte(from)})
		e.send(protocol.Connected)
		in.hasAcceptedClient = in.hasAcceptedClient || dialer.number == in.cluster.config.Servers
		return
	}
	in.cluster.refusals[refusal{dialer.number, address}] = in.cluster.net.Now()
	e.reset()
}

// transmit sends a packet, and calls arrive at the other end.
func (e *end) transmit(kind protocol.Kind, data []byte, arrive func()) {
	if e.stream == nil {
		arrive()
		return
	}
	e.stream.Send(e.message(e.name+packetNames[kind], data), func() {
		defer e.lock()()
		arrive()
	})
}

// send sends a packet without data.
func (e *end) send(kind protocol.Kind) {
	e.transmit(kind, nil, func() { e.peer.receive(kind, nil) })
}

func (e *end) receive(kind protocol.Kind, data []byte) {
	e.hear()
	switch needsAnswer := kind == protocol.Data || kind == protocol.Connected; {
	case e.hasEnded || e.isGone:
		if needsAnswer {
			e.sendOnce(protocol.Reset)
		}
	case e.isClosed:
		if needsAnswer {
			e.send(protocol.Reset)
		}
	case kind == protocol.Reset:
		e.fail(0)
	default:
		e.received += int64(len(data))
		e.decoder.receive(data)
		e.tell(protocol.Record{Kind: kind, A: e.socket, Data: data})
	}
}

// fail ends the connection with an error for the program. See [protocol.Reset].
func (e *end) fail(err syscall.Errno) {
	e.tell(protocol.Record{Kind: protocol.Reset, A: e.socket, B: int64(err)})
	e.close()
	e.stopRetries()
}

// release closes the end as Linux does after a call of close, or at the end of a process.
func (e *end) release() {
	if e.options.ResetsOnClose || e.consumed < e.received || e.peer == nil {
		e.reset()
		return
	}
	e.finish()
	e.close()
}

func (e *end) finish() {
	if !e.isFinished {
		e.isFinished = true
		e.send(protocol.Finish)
	}
}

// reset closes this end, and makes the other one fail.
func (e *end) reset() {
	if e.close(); e.peer != nil {
		e.isReset = true
		e.send(protocol.Reset)
	} else {
		e.stopRetries()
	}
}

func (e *end) close() {
	e.isClosed = true
	e.stopTimer()
	e.decoder.close()
	delete(e.sockets.ends, e.socket)
}

func (e *end) stopRetries() {
	if e.stream != nil {
		e.isGone = true
		e.stream.Close()
		e.windows.Close()
	}
}

// remoteEnds returns the open ends of connections to other machines, in a fixed order.
func (in *instance) remoteEnds() (ends []*end) {
	for _, socket := range slices.Sorted(maps.Keys(in.sockets.ends)) {
		if e := in.sockets.ends[socket]; e.stream != nil {
			ends = append(ends, e)
		}
	}
	return ends
}

// releaseConnections closes the connections of a process that has ended. Its kernel sends the rest of their data.
func (in *instance) releaseConnections() {
	in.node.SetKernel(true)
	in.killed = append(in.killed, in.node)
	in.cluster.net.AfterAs(uint64(in.number), 0, func() { // Several processes may end at one instant, in any order.
		defer in.lock()()
		for _, e := range in.remoteEnds() {
			e.release()
		}
	})
}

// forgetConnections ends the work of the kernel for the processes that have ended.
func (m *Machine) forgetConnections() {
	for _, node := range m.killed {
		node.SetKernel(false)
	}
	m.killed = nil
}

// ResetConnections resets all connections of the process to other machines, as a firewall may. It returns their number.
func (m *Machine) ResetConnections() int {
	defer m.lock()()
	if m.instance == nil {
		return 0
	}
	ends := slices.DeleteFunc(m.instance.remoteEnds(), func(e *end) bool { return e.peer == nil })
	for _, e := range ends {
		e.tell(protocol.Record{Kind: protocol.Reset, A: e.socket})
		e.reset()
	}
	return len(ends)
}
