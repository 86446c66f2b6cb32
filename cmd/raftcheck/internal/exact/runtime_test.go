package exact

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/base/race"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// TestRuntime runs the tests that need the changed runtime. Their names begin with TestExact.
func TestRuntime(t *testing.T) {
	testenv.Slow(t, "needs the runtime of raftcheck exact")
	exit, stdout, stderr := runExact(t, moduleRoot, "--", "go", "test", "-run", "^TestExact",
		"./cmd/raftcheck/internal/exact", "./internal/selftest/broken", "./internal/base/bubble",
		"./internal/sim/cluster", "./internal/sim")
	require.Zero(t, exit, "%s%s", stdout, stderr)
}

// inBubble runs a test in virtual time if this binary has the changed runtime.
func inBubble(t *testing.T, f func(t *testing.T)) {
	if !bubble.IsExact() {
		t.Skip("TestRuntime runs this test")
	}
	synctest.Test(t, f)
}

// lockers has all types with an exclusive lock.
var lockers = map[string]func() sync.Locker{
	"Mutex":   func() sync.Locker { return new(sync.Mutex) },
	"RWMutex": func() sync.Locker { return new(sync.RWMutex) },
}

// TestExactSizes has the sizes in Go's usual runtime. Some libraries do not compile with larger ones.
func TestExactSizes(t *testing.T) {
	require.EqualValues(t, 8, unsafe.Sizeof(sync.Mutex{}))
	require.EqualValues(t, 24, unsafe.Sizeof(sync.RWMutex{}))
}

// TestExactManyMutexes holds more mutexes than the runtime's table has buckets, and unlocks most of them.
func TestExactManyMutexes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		others, a := make([]sync.RWMutex, 20_000), new(account)
		for i := range others {
			others[i].Lock()
			if i == len(others)/2 {
				a.lock()
			}
		}
		for i := range others {
			others[i].Unlock()
		}
		go a.mu.Lock()
		time.Sleep(time.Second)
		require.Regexp(t, `^a mutex has been held since Lock in \S*\(\*account\)\.lock `,
			bubble.Locks(time.Second)[0].Text)
		a.mu.Unlock()
	})
}

func TestExactMissingUnlock(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		a := new(account)
		go func() {
			a.lock()
			a.mu.Lock()
		}()
		time.Sleep(time.Second)
		require.Regexp(t, `\n  the holder has not unlocked it, and locks it again: Lock in \S*TestExactMissingUnlock`,
			bubble.Locks(time.Second)[0].Text)
		a.mu.Unlock()
	})
}

func TestExactCopyOfALockedMutex(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		a, b := new(account), new(account)
		a.lock()
		defer a.mu.Unlock()
		reflect.ValueOf(b).Elem().Set(reflect.ValueOf(a).Elem()) // go vet refuses *b = *a
		go b.lock()
		time.Sleep(time.Second)
		require.Regexp(t,
			`^a mutex has been held since it was copied .*\n  a goroutine has waited .* in Lock in \S*\.lock `,
			bubble.Locks(time.Second)[0].Text)
		b.mu.Unlock()
	})
}

func TestExactTimePassesWhileGoroutinesWait(t *testing.T) {
	for name, locker := range lockers {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				m, start := locker(), time.Now()
				m.Lock()
				time.AfterFunc(time.Hour, m.Unlock)
				m.Lock()
				require.InDelta(t, time.Hour, time.Since(start), float64(time.Millisecond))
			})
		})
	}
}

// TestExactFirstComeFirstServed has a mutex that is unlocked and at once locked again. After a millisecond, the waiting
// goroutines get it in their order.
func TestExactFirstComeFirstServed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var m sync.Mutex
		var order []int
		m.Lock()
		for i := range 10 {
			time.Sleep(2 * time.Millisecond)
			go func() {
				m.Lock()
				order = append(order, i)
				time.Sleep(2 * time.Millisecond)
				m.Unlock()
			}()
		}
		time.Sleep(2 * time.Millisecond)
		m.Unlock()
		time.Sleep(time.Second)
		require.Equal(t, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, order)
	})
}

// TestExactMutexHeldOutside has a goroutine outside of the bubble that holds a mutex in real time. Virtual time
// is paused.
func TestExactMutexHeldOutside(t *testing.T) {
	var m sync.Mutex
	m.Lock()
	time.AfterFunc(50*time.Millisecond, m.Unlock)
	inBubble(t, func(t *testing.T) {
		defer time.AfterFunc(time.Hour, func() {}).Stop()
		start := time.Now()
		m.Lock()
		require.Zero(t, time.Since(start))
		m.Unlock()
	})
}

