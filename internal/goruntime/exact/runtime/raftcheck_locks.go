//go:build ignore

package runtime

import "unsafe"

// A lockWait is a goroutine that waits for a mutex. It must match hooks.LockWait.
type lockWait struct {
	mutex     unsafe.Pointer
	goroutine uint64
	lasts     int64
	holder    uint64
	taken     [4]uintptr
}

// A lockStep is the latest action of a goroutine, or of its parent, and the virtual time of that action. The kind is a
// hooks.Step.
type lockStep struct {
	instant int64
	kind    int
}

// stepCalled is the kind of step at the beginning of a call from raftcheck.
const stepCalled = 1

// bubbleWaits returns the goroutines of the caller's bubble that wait for a mutex. It is linked to hooks.LockWaits.
//
//go:linkname bubbleWaits
var bubbleWaits func() []lockWait = lockWaits

// bubbleLocking sets the lockHook of the caller's bubble. It is linked to hooks.Locking.
//
//go:linkname bubbleLocking
var bubbleLocking func(f lockHook) = func(f lockHook) { getg().bubble.locking = f }

// A lockHook is called before a goroutine locks a mutex. It gets the goroutine's step, and returns the new one.
type lockHook = func(at [4]uintptr, before int) int

// bubbleIsolated calls f without lock delays, busy loop detection, or any effect on later random numbers. It is linked
// to hooks.Isolated.
//
//go:linkname bubbleIsolated
var bubbleIsolated func(f func()) = runIsolated

// runIsolated calls f, and then restores the random state and the call counts, so that f does not affect the run.
func runIsolated(f func()) {
	if gp := getg(); gp.bubble != nil {
		c := callsOf(gp)
		seed := bubbleSeed
		instant := c.instant
		count := c.count
		hooked := c.hooked
		isolated := c.isolated
		defer func() {
			bubbleSeed = seed
			c.instant = instant
			c.count = count
			c.hooked = hooked
			c.isolated = isolated
		}()

		c.hooked = true
		c.isolated = true
	}
	f()
}

// syncLocking is called before a goroutine locks a mutex. It runs the lock hook, and records the wait.
//
//go:linkname syncLocking internal/sync.Locking
func syncLocking(mutex unsafe.Pointer) *lockHolder {
	gp := getg()
	if gp.bubble == nil {
		return useHolder(mutex)
	}
	c := callsOf(gp)
	if c.wants != nil { // an RWMutex locks a Mutex, too
		return useHolder(mutex)
	}
	if c.isolated && isUsedInBubble(mutex) {
		panic("raftcheck: this code must not wait for a mutex")
	}
	countCall()
	if f := gp.bubble.locking; f != nil && !c.hooked {
		c.hooked = true
		var at [4]uintptr
		fpTracebackPCs(unsafe.Pointer(getcallerfp()), at[:])
		if c.step.instant != gp.bubble.now {
			c.step.kind = 0
		}
		c.step.kind = f(at, c.step.kind)
		c.step.instant = gp.bubble.now
		c.hooked = false
	}
	c.wants = useHolder(mutex)
	c.since = gp.bubble.now
	return c.wants
}

// syncLocked records that the goroutine has acquired a mutex. It ignores the Mutex inside an RWMutex.
//
//go:linkname syncLocked internal/sync.Locked
func syncLocked(h *lockHolder) {
	gp := getg()
	if gp.bubble == nil {
		h.goroutine = 0
		return
	}
	c := callsOf(gp)
	if c.wants != nil && c.wants != h {
		return
	}
	c.wants = nil
	h.goroutine = gp.goid
	fpTracebackPCs(unsafe.Pointer(getcallerfp()), h.at[:])
}

// lockReason returns why a goroutine waits. If a goroutine outside of the bubble holds the mutex, virtual time must
// not pass, because that goroutine needs real time.
func lockReason(reason waitReason) waitReason {
	if h := getg().calls.wants; h != nil && h.goroutine == 0 {
		return waitReasonSemacquire
	}
	return reason
}

func lockWaits() (all []lockWait) {
	b := getg().bubble
	forEachGRace(func(gp *g) {
		if h := gp.calls.wants; h != nil && gp.bubble == b {
			all = append(all, lockWait{
				mutex:     unsafe.Pointer(h),
				goroutine: gp.goid,
				lasts:     b.now - gp.calls.since,
				holder:    h.goroutine,
				taken:     h.at,
			})
		}
	})
	return all
}
