//go:build ignore

package runtime

import (
	"internal/runtime/atomic"
	"unsafe"
)

// A lockHolder says which goroutine has locked a mutex of package sync last, and where. It is not in the mutex,
// because programs depend on the size of a mutex. It exists while the mutex has users, so it outlives a mutex that is
// freed while locked.
type lockHolder struct {
	goroutine uint64     // 0 for a goroutine outside of bubbles
	at        [4]uintptr // callers of Lock; zero if no goroutine has locked the mutex at this address

	mutex uintptr // A mutex is never on a stack, so it does not move.
	users int     // goroutines that hold the mutex or wait for it
	next  *lockHolder
}

// A holderBucket has two lists of holders. Their memory is outside of the heap, and is never freed.
type holderBucket struct {
	lock       mutex
	used, free *lockHolder
}

// holders is a hash table by the address of the mutex. The length is a prime number.
var holders [4093]holderBucket

// findHolder locks the bucket of a mutex. It returns the link that points to the holder, or that ends the list.
func findHolder(mutex unsafe.Pointer) (b *holderBucket, link **lockHolder) {
	b = &holders[uintptr(mutex)%uintptr(len(holders))]
	lock(&b.lock)
	for link = &b.used; *link != nil && (*link).mutex != uintptr(mutex); {
		link = &(*link).next
	}
	return b, link
}

// useHolder adds a user to a mutex. The first user counts as the holder at once, because it is about to get the mutex.
//
//go:linkname useHolder internal/sync.useHolder
func useHolder(mutex unsafe.Pointer) *lockHolder {
	b, link := findHolder(mutex)
	h := *link
	if h == nil {
		h = b.free
		if h != nil {
			b.free = h.next
		} else {
			h = (*lockHolder)(persistentalloc(unsafe.Sizeof(*h), 0, &memstats.other_sys))
		}
		*h = lockHolder{mutex: uintptr(mutex)}
		*link = h
		if gp := getg(); gp.bubble != nil {
			h.goroutine = gp.goid
		}
	}
	h.users++
	unlock(&b.lock)
	return h
}

// isUsedInBubble reports whether a goroutine of a bubble holds a mutex.
func isUsedInBubble(mutex unsafe.Pointer) bool {
	// A mutex that is freed while locked leaves its holder to the next mutex at that address. The address is that of a
	// Mutex's state or of an RWMutex's readerCount, and both are 0 only if nobody holds the mutex.
	if atomic.Load((*uint32)(mutex)) == 0 {
		return false
	}

	b, link := findHolder(mutex)
	used := *link != nil && (*link).goroutine != 0
	unlock(&b.lock)
	return used
}

// syncUnlocked removes a user from a mutex, and may delay the goroutine. A copy of a locked mutex may have no user.
//
//go:linkname syncUnlocked internal/sync.Unlocked
func syncUnlocked(mutex unsafe.Pointer) {
	b, link := findHolder(mutex)
	if h := *link; h != nil {
		h.users--
		if h.users == 0 {
			*link = h.next
			h.next = b.free
			b.free = h
		}
	}
	unlock(&b.lock)

	if gp := getg(); gp.bubble != nil {
		c := callsOf(gp)
		c.held = max(0, c.held-1) // Another goroutine may have locked the mutex.
		mayDelay(afterUnlock)
	}
}
