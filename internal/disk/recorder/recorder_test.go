//go:build linux && (amd64 || arm64)

package recorder

import (
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWritesWaitForTheComparison has a goroutine that writes while its process is unmounted. If the write reached the
// real file, the comparison would report it as unseen.
func TestWritesWaitForTheComparison(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	comparing.Lock()
	isComparing.Store(true)
	(&call{trap: syscall.SYS_PREAD64}).awaitComparison()
	var hasWritten atomic.Bool
	done := make(chan struct{})
	go func() {
		(&call{trap: syscall.SYS_WRITE}).awaitComparison()
		hasWritten.Store(true)
		close(done)
	}()
	for range 100 {
		runtime.Gosched()
	}
	wasEarly := hasWritten.Load()
	isComparing.Store(false)
	comparing.Unlock()
	<-done
	require.False(t, wasEarly)
}
