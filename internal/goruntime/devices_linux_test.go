package goruntime

// The tests of package devices are here, because every file in its directory is added to the standard library.

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
)

func newSocket(t *testing.T, family, kind int) *devices.Socket {
	s, errno := devices.NewSocket(family, kind, 0)
	require.Zero(t, errno)
	t.Cleanup(s.Close)
	return s
}

func TestShortNetlinkRequestIsIgnored(t *testing.T) {
	s := newSocket(t, syscall.AF_NETLINK, syscall.SOCK_RAW)
	for size := 1; size < syscall.NLMSG_HDRLEN; size++ {
		n, errno := s.Write(make([]byte, size), nil)
		require.Zero(t, errno)
		require.EqualValues(t, size, n)
		require.Zero(t, s.Unread())
	}
}

func TestEphemeralPortsRunOut(t *testing.T) {
	anyPort := []byte{syscall.AF_INET, 0, 0, 0, 127, 0, 0, 1}
	port80 := []byte{syscall.AF_INET, 0, 0, 80, 127, 0, 0, 1}
	first := newSocket(t, syscall.AF_INET, syscall.SOCK_STREAM)
	errno := first.Bind(anyPort)
	for errno == 0 {
		errno = newSocket(t, syscall.AF_INET, syscall.SOCK_STREAM).Bind(anyPort)
	}
	require.Equal(t, syscall.EADDRINUSE, errno)

	tcp := newSocket(t, syscall.AF_INET, syscall.SOCK_STREAM)
	require.Equal(t, syscall.EADDRINUSE, tcp.Listen())
	require.Equal(t, syscall.EADDRNOTAVAIL, tcp.Connect(port80))
	udp := newSocket(t, syscall.AF_INET, syscall.SOCK_DGRAM)
	require.Equal(t, syscall.EAGAIN, udp.Connect(port80))

	first.Close()
	require.Zero(t, tcp.Bind(anyPort))
}
