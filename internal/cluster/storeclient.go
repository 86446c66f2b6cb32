package cluster

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	// clientTimeout is how long a client waits for an answer.
	clientTimeout = 2 * time.Second
	// retryAfter is how long a client waits before it tries the next replica.
	retryAfter = 20 * time.Millisecond
)

// A storeClient executes the operations of a [Client] with the key-value store of this package.
type storeClient struct {
	*Client
	c      *Cluster
	target int // the replica that accepted its latest command
	logged int // number of its reads from one replica that went through the log
}

// NewClient returns a client.
func (c *Cluster) NewClient() *Client {
	id := scenarioClient + int(c.clients.count.Add(1))
	cl := &Client{sim: c.Sim, id: id, rand: rand.New(rand.NewPCG(c.config.Seed, 0xc11e47+uint64(id)))}
	cl.executor = &storeClient{Client: cl, c: c}
	return cl
}

// StopClients stops the clients of StartClients, and waits for their last operations.
func (c *Cluster) StopClients() {
	c.stopIfFailed()
	c.clients.stopped.Store(true)
	c.clients.running.Wait()
	c.stopIfFailed()
}

func (cl *storeClient) random(keys, n int) checker.Input {
	key, value := fmt.Sprintf("c%d", cl.rand.IntN(keys)), fmt.Sprintf("%d.%d", cl.id, n)
	switch kind := cl.rand.IntN(10); {
	case kind < 4:
		return checker.Input{Kind: checker.Get, Key: key}
	case kind < 7:
		return checker.Input{Kind: checker.Put, Key: key, Value: value}
	case kind < 9:
		return checker.Input{Kind: checker.Append, Key: key, Value: value + " "}
	default:
		previous := fmt.Sprintf("%d.%d", cl.id, n-1)
		return checker.Input{Kind: checker.CompareAndSet, Key: key, Expect: previous, Value: value}
	}
}

func (cl *storeClient) execute(replica int, input checker.Input) (output checker.Output, ok bool) {
	operation, timeout := cl.c.recorder.Call(cl.id, replica, input), cl.c.Scaled(clientTimeout)
	var res result
	if replica == anyReplica {
		res = cl.tryAll(operation, input, timeout)
	} else {
		res, _ = cl.try(operation, replica, input, timeout)
	}
	cl.c.recordResult(operation, res)
	if replica != anyReplica && input.Kind == checker.Get && res.outcome == checker.Done &&
		!cl.c.config.Implementation.Features.ReadIndex {
		cl.slowDown()
	}
	return res.output, res.outcome == checker.Done
}

// slowDown waits after a read that went through the log, and longer after each 50 of them. Scenarios read all the time
// to find short periods with old values. But these periods need ReadIndex, and many Rafts save their whole log for each
// entry.
func (cl *storeClient) slowDown() {
	if cl.logged++; cl.logged >= 50 {
		cl.sleep(time.Duration(cl.logged/50) * 100 * time.Millisecond)
	}
}

// tryAll tries one replica after the other until one accepts the command, and tries again if the command is
// certainly lost. It gives up if the result of a command stays unknown.
func (cl *storeClient) tryAll(operation int, input checker.Input, timeout time.Duration) result {
	c, res := cl.c, result{outcome: checker.NeverHappened}
	for deadline := c.Now() + timeout; res.outcome == checker.NeverHappened && c.Now() < deadline; {
		var accepted bool
		if res, accepted = cl.try(operation, cl.target, input, timeout); !accepted {
			cl.sleep(retryAfter) // after a crash, several clients may be here at one instant
		} else if res.outcome == checker.NeverHappened {
			cl.pause()
		}
		if res.outcome != checker.Done {
			cl.target = c.NextAfter(cl.target, 1) // this one may be disconnected
		}
	}
	return res
}

// try sends an operation to a replica once and waits for the answer. accepted is false if the
// replica refused the command, which then certainly never happens.
func (cl *storeClient) try(
	operation, replica int, input checker.Input, timeout time.Duration,
) (res result, accepted bool) {
	c := cl.c
	never := result{outcome: checker.NeverHappened}
	r := c.running(replica)
	if r == nil {
		return never, false
	}
	if input.Kind == checker.Get && c.config.Implementation.Features.ReadIndex {
		res = r.readIndex(input, timeout)
		return res, res.outcome == checker.Done
	}
	decided := make(chan result, 1)
	command := Command{int(c.commands.Add(1)), input}
	if _, _, accepted := r.startCommand(operation, command, func(res result) { decided <- res }); !accepted {
		return never, false
	}
	late, cancel := c.timer(0, timeout)
	defer cancel()
	select {
	case res = <-decided:
		return res, true
	case <-late:
	case <-c.stopped:
	}
	return result{outcome: checker.Unknown}, true
}

// readIndex reads without a log entry, if the implementation declares ReadIndex.
func (r *replica) readIndex(input checker.Input, timeout time.Duration) result {
	type read struct {
		index int
		ok    bool
	}
	c := r.c
	answered := make(chan read, 1)
	go c.call(readTimeout, r.number, "ReadIndex", func() {
		began := c.Now()
		index, ok := r.raft.(raftiface.ReadIndexer).ReadIndex()
		if ok && !r.isDown() {
			c.record(trace.Read, r.number, trace.Event{Index: index, Since: began})
		}
		answered <- read{index, ok}
	})
	deadline := c.Now() + timeout
	late, cancel := c.timer(0, timeout)
	defer cancel()
	select {
	case a := <-answered:
		for a.ok && c.Now() < deadline {
			if output, at, ok := r.readFrom(a.index, input); ok {
				return result{checker.Done, output, at}
			}
			c.Sleep(time.Millisecond)
		}
	case <-late:
	case <-c.stopped:
	}
	return result{outcome: checker.NeverHappened}
}

// readFrom reads if the service has applied an index. It also returns up to where the service has
// applied.
func (r *replica) readFrom(index int, input checker.Input) (output checker.Output, at int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isDown() || r.service.applied < index {
		return checker.Output{}, 0, false
	}
	return r.service.read(input), r.service.applied, true
}
