package clients

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
)

// Keys are the keys of some clients. A key is a prefix and a number. Clients need an instant of their own to draw one.
//
// A key may retire, and the next number replaces it. So later writes do not hide the loss of its last value, and its
// history stays short.
type Keys struct {
	prefix       string
	writesPerKey int

	mu    sync.Mutex
	inUse []key
	next  int // the number of the next key
}

type key struct{ number, writes int }

// NewKeys returns n keys. Each retires after some writes, or never if writesPerKey is 0.
func NewKeys(prefix string, n, writesPerKey int) *Keys {
	k := &Keys{prefix: prefix, writesPerKey: cmp.Or(writesPerKey, math.MaxInt), next: n}
	for number := range n {
		k.inUse = append(k.inUse, key{number: number})
	}
	return k
}

// RetireAll lets all keys retire before their next write.
func (k *Keys) RetireAll() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range k.inUse {
		k.inUse[i].writes = k.writesPerKey
	}
}

// isInUse reports whether a key may get another write.
func (k *Keys) isInUse(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.inUse, func(key key) bool {
		return key.writes < k.writesPerKey && k.prefix+strconv.Itoa(key.number) == name
	})
}

func (k *Keys) toWrite(r *rand.Rand) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	chosen := &k.inUse[r.IntN(len(k.inUse))]
	if chosen.writes >= k.writesPerKey {
		*chosen = key{number: k.next}
		k.next++
	}
	chosen.writes++
	return k.prefix + strconv.Itoa(chosen.number)
}

// toRead returns a key that is in use, or sometimes a recent one.
func (k *Keys) toRead(r *rand.Rand) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	number := k.inUse[r.IntN(len(k.inUse))].number
	if k.next > len(k.inUse) && r.IntN(5) == 0 {
		number = k.next - 1 - r.IntN(min(k.next, 3*len(k.inUse)))
	}
	return k.prefix + strconv.Itoa(number)
}
