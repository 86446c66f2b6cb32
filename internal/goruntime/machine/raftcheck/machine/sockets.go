//go:build ignore

package machine

import (
	"runtime"
	"syscall"
	"unsafe"

	"raftcheck/protocol"
)

// A socket never waits: it returns EAGAIN, and wakes the goroutines of its descriptors later. Its buffers have no
// limit.
type socket struct {
	number        int64 // in records
	descriptors   []uintptr
	family, kind  int
	local, remote address
	err           syscall.Errno

	isBound, isListening, isDialed, isConnected bool
	isFinished, isAtEnd                         bool // no more data can be written, or read
	resetsOnClose                               bool

	unread    []byte
	datagrams []datagram
	incoming  []*socket
}

type datagram struct {
	from address
	data []byte
}

const (
	firstPort, ports = 32768, 28000 // that the kernel chooses
	segmentSize      = 1448
	mostDatagrams    = 1000 // that wait in a socket
)

var (
	byDescriptor []*socket // from runtime.MachineFirstSocket on; nil if the descriptor is free
	byNumber     = map[int64]*socket{}
	byPort       = map[int][]*socket{} // that are bound
	made         int64                 // number of sockets so far
	lastPort     = int(runtime.MachineRand() % ports)
)

func socketOf(fd uintptr) *socket {
	if i := fd - runtime.MachineFirstSocket; i < uintptr(len(byDescriptor)) {
		return byDescriptor[i]
	}
	return nil
}

// openControl opens the socket protocol.Control.
func openControl() {
	byNumber[0] = &socket{family: syscall.AF_UNIX, kind: syscall.SOCK_STREAM, isConnected: true}
	byNumber[0].open()
}

