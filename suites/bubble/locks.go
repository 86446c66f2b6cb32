package bubble

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"iter"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe" // also for go:linkname
)

// callers are return addresses on the stack of a goroutine, the innermost first.
type callers [4]uintptr

// A lockWait is a goroutine that waits for a mutex of package sync.
type lockWait struct {
	mutex     unsafe.Pointer
	goroutine uint64
	lasts     time.Duration
	holder    uint64  // the goroutine that has locked the mutex
	taken     callers // where it has
}

// These variables belong to the runtime of raftcheck exact. In other programs they stay zero.
var (
	//go:linkname lockWaits runtime.bubbleWaits
	lockWaits func() []lockWait
	//go:linkname locking runtime.bubbleLocking
	locking func(f func(at callers, before step) step)
	//go:linkname loops runtime.bubbleLoops
	loops [16]struct {
		start  uintptr
		at     callers
		chance bool
	}
	//go:linkname pauseLoop runtime.bubblePause
	pauseLoop bool
)

//go:linkname expand runtime.pprof_fpunwindExpand
func expand(dst, src []uintptr) int

// frames yields the frames of the callers, with inlined functions.
func (at callers) frames() iter.Seq[runtime.Frame] {
	return func(yield func(runtime.Frame) bool) {
		var all [16]uintptr
		n := expand(all[:], slices.Insert(at[:], 0, 0)) // the first element is the number of frames to skip
		frames := runtime.CallersFrames(all[:n])
		for more := true; more; {
			var f runtime.Frame
			if f, more = frames.Next(); f.Function != "" && !yield(f) {
				return
			}
		}
	}
}

// Locks describes mutexes for which goroutines of the caller's bubble have waited at least as long as given, the longest
// wait first. In a deadlock, the holder of each mutex waits for another one. It needs the runtime of raftcheck exact.
func Locks(long time.Duration) (all []string) {
	if lockWaits == nil {
		return nil
	}
	waits := slices.DeleteFunc(lockWaits(), func(w lockWait) bool { return w.lasts < long })
	if len(waits) == 0 {
		return nil
	}
	slices.SortStableFunc(waits, func(a, b lockWait) int {
		return cmp.Or(cmp.Compare(b.lasts, a.lasts), cmp.Compare(a.goroutine, b.goroutine))
	})
	goroutines := map[uint64]goroutine{}
	for _, g := range allGoroutines() {
		goroutines[uint64(g.id)] = g
	}
	for i, w := range waits {
		if !slices.ContainsFunc(waits[:i], func(earlier lockWait) bool { return earlier.mutex == w.mutex }) {
			same := slices.DeleteFunc(slices.Clone(waits), func(other lockWait) bool { return other.mutex != w.mutex })
			all = append(all, describeMutex(same, goroutines))
		}
	}
	return all
}

// describeMutex describes the holder of a mutex and its waiters.
func describeMutex(waits []lockWait, goroutines map[uint64]goroutine) string {
	var b strings.Builder
	var taken goroutine
	for f := range waits[0].taken.frames() {
		taken.stack = append(taken.stack, frame{function: f.Function, position: fmt.Sprintf("%s:%d", f.File, f.Line)})
	}
	fmt.Fprintf(&b, "a mutex is held since %s", taken.lockPlace())
	switch holder, exists := goroutines[waits[0].holder]; {
	case !exists:
		b.WriteString("\n  the goroutine that locked it has ended")
	case holder.isLooping():
		fmt.Fprintf(&b, "\n  the holder runs in a loop at %v", holder.where())
	case !holder.waitsForMutex() && !holder.canRun():
		fmt.Fprintf(&b, "\n  the holder waits in %q at %v", holder.state, holder.where())
	}
	var places []string
	byPlace := map[string][]lockWait{}
	for _, w := range waits {
		place := goroutines[w.goroutine].lockPlace()
		if byPlace[place] == nil {
			places = append(places, place)
		}
		byPlace[place] = append(byPlace[place], w)
	}
	for _, place := range places {
		if all := byPlace[place]; len(all) == 1 {
			fmt.Fprintf(&b, "\n  a goroutine has waited for it for %v in %s", all[0].lasts.Round(time.Millisecond), place)
		} else {
			fmt.Fprintf(&b, "\n  %d goroutines have waited for it, the first for %v, in %s", len(all), all[0].lasts.Round(time.Millisecond), place)
		}
	}
	return b.String()
}

