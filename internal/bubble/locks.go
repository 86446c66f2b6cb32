package bubble

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

// A Lock is a mutex for which goroutines wait. Its Places are where the holder has locked it.
type Lock struct {
	Finding
	// Waiters has the place of each goroutine that waits, without its caller.
	Waiters []string
}

// Locks describes mutexes for which goroutines of the caller's bubble have waited at least as long as given, the
// longest wait first. In a deadlock, the holder of each mutex waits for another one. It needs the runtime of raftcheck
// exact.
func Locks(long time.Duration) (all []Lock) {
	if hooks.LockWaits == nil {
		return nil
	}
	waits := slices.DeleteFunc(hooks.LockWaits(), func(w hooks.LockWait) bool { return w.Lasts < long })
	if len(waits) == 0 {
		return nil
	}
	slices.SortStableFunc(waits, func(a, b hooks.LockWait) int {
		return cmp.Or(cmp.Compare(b.Lasts, a.Lasts), cmp.Compare(a.Goroutine, b.Goroutine))
	})
	goroutines := map[uint64]goroutine{}
	for _, g := range allGoroutines() {
		goroutines[uint64(g.id)] = g
	}
	for i, w := range waits {
		isSame := func(other hooks.LockWait) bool { return other.Mutex == w.Mutex }
		if !slices.ContainsFunc(waits[:i], isSame) {
			same := slices.DeleteFunc(slices.Clone(waits), func(other hooks.LockWait) bool { return !isSame(other) })
			all = append(all, describeMutex(same, goroutines))
		}
	}
	return all
}

// describeMutex describes the holder of a mutex and its waiters.
func describeMutex(waits []hooks.LockWait, goroutines map[uint64]goroutine) Lock {
	var b strings.Builder
	var taken goroutine
	for f := range waits[0].Taken.Frames() {
		taken.stack = append(taken.stack, frameOf(f))
	}
	since := taken.lockPlace()
	lock := Lock{Finding: Finding{Places: since.Places}}
	if taken.stack == nil {
		since.Text = "it was copied from a locked mutex, for example by a method without a pointer receiver"
		lock.Places = goroutines[waits[0].Goroutine].lockPlace().Places
	}
	fmt.Fprintf(&b, "a mutex is held since %s", since.Text)
	switch holder, exists := goroutines[waits[0].Holder]; {
	case taken.stack == nil:
	case !exists:
		b.WriteString("\n  the goroutine that locked it has ended, so a path after this Lock lacks its Unlock")
	case slices.ContainsFunc(waits, func(w hooks.LockWait) bool { return w.Goroutine == w.Holder }):
		fmt.Fprintf(&b, "\n  the holder has not unlocked it, and locks it again: %s", holder.lockPlace().Text)
	case holder.hasLeft(taken):
		fmt.Fprintf(&b, "\n  that function has returned without an Unlock, and its goroutine is now at %v",
			holder.where())
	case holder.isLooping():
		fmt.Fprintf(&b, "\n  the holder runs in a loop at %v", holder.where())
	case !holder.waitsForMutex() && !holder.canRun():
		fmt.Fprintf(&b, "\n  the holder waits in %q at %v", holder.state, holder.where())
	}
	var places []string
	byPlace := map[string][]hooks.LockWait{}
	for _, w := range waits {
		waiter := goroutines[w.Goroutine].lockPlace()
		lock.Waiters = append(lock.Waiters, waiter.Places[:min(1, len(waiter.Places))]...)
		place := waiter.Text
		if byPlace[place] == nil {
			places = append(places, place)
		}
		byPlace[place] = append(byPlace[place], w)
	}
	for _, place := range places {
		if all := byPlace[place]; len(all) == 1 {
			fmt.Fprintf(&b, "\n  a goroutine has waited for it for %v in %s",
				all[0].Lasts.Round(time.Millisecond), place)
		} else {
			fmt.Fprintf(&b, "\n  %d goroutines have waited for it, the first for %v, in %s",
				len(all), all[0].Lasts.Round(time.Millisecond), place)
		}
	}
	lock.Text = b.String()
	return lock
}

