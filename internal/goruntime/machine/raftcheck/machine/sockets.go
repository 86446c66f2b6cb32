//go:build ignore

package machine

import (
	"internal/strconv"
	"runtime"
	"syscall"
	"unsafe"

	"raftcheck/protocol"
)

// A socket never waits: it returns EAGAIN, and wakes the goroutines of its descriptors later.
type socket struct {
	number        int64 // in records
	descriptors   []uintptr
	family, kind  int
	local, remote address
	key           string // in byPath, or ""
	err           syscall.Errno
	options       map[option]int32 // that the program has set
	linger        syscall.Linger
	blocks        bool // the program expects that calls wait

	isBound, isListening, isDialed, isConnected, isReset bool
	isFinished, isAtEnd                                  bool // no more data can be written, or read

	unread          []byte
	written, window int64 // offsets; see protocol.Window
	firstBuffer     int64 // the size from which the send buffer grows
	datagrams       []datagram
	senders         []*socket // these wait for room among the datagrams
	incoming        []*socket
}

const firstPort, ports = 32768, 28000 // that the kernel chooses

var (
	byDescriptor []*socket // from runtime.MachineFirstSocket on; nil if the descriptor is free
	byNumber     = map[int64]*socket{}
	byPort       = map[int][]*socket{}  // that are bound
	byPath       = map[string]*socket{} // that are bound, by their resolved addresses
	made         int64                  // number of sockets so far
	lastPort     = int(runtime.MachineRand() % ports)
)

func socketOf(fd uintptr) *socket {
	if i := fd - runtime.MachineFirstSocket; i < uintptr(len(byDescriptor)) {
		return byDescriptor[i]
	}
	return nil
}

// addSocket returns a new socket without a descriptor.
func addSocket(number int64, family, kind int) *socket {
	byNumber[number] = &socket{
		number: number, family: family, kind: kind, options: map[option]int32{}, window: protocol.ReceiveBuffer,
	}
	return byNumber[number]
}

// openControl opens the socket protocol.Control.
func openControl() {
	s := addSocket(0, syscall.AF_UNIX, syscall.SOCK_STREAM)
	s.isConnected = true
	s.open()
}

func newSocket(family, flags, transport int) (uintptr, syscall.Errno) {
	const multipathTCP = 262
	kind := flags & 0xf
	isTCP := kind == syscall.SOCK_STREAM && (transport == 0 || transport == syscall.IPPROTO_TCP)
	isUDP := kind == syscall.SOCK_DGRAM && (transport == 0 || transport == syscall.IPPROTO_UDP)
	switch {
	case family == syscall.AF_INET6: // Package net tries this and the next one, and then uses TCP over IPv4.
		return 0, syscall.EAFNOSUPPORT
	case transport == multipathTCP:
		return 0, syscall.EPROTONOSUPPORT
	case family == syscall.AF_NETLINK && transport == syscall.NETLINK_ROUTE:
		kind = syscall.SOCK_DGRAM
	case family == syscall.AF_INET && (isTCP || isUDP):
	case family == syscall.AF_UNIX && (isTCP || isUDP || kind == syscall.SOCK_SEQPACKET):
	default:
		reportLimit("the program tried to open a socket of family " + strconv.Itoa(family) + ", type " +
			strconv.Itoa(kind) + " and protocol " + strconv.Itoa(transport) + ", which failed: raftcheck has TCP, " +
			"UDP and Unix sockets")
		return 0, syscall.EPERM
	}
	made++
	s := addSocket(made, family, kind)
	s.blocks = flags&syscall.SOCK_NONBLOCK == 0
	return s.open()
}

// open gives the socket a further descriptor.
func (s *socket) open() (uintptr, syscall.Errno) {
	i := 0
	for i < len(byDescriptor) && byDescriptor[i] != nil {
		i++
	}
	if i == runtime.MachineMostSockets {
		return 0, syscall.EMFILE
	}
	if i == len(byDescriptor) {
		byDescriptor = append(byDescriptor, nil)
	}
	fd := uintptr(runtime.MachineFirstSocket + i)
	byDescriptor[i], s.descriptors = s, append(s.descriptors, fd)
	return fd, 0
}

func (s *socket) wake() {
	for _, fd := range s.descriptors {
		runtime.MachineWake(fd)
	}
}

