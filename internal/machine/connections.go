package machine

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// sockets are the stream sockets of a process.
type sockets struct {
	ends      map[int64]*end // that are open, by their numbers in records
	listeners []listener
	accepted  int64 // number of connections so far
}

type listener struct {
	number  int64
	address string
}

// An end is one end of a connection. Packets are addressed to ends and not to ports, so a late packet never reaches a
// later connection.
type end struct {
	*instance
	socket     int64          // its number in records
	peer       *end           // nil until the other machine has seen the connection
	stream     *labrpc.Stream // to the peer; nil if both ends are on one machine
	name       string         // for the trace, such as "TCP 2380"
	decoder    *decoder       // or nil
	isFinished bool           // it sends no more data
	isClosed   bool
}

// probe is the kind of a packet that only finds out whether the other end exists.
const probe protocol.Kind = 0

// packetNames are the names of packets without data in the trace.
var packetNames = map[protocol.Kind]string{
	protocol.Dial: " SYN", protocol.Connected: " SYN-ACK", protocol.Finish: " FIN", protocol.Reset: " RST",
	probe: " keep-alive",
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
	case r.Kind == protocol.Dial:
		in.dial(r.A, uint16(r.B), string(r.Data))
	case r.Kind == protocol.Close && e == nil:
		in.sockets.listeners = slices.DeleteFunc(in.sockets.listeners, func(l listener) bool { return l.number == r.A })
	case e == nil: // The connection was reset meanwhile.
	case r.Kind == protocol.Data:
		e.sendData(bytes.Clone(r.Data))
	case r.Kind == protocol.Finish:
		e.finish()
	case r.B == 1 || e.peer == nil:
		e.reset()
	default:
		e.finish()
		e.close()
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

// dial opens a connection from a port. The address is that of TCP, or the path of a Unix socket.
func (in *instance) dial(socket int64, port uint16, address string) {
	parsed, _ := netip.ParseAddrPort(address)
	to, source := in.machineAt(parsed.Addr()), Host(in.number)
	if to == in.Machine && parsed.Addr().String() != source {
		source = "127.0.0.1"
	}
	e := in.newEnd(socket, to, fmt.Sprint("TCP ", parsed.Port()))
	e.transmit(protocol.Dial, nil, func() {
		if !e.isClosed && to.instance != nil {
			to.instance.accept(e, address, fmt.Sprint(source, ":", port))
		}
	})
}

func (in *instance) newEnd(socket int64, to *Machine, name string) *end {
	e := &end{instance: in, socket: socket, name: name}
	if to != in.Machine {
		e.stream = in.node.Stream(to.number, func() {
			defer in.lock()()
			e.receive(protocol.Reset, nil)
		})
	}
	in.sockets.ends[socket] = e
	return e
}

// accept answers the first packet of a connection.
func (in *instance) accept(dialer *end, address, from string) {
	in.sockets.accepted++
	e := in.newEnd(-in.sockets.accepted, dialer.Machine, dialer.name)
	e.peer, dialer.peer = dialer, e
	parsed, _ := netip.ParseAddrPort(address)
	dialer.decoder, e.decoder = in.cluster.decoding.connect(dialer.number, in.number, int(parsed.Port()))
	everywhere := fmt.Sprint("0.0.0.0:", parsed.Port())
	for _, l := range in.sockets.listeners {
		if l.address == address || l.address == everywhere && parsed.IsValid() {
			in.tell(protocol.Record{Kind: protocol.Incoming, A: e.socket, B: l.number, Data: []byte(from)})
			e.send(protocol.Connected, nil)
			return
		}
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

func (e *end) send(kind protocol.Kind, data []byte) {
	e.transmit(kind, data, func() { e.peer.receive(kind, data) })
}

func (e *end) receive(kind protocol.Kind, data []byte) {
	switch {
	case e.hasEnded:
	case e.isClosed:
		if kind != protocol.Reset && kind != protocol.Finish {
			e.send(protocol.Reset, nil)
		}
	case kind == protocol.Reset:
		e.tell(protocol.Record{Kind: kind, A: e.socket})
		e.close()
		e.stopRetries()
	case kind != probe:
		e.decoder.receive(data)
		e.tell(protocol.Record{Kind: kind, A: e.socket, Data: data})
	}
}

func (e *end) finish() {
	if !e.isFinished {
		e.isFinished = true
		e.send(protocol.Finish, nil)
	}
}

// reset closes this end, and makes the other one fail.
func (e *end) reset() {
	if e.close(); e.peer != nil {
		e.send(protocol.Reset, nil)
	} else {
		e.stopRetries()
	}
}

func (e *end) close() {
	e.isClosed = true
	e.decoder.close()
	delete(e.sockets.ends, e.socket)
}

func (e *end) stopRetries() {
	if e.stream != nil {
		e.stream.Close()
	}
}

// remoteEnds returns the open ends of connections to other machines, in a fixed order.
func (in *instance) remoteEnds() (ends []*end) {
	for _, socket := range slices.Sorted(maps.Keys(in.sockets.ends)) {
		if e := in.sockets.ends[socket]; e.stream != nil && e.peer != nil {
			ends = append(ends, e)
		}
	}
	return ends
}

// abandonConnections makes the other ends send a packet after a delay. So they find out that the process has ended.
func (in *instance) abandonConnections(delay time.Duration) {
	ends := in.remoteEnds()
	in.cluster.net.AfterAs(uint64(in.number), delay, func() {
		defer in.lock()()
		for _, e := range ends {
			if !e.peer.isClosed && !e.peer.hasEnded {
				e.peer.send(probe, nil)
			}
		}
	})
}

// ResetConnections resets all connections of the process to other machines, as a firewall may. It returns their number.
func (m *Machine) ResetConnections() int {
	defer m.lock()()
	if m.instance == nil {
		return 0
	}
	ends := m.instance.remoteEnds()
	for _, e := range ends {
		e.tell(protocol.Record{Kind: protocol.Reset, A: e.socket})
		e.reset()
	}
	return len(ends)
}
