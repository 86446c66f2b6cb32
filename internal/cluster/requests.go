package cluster

import (
	"fmt"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/checker"
)

// A Workload has the requests and the probe that fit the system of a run.
type Workload interface {
	// Write starts n writes, and Read starts some reads. Neither waits for the results.
	Write(n int)
	Read()
	// Probe ends all faults, and checks that the system works and keeps some promises.
	Probe(promises []Promise)
}

// Workload returns the workload of the run.
func (s *Sim) Workload() Workload { return s.system }

// A spareClient executes single operations for which the scenario does not wait.
type spareClient struct {
	*Client
	isBusy atomic.Bool
}

// mostSpares limits the spare clients of a run. More concurrent operations make histories hard to check.
const mostSpares = 12

// inBackground gives an operation to an idle spare client. It does nothing if the first few of them are busy.
func (s *Sim) inBackground(few int, operation func(cl *Client)) {
	s.step()
	s.lastSpare++
	for n := range few {
		spare := &s.spares[(s.lastSpare+n)%few]
		if spare.Client == nil {
			spare.Client = s.system.NewClient()
		}
		if !spare.isBusy.Swap(true) {
			s.Go(func() {
				defer spare.isBusy.Store(false)
				operation(spare.Client)
			})
			return
		}
	}
}

// Write gives n commands to each replica that believes that it is leader. It does not wait for them.
func (c *Cluster) Write(n int) {
	c.step()
	latest := c.Roles().Leader
	for _, i := range c.Others() {
		for k := 0; k < n && (i == latest || c.lastShown(i).Leader); k++ {
			c.step()
			c.startNow(i, "", 0)
		}
	}
}

// Read starts a read at each replica, if the implementation declares ReadIndex. It does not wait for them.
func (c *Cluster) Read() {
	if !c.config.Implementation.Features.ReadIndex {
		return
	}
	c.step()
	latest := c.Roles().Leader
	for _, i := range c.Others() {
		if i == latest || c.lastShown(i).Leader || c.Rand.IntN(c.Size()) == 0 {
			c.inBackground(mostSpares, func(cl *Client) { cl.GetFrom(i, "k0") })
		}
	}
}

// serviceSpares is the number of spare clients of a service.
const serviceSpares = 5

// Write lets up to n idle clients change a key and read it. It does not wait for them.
func (c *Services) Write(n int) {
	for range min(n, serviceSpares-2) {
		key, value := fmt.Sprint("s", c.Rand.IntN(2)), fmt.Sprint(c.lastSpare, " ")
		input := []checker.Input{
			{Kind: checker.Append, Key: key, Value: value}, {Kind: checker.Append, Key: key, Value: value},
			{Kind: checker.Put, Key: key, Value: value}, {Kind: checker.Delete, Key: key},
		}[c.Rand.IntN(4)]
		c.inBackground(serviceSpares, func(cl *Client) {
			cl.Do(input)
			cl.Get(key)
			cl.FollowUp(key)
		})
	}
}

// Read lets idle clients read each key of Write. It does not wait for them.
func (c *Services) Read() {
	for _, key := range []string{"s0", "s1"} {
		c.inBackground(serviceSpares, func(cl *Client) { cl.Get(key) })
	}
}

// Write lets up to n idle clients write, each at another server. It does not wait for them.
func (c *Programs) Write(n int) {
	for i := range min(n, c.Size()) {
		server := c.NextAfter(max(0, c.Roles().Leader), i)
		c.inBackground(mostSpares, func(cl *Client) {
			cl.PutTo(server, c.keys.toWrite(cl.rand), cl.executor.(*programClient).nextValue())
		})
	}
}

// Read lets idle clients read at each server. It does not wait for them.
func (c *Programs) Read() {
	for server := range c.Size() {
		c.inBackground(mostSpares, func(cl *Client) { cl.GetFrom(server, c.keys.toRead(cl.rand)) })
	}
}