// takeError returns the pending error. As on Linux, only one call gets it.
func (s *socket) takeError() (err syscall.Errno) {
	err, s.err = s.err, 0
	return err
}

// handle makes a system call on the socket.
func (s *socket) handle(c *call) (uintptr, syscall.Errno) {
	size := func(i int) *uint32 { return (*uint32)(c.Pointers[i]) }
	switch c.trap {
	case syscall.SYS_BIND:
		return 0, s.bind(readAddress(s.family, c.bytes(1)))
	case syscall.SYS_LISTEN:
		return 0, s.listen()
	case syscall.SYS_CONNECT:
		return 0, s.connect(readAddress(s.family, c.bytes(1)))
	case syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4:
		if len(s.incoming) == 0 {
			return 0, syscall.EAGAIN
		}
		accepted := s.incoming[0]
		s.incoming = s.incoming[1:]
		writeAddress(s.family, accepted.remote, c.Pointers[1], size(2))
		accepted.blocks = c.trap == syscall.SYS_ACCEPT || c.number(3)&syscall.SOCK_NONBLOCK == 0
		accepted.beginConnection()
		return accepted.open()
	case syscall.SYS_GETSOCKNAME:
		writeAddress(s.family, s.local, c.Pointers[1], size(2))
	case syscall.SYS_GETPEERNAME:
		if !s.isConnected {
			return 0, syscall.ENOTCONN
		}
		writeAddress(s.family, s.remote, c.Pointers[1], size(2))
	case syscall.SYS_READ:
		return s.read(c.bytes(1), 0, &syscall.Msghdr{})
	case syscall.SYS_RECVFROM:
		if c.Pointers[4] == nil {
			return s.read(c.bytes(1), c.number(3), &syscall.Msghdr{})
		}
		m := syscall.Msghdr{Name: (*byte)(c.Pointers[4]), Namelen: *size(5)}
		n, err := s.read(c.bytes(1), c.number(3), &m)
		*size(5) = m.Namelen
		return n, err
	case syscall.SYS_RECVMSG:
		m := (*syscall.Msghdr)(c.Pointers[1])
		if m.Iovlen != 1 {
			return 0, c.refuse()
		}
		return s.read(unsafe.Slice(m.Iov.Base, m.Iov.Len), c.number(2), m)
	case syscall.SYS_WRITE, syscall.SYS_SENDTO:
		return s.write(c.bytes(1), c.bytes(4))
	case syscall.SYS_WRITEV:
		return s.write(s.gather(c.vector(1)), nil)
	case syscall.SYS_SENDMSG:
		m := (*syscall.Msghdr)(c.Pointers[1])
		if m.Controllen > 0 {
			reportLack("sent a control message")
			return 0, syscall.EINVAL
		}
		return s.write(s.gather(unsafe.Slice(m.Iov, m.Iovlen)), unsafe.Slice(m.Name, m.Namelen))
	case syscall.SYS_SHUTDOWN:
		s.shutdown(c.number(1))
	case syscall.SYS_CLOSE:
		s.release(c.number(0))
	default:
		return s.handleOption(c)
	}
	return 0, 0
}

// handleOption makes the calls that set or get a property of the socket.
func (s *socket) handleOption(c *call) (uintptr, syscall.Errno) {
	switch c.trap {
	case syscall.SYS_SETSOCKOPT:
		return 0, s.setOption(c)
	case syscall.SYS_GETSOCKOPT:
		return 0, s.getOption(c)
	case syscall.SYS_FCNTL:
		switch command := c.number(1); {
		case isDuplication(command):
			return s.open()
		case command == syscall.F_GETFL:
			return syscall.O_RDWR | uintptr(bit(!s.blocks))*syscall.O_NONBLOCK, 0
		case command == syscall.F_SETFL:
			s.blocks = c.number(2)&syscall.O_NONBLOCK == 0
		}
	case syscall.SYS_DUP:
		return s.open()
	case syscall.SYS_FSTAT:
		*(*syscall.Stat_t)(c.Pointers[1]) = syscall.Stat_t{Mode: syscall.S_IFSOCK | 0o777}
	default:
		return 0, c.refuse()
	}
	return 0, 0
}

