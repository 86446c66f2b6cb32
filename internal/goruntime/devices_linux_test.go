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
