package labrpc

import (
	"cmp"
	"container/heap"
	"math"
	"math/bits"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/race"
)

// schedule runs tasks. Each task has an instant of its own, even modulo a millisecond: see
// places. A task may block.
//
// Tasks that are due at one instant run one after the other, at the next free instants, in
// an order that does not depend on the Go scheduler. For this, the schedule chooses the
// instant of a task when it is due, and not when it is added: goroutines that run at one
// instant add their tasks in any order, but a nanosecond later all tasks are there.
//
// Workers wait for the timer, which wakes one at a time. A worker runs many tasks, because
// its stack has grown to the necessary size, and copying a growing stack costs more than
// most tasks. With the race detector, each task has its own worker. Otherwise the detector
// would assume that the worker synchronizes two handlers.
type schedule struct {
	begin time.Time
	timer *time.Timer
	idled chan struct{} // closed when no worker of a closed schedule waits

	mu     sync.Mutex
	closed bool
	tasks  taskHeap
	added  uint64        // number of tasks so far
	wakeAt time.Duration // when the timer wakes a worker, or never
	idle   int           // number of waiting workers; at least 1 if the timer is set
	places places
}

// mostIdle is how many workers may wait. If tasks block, more workers start, and end later.
const mostIdle = 4

const never = time.Duration(math.MaxInt64)

// task is a function that waits in a schedule.
type task struct {
	due   time.Duration // it runs at the first free instant from then on
	since time.Duration // when it was added
	key   uint64        // orders tasks that were added at one instant
	order uint64        // in which tasks were added
	run   func()
	index int // in the heap, or -1
}

func newSchedule() *schedule {
	return &schedule{begin: time.Now(), timer: time.NewTimer(never), idled: make(chan struct{}), wakeAt: never}
}

func (s *schedule) now() time.Duration { return time.Since(s.begin) }

// after adds a task that is due after d, and at least a nanosecond.
func (s *schedule) after(d time.Duration, key uint64, run func()) *task {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.added++
	t := &task{due: now + max(d, 1), since: now, key: key, order: s.added, run: run}
	heap.Push(&s.tasks, t)
	if at := s.places.firstFree(t.due); at < s.wakeAt && !s.closed {
		s.setTimer(now, at)
	}
	return t
}

// cancel removes a task and reports whether it was still waiting.
func (s *schedule) cancel(t *task) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.index < 0 {
		return false
	}
	heap.Remove(&s.tasks, t.index)
	return true
}

// close ends the waiting workers, and the others after their task. No further task starts.
func (s *schedule) close() {
	s.mu.Lock()
	waiting := s.idle > 0
	first := !s.closed
	s.closed = true
	s.mu.Unlock()
	if first && waiting {
		s.timer.Reset(0)
		<-s.idled // after the function of a bubble has returned, its timers do not fire
	}
}

// work runs tasks, one after the other.
func (s *schedule) work() {
	for more := true; more; more = s.rest() {
		<-s.timer.C
		if t := s.take(); t != nil {
			t.run()
			if race.Enabled {
				return
			}
		}
	}
}

// rest reports whether a worker should wait for another task.
func (s *schedule) rest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.idle == mostIdle {
		return false
	}
	s.idle++
	return true
}

// take returns the next task that is due, and sets the timer for the one after it. It
// returns nil if no task is due, because the task was cancelled, the timer had fired before
// it was set to an earlier instant, or the schedule is closed.
func (s *schedule) take() *task {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle--
	if s.closed {
		s.endNext()
		return nil
	}
	now := s.now()
	at := s.wakeAt
	if now < at {
		return nil
	}
	var turn *task
	if len(s.tasks) > 0 && s.tasks[0].due <= at {
		turn = heap.Pop(&s.tasks).(*task)
		s.places.take(at)
	}
	s.wakeAt = never
	if len(s.tasks) > 0 {
		s.setTimer(now, s.places.firstFree(max(s.tasks[0].due, at+1)))
	}
	return turn
}

// endNext ends the next worker of a closed schedule.
func (s *schedule) endNext() {
	if s.idle > 0 {
		s.timer.Reset(0)
	} else {
		close(s.idled)
	}
}

// setTimer expects s.mu to be held.
func (s *schedule) setTimer(now, at time.Duration) {
	s.wakeAt = at
	resetOnTime(s.timer, at-now)
	if s.idle == 0 {
		s.idle++
		go s.work()
	}
}

// taskHeap has the next task at the front.
type taskHeap []*task

func (h taskHeap) Len() int { return len(h) }

func (h taskHeap) Less(i, j int) bool {
	a, b := h[i], h[j]
	if a.due != b.due {
		return a.due < b.due // fast path
	}
	return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.key, b.key), cmp.Compare(a.order, b.order)) < 0
}

func (h taskHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *taskHeap) Push(x any) {
	t := x.(*task)
	t.index = len(*h)
	*h = append(*h, t)
}

func (h *taskHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	t.index = -1
	return t
}

// places remembers at which nanosecond within a millisecond the latest events ran, so that
// the next events use others.
//
// Go chooses the order of events at one instant, so a run is reproducible only if events that affect
// each other are at different instants. It is not enough that messages arrive at different
// nanoseconds. A replica that handles a message usually sets a timer that fires a whole
// number of milliseconds later, and another message could arrive at that instant. If every
// event has its own place within the millisecond, all these timers have one too.
//
// There are a million places. A place is free again after at least a quarter of a million
// other events, and at most half a million.
type places struct {
	recent, older [placeCount / 64]uint64 // bit sets
	taken         int                     // number of bits in recent
}

const (
	placeCount  = int64(time.Millisecond)
	recentLimit = int(placeCount / 4)
)

// firstFree returns the first instant from t on whose place is free.
func (p *places) firstFree(t time.Duration) time.Duration {
	for { // A long run has long rows of taken places, so this skips a word at a time.
		word, bit := placeOf(t)
		offset := bits.TrailingZeros64(bit)
		if free := ^(p.recent[word] | p.older[word]) >> offset; free != 0 {
			return t + time.Duration(bits.TrailingZeros64(free))
		}
		t += time.Duration(64 - offset)
	}
}

func (p *places) take(t time.Duration) {
	if p.taken == recentLimit {
		p.older = p.recent
		p.recent = [placeCount / 64]uint64{}
		p.taken = 0
	}
	word, bit := placeOf(t)
	p.recent[word] |= bit
	p.taken++
}

func placeOf(t time.Duration) (word int, bit uint64) {
	place := int64(t) % placeCount
	return int(place / 64), 1 << (place % 64)
}
