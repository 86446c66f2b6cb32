//go:build linux

package devices

import (
	"strconv"
	"syscall"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// A Socket never waits: its methods return EAGAIN. Their addresses have the form of a struct sockaddr.
type Socket struct {
	// Wake is called when a method may no longer return EAGAIN.
	Wake func()

	number        int64 // in records
	family, kind  int
	local, remote address
	key           string // in byPath, or ""
	err           syscall.Errno
	options       map[option]int32 // that the program has set
	linger        syscall.Linger

	isBound, isListening, isDialed, isConnected, isReset bool
	isFinished, isAtEnd                                  bool // no more data can be written, or read

	unread          []byte
	written, window int64 // offsets; see protocol.Window
	firstBuffer     int64 // the size from which the send buffer grows
	datagrams       []datagram
	senders         []*Socket // these wait for room among the datagrams
	incoming        []*Socket
}

const firstPort, ports = 32768, 28000 // that the kernel chooses

var (
	byNumber = map[int64]*Socket{}
	byPort   = map[int][]*Socket{}  // that are bound
	byPath   = map[string]*Socket{} // that are bound, by their resolved addresses
	made     int64                  // number of sockets so far
	lastPort int
)

func addSocket(number int64, family, kind int) *Socket {
	byNumber[number] = &Socket{
		number: number, family: family, kind: kind, options: map[option]int32{}, window: protocol.ReceiveBuffer,
		Wake: func() {},
	}
	return byNumber[number]
}

// NewControl returns the socket that is connected to the test.
func NewControl() *Socket {
	s := addSocket(0, syscall.AF_UNIX, syscall.SOCK_STREAM)
	s.isConnected = true
	return s
}

// NewSocket takes the arguments of the call socket.
func NewSocket(family, flags, transport int) (*Socket, syscall.Errno) {
	const multipathTCP = 262
	kind := flags & 0xf
	isTCP := kind == syscall.SOCK_STREAM && (transport == 0 || transport == syscall.IPPROTO_TCP)
	isUDP := kind == syscall.SOCK_DGRAM && (transport == 0 || transport == syscall.IPPROTO_UDP)
	switch {
	case family == syscall.AF_INET6: // Package net tries this and the next one, and then uses TCP over IPv4.
		return nil, syscall.EAFNOSUPPORT
	case transport == multipathTCP:
		return nil, syscall.EPROTONOSUPPORT
	case family == syscall.AF_NETLINK && transport == syscall.NETLINK_ROUTE:
		kind = syscall.SOCK_DGRAM
	case family == syscall.AF_INET && (isTCP || isUDP):
	case family == syscall.AF_UNIX && (isTCP || isUDP || kind == syscall.SOCK_SEQPACKET):
	default:
		ReportLack(protocol.Optional, "the program tried to open a socket of family "+strconv.Itoa(family)+", type "+
			strconv.Itoa(kind)+" and protocol "+strconv.Itoa(transport)+", which failed: raftcheck has TCP, "+
			"UDP and Unix sockets")
		return nil, syscall.EPERM
	}
	made++
	return addSocket(made, family, kind), 0
}

// IsStream reports whether the socket has bytes without borders.
func (s *Socket) IsStream() bool { return s.kind == syscall.SOCK_STREAM }

// These are the results of poll.
const (
	Readable = 0x1
	Writable = 0x4
	Broken   = 0x8
	HungUp   = 0x10
	AtEnd    = 0x2000
)

// Events returns the result of poll.
func (s *Socket) Events() (events uint32) {
	add := func(these uint32, condition bool) { events |= these * uint32(bit(condition)) }
	add(Broken, s.err != 0)
	add(Readable, len(s.incoming)+len(s.datagrams)+len(s.unread) > 0)
	add(Readable|AtEnd, s.isAtEnd || s.isReset)
	switch {
	case s.isListening:
	case s.kind == syscall.SOCK_DGRAM:
		events |= Writable
	case !s.hasConnection() || s.isReset || s.isAtEnd && s.isFinished:
		events |= Writable | HungUp
	default:
		add(Writable, s.isFinished || s.isConnected && s.room() > 0)
	}
	return events
}

// Unread returns the result of FIONREAD.
func (s *Socket) Unread() int {
	if len(s.datagrams) > 0 {
		return len(s.datagrams[0].data)
	}
	return len(s.unread)
}

// Name returns the address of the socket.
func (s *Socket) Name() []byte { return s.local.encode(s.family) }

// PeerName returns the address of the other end.
func (s *Socket) PeerName() ([]byte, syscall.Errno) {
	if !s.isConnected {
		return nil, syscall.ENOTCONN
	}
	return s.remote.encode(s.family), 0
}

// Accept returns the next connection of a listener.
func (s *Socket) Accept() (*Socket, syscall.Errno) {
	if !s.isListening || s.isAtEnd {
		return nil, syscall.EINVAL
	} else if len(s.incoming) == 0 {
		return nil, syscall.EAGAIN
	}
	accepted := s.incoming[0]
	s.incoming = s.incoming[1:]
	accepted.beginConnection()
	return accepted, 0
}

// Bind gives the socket an address.
func (s *Socket) Bind(name []byte) syscall.Errno { return s.bind(readAddress(s.family, name)) }

// TakeError returns the pending error. As on Linux, only one call gets it.
func (s *Socket) TakeError() (err syscall.Errno) {
	err, s.err = s.err, 0
	return err
}

func (s *Socket) bind(a address) syscall.Errno {
	if s.isBound {
		return syscall.EINVAL
	}
	switch s.family {
	case syscall.AF_UNIX:
		if a.path == "" {
			a.path = "@" + strconv.FormatInt(0x10000+s.number, 16)
		}
		if a.hasFile() {
			if _, err := process.ResolveSocket(a.path, true); err != 0 {
				return err
			}
		} else if byPath[a.path] != nil {
			return syscall.EADDRINUSE
		}
		s.key = a.resolved()
		byPath[s.key] = s
	case syscall.AF_INET:
		if !isOwn(a.ip) {
			return syscall.EADDRNOTAVAIL
		}
		for a.port == 0 {
			if lastPort = (lastPort + 1) % ports; byPort[firstPort+lastPort] == nil {
				a.port = firstPort + lastPort
			}
		}
		for _, other := range byPort[a.port] {
			if other.overlaps(s.kind, a) && !s.canShare(other) {
				return syscall.EADDRINUSE
			}
		}
		byPort[a.port] = append(byPort[a.port], s)
	}
	s.local, s.isBound = a, true
	return 0
}

// overlaps reports whether a socket with the port of an address has a kind, and shares an IP address with it.
func (s *Socket) overlaps(kind int, a address) bool {
	return s.kind == kind && (s.local.ip == a.ip || s.local.ip == 0 || a.ip == 0)
}

// Listen lets the socket accept connections.
func (s *Socket) Listen() syscall.Errno {
	if !s.isBound {
		s.bind(address{})
	}
	for _, other := range byPort[s.local.port] {
		if other != s && other.overlaps(s.kind, s.local) && !s.canShare(other) {
			return syscall.EADDRINUSE
		}
	}
	if !s.isListening {
		s.isListening = true
		Report(protocol.Record{Kind: protocol.Listen, A: s.number, Data: []byte(s.local.resolved())})
	}
	return 0
}

// route returns an error if nothing can be sent to an address. It binds the socket if necessary.
func (s *Socket) route(to *address) syscall.Errno {
	switch {
	case s.family == syscall.AF_UNIX:
		if to.hasFile() {
			if _, err := process.ResolveSocket(to.path, false); err != 0 {
				return err
			}
		}
		if peer := byPath[to.resolved()]; peer == nil {
			return syscall.ECONNREFUSED
		} else if peer.kind != s.kind {
			return syscall.EPROTOTYPE
		}
		return 0
	case s.kind == syscall.SOCK_STREAM && !isOwn(to.ip) && !isOther(to.ip):
		ReportLack(protocol.Optional, "the program tried to reach "+to.String()+", which failed: "+
			"the address is outside of the simulation")
		return syscall.ENETUNREACH
	case to.ip == 0:
		to.ip = loopback
	}
	if s.isBound {
		return 0
	}
	return s.bind(address{})
}

// Connect begins a connection, and returns EINPROGRESS. For datagrams it only sets the peer.
func (s *Socket) Connect(name []byte) syscall.Errno {
	to := readAddress(s.family, name)
	if s.isDialed && s.isReset && !s.isConnected && s.err == 0 {
		s.forgetDial()
	}
	switch {
	case s.kind == syscall.SOCK_DGRAM && len(name) > 0 && name[0] == syscall.AF_UNSPEC:
		s.remote, s.isConnected = address{}, false
		return 0
	case s.isDialed && s.err != 0:
		return s.TakeError()
	case s.isDialed && s.isConnected:
		return syscall.EISCONN
	case s.isDialed:
		return syscall.EALREADY
	}
	if err := s.route(&to); err != 0 {
		return err
	}
	s.remote = to
	from := s.local.path
	if s.family == syscall.AF_INET {
		s.local.ip = s.sourceFor(to.ip)
		from = s.local.String()
	}
	if s.kind == syscall.SOCK_DGRAM {
		s.isConnected = true
		return 0
	}
	if isOther(to.ip) { // The peer must be able to answer.
		from = address{ip: ownIP(), port: s.local.port}.String()
	}
	s.isDialed = true
	Report(protocol.Record{Kind: protocol.Dial, A: s.number, B: int64(len(from)), Data: []byte(from + to.resolved())})
	s.beginConnection()
	return syscall.EINPROGRESS
}

// forgetDial lets the socket try again after a dial has failed, as Linux does. The test sees a new socket.
func (s *Socket) forgetDial() {
	s.close()
	made++
	s.number, byNumber[made] = made, s
	s.isDialed, s.isReset, s.isFinished, s.isAtEnd = false, false, false, false
}

// sourceFor returns the IP address that the socket has for a peer.
func (s *Socket) sourceFor(peer uint32) uint32 {
	switch {
	case s.local.ip != 0:
		return s.local.ip
	case !isOwn(peer) || peer == ownIP():
		return ownIP()
	}
	return loopback
}

// Received describes the result of [Socket.Read].
type Received struct {
	// Bytes is the number of bytes in the buffer, and Size that of the whole datagram.
	Bytes, Size int
	// Sender is nil for a stream.
	Sender []byte
}

// Read takes the flags of recv.
func (s *Socket) Read(buffer []byte, flags uintptr) (r Received, err syscall.Errno) {
	peeks := flags&syscall.MSG_PEEK != 0
	if s.kind != syscall.SOCK_DGRAM {
		n, err := s.readStream(buffer, peeks)
		return Received{Bytes: int(n), Size: int(n)}, err
	}
	d, err := s.nextDatagram(peeks)
	if err == 0 && (s.family != syscall.AF_UNIX || d.from.path != "") {
		r.Sender = d.from.encode(s.family)
	}
	r.Bytes, r.Size = copy(buffer, d.data), len(d.data)
	return r, err
}

// Write sends data to the peer, or to an address.
func (s *Socket) Write(data, to []byte) (uintptr, syscall.Errno) {
	switch {
	case s.family == syscall.AF_NETLINK:
		s.keep(address{}, describeInterfaces(data))
		return uintptr(len(data)), 0
	case s.kind != syscall.SOCK_DGRAM:
		return s.writeStream(data)
	case len(to) > 0:
		return s.sendDatagram(data, readAddress(s.family, to))
	case !s.isConnected:
		return 0, syscall.EDESTADDRREQ
	}
	return s.sendDatagram(data, s.remote)
}

// Shutdown ends one direction of a connection, or both.
func (s *Socket) Shutdown(how uintptr) {
	if how != syscall.SHUT_WR {
		s.isAtEnd = true
	}
	if how != syscall.SHUT_RD && s.isConnected && s.hasConnection() && !s.isFinished {
		s.isFinished = true
		Report(protocol.Record{Kind: protocol.Finish, A: s.number})
	}
	s.Wake()
}

// Close is called when the last descriptor of the socket is closed.
func (s *Socket) Close() {
	if port := s.local.port; s.isBound {
		if byPort[port] = without(byPort[port], s); len(byPort[port]) == 0 {
			delete(byPort, port)
		}
	}
	if byPath[s.key] == s {
		delete(byPath, s.key)
	}
	s.wakeSenders()
	s.close()
	for _, waiting := range s.incoming {
		waiting.close()
	}
}

func (s *Socket) close() {
	delete(byNumber, s.number)
	if s.isListening || s.hasConnection() {
		Report(protocol.Record{Kind: protocol.Close, A: s.number})
	}
}

func without[T comparable](list []T, element T) []T {
	for i := range list {
		if list[i] == element {
			return append(list[:i], list[i+1:]...)
		}
	}
	return list
}

// receive handles a record of the network.
func receive(r protocol.Record) {
	s := byNumber[r.A]
	switch r.Kind {
	case protocol.Datagram:
		receiveDatagram(address{ip: uint32(r.B), port: int(r.C)}, address{ip: ownIP(), port: int(r.A)}, r.Data)
		return
	case protocol.Incoming:
		if s = byNumber[r.B]; s == nil {
			Report(protocol.Record{Kind: protocol.Close, A: r.A})
		}
	}
	if s == nil { // The program has closed it meanwhile.
		return
	}
	switch r.Kind {
	case protocol.Incoming:
		s.incoming = append(s.incoming, s.newIncoming(r.A, r.Data))
	case protocol.Connected:
		s.isConnected = true
	case protocol.Data:
		s.unread = append(s.unread, r.Data...)
	case protocol.Finish:
		s.isAtEnd = true
	case protocol.Reset:
		s.reset(syscall.Errno(r.B))
	case protocol.Window:
		s.window = r.B
	}
	s.Wake()
}

// newIncoming returns the socket of a connection to this listener. It inherits the options.
func (s *Socket) newIncoming(number int64, from []byte) *Socket {
	n := addSocket(number, s.family, s.kind)
	n.local, n.remote, n.linger, n.isConnected = s.local, address{path: string(from)}, s.linger, true
	if s.family == syscall.AF_INET {
		n.remote = parseAddress(from)
		n.local.ip = s.sourceFor(n.remote.ip)
	}
	for o, value := range s.options {
		n.options[o] = value
	}
	return n
}