func newSocket(family, kind int) (uintptr, syscall.Errno) {
	switch {
	case family == syscall.AF_NETLINK:
		kind = syscall.SOCK_DGRAM
	case family != syscall.AF_INET && family != syscall.AF_UNIX:
		return 0, syscall.EAFNOSUPPORT
	case kind != syscall.SOCK_STREAM && kind != syscall.SOCK_DGRAM:
		reportLimit("the program tried to open a raw socket, which failed: raftcheck has TCP, UDP and Unix sockets")
		return 0, syscall.EPERM
	}
	made++
	byNumber[made] = &socket{number: made, family: family, kind: kind}
	return byNumber[made].open()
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

// handle makes a system call on the socket.
func (s *socket) handle(c *call) (uintptr, syscall.Errno) {
	size := func(i int) *uint32 { return (*uint32)(c.Pointers[i]) }
	switch c.trap {
	case syscall.SYS_BIND:
		return 0, s.bind(readAddress(s.family, c.bytes(1)))
	case syscall.SYS_LISTEN:
		s.isListening = true
		report(protocol.Record{Kind: protocol.Listen, A: s.number, Data: []byte(s.local.resolved())})
	case syscall.SYS_CONNECT:
		return 0, s.connect(readAddress(s.family, c.bytes(1)))
	case syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4:
		if len(s.incoming) == 0 {
			return 0, syscall.EAGAIN
		}
		accepted := s.incoming[0]
		s.incoming = s.incoming[1:]
		writeAddress(s.family, accepted.remote, c.Pointers[1], size(2))
		return accepted.open()
	case syscall.SYS_GETSOCKNAME:
		writeAddress(s.family, s.local, c.Pointers[1], size(2))
	case syscall.SYS_GETPEERNAME:
		if !s.isConnected {
			return 0, syscall.ENOTCONN
		}
		writeAddress(s.family, s.remote, c.Pointers[1], size(2))
	case syscall.SYS_READ, syscall.SYS_RECVFROM:
		const peek = syscall.MSG_PEEK
		return s.read(c.bytes(1), c.trap == syscall.SYS_RECVFROM && c.number(3)&peek != 0, c.Pointers[4], size(5))
	case syscall.SYS_RECVMSG:
		m := (*syscall.Msghdr)(c.Pointers[1])
		m.Controllen, m.Flags = 0, 0
		return s.read(unsafe.Slice(m.Iov.Base, m.Iov.Len), false, unsafe.Pointer(m.Name), &m.Namelen)
	case syscall.SYS_WRITE, syscall.SYS_SENDTO:
		return s.write(c.bytes(1), c.bytes(4))
	case syscall.SYS_WRITEV:
		return s.write(gather(c.vector(1)), nil)
	case syscall.SYS_SENDMSG:
		m := (*syscall.Msghdr)(c.Pointers[1])
		return s.write(gather(unsafe.Slice(m.Iov, m.Iovlen)), unsafe.Slice(m.Name, m.Namelen))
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
	isOption := func(name uintptr) bool { return c.number(1) == syscall.SOL_SOCKET && c.number(2) == name }
	switch c.trap {
	case syscall.SYS_SETSOCKOPT:
		if isOption(syscall.SO_LINGER) {
			s.resetsOnClose = *(*syscall.Linger)(c.Pointers[3]) == syscall.Linger{Onoff: 1}
		}
	case syscall.SYS_GETSOCKOPT:
		value := (*int32)(c.Pointers[3])
		switch *value = 0; {
		case isOption(syscall.SO_ERROR):
			*value = int32(s.err)
		case isOption(syscall.SO_TYPE):
			*value = int32(s.kind)
		}
	case syscall.SYS_FCNTL:
		if isDuplication(c.number(1)) {
			return s.open()
		}
		if c.number(1) == syscall.F_GETFL {
			return syscall.O_RDWR | syscall.O_NONBLOCK, 0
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
	if s.family == syscall.AF_UNIX && a.path != "" && a.path[0] != '@' {
		if err := createSocketFile(a.path); err != 0 {
			return err
		}
	}
	if s.family == syscall.AF_INET {
		if !isOwn(a.ip) {
			return syscall.EADDRNOTAVAIL
		}
		for a.port == 0 {
			if lastPort = (lastPort + 1) % ports; byPort[firstPort+lastPort] == nil {
				a.port = firstPort + lastPort
			}
		}
		if boundAt(s.kind, a) != nil {
			return syscall.EADDRINUSE
		}
		byPort[a.port] = append(byPort[a.port], s)
	}
	s.local, s.isBound = a, true
	return 0
}

// boundAt returns the socket of a kind that has an address, or nil.
func boundAt(kind int, a address) *socket {
	for _, s := range byPort[a.port] {
		if s.kind == kind && (s.local.ip == a.ip || s.local.ip == 0 || a.ip == 0) {
			return s
		}
	}
	return nil
}

// route returns an error if nothing can be sent to an address. It binds the socket if necessary.
func (s *socket) route(to *address) syscall.Errno {
	switch {
	case s.family == syscall.AF_UNIX && s.kind == syscall.SOCK_DGRAM:
		return syscall.ENOENT
	case s.family == syscall.AF_UNIX:
		return 0
	case !isOwn(to.ip) && !isOther(to.ip):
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
	if s.local.ip == 0 && s.family == syscall.AF_INET {
		s.local.ip = sourceFor(to.ip)
	}
	if s.kind == syscall.SOCK_DGRAM {
		s.isConnected = true
		return 0
	}
	s.isDialed = true
	report(protocol.Record{Kind: protocol.Dial, A: s.number, B: int64(s.local.port), Data: []byte(to.resolved())})
	return syscall.EINPROGRESS
}

// sourceFor returns the address that this machine has for a peer.
func sourceFor(peer uint32) uint32 {
	if isOther(peer) || peer == ownIP() {
		return ownIP()
	}
	return loopback
}

func (s *socket) read(buffer []byte, peeks bool, from unsafe.Pointer, size *uint32) (uintptr, syscall.Errno) {
	switch {
	case len(s.datagrams) > 0:
		d := s.datagrams[0]
		if !peeks {
			s.datagrams = s.datagrams[1:]
		}
		writeAddress(s.family, d.from, from, size)
		return uintptr(copy(buffer, d.data)), 0
	case len(s.unread) > 0:
		if len(buffer) > segmentSize && len(s.unread) > segmentSize && runtime.MachineRand()%4 == 0 {
			buffer = buffer[:segmentSize] // as if the next segment had not arrived yet
		}
		n := copy(buffer, s.unread)
		if !peeks {
			s.unread = s.unread[n:]
		}
		return uintptr(n), 0
	case s.isAtEnd:
		return 0, 0
	case s.err != 0 && s.kind == syscall.SOCK_DGRAM:
		err := s.err
		s.err = 0
		return 0, err
	case s.err != 0:
		return 0, s.err
	}
	return 0, syscall.EAGAIN
}

// write sends data to the peer, or to a struct sockaddr.
func (s *socket) write(data, to []byte) (uintptr, syscall.Errno) {
	switch {
	case s.family == syscall.AF_NETLINK:
		s.datagrams = append(s.datagrams, datagram{data: describeInterfaces(data)})
	case s.kind == syscall.SOCK_DGRAM && len(to) > 0:
		return s.sendDatagram(data, readAddress(s.family, to))
	case s.kind == syscall.SOCK_DGRAM:
		return s.sendDatagram(data, s.remote)
	case s.err != 0 || s.isFinished:
		return 0, syscall.EPIPE
	case !s.isConnected:
		return 0, syscall.ENOTCONN
	case len(data) > 0:
		report(protocol.Record{Kind: protocol.Data, A: s.number, Data: data})
	}
	return uintptr(len(data)), 0
}

func (s *socket) sendDatagram(data []byte, to address) (uintptr, syscall.Errno) {
	if err := s.route(&to); err != 0 {
		return 0, err
	}
	switch {
	case len(data) > 65507:
		return 0, syscall.EMSGSIZE
	case isOther(to.ip):
		report(protocol.Record{
			Kind: protocol.Datagram, A: int64(s.local.port), B: int64(to.ip), C: int64(to.port), Data: data,
		})
	case !receiveDatagram(address{ip: sourceFor(to.ip), port: s.local.port}, to, data) && s.isConnected:
		s.err = syscall.ECONNREFUSED
		s.wake()
	}
	return uintptr(len(data)), 0
}

// receiveDatagram reports whether a socket has the address.
func receiveDatagram(from, to address, data []byte) bool {
	s := boundAt(syscall.SOCK_DGRAM, to)
	if s != nil && len(s.datagrams) < mostDatagrams && (!s.isConnected || s.remote == from) {
		s.datagrams = append(s.datagrams, datagram{from, append([]byte(nil), data...)})
		s.wake()
	}
	return s != nil
}

func (s *socket) shutdown(how uintptr) {
	if how != syscall.SHUT_WR {
		s.isAtEnd = true
		s.wake()
	}
	if how != syscall.SHUT_RD && s.isConnected && s.kind == syscall.SOCK_STREAM && !s.isFinished {
		s.isFinished = true
		report(protocol.Record{Kind: protocol.Finish, A: s.number})
	}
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
	s.close(s.resetsOnClose || len(s.unread) > 0)
	for _, waiting := range s.incoming {
		waiting.close(true)
	}
}

func (s *socket) close(resets bool) {
	delete(byNumber, s.number)
	if s.kind == syscall.SOCK_STREAM && (s.isListening || s.isDialed || s.isConnected) {
		report(protocol.Record{Kind: protocol.Close, A: s.number, B: bit(resets)})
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
			report(protocol.Record{Kind: protocol.Close, A: r.A, B: 1})
		}
	}
	if s == nil { // The program has closed it meanwhile.
		return
	}
	switch r.Kind {
	case protocol.Incoming:
		accepted := &socket{number: r.A, family: s.family, kind: s.kind, local: s.local, isConnected: true}
		if s.family == syscall.AF_INET {
			if accepted.remote = parseAddress(r.Data); accepted.local.ip == 0 {
				accepted.local.ip = sourceFor(accepted.remote.ip)
			}
		}
		byNumber[r.A], s.incoming = accepted, append(s.incoming, accepted)
	case protocol.Connected:
		s.isConnected = true
	case protocol.Data:
		s.unread = append(s.unread, r.Data...)
	case protocol.Finish:
		s.isAtEnd = true
	case protocol.Reset:
		if s.err = syscall.ECONNRESET; !s.isConnected {
			s.err = syscall.ECONNREFUSED
		}
	}
	s.wake()
}
