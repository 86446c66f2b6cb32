//go:build linux && amd64

package supervisor

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestPausePointDoesNotDependOnTheFirstStop(t *testing.T) {
	loop := []unix.PtraceRegs{{Rip: 30}, {Rip: 10, Rax: 2}, {Rip: 20}, {Rip: 10, Rax: 1}}
	for first := range loop {
		var w watchState
		for i := first; !w.recordStep(loop[i%len(loop)]); i++ {
			require.True(t, w.hasStepsLeft())
		}
		require.Equal(t, loop[3], w.history[len(w.history)-1])
	}
}

func TestACountingLoopIsNotPaused(t *testing.T) {
	var w watchState
	for i := uint64(0); w.hasStepsLeft(); i++ {
		require.False(t, w.recordStep(unix.PtraceRegs{Rip: 10, Rax: i}))
	}
	require.Len(t, w.history, minSingleSteps)
}
