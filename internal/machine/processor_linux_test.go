//go:build amd64 || arm64

package machine

import (
	"crypto/rand"
	"math/bits"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPinEndsWithItsLastUser(t *testing.T) {
	count := func() (n int) {
		var set processorSet
		require.Zero(t, affinity(syscall.SYS_SCHED_GETAFFINITY, 0, &set))
		for _, b := range set {
			n += bits.OnesCount8(b)
		}
		return n
	}
	all := count()
	first, second := Pin(), Pin()
	first()
	require.Equal(t, 1, count())
	second()
	require.Equal(t, all, count())
}

func TestClaimsSpreadOverTheProcessors(t *testing.T) {
	group, set := rand.Text(), &processorSet{0b1010}
	next := func(want int) (release func()) {
		got, release := claim(group, set, 3)
		require.Equal(t, want, got)
		return release
	}
	defer next(3)()
	next(1)()
	defer next(1)()
	defer next(3)()
	defer next(1)()
}
