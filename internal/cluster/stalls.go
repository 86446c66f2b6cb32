package cluster

import (
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// stalls delays goroutines before they lock a mutex, as on a busy machine or during a garbage collection. State that a
// goroutine has checked may change if it unlocks before it acts. This needs the runtime of raftcheck exact.
type stalls struct {
	sim  *Sim
	mode atomic.Pointer[stallMode] // nil if no lock is delayed
	all  sync.Map                  // of the delays that have not ended: stall → chan struct{}, closed at the end
}

// A stallMode delays one lock in oneIn by at most longest, until end.
type stallMode struct {
	oneIn        int
	longest, end time.Duration
	count        func() // counts the fault; nil for the short stalls of every scenario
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
	s.step()
	if bubble.IsExact() {
		longest := s.Scaled(longStall)
		s.fault("one lock in %d stalls for up to %v, for %v", n, longest, d)
		s.stalls.mode.Store(&stallMode{n, longest, s.Now() + d, s.countFaultOnce()})
	}
}

// StopStalls ends the delays of locks, also the short ones with which every scenario begins.
func (s *Sim) StopStalls() { s.stalls.mode.Store(nil) }

// areLong reports whether calls and elections may take much longer than without stalls.
func (s *stalls) areLong() bool {
	mode := s.mode.Load()
	return mode != nil && mode.longest > raftiface.DefaultHeartbeat
}

// begin starts the short stalls of every scenario. They are much shorter than the time between two heartbeats, so they
// cause no election.
func (s *stalls) begin() {
	s.mode.Store(&stallMode{oneIn: 50, longest: s.short(), end: math.MaxInt64})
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
	oneIn := mode.oneIn
	if again {
		oneIn = max(2, oneIn/5)
	}
	drawn := rand.NewPCG(s.sim.config.Seed^place.ID, uint64(at.since))
	if drawn.Uint64()%uint64(oneIn) != 0 {
		return false
	}
	if mode.count != nil {
		mode.count()
	}
	s.wait(at, drawn.Uint64(), mode.longest)
	return true
}

// wait returns at the end of a stall. The network gives the end an instant of its own.
func (s *stalls) wait(at stall, drawn uint64, longest time.Duration) {
	ended, others := s.all.LoadOrStore(at, make(chan struct{}))
	if !others {
		lasts, replica := time.Duration(1+drawn%uint64(longest/time.Millisecond))*time.Millisecond, labrpc.Current()
		s.sim.net.AfterAs(drawn, lasts, func() {
			text := fmt.Sprintf("waited %v at %s", lasts, at.place.Line)
			s.sim.record(trace.Stalled, replica, trace.Event{Text: text})
			close(ended.(chan struct{}))
			s.all.Delete(at)
		})
	}
	<-ended.(chan struct{})
}
