//go:build ignore

package machine

import (
	"internal/strconv"
	"syscall"
	"time"
	"unsafe"

	"raftcheck/protocol"
)

// An option is an option of a socket.
type option struct{ level, name uintptr }

var (
	reuseAddress  = option{syscall.SOL_SOCKET, syscall.SO_REUSEADDR}
	reusePort     = option{syscall.SOL_SOCKET, 15}
	sendBuffer    = option{syscall.SOL_SOCKET, syscall.SO_SNDBUF}
	receiveBuffer = option{syscall.SOL_SOCKET, syscall.SO_RCVBUF}
	linger        = option{syscall.SOL_SOCKET, syscall.SO_LINGER}
	keepAlive     = option{syscall.SOL_SOCKET, syscall.SO_KEEPALIVE}
	keepIdle      = option{syscall.SOL_TCP, syscall.TCP_KEEPIDLE}
	keepInterval  = option{syscall.SOL_TCP, syscall.TCP_KEEPINTVL}
	keepCount     = option{syscall.SOL_TCP, syscall.TCP_KEEPCNT}
	userTimeout   = option{syscall.SOL_TCP, 18}
)

// defaults has the options that a machine knows, with their values on Linux. Those without a variable change nothing
// that the simulated network has.
var defaults = map[option]int32{
	reuseAddress: 0, reusePort: 0, sendBuffer: 16 << 10, receiveBuffer: protocol.ReceiveBuffer, linger: 0,
	keepAlive: 0, keepIdle: 7200, keepInterval: 75, keepCount: 9, userTimeout: 0,
	{syscall.SOL_SOCKET, syscall.SO_BROADCAST}: 0, {syscall.SOL_TCP, syscall.TCP_NODELAY}: 0,
	{syscall.SOL_TCP, syscall.TCP_QUICKACK}: 1, {syscall.SOL_IP, syscall.IP_TOS}: 0,
	{syscall.SOL_IP, syscall.IP_TTL}: 64,
}

func (o option) String() string {
	return "the socket option " + strconv.Itoa(int(o.name)) + " of level " + strconv.Itoa(int(o.level))
}

func (s *socket) option(o option) int32 {
	if value, isSet := s.options[o]; isSet {
		return value
	}
	return defaults[o]
}

func (s *socket) setOption(c *call) syscall.Errno {
	o := option{c.number(1), c.number(2)}
	if _, isKnown := defaults[o]; !isKnown {
		_, caller := callingFunction()
		reportLimit("the program set " + o.String() + " in " + caller + ", which has no effect: " +
			"raftcheck does not simulate it")
		return 0
	}
	if len(c.bytes(3)) < 4 {
		return syscall.EINVAL
	}
	value := *(*int32)(c.Pointers[3])
	switch o {
	case sendBuffer, receiveBuffer:
		const least, most = 2304, 212992
		value = 2 * min(max(value, least), most) // as Linux does
	case keepIdle, keepInterval, keepCount:
		if value < 1 {
			return syscall.EINVAL
		}
	case linger:
		s.linger = *(*syscall.Linger)(c.Pointers[3])
	}
	s.options[o] = value
	s.reportOptions()
	return 0
}

func (s *socket) getOption(c *call) syscall.Errno {
	value := (*int32)(c.Pointers[3])
	switch o := (option{c.number(1), c.number(2)}); o {
	case option{syscall.SOL_SOCKET, syscall.SO_ERROR}:
		*value = int32(s.takeError())
	case option{syscall.SOL_SOCKET, syscall.SO_TYPE}:
		*value = int32(s.kind)
	case option{syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN}:
		*value = int32(bit(s.isListening))
	case linger:
		*(*syscall.Linger)(c.Pointers[3]) = s.linger
	case option{syscall.SOL_SOCKET, syscall.SO_RCVTIMEO}, option{syscall.SOL_SOCKET, syscall.SO_SNDTIMEO},
		option{syscall.SOL_TCP, syscall.TCP_INFO}: // gRPC reads these for its statistics.
		clear(unsafe.Slice((*byte)(c.Pointers[3]), *(*uint32)(c.Pointers[4])))
	default:
		if _, isKnown := defaults[o]; !isKnown {
			reportLack("asked for " + o.String())
			return syscall.ENOPROTOOPT
		}
		*value = s.option(o)
	}
	return 0
}

// reportOptions gives the test the options of a connection. The kernel applies them, also while the process is paused.
func (s *socket) reportOptions() {
	if !s.hasConnection() {
		return
	}
	o := protocol.Options{
		ReceiveBuffer: int64(s.option(receiveBuffer)), ResetsOnClose: s.linger == syscall.Linger{Onoff: 1},
		Interval: time.Duration(s.option(keepInterval)) * time.Second, Probes: int(s.option(keepCount)),
		UserTimeout: time.Duration(s.option(userTimeout)) * time.Millisecond,
	}
	if s.option(keepAlive) != 0 {
		o.Idle = time.Duration(s.option(keepIdle)) * time.Second
	}
	report(protocol.Record{Kind: protocol.SetOptions, A: s.number, Data: o.Bytes()})
}

// canShare reports whether the socket may have the address that another one has.
func (s *socket) canShare(other *socket) bool {
	both := func(o option) bool { return s.option(o) != 0 && other.option(o) != 0 }
	return both(reusePort) || both(reuseAddress) && !other.isListening
}
