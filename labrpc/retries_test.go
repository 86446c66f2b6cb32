package labrpc

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// startRetryLoops starts goroutines on replica 0 that each call replica 1 until a call succeeds or their node halts.
// It returns how many are still running.
func (w *testNetwork) startRetryLoops(loops int) *atomic.Int64 {
	var running atomic.Int64
	running.Store(int64(loops))
	node := w.node(0)
	for i := range loops {
		go func() {
			defer running.Add(-1)
			for answered := false; !answered && !node.isHalted(); {
				_, answered, _ = w.ping(i)
			}
		}()
	}
	return &running
}

func TestRetryStormWaitsForTheEndOfAnOutage(t *testing.T) {
	const (
		loops  = 100
		outage = 30 * time.Second
	)
	for name, test := range map[string]struct{ begin, end func(w *testNetwork) }{
		"requests are cut": {
			func(w *testNetwork) { w.Link(0, 1).Cut() },
			func(w *testNetwork) { w.Link(0, 1).Heal() },
		},
		"replies are cut": {
			func(w *testNetwork) { w.Link(1, 0).Cut() },
			func(w *testNetwork) { w.Link(1, 0).Heal() },
		},
		"the receiver is down": {
			func(w *testNetwork) { w.node(1).Halt() },
			func(w *testNetwork) { w.boot(1) },
		},
		"the caller crashes": {
			func(w *testNetwork) { w.Link(1, 0).Cut() },
			func(w *testNetwork) { w.node(0).Halt() },
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, Config{}, func(w *testNetwork) {
				test.begin(w)
				running := w.startRetryLoops(loops)
				w.Sleep(outage)
				sent := w.Sent(0)

				test.end(w)
				w.Sleep(defaultFailWithin + time.Millisecond)
				require.Zero(t, running.Load(), "loops that have not noticed the end of the outage")
				require.InDelta(t, stormFailures+loops*int(1+outage/callLimit), sent, loops)
			})
		})
	}
}

func TestFewRetryLoopsAreNoStorm(t *testing.T) {
	const (
		loops  = 10
		outage = 10 * time.Second
	)
	withNetwork(t, Config{}, func(w *testNetwork) {
		w.Link(0, 1).Cut()
		w.startRetryLoops(loops)
		w.Sleep(outage)
		w.Link(0, 1).Heal()
		w.Sleep(time.Second)

		require.InEpsilon(t, loops*int(outage/(defaultFailWithin/2)), w.Sent(0), 0.1)
	})
}

func TestCallsHangUntilTheOutageEnds(t *testing.T) {
	withNetwork(t, Config{CallsHang: true}, func(w *testNetwork) {
		w.Link(0, 1).Cut()
		running := w.startRetryLoops(1)
		w.Sleep(callLimit + time.Second)
		require.Equal(t, 2, w.Sent(0))
		require.True(t, w.Link(0, 1).HasHangingCall())

		w.Link(0, 1).Heal()
		w.Sleep(defaultFailWithin + time.Millisecond)
		require.Zero(t, running.Load())
		require.False(t, w.Link(0, 1).HasHangingCall())
	})
}
