package remote

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/hints"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A guest is raftcheck's part of a confined process. Such a process has one thread.
type guest struct {
	control *os.File
	read    func(m *trace.Message, content any) // finds the meaning of a message

	mu      sync.Mutex
	out     []byte // room for a frame
	asked   int
	waiting map[int]chan frame

	oneIn int // of the last opSetStalls
	// step belongs to the running goroutine, or to the goroutine that ran just before it.
	step hooks.Step
}

// tell sends a frame to the proxy.
func (g *guest) tell(f frame) {
	f.Hints = hints.Take()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.out = appendFrame(g.out[:0], &f)
	if _, err := g.control.Write(g.out); err != nil {
		panic(fmt.Sprint("raftcheck: send a frame: ", err))
	}
}

// ask sends a request to the proxy, and waits for the answer.
func (g *guest) ask(request frame) frame {
	answered := make(chan frame, 1)
	g.mu.Lock()
	g.asked++
	request.ID, g.waiting[g.asked] = g.asked, answered
	g.mu.Unlock()
	g.tell(request)
	answer := <-answered
	g.step = hooks.Woke
	return answer
}

// answer passes an answer to the goroutine that waits for it.
func (g *guest) answer(f frame) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting[f.ID] <- f
	delete(g.waiting, f.ID)
}

// A peer is a [raftiface.Peer]. A reply keeps fields that are zero in the message, as in the labs.
type peer struct {
	*guest
	group, index int
}

// peers returns the links to all groups.
func (g *guest) peers(sizes []int) [][]raftiface.Peer {
	all := make([][]raftiface.Peer, len(sizes))
	for group, size := range sizes {
		for i := range size {
			all[group] = append(all[group], peer{g, group, i})
		}
	}
	return all
}

func (p peer) request(kind op, method string, args any) frame {
	return frame{Op: kind, Group: p.group, Index: p.index, Method: method, Message: p.encode(method, args, nil)}
}

// Call implements [raftiface.Peer].
func (p peer) Call(method string, args, reply any) bool {
	answer := p.ask(p.request(opCall, method, args))
	if answer.OK {
		decode(method, answer.Message, reply)
	}
	return answer.OK
}

// Send implements [raftiface.Peer].
func (p peer) Send(method string, args any) { p.tell(p.request(opSend, method, args)) }

// A disk is a [raftiface.Persister]. It has a copy of what the cluster has saved.
type disk struct {
	guest           *guest
	mu              sync.Mutex
	state, snapshot []byte
}

// Save implements [raftiface.Persister].
func (d *disk) Save(state, snapshot []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state, d.snapshot = append(d.state[:0], state...), append(d.snapshot[:0], snapshot...)
	d.guest.tell(frame{Op: opSave, Data: d.state, Snapshot: d.snapshot})
}

// ReadRaftState implements [raftiface.Persister].
func (d *disk) ReadRaftState() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.state)
}

// ReadSnapshot implements [raftiface.Persister].
func (d *disk) ReadSnapshot() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.snapshot)
}

// RaftStateSize implements [raftiface.Persister].
func (d *disk) RaftStateSize() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.state)
}

// SnapshotSize implements [raftiface.Persister].
func (d *disk) SnapshotSize() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.snapshot)
}

// logf prints a line, which the proxy records.
func logf(format string, args ...any) { fmt.Fprintln(os.Stderr, fmt.Sprintf(format, args...)) }

// beforeLock returns the function that the runtime calls before a goroutine locks a mutex. It delays the same kinds of
// locks as [bubble.DelayLocks]. All goroutines that come to a line in one millisecond wait together, or none does.
func (g *guest) beforeLock() func(uintptr) {
	seed, isDeciding := rand.Uint64(), false
	decide := bubble.LockHook(func(at bubble.LockPlace, again bool) bool {
		drawn := rand.NewPCG(seed^at.ID, uint64(time.Now().UnixMilli())).Uint64()
		if g.oneIn == 0 || !sim.IsStalled(drawn, g.oneIn, again) {
			return false
		}
		isDeciding = false
		g.ask(frame{Op: opStall, Place: at})
		return true
	})
	callers := map[uintptr]hooks.Callers{}
	return func(place uintptr) {
		if g.oneIn == 0 || isDeciding { // The decision locks mutexes, too.
			return
		}
		isDeciding = true
		if _, isKnown := callers[place]; !isKnown {
			var at hooks.Callers
			runtime.Callers(4, at[:]) // from the method of package sync on
			callers[place] = at
		}
		g.step = decide(callers[place], g.step)
		isDeciding = false
	}
}
