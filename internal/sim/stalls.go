package sim

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// stalls delays goroutines before they lock a mutex, as on a busy machine or during a garbage collection. State that a
// goroutine has checked may change if it unlocks before it acts. This needs the runtime of raftcheck exact.
type stalls struct {
	sim  *Sim
	mode atomic.Pointer[stallMode] // nil if no lock is delayed
	all  sync.Map                  // of the delays that have not ended: stall → chan struct{}, closed at the end

	hasFrozen atomic.Bool
	mu        sync.Mutex
	frozen    []*frozen // the stalls of Freeze that have not ended
}

// A frozen is a stall that the scenario can end early.
type frozen struct {
	since   time.Duration
	id      uint64
	replica int
	end     func()
	cancel  func() bool
}

// A stallMode delays one lock in oneIn by at most longest, until end.
type stallMode struct {
	oneIn        int
	longest, end time.Duration
	count        func() // counts the fault; nil for the short stalls of every scenario
	freezes      bool   // Thaw ends the stalls
}

// longStall is the longest delay after [Sim.StallLocks], except if elections are slow. Most elections are faster.
const longStall = 400 * time.Millisecond

// A stall is the delay of all goroutines that come to a line of code at one instant. They belong to one replica,
// because no two share an instant.
type stall struct {
	place bubble.LockPlace
	since time.Duration
}

// StallLocks delays one lock in n by up to 400 ms, for d from now. After that, no lock is delayed. It has no effect
// without the runtime of raftcheck exact.
func (s *Sim) StallLocks(n int, d time.Duration) {
	s.Step()
	if bubble.IsExact() {
		longest := s.Scaled(longStall)
		s.Note("one lock in %d stalls for up to %v, for %v", n, longest, d)
		s.stalls.mode.Store(&stallMode{n, longest, s.Now() + d, s.countFaultOnce(), false})
	}
}

// longFreeze is the longest delay after [Sim.Freeze]. Several elections fit into it.
const longFreeze = 4 * time.Second

// Freeze is StallLocks with delays of seconds, which [Sim.Thaw] can end. So a goroutine can go on after its replica has
// lost its leadership and won it again.
func (s *Sim) Freeze(n int, d time.Duration) {
	s.Step()
	if bubble.IsExact() {
		s.Note("one lock in %d freezes for up to %v, for %v", n, longFreeze, d)
		s.stalls.mode.Store(&stallMode{n, longFreeze, s.Now() + d, s.countFaultOnce(), true})
	}
}

// Thaw lets the frozen goroutines of a replica go on.
func (s *Sim) Thaw(replica int) {
	s.Step()
	s.stalls.thaw([]int{replica})
}

func (s *stalls) thaw(replicas []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortFunc(s.frozen, func(a, b *frozen) int {
		return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.id, b.id))
	})
	for _, f := range s.frozen {
		if (f.replica < 0 || slices.Contains(replicas, f.replica)) && f.cancel() {
			f.cancel = s.sim.net.AfterAs(f.id, 0, f.end)
		}
	}
}

// StopStalls ends the delays of locks, also the short ones with which every scenario begins.
func (s *Sim) StopStalls() { s.stalls.mode.Store(nil) }

// areLong reports whether calls and elections may take much longer than without stalls.
func (s *stalls) areLong() bool {
	mode := s.mode.Load()
	return mode != nil && mode.longest > raftiface.DefaultHeartbeat || s.hasFrozen.Load()
}

// begin starts the short stalls of every scenario. They are much shorter than the time between two heartbeats, so they
// cause no election.
func (s *stalls) begin() {
	if s.sim.config.Demands(DelayedLocks) {
		s.mode.Store(&stallMode{oneIn: 50, longest: s.short(), end: math.MaxInt64})
	}
}

// short returns the longest delay of the short stalls.
func (s *stalls) short() time.Duration {
	return max(time.Millisecond, min(s.sim.timing.Heartbeat, raftiface.DefaultHeartbeat)*3/10)
}

// delay may let a goroutine wait. The seed, the line of code and the instant decide this. A goroutine that locks again
// is delayed more often, because most bugs of this kind need it.
func (s *stalls) delay(place bubble.LockPlace, again bool) (slept bool) {
	mode, at := s.mode.Load(), stall{place, s.sim.Now()}
	if mode == nil || at.since >= mode.end {
		return false
	}
	oneIn, without := mode.oneIn, &s.sim.config.Without
	if without.Often {
		oneIn = 2
	}
	drawn := rand.NewPCG(s.sim.config.Seed^place.ID, uint64(at.since))
	if !IsStalled(drawn.Uint64(), oneIn, again) || without.Delays != nil && without.Delays(place.ID, at.since) {
		return false
	}
	s.wait(at, drawn.Uint64(), mode)
	return true
}

// IsStalled reports whether a lock with a random number is delayed, if the mode delays one lock in oneIn.
func IsStalled(drawn uint64, oneIn int, again bool) bool {
	if again {
		oneIn = max(2, oneIn/5)
	}
	return drawn%uint64(oneIn) == 0
}

// wait returns at the end of a stall. The network gives the end an instant of its own.
func (s *stalls) wait(at stall, drawn uint64, mode *stallMode) {
	if mode.count != nil {
		mode.count()
	}
	ended, others := s.all.LoadOrStore(at, make(chan struct{}))
	if !others {
		lasts := time.Duration(1+drawn%uint64(mode.longest/time.Millisecond)) * time.Millisecond
		f := &frozen{since: at.since, id: drawn, replica: hooks.CurrentReplica()}
		f.end = func() {
			waited := min(lasts, (s.sim.Now() - at.since).Round(time.Millisecond))
			text := fmt.Sprintf("waited %v at %s", waited, at.place.Line)
			s.sim.Record(trace.Stalled, f.replica, trace.Event{Text: text})
			s.sim.injected.addDelay(rules.Delay{
				Replica: f.replica, Since: at.since, Until: s.sim.Now(), Place: at.place.Function, Lock: at.place.ID,
			})
			s.mu.Lock()
			s.frozen = slices.DeleteFunc(s.frozen, func(other *frozen) bool { return other == f })
			s.hasFrozen.Store(len(s.frozen) > 0)
			s.mu.Unlock()
			close(ended.(chan struct{}))
			s.all.Delete(at)
		}
		f.cancel = s.sim.net.AfterAs(drawn, lasts, f.end)
		if mode.freezes {
			s.mu.Lock()
			s.frozen = append(s.frozen, f)
			s.hasFrozen.Store(true)
			s.mu.Unlock()
		}
	}
	<-ended.(chan struct{})
}
