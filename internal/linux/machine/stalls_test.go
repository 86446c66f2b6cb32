//go:build linux && (amd64 || arm64)

package machine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConnectionStallsAtItsByte(t *testing.T) {
	for want, fails := range map[string]bool{
		"read 700 <nil> after 4s":                    false,
		"read 450 connection reset by peer after 4s": true,
	} {
		onBench(t, 1, func(b *bench) {
			var passed, size int
			began := func(_ Connection, p, s int) { passed, size = p, s }
			b.Machine(1).StallConnection(Stall{Bytes: 450, For: 3 * time.Second, Fails: fails, Began: began})
			b.connect("read", "sleep 700 finish stay")
			require.Equal(b, want, b.printed(0, time.Minute))
			require.Equal(b, []int{450, 700}, []int{passed, size})
		})
	}
}

func TestOnlyRepliesAreHeld(t *testing.T) {
	onBench(t, 1, func(b *bench) {
		b.Machine(1).HoldReplies()
		b.connect("20 finish read stay", "10 finish read")
		require.Contains(b, b.printed(0, 0), "read 10 <nil> after 0s")
		require.Equal(b, "wrote 10 <nil>", b.printed(1, 0))

		b.Machine(1).PassReplies(1) // The data arrive, but not the FIN.
		require.Empty(b, b.printed(1, 5*time.Second))
		b.Machine(1).ReleaseReplies()
		require.Equal(b, "read 20 <nil> after 5s", b.printed(1, time.Second))
	})
}
