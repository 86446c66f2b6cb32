//go:build ignore

package runtime

import _ "unsafe" // for go:linkname

// bubblePanicked is called when a node's goroutine does not recover from a panic. It is linked to hooks.Panicked.
//
//go:linkname bubblePanicked
var bubblePanicked func(value any)

// bubbleExitGoroutine ends the calling goroutine without running deferred calls. It is linked to hooks.ExitGoroutine.
//
//go:linkname bubbleExitGoroutine
var bubbleExitGoroutine func() = goexit1

// bubbleStopped is true for the nodes whose timers no longer fire. It is linked to hooks.Stopped.
//
//go:linkname bubbleStopped
var bubbleStopped []bool

// bubbleTimers counts the timers that have fired in bubbles. It is linked to hooks.Timers.
//
//go:linkname bubbleTimers
var bubbleTimers int

// endByPanic is called when a panic has run all deferred calls. If it returns, the process ends.
func endByPanic(p *_panic) {
	gp := getg()
	if bubblePanicked == nil || gp.bubble == nil || gp.calls.node == 0 {
		return
	}
	bubblePanicked(p.arg)
	for ; p != nil; p = p.link {
		if !p.goexit && !p.deferreturn {
			runningPanicDefers.Add(-1)
		}
	}
	gp._panic = nil
	goexit1()
}

// setOwner assigns a timer in a bubble to the node of the calling goroutine.
func (t *timer) setOwner() {
	if gp := getg(); t.isFake && gp == gp.m.curg {
		t.owner = gp.calls.node
	}
}

// prepareFire counts a timer that fires, and returns its callback. The timer of a stopped node does not fire again.
func (t *timer) prepareFire() func(any, uintptr, int64) {
	if !t.isFake {
		return t.f
	}
	bubbleTimers++
	if t.owner < len(bubbleStopped) && bubbleStopped[t.owner] {
		t.period = 0
		return ignoreTimer
	}
	return t.f
}

func ignoreTimer(any, uintptr, int64) {}
