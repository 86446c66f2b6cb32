package programs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// watches has what the clients know about the log of the service.
type watches struct {
	mu      sync.Mutex
	latest  int64 // the highest position of a change that a watch has delivered
	trimmed int64 // the highest position that an operation of the administrator has got
	changes int
}

func (w *watches) positions() (latest, trimmed int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latest, w.trimmed
}

// StartWatchers starts n clients that watch until the faults stop, if the program has watches. Each stays with a
// server.
func (c *Programs) StartWatchers(n int) {
	for i := 0; i < n && c.hastyClient().Has(checker.Watch); i++ {
		cl := c.newClient(0)
		c.pool.Go(func() { cl.keepWatching(i % c.Size()) })
	}
}

// keepWatching begins one watch after the other. Half of them resume. The others begin where an administrator has
// trimmed the log, at a recent position, or in the future.
func (cl *port) keepWatching(server int) {
	election := cl.c.timing.Election
	for from := int64(1); ; {
		if cl.Pause(cl.Between(10*time.Millisecond, 3*errorPause)); cl.c.pool.IsStopped() {
			return
		}
		latest, trimmed := cl.c.watches.positions()
		switch distance := int64(cl.Between(1, 300)); cl.Rand.IntN(6) {
		case 0:
			from = cmp.Or(trimmed, from)
		case 1:
			from = latest + 1 - distance
		case 2:
			from = latest + distance
		}
		from = max(from, trimmed, 1)
		if seen := cl.watch(server, from, cl.Between(election/10, election)); len(seen) > 0 {
			from = seen[len(seen)-1].Position + 1
		}
	}
}

// watch watches at a server for a time, and returns what it has seen.
func (cl *port) watch(server int, from int64, d time.Duration) (seen []programiface.WatchEvent) {
	cl.Step()
	c, op := cl.c, cl.Begin(server, checker.Input{Kind: checker.Watch, Value: fmt.Sprint(from)})
	cl.timeout, cl.deliver = d, func(change programiface.WatchEvent) {
		seen = append(seen, change)
		c.pool.Recorder.Deliver(op.ID, checker.Change{Position: change.Position, Key: change.Key, Value: change.Value})
		c.watches.mu.Lock()
		defer c.watches.mu.Unlock()
		if change.Key != "" {
			c.watches.latest, c.watches.changes = max(c.watches.latest, change.Position), c.watches.changes+1
		}
	}
	got := cl.ask(request{Server: server, Function: "Watch", Input: op.Input, Position: from})
	if got.Lacking {
		c.Fail(rules.ContractProgram, "Program.Connect returned one Connection with Watch, and one without")
	}
	if got.Failed && len(seen) == 0 {
		c.pool.Recorder.NeverHappened(op.ID)
	} else {
		c.pool.Recorder.Return(op.ID, checker.Output{}, 0)
	}
	cl.Sleep(0)
	return seen
}

// lastKey is the key of the write for which the last watches wait.
const lastKey = "end"

// watchAll reads the log at each server, from the last position of the administrator up to a new write. So a lost
// write shows, also if no client has watched during the faults.
func (c *Programs) watchAll(writer *port) {
	if !writer.Has(checker.Watch) {
		return
	}
	var last checker.Input
	if !writer.Retry(c.patience(), func() (ok bool) { last, ok = writer.putLastKey(); return ok }) {
		c.failLiveness(fmt.Sprintf("no server has accepted a write within %v after the faults stopped", c.patience()))
	}
	cl, members := c.newClient(0), c.members()
	for _, server := range members {
		who, tries, d, keys := fmt.Sprint("server ", server), 0, retryWatch, []string(nil)
		_, from := c.watches.positions()
		hasSeen := cl.Retry(c.patience(), func() bool {
			if !c.isAnsweredByAll {
				who, server, tries = "any server", members[tries%len(members)], tries+1
			}
			for _, change := range cl.watch(server, max(1, from), d) {
				from = max(from, change.Position) // This position may have further changes.
				if change.Value == last.Value {
					keys = append(keys, change.Key)
				}
			}
			d = min(2*d, c.timing.Election)
			return slices.Contains(keys, lastKey)
		})
		if !hasSeen && keys != nil { // The rules ignore other keys, so they would check nothing.
			c.Fail(rules.ContractProgram, fmt.Sprintf("Connection.Watch has delivered %v with the key %q. "+
				"Want the key that Put has got", last, keys[0]))
		} else if !hasSeen {
			c.failLiveness(fmt.Sprintf("no watch on %s has delivered %v within %v, although it was acknowledged and "+
				"there was no fault", who, last, c.patience()))
		}
		if c.watchLive(cl, writer, server, from+1); !c.isAnsweredByAll {
			return
		}
	}
}

func (cl *port) putLastKey() (in checker.Input, ok bool) {
	in = checker.Input{Kind: checker.Put, Key: lastKey, Value: cl.c.hastyClient().Make(checker.Put, lastKey).Value}
	_, ok = cl.Do(in)
	return in, ok
}

// watchLive requires that a watch resumes, and delivers a write that comes while it is open. A watch that returns
// early begins again.
func (c *Programs) watchLive(cl, writer *port, server int, from int64) {
	d, isAccepted := retryWatch, false
	hasSeen := cl.Retry(c.patience(), func() bool {
		var seen []programiface.WatchEvent
		var write checker.Input
		end, pause := c.Now()+d, d/4
		wait := c.InBackground(func() {
			writer.Sleep(pause)
			var ok bool
			write, ok = writer.putLastKey()
			isAccepted = isAccepted || ok
		})
		for ; c.Now() < end; cl.Sleep(retryWatch / 10) {
			if seen = append(seen, cl.watch(server, from, max(end-c.Now(), retryWatch))...); len(seen) > 0 {
				from = max(from, seen[len(seen)-1].Position+1)
			}
		}
		wait()
		d *= 2
		return slices.ContainsFunc(seen, func(change programiface.WatchEvent) bool { return change.Value == write.Value })
	})
	if !hasSeen && !isAccepted {
		c.failLiveness(fmt.Sprintf("no server has accepted a write within %v after the faults stopped", c.patience()))
	} else if !hasSeen {
		c.failLiveness(fmt.Sprintf("for %v, no watch from position %d on server %d has delivered a write that came "+
			"while it was open, although there was no fault", c.patience(), from, server))
	}
}

// retryWatch is how long the first of the last watches takes.
const retryWatch = 200 * time.Millisecond

// checkWatches returns a violation for each rule that the watches break, the earliest first.
func checkWatches(h checker.History) (found []violation) {
	if !slices.ContainsFunc(h, func(op checker.Operation) bool { return op.Input.Kind == checker.Watch }) {
		return nil
	}
	broken := checker.CheckWatches(h)
	for _, rule := range slices.Sorted(maps.Keys(broken)) {
		found = append(found, violationOf(rules.Property(rule), broken[rule]))
	}
	slices.SortStableFunc(found, func(a, b violation) int { return cmp.Compare(a.At, b.At) })
	return found
}