// lockPlace returns the method with which a goroutine locks a mutex, such as RLock, with its caller and the caller of
// that. The first may be a helper that only locks.
func (g goroutine) lockPlace() Finding {
	method, named := "", []frame(nil)
	for _, f := range append(slices.Clone(g.stack), g.maker) { // the go statement counts in go mu.Lock()
		if name, ok := strings.CutPrefix(f.function, "sync.(*"); ok && method == "" {
			_, method, _ = strings.Cut(name, ").")
		}
		if f.isStandard() && len(named) == 0 {
			continue
		}
		if len(named) == 2 || f.function == "" || !f.isForeign() {
			break
		}
		named = append(named, f)
	}
	return Finding{cmp.Or(method, "Lock") + " in " + join(named, ", called by "), placesOf(named...)}
}

// hasLeft reports whether a goroutine has returned from the function in which it locked a mutex. A helper that only
// locks does not count.
func (g goroutine) hasLeft(locking goroutine) bool {
	for _, f := range locking.foreignPart().stack {
		if !strings.Contains(strings.ToLower(f.name()), "lock") {
			isSame := func(other frame) bool { return other.function == f.function }
			return len(g.stack) > 0 && !slices.ContainsFunc(g.stack, isSame)
		}
	}
	return false
}

// isLooping reports whether the goroutine is in a loop without waiting. The runtime lets such a loop sleep from time to
// time.
func (g goroutine) isLooping() bool {
	for i := range hooks.Loops {
		for f := range hooks.Loops[i].At.Frames() {
			if !frameOf(f).isStandard() {
				if g.where().String() == frameOf(f).String() {
					return true
				}
				break
			}
		}
	}
	return false
}

// Loops returns where goroutines have looped without waiting since the last call. It needs the runtime of raftcheck
// exact, in which such loops do not stop virtual time.
func Loops() (places []string) {
	for i := range hooks.Loops {
		var named []string // the loop can be in the caller
		for f := range hooks.Loops[i].At.Frames() {
			if frameOf(f).isStandard() {
				continue
			}
			if frameOf(f).isOwn() || len(named) == 2 {
				break
			}
			if f.Func != nil { // the line in the loop differs from run to run
				f.File, f.Line = f.Func.FileLine(f.Entry)
			}
			named = append(named, frameOf(f).String())
		}
		if len(named) > 0 {
			places = append(places, strings.Join(named, ", called by "))
		}
		hooks.Loops[i] = hooks.Loop{}
	}
	slices.Sort(places)
	return slices.Compact(places)
}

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

// knownPlaceOf is lockPlaceOf with these caches.
func knownPlaceOf(at hooks.Callers) LockPlace {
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

// LockHook returns the function with which [DelayLocks] decides about a lock. That returns the goroutine's step.
func LockHook(delay func(at LockPlace, again bool) (slept bool)) func(hooks.Callers, hooks.Step) hooks.Step {
	return func(at hooks.Callers, before hooks.Step) hooks.Step {
		switch place := knownPlaceOf(at); {
		case place.ID == 0 || before == hooks.Delayed:
			return before
		case before != hooks.Called && delay(place, before == hooks.Locked):
			return hooks.Delayed
		}
		return hooks.Locked
	}
}

// lockPlaceOf returns the zero LockPlace if raftcheck or the standard library locks the mutex.
func lockPlaceOf(at hooks.Callers) (p LockPlace) {
	id, locksAtStart := fnv.New64a(), false
	for f := range at.Frames() {
		switch pkg := frameOf(f).importPath(); {
		case p.Line == "" && (pkg == "sync" || pkg == "internal/sync"):
			continue
		case !frameOf(f).isForeign():
			return p
		}
		begin := 0
		if f.Func != nil { // nil for an inlined function
			_, begin = f.Func.FileLine(f.Entry)
		}
		fmt.Fprintln(id, path.Base(f.Function), f.Line-begin)
		if p.ID = id.Sum64(); p.Line != "" {
			if locksAtStart {
				p.Function += ", called by " + frameOf(f).String()
			}
			return p
		}
		p.Line, p.Function = fmt.Sprintf("%s:%d", path.Base(f.File), f.Line), frameOf(f).String()
		locksAtStart = f.Func == nil || f.Line-begin <= 2
	}
	return p
}
