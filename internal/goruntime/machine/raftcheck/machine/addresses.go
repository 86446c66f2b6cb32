//go:build ignore

package machine

import (
	"internal/byteorder"
	"internal/strconv"
	"syscall"
	"unsafe"

	"raftcheck/protocol"
)

// An address is that of a socket. A machine has IPv4 and Unix sockets.
type address struct {
	ip   uint32 // 0 stands for all addresses of the machine
	port int
	path string // of a Unix socket
}

const loopback = 127<<24 | 1

func ownIP() uint32 { return protocol.FirstAddress + uint32(machine.number) }

// isOther reports whether an IP address is that of another machine.
func isOther(ip uint32) bool {
	return ip != ownIP() && protocol.FirstAddress <= ip && ip < protocol.FirstAddress+uint32(machine.count)
}

// isOwn reports whether an IP address reaches this machine.
func isOwn(ip uint32) bool { return ip == 0 || ip>>24 == 127 && !isOther(ip) }

// hasFile reports whether the address is a path. The other Unix sockets have no name, or an abstract one.
func (a address) hasFile() bool { return a.path != "" && a.path[0] != '@' }

// String returns the address for people.
func (a address) String() string {
	if a.path != "" {
		return a.path
	}
	part := func(shift int) string { return strconv.Itoa(int(a.ip >> shift & 255)) }
	return part(24) + "." + part(16) + "." + part(8) + "." + part(0) + ":" + strconv.Itoa(a.port)
}

// resolved is like String, but all paths of one Unix socket have the same result.
func (a address) resolved() string {
	if a.hasFile() {
		lookup := newCall(0, atCurrentDir, a.path)
		if n, err := lookup.name(0); err == 0 {
			return n.path
		}
	}
	return a.String()
}

// socketFileSize marks the regular file that stands for a Unix socket. The simulated disk keeps only names and content.
// The file has this size, and is one hole.
const socketFileSize = 3*4096 + 1237

func createSocketFile(path string) syscall.Errno {
	creation := newCall(syscall.SYS_OPENAT, atCurrentDir, path, syscall.O_CREAT|syscall.O_EXCL|syscall.O_WRONLY, 0o700)
	fd, err := open(&creation)
	if err == syscall.EEXIST {
		return syscall.EADDRINUSE
	} else if err != 0 {
		return err
	}
	defer release(fd)
	defer kernel(syscall.SYS_CLOSE, fd)
	return descriptors[fd].resize(fd, socketFileSize)
}

// parseAddress undoes String for an IP address with a port.
func parseAddress(text []byte) (a address) {
	for _, b := range text {
		if b == '.' || b == ':' {
			a.ip, a.port = a.ip<<8|uint32(a.port), 0
		} else {
			a.port = 10*a.port + int(b-'0')
		}
	}
	return a
}

// readAddress reads a struct sockaddr.
func readAddress(family int, raw []byte) address {
	switch {
	case family == syscall.AF_INET && len(raw) >= 8:
		return address{ip: byteorder.BEUint32(raw[4:]), port: int(byteorder.BEUint16(raw[2:]))}
	case family != syscall.AF_UNIX || len(raw) < 3:
		return address{}
	case raw[2] == 0: // has no file
		return address{path: "@" + string(raw[3:])}
	}
	end := 2
	for end < len(raw) && raw[end] != 0 {
		end++
	}
	return address{path: string(raw[2:end])}
}

// writeAddress writes a struct sockaddr and its size, unless the pointer is nil.
func writeAddress(family int, a address, to unsafe.Pointer, size *uint32) {
	if to == nil {
		return
	}
	raw := byteorder.LEAppendUint16(nil, uint16(family))
	switch family {
	case syscall.AF_INET:
		raw = byteorder.BEAppendUint32(byteorder.BEAppendUint16(raw, uint16(a.port)), a.ip)
		raw = append(raw, make([]byte, 8)...)
	case syscall.AF_UNIX:
		if raw = append(raw, a.path...); a.hasFile() {
			raw = append(raw, 0)
		} else if a.path != "" {
			raw[2] = 0
		}
	default:
		raw = append(raw, make([]byte, syscall.SizeofSockaddrNetlink-2)...)
	}
	copy(unsafe.Slice((*byte)(to), *size), raw)
	*size = uint32(len(raw))
}

// describeInterfaces answers a request of net.Interfaces or net.InterfaceAddrs in the format of netlink(7). The
// machine has the interfaces lo and eth0.
func describeInterfaces(request []byte) (reply []byte) {
	kind, sequence := byteorder.LEUint16(request[4:]), byteorder.LEUint32(request[8:])
	add := func(kind uint16, content []byte, attribute uint16, value []byte) {
		content = byteorder.LEAppendUint16(byteorder.LEAppendUint16(content, uint16(4+len(value))), attribute)
		content = append(append(content, value...), make([]byte, -len(value)&3)...)
		reply = byteorder.LEAppendUint32(reply, uint32(syscall.NLMSG_HDRLEN+len(content)))
		reply = byteorder.LEAppendUint16(byteorder.LEAppendUint16(reply, kind), syscall.NLM_F_MULTI)
		reply = append(byteorder.LEAppendUint32(byteorder.LEAppendUint32(reply, sequence), 0), content...)
	}
	for i, link := range []struct {
		name   string
		flags  uint32
		ip     uint32
		prefix byte
	}{{"lo", syscall.IFF_LOOPBACK, loopback, 8}, {"eth0", syscall.IFF_BROADCAST, ownIP(), 24}} {
		switch index := uint32(i + 1); kind {
		case syscall.RTM_GETLINK:
			info := byteorder.LEAppendUint32(make([]byte, 4), index)
			info = byteorder.LEAppendUint32(info, link.flags|syscall.IFF_UP|syscall.IFF_RUNNING)
			add(syscall.RTM_NEWLINK, append(info, 0, 0, 0, 0), syscall.IFLA_IFNAME, []byte(link.name+"\x00"))
		case syscall.RTM_GETADDR:
			info := byteorder.LEAppendUint32([]byte{syscall.AF_INET, link.prefix, 0, 0}, index)
			add(syscall.RTM_NEWADDR, info, syscall.IFA_ADDRESS, byteorder.BEAppendUint32(nil, link.ip))
		}
	}
	add(syscall.NLMSG_DONE, nil, 0, nil)
	return reply
}
