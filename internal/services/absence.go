package services

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/labrpc"
)

// absences are the state of [Services.CutOffClient].
type absences struct {
	mu       sync.Mutex
	requests int           // until a client is cut off; 0 means never
	length   time.Duration // of that absence
	ends     []func()      // of all absences so far; a second call does nothing
}

// CutOffClient cuts off the client that sends the k-th request for a write from now, k from 1. This request still
// arrives, but its reply is lost. After d the client reaches the servers again, and may repeat the write.
//
// If the service only remembers writes for a time, d is at most three quarters of that.
func (c *Services) CutOffClient(k int, d time.Duration) {
	if remembers := c.service.SessionTimeout; remembers > 0 {
		d = min(d, remembers/4*3)
	}
	text := fmt.Sprintf("the client of write request number %d from now will be cut off for %v", k, d)
	c.Inject("cut-off-client", nil, text, func() {
		c.absences.mu.Lock()
		defer c.absences.mu.Unlock()
		c.absences.requests, c.absences.length = k, d
	})
}

// beginAbsence is called before each request. It may cut the links to the client. The caller calls the result after
// the request, which then cuts the other direction.
func (cl *port) beginAbsence() (afterRequest func()) {
	c, a, node := cl.c, &cl.c.absences, cl.c.Size()+cl.ID
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.requests == 0 || !cl.writes.Load() || cl.isAbsent.Load() {
		return func() {}
	}
	if a.requests--; a.requests > 0 {
		return func() {}
	}
	c.Note("client %d is cut off for %v during %v", cl.ID, a.length, cl.doing.Load())
	c.CountFault()
	c.AllowOutage(a.length)
	cl.isAbsent.Store(true)
	for i := range c.Size() {
		c.Network().Link(i, node).Cut()
	}
	setRequests := func(change func(*labrpc.Link)) {
		for i := range c.Size() {
			change(c.Network().Link(node, i))
		}
	}
	var isOver atomic.Bool
	end := func() {
		if !isOver.Swap(true) && !c.HasEnded() {
			c.Note("client %d reaches the servers again", cl.ID)
			cl.isAbsent.Store(false)
			setRequests((*labrpc.Link).Heal)
			for i := range c.Size() {
				c.Network().Link(i, node).Heal()
			}
		}
	}
	a.ends = append(a.ends, end)
	c.Network().AfterAs(cl.Caller(), a.length, end)
	return func() {
		if !isOver.Load() && !c.HasEnded() {
			setRequests((*labrpc.Link).Cut)
		}
	}
}

// endAbsences undoes CutOffClient.
func (c *Services) endAbsences() {
	c.absences.mu.Lock()
	defer c.absences.mu.Unlock()
	c.absences.requests = 0
	for _, end := range c.absences.ends {
		end()
	}
}

// allowRepeats records a write once more, with unknown outcome, each time the servers may have forgotten it. The
// caller calls the result when the write returns. It reports whether the write took that long.
func (cl *port) allowRepeats(input checker.Input) (stop func() (mayRepeat bool)) {
	c := cl.c
	if c.service.SessionTimeout == 0 || input.Kind == checker.Get {
		return func() bool { return false }
	}
	var hasReturned, isForgotten atomic.Bool
	var wait func()
	wait = func() {
		c.Network().AfterAs(cl.Caller(), c.service.SessionTimeout, func() {
			if !hasReturned.Load() {
				isForgotten.Store(true)
				cl.Begin(clients.AnyServer, input)
				wait()
			}
		})
	}
	wait()
	return func() bool {
		hasReturned.Store(true)
		return isForgotten.Load()
	}
}
