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

// A lockHook is called at each point where a goroutine may be delayed. It gets the goroutine's step, and returns the
// new one.
type lockHook = func(at [4]uintptr, point, before int) int

// These are the values of hooks.Point.
const (
	beforeLock = iota
	afterUnlock
	beforeSend
	beforeReceive
)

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
	if gp.bubble.locking != nil && !c.hooked {
		var at [4]uintptr
		fpTracebackPCs(unsafe.Pointer(getcallerfp()), at[:])
		runLockHook(gp, at, beforeLock)
	}
	c.wants = useHolder(mutex)
	c.since = gp.bubble.now
	return c.wants
}

// mayDelay runs the lock hook at another point than a Lock. It leaves out a goroutine that holds a mutex, whose delay
// would only make the others wait too.
//
//go:noinline
func mayDelay(point int) {
	gp := getg()
	if gp.bubble == nil || gp.bubble.locking == nil || gp != gp.m.curg || gp.m.locks > 0 {
		return
	}
	if c := callsOf(gp); c.hooked || c.held > 0 {
		return
	}
	var at [4]uintptr
	fpTracebackPCs(unsafe.Pointer(getcallerfp()), at[:])
	runLockHook(gp, at, point)
}

// runLockHook calls the hook of a goroutine's bubble, which may let the goroutine sleep.
func runLockHook(gp *g, at [4]uintptr, point int) {
	// Inside race.Disable, the detector would see the hook's memory accesses but not its synchronization, and report a
	// race. Package sync only uses its own mutexes there: that of all Pools, which is never delayed, and the one inside
	// an RWMutex, whose methods run the hook outside of race.Disable.
	if gp.raceignore != 0 {
		return
	}

	c := &gp.calls
	c.hooked = true
	if c.step.instant != gp.bubble.now {
		c.step.kind = 0
	}
	c.step.kind = gp.bubble.locking(at, point, c.step.kind)
	c.step.instant = gp.bubble.now
	c.hooked = false
}

// syncLocked records that the goroutine has acquired a mutex. The Mutex inside an RWMutex is only counted.
//
//go:linkname syncLocked internal/sync.Locked
func syncLocked(h *lockHolder) {
	gp := getg()
	if gp.bubble == nil {
		h.goroutine = 0
		return
	}
	c := callsOf(gp)
	c.held++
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
