package bubble

import (
	"fmt"
	"hash/fnv"
	"path"
	"sync"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

// A LockPlace is a line of the implementation that locks a mutex.
type LockPlace struct {
	// Line is the file and the line, such as "raft.go:210".
	Line string
	// Function has the function with its file and line. If the function locks at its start, its caller follows.
	Function string
	// ID identifies the line in other builds. It follows from the names of the function and of its caller, and from the
	// line within them. So it stays the same if other functions change.
	ID uint64
}

// lockPlaces has the LockPlace of callers. A mutex would order all goroutines, and hide races from the detector.
var lockPlaces sync.Map

// recentPlaces is a cache in front of lockPlaces, whose hash would take a tenth of a run.
var recentPlaces [1024]atomic.Pointer[knownPlace]

type knownPlace struct {
	at    hooks.Callers
	place LockPlace
}

// cachedLockPlace is lockPlaceOf with these caches.
func cachedLockPlace(at hooks.Callers) LockPlace {
	slot := &recentPlaces[(at[0]+3*at[1]+5*at[2]+7*at[3])%uintptr(len(recentPlaces))]
	if recent := slot.Load(); recent != nil && recent.at == at {
		return recent.place
	}
	known, ok := lockPlaces.Load(at)
	if !ok {
		known = &knownPlace{at, lockPlaceOf(at)}
		lockPlaces.Store(at, known)
	}
	slot.Store(known.(*knownPlace))
	return known.(*knownPlace).place
}

// DelayLocks calls delay on goroutines of the implementation, in the caller's bubble, that are about to lock a mutex.
// again says that the goroutine has just locked a mutex, so it may rely on state that it has read then. delay reports
// whether it has let the goroutine sleep. DelayLocks needs the runtime of raftcheck exact, and must be called before
// other goroutines start.
//
// Two kinds of locks are left out. A delay before the first lock of a call would only make this call later. And a
// goroutine that was just delayed continues until it blocks, so that code with many locks is not delayed longer than
// other code.
func DelayLocks(delay func(at LockPlace, again bool) (slept bool)) {
	if hooks.Locking == nil {
		return
	}
	hooks.Locking(LockHook(delay))
}

// LockHook returns the hook that [DelayLocks] installs. The runtime calls it before each lock with the goroutine's
// state, and the hook returns the new state.
func LockHook(delay func(at LockPlace, again bool) (slept bool)) func(hooks.Callers, hooks.Step) hooks.Step {
	return func(at hooks.Callers, before hooks.Step) hooks.Step {
		place := cachedLockPlace(at)
		inImplementation := place.ID != 0
		if !inImplementation || before == hooks.Delayed {
			return before
		}
		if before == hooks.Called { // This is the first lock of a call.
			return hooks.Locked
		}

		slept := delay(place, before == hooks.Locked)
		if slept {
			return hooks.Delayed
		}
		return hooks.Locked
	}
}

// lockPlaceOf builds a LockPlace from the first two frames outside package sync: the function that locks, and its
// caller. It returns the zero LockPlace if raftcheck or the standard library locks the mutex.
func lockPlaceOf(at hooks.Callers) (p LockPlace) {
	id := fnv.New64a()
	locksAtStart := false
	for f := range at.Frames() {
		isCaller := p.Line != "" // The function that locks was the previous frame.
		pkg := frameOf(f).importPath()
		switch {
		case !isCaller && (pkg == "sync" || pkg == "internal/sync"):
			continue
		case !frameOf(f).isForeign():
			return p
		}

		begin := 0         // the first line of the function
		if f.Func != nil { // nil for an inlined function
			_, begin = f.Func.FileLine(f.Entry)
		}
		fmt.Fprintln(id, path.Base(f.Function), f.Line-begin)
		p.ID = id.Sum64()
		if isCaller {
			if locksAtStart {
				p.Function += ", called by " + frameOf(f).String()
			}
			return p
		}
		p.Line = fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
		p.Function = frameOf(f).String()
		locksAtStart = f.Func == nil || f.Line-begin <= 2
	}
	return p
}