func (s *socket) bind(a address) syscall.Errno {
	if s.isBound {
		return syscall.EINVAL
	}
	switch s.family {
	case syscall.AF_UNIX:
		if a.path == "" {
			a.path = "@" + strconv.FormatInt(0x10000+s.number, 16)
		}
		if a.hasFile() {
			if err := createSocketFile(a.path); err != 0 {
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
func (s *socket) overlaps(kind int, a address) bool {
	return s.kind == kind && (s.local.ip == a.ip || s.local.ip == 0 || a.ip == 0)
}

func (s *socket) listen() syscall.Errno {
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
		report(protocol.Record{Kind: protocol.Listen, A: s.number, Data: []byte(s.local.resolved())})
	}
	return 0
}

// route returns an error if nothing can be sent to an address. It binds the socket if necessary.
func (s *socket) route(to *address) syscall.Errno {
	switch {
	case s.family == syscall.AF_UNIX:
		if _, err := kernel(syscall.SYS_FACCESSAT, atCurrentDir, to.path, 0); err != 0 && to.hasFile() {
			return err
		} else if peer := byPath[to.resolved()]; peer == nil {
			return syscall.ECONNREFUSED
		} else if peer.kind != s.kind {
			return syscall.EPROTOTYPE
		}
		return 0
	case s.kind == syscall.SOCK_STREAM && !isOwn(to.ip) && !isOther(to.ip):
		reportLimit("the program tried to reach " + to.String() + ", which failed: the address is outside of the " +
			"simulation")
		return syscall.ENETUNREACH
	case to.ip == 0:
		to.ip = loopback
	}
	if s.isBound {
		return 0
	}
	return s.bind(address{})
}

func (s *socket) connect(to address) syscall.Errno {
	switch {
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
	report(protocol.Record{Kind: protocol.Dial, A: s.number, B: int64(len(from)), Data: []byte(from + to.resolved())})
	s.beginConnection()
	return syscall.EINPROGRESS
}

// sourceFor returns the IP address that the socket has for a peer.
func (s *socket) sourceFor(peer uint32) uint32 {
	switch {
	case s.local.ip != 0:
		return s.local.ip
	case !isOwn(peer) || peer == ownIP():
		return ownIP()
	}
	return loopback
}

// read is like recvmsg, but m has only the sender and the flags of the result.
func (s *socket) read(buffer []byte, flags uintptr, m *syscall.Msghdr) (uintptr, syscall.Errno) {
	peeks := flags&syscall.MSG_PEEK != 0
	if m.Controllen, m.Flags = 0, 0; s.kind != syscall.SOCK_DGRAM {
		return s.readStream(buffer, peeks)
	}
	d, err := s.nextDatagram(peeks)
	if err != 0 {
		return 0, err
	}
	if s.family != syscall.AF_UNIX || d.from.path != "" {
		writeAddress(s.family, d.from, unsafe.Pointer(m.Name), &m.Namelen)
	}
	if len(d.data) > len(buffer) {
		m.Flags = syscall.MSG_TRUNC
	}
	return uintptr(copy(buffer, d.data)), 0
}

// write sends data to the peer, or to a struct sockaddr.
func (s *socket) write(data, to []byte) (uintptr, syscall.Errno) {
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

func (s *socket) shutdown(how uintptr) {
	if how != syscall.SHUT_WR {
		s.isAtEnd = true
	}
	if how != syscall.SHUT_RD && s.isConnected && s.hasConnection() && !s.isFinished {
		s.isFinished = true
		report(protocol.Record{Kind: protocol.Finish, A: s.number})
	}
	s.wake()
}

// release closes a descriptor of the socket. The last one closes the socket.
func (s *socket) release(fd uintptr) {
	byDescriptor[fd-runtime.MachineFirstSocket] = nil
	if s.descriptors = without(s.descriptors, fd); len(s.descriptors) > 0 {
		return
	}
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

func (s *socket) close() {
	delete(byNumber, s.number)
	if s.isListening || s.hasConnection() {
		report(protocol.Record{Kind: protocol.Close, A: s.number})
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
			report(protocol.Record{Kind: protocol.Close, A: r.A})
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
	s.wake()
}

// newIncoming returns the socket of a connection to this listener. It inherits the options.
func (s *socket) newIncoming(number int64, from []byte) *socket {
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