func TestExactSecondUnlockPanics(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var m sync.Mutex
		var rw sync.RWMutex
		require.PanicsWithValue(t, "sync: unlock of unlocked mutex", m.Unlock)
		require.PanicsWithValue(t, "sync: Unlock of unlocked RWMutex", rw.Unlock)
		require.PanicsWithValue(t, "sync: RUnlock of unlocked RWMutex", rw.RUnlock)
		rw.RLock()
		require.PanicsWithValue(t, "sync: Unlock of unlocked RWMutex", rw.Unlock)
		rw.RUnlock()
		rw.Lock()
		require.PanicsWithValue(t, "sync: RUnlock of unlocked RWMutex", rw.RUnlock)
		rw.Unlock()
		require.True(t, m.TryLock(), "the mutex still works")
		m.Unlock()
		require.True(t, rw.TryLock(), "the mutex still works")
		rw.Unlock()
	})
}

type account struct{ mu sync.Mutex }

func (a *account) lock() { a.mu.Lock() }

func transfer(from, to *account) {
	from.lock()
	defer func() {
		from.mu.TryLock() // the test may have unlocked it
		from.mu.Unlock()
	}()
	time.Sleep(time.Second)
	to.mu.Lock()
	defer to.mu.Unlock()
}

func TestExactDeadlock(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		a, b := new(account), new(account)
		go transfer(a, b)
		time.Sleep(time.Millisecond)
		go transfer(b, a)
		time.Sleep(time.Second)
		require.Empty(t, bubble.Locks(time.Second), "no goroutine has waited for a second")
		time.Sleep(2 * time.Second)
		all := bubble.Locks(time.Second)
		require.Len(t, all, 2)
		for _, lock := range all {
			require.Regexp(t, `^a mutex has been held since Lock in \S*exact\.\(\*account\)\.lock `+
				`\(.*/runtime_test\.go:\d+\), called by \S*exact\.transfer \(.*/runtime_test\.go:\d+\)\n`+
				`  a goroutine has waited for it for \S+s `+
				`in Lock in \S*exact\.transfer \(.*/runtime_test\.go:\d+\)`, lock.Text)
			require.Regexp(t, `\.lock \(runtime_test\.go:\d+\)$`, lock.Places[0])
			require.Regexp(t, `\.transfer \(runtime_test\.go:\d+\)$`, lock.Places[1])
			require.Regexp(t, `\.transfer \(runtime_test\.go:\d+\)$`, lock.Waiters[0])
		}
		a.mu.Unlock() // ends the deadlock
		synctest.Wait()
		require.Empty(t, bubble.Locks(time.Second))
	})
}

// TestExactReflectIsNotACaller calls a function as the network calls a handler.
func TestExactReflectIsNotACaller(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var a account
		a.mu.Lock()
		go reflect.ValueOf(func() { a.mu.Lock() }).Call(nil)
		time.Sleep(time.Second)
		require.Regexp(t, `Lock in \S+ \(\S+\)$`, bubble.Locks(time.Second)[0].Text)
		a.mu.Unlock()
		synctest.Wait()
	})
}

func TestExactWaitingReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var rw sync.RWMutex
		rw.RLock()
		go rw.Lock()
		time.Sleep(time.Second)
		for range 2 {
			go rw.RLocker().Lock()
		}
		time.Sleep(time.Second)
		all := bubble.Locks(time.Second)
		require.Len(t, all, 1)
		require.Regexp(t, `^a mutex has been held since RLock in \S*TestExactWaitingReaders\S* `+
			`\(.*\)(, called by .*)?\n`+
			`  a goroutine has waited for it for \S+s `+
			`in Lock in .*\n`+
			`  2 goroutines have waited for it, the first for 1.001s, in RLock in [^\n]*$`, all[0].Text)
		rw.RUnlock()
		synctest.Wait()
		rw.Unlock()
		synctest.Wait()
		require.Empty(t, bubble.Locks(time.Second))
	})
}

