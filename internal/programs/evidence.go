package programs

import (
	"fmt"
	"sync"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// evidence records what a run has reached. It is safe for concurrent use.
type evidence struct {
	mu         sync.Mutex
	sum        rules.ProgramEvidence
	repaired   int             // the number of faults that have ended
	busyWrites int             // that were acknowledged to busy clients
	written    map[string]bool // the keys with an acknowledged write

	// Only the goroutine of the scenario uses these.
	hasBusy, awaitsProgress, hasSeenSync bool
	aimsAtAdmin                          bool // see [Programs.AimAtAdmin]
	hasGuessedLeader                     bool // see [Programs.GuessLeader]
}

func (e *evidence) add(more rules.ProgramEvidence) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sum = e.sum.Plus(more)
}

// noteRepair records that a number of faults have ended.
func (e *evidence) noteRepair(faults int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.repaired = faults
}

// acknowledge records a write that was acknowledged after a number of faults.
func (e *evidence) acknowledge(write checker.Input, faults int, by *port) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.written[write.Key] = true
	e.sum.MaxKeys, e.sum.MaxValueBytes = len(e.written), max(e.sum.MaxValueBytes, clients.ValueSize(write.Value))
	switch {
	case by.isProber:
	case faults > e.repaired:
		e.sum.WritesInFaults++
	default:
		e.sum.WritesBetween++
	}
	if by.isBusy {
		e.busyWrites++
	}
}

// addEvidence adds to the result of a run that has ended what it has reached, and what not.
func (c *Programs) addEvidence(r *rules.Result) {
	r.Program = new(c.evidence.sum) // A pointer into c would keep the disks in memory as long as the result.
	r.Program.Watched, r.Program.IsCommand = c.watches.changes, c.program.isNative()
	switch {
	case r.NotReached != "":
	case c.evidence.aimsAtAdmin && r.Program.Interrupted == 0 && r.Failure == nil:
		r.NotReached = "no crash hit a server during an operation of the administrator"
	case c.operator.client != nil && r.Program.Joined+r.Program.Left == 0 && r.Failure == nil:
		r.NotReached = "each membership change was left out, because it would have been unsafe at its time"
	case c.evidence.hasBusy && c.evidence.busyWrites == 0 && r.Failure == nil:
		r.NotReached = "no write of the busy clients was acknowledged"
	case c.evidence.awaitsProgress && !c.evidence.hasSeenSync && r.Failure == nil:
		r.NotReached = "no server synced a file while it caught up"
	case c.evidence.awaitsProgress && c.program.Decode != nil && r.Program.Snapshots == 0 && r.Failure == nil:
		r.NotReached = "no server received a snapshot. Let the program take one after about 50 writes, " +
			"and keep few older entries"
	}
	if c.operator.hasLeftOut {
		r.Hints = append(r.Hints, "a membership change was left out, because it would have been unsafe at its time")
	}
	if copies := c.program.ReplicationFactor; 0 < copies && c.tolerance() < (len(c.members())-1)/2 {
		r.Hints = append(r.Hints, fmt.Sprintf("Program.ReplicationFactor is %d, so at most %d of %d servers were away while the "+
			"others had to serve", copies, c.tolerance(), len(c.members())))
	} else if c.Size() == 2 {
		r.Hints = append(r.Hints, "two servers cannot spare one, so replication was not checked with this size")
	}
}