// lockPlace returns the method with which a goroutine locks a mutex, such as RLock, with its caller and the caller of that.
// The first may be a helper that only locks.
func (g goroutine) lockPlace() string {
	method, named := "", []string(nil)
	for _, f := range append(slices.Clone(g.stack), g.maker) { // the go statement counts in go mu.Lock()
		if name, ok := strings.CutPrefix(f.function, "sync.(*"); ok && method == "" {
			_, method, _ = strings.Cut(name, ").")
		}
		if isStandard(f.function) && len(named) == 0 {
			continue
		}
		if len(named) == 2 || f.function == "" || isStandard(f.function) || isOwnFunction(f.function) {
			break
		}
		named = append(named, f.String())
	}
	return cmp.Or(method, "Lock") + " in " + strings.Join(named, ", called by ")
}

// isLooping reports whether the goroutine is in a loop without waiting. The runtime lets such a loop sleep from time to time.
func (g goroutine) isLooping() bool {
	for i := range loops {
		for f := range loops[i].at.frames() {
			if !isStandard(f.Function) {
				if g.where().String() == fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line) {
					return true
				}
				break
			}
		}
	}
	return false
}

// Loops returns where goroutines have looped without waiting since the last call. It needs the runtime of raftcheck exact,
// in which such loops do not stop virtual time.
func Loops() (places []string) {
	for i := range loops {
		var named []string // the loop can be in the caller
		for f := range loops[i].at.frames() {
			if isStandard(f.Function) {
				continue
			}
			if isOwnFunction(f.Function) || len(named) == 2 {
				break
			}
			if loops[i].chance && f.Func != nil { // the line in the loop is a matter of chance
				f.File, f.Line = f.Func.FileLine(f.Entry)
			}
			named = append(named, fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line))
		}
		if len(named) > 0 {
			places = append(places, strings.Join(named, ", called by "))
		}
		loops[i].start, loops[i].at, loops[i].chance = 0, callers{}, false
	}
	slices.Sort(places)
	return slices.Compact(places)
}

// A LockPlace is a line of the implementation that locks a mutex.
type LockPlace struct {
	// Line is the file and the line, such as "raft.go:210".
	Line string
	// ID identifies the line in other builds. It follows from the names of the function and of its caller, and from the line
	// within them. So it stays the same if other functions change.
	ID uint64
}

// lockPlaces has the LockPlace of callers. A mutex would order all goroutines, and hide races from the detector.
var lockPlaces sync.Map

// A step is the latest thing that a goroutine, or the one that started it, has done at this instant.
type step int

const (
	woke    step = iota
	called       // raftcheck has called a handler or another method; the runtime sets this
	locked       // it has locked a mutex of the implementation
	delayed      // it has waited before such a lock
)

// DelayLocks calls delay on goroutines of the implementation, in the caller's bubble, that are about to lock a mutex. again says
// that the goroutine has just locked a mutex, so it may rely on state that it has read then. delay reports whether it has let the
// goroutine sleep. DelayLocks needs the runtime of raftcheck exact, and must be called before other goroutines start.
//
// Two kinds of locks are left out. A delay before the first lock of a call would only make this call later. And a goroutine that
// was just delayed continues until it blocks, so that code with many locks is not delayed longer than other code.
func DelayLocks(delay func(at LockPlace, again bool) (slept bool)) {
	if locking == nil {
		return
	}
	locking(func(at callers, before step) step {
		known, ok := lockPlaces.Load(at)
		if !ok {
			known = at.lockPlace()
			lockPlaces.Store(at, known)
		}
		switch place := known.(LockPlace); {
		case place.ID == 0 || before == delayed:
			return before
		case before != called && delay(place, before == locked):
			return delayed
		}
		return locked
	})
}

// lockPlace returns the zero LockPlace if raftcheck or the standard library locks the mutex.
func (at callers) lockPlace() (p LockPlace) {
	id := fnv.New64a()
	for f := range at.frames() {
		switch {
		case p.Line == "" && (strings.HasPrefix(f.Function, "sync.") || strings.HasPrefix(f.Function, "internal/sync.")):
			continue
		case isStandard(f.Function) || isOwnFunction(f.Function):
			return p
		}
		begin := 0
		if f.Func != nil { // nil for an inlined function
			_, begin = f.Func.FileLine(f.Entry)
		}
		fmt.Fprintln(id, path.Base(f.Function), f.Line-begin)
		if p.ID = id.Sum64(); p.Line != "" {
			return p
		}
		p.Line = fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
	}
	return p
}