// TestExactTimePassesInLoops runs loops that would stop virtual time.
func TestExactTimePassesInLoops(t *testing.T) {
	for name, loop := range map[string]func(done *atomic.Bool){
		"mutex": func(done *atomic.Bool) {
			var m sync.Mutex
			for rounds := 0; !done.Load(); {
				m.Lock()
				rounds++
				m.Unlock()
			}
		},
		"clock": func(done *atomic.Bool) {
			for start := time.Now(); !done.Load(); {
				time.Since(start)
			}
		},
		"select": func(done *atomic.Bool) {
			for never := make(chan bool); !done.Load(); {
				select {
				case <-never:
				default:
				}
			}
		},
		"two channels": func(done *atomic.Bool) {
			for one, other := make(chan bool), make(chan bool); !done.Load(); {
				select {
				case <-one:
				case <-other:
				default:
				}
			}
		},
		"atomic": func(done *atomic.Bool) {
			for !done.Load() {
			}
			// The goroutine also pauses in this sort, which is not the place of its loop.
			slices.Sort(rand.Perm(1 << 20))
		},
	} {
		t.Run(name, func(t *testing.T) {
			if !bubble.IsExact() {
				t.Skip("TestRuntime runs this test")
			}
			bubble.Loops()
			progress := func() bubble.Progress { return bubble.Progress{} }
			bubble.Run(t, 1, bubble.Limits{Timeout: time.Minute, Memory: 1000}, progress, func() {
				var done atomic.Bool
				time.AfterFunc(time.Second, func() { done.Store(true) })
				loop(&done)
			})
			found := bubble.Loops()
			require.Len(t, found, 1)
			require.Contains(t, found[0], "runtime_test.go:")
		})
	}
}

// A goroutine that applies a long log must not need more time in the simulation than on a real clock.
func TestExactLongWorkIsNotSlowedDown(t *testing.T) {
	if !bubble.IsExact() {
		t.Skip("TestRuntime runs this test")
	}
	defer bubble.Loops()
	const entries = 2000
	var virtual time.Duration
	began := time.Now()
	progress := func() bubble.Progress { return bubble.Progress{} }
	bubble.Run(t, 1, bubble.Limits{Timeout: time.Minute, Memory: 1000}, progress, func() {
		began := time.Now()
		var m sync.Mutex
		for range entries {
			hooks.Pause = true // as the watchdog does after seconds
			m.Lock()
			slices.Sort(rand.Perm(entries))
			m.Unlock()
		}
		virtual = time.Since(began)
	})
	require.Positive(t, virtual)
	limit := 2 * time.Since(began)
	if race.Enabled { // Most of the real time is the detector's.
		limit /= 20
	}
	require.Less(t, virtual, limit)
}

// waits has all ways to wait for a duration.
var waits = map[string]func(time.Duration){
	"Sleep":    time.Sleep,
	"After":    func(d time.Duration) { <-time.After(d) },
	"NewTimer": func(d time.Duration) { <-time.NewTimer(d).C },
	"AfterFunc": func(d time.Duration) {
		done := make(chan bool)
		time.AfterFunc(d, func() { close(done) })
		<-done
	},
	"Reset": func(d time.Duration) {
		t := time.NewTimer(time.Hour)
		t.Reset(d)
		<-t.C
	},
}

func TestExactPauseEndsWithItsRun(t *testing.T) {
	progress := func() bubble.Progress { return bubble.Progress{} }
	bubble.Run(t, 1, bubble.Limits{Timeout: time.Minute, Memory: 1000}, progress, func() { hooks.Pause = true })
	require.False(t, hooks.Pause)
	bubble.Loops()
}

// TestExactNextCallIsNotALoop makes two calls into a replica on one goroutine. The first call has very many locks and
// counts as a loop. The second call has far fewer.
func TestExactNextCallIsNotALoop(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var mu sync.Mutex
		call := func(locks int) time.Duration {
			hooks.EnterReplica(0)
			begin := time.Now()
			for range locks {
				mu.Lock()
				mu.Unlock() //lint:ignore SA2001 the test counts locks
			}
			return time.Since(begin)
		}
		require.Positive(t, call(70_000))
		require.Zero(t, call(10_000))
		bubble.Loops()
	})
}

// TestExactTimersAreLate waits for a deadline in a loop that expects the deadline to have passed after one wait. A
// wait of zero returns at once.
func TestExactTimersAreLate(t *testing.T) {
	for name, wait := range waits {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				deadline := time.Now().Add(time.Second)
				for looks := 0; !deadline.Before(time.Now()); looks++ {
					require.Less(t, looks, 2, "%v after the deadline", time.Since(deadline))
					if deadline.After(time.Now()) {
						wait(time.Until(deadline))
					}
				}
				require.Equal(t, time.Millisecond, time.Since(deadline))
				start := time.Now()
				wait(0)
				wait(-time.Second)
				require.Equal(t, start, time.Now())
			})
		})
	}
}

func TestExactLongestWait(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		timer := time.NewTimer(math.MaxInt64)
		time.Sleep(time.Hour)
		require.True(t, timer.Stop(), "the timer has not fired")
	})
}

func TestExactTimersKnowTheirReplica(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		fired := make(chan int)
		for replica := range 2 {
			hooks.EnterReplica(replica)
			time.AfterFunc(time.Duration(replica+1)*time.Second, func() { fired <- hooks.CurrentReplica() })
		}
		require.Equal(t, []int{0, 1}, []int{<-fired, <-fired})
	})
}
