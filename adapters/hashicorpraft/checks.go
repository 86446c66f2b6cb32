package hashicorpraft

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// report records a mistake of the library that the suites cannot see. A panic on this goroutine would end the process,
// so the next GetState panics instead.
func (r *Raft) report(format string, args ...any) {
	r.broken.CompareAndSwap(nil, &raftiface.GuaranteeError{What: fmt.Sprintf(format, args...)})
}

func (r *Raft) panicIfBroken() {
	if err := r.broken.Load(); err != nil {
		panic(err)
	}
}

// checkSnapshot compares the index and term under which the library stores a snapshot with the snapshot's last entry.
// The service never sees this metadata, because the FSM delivers its own.
func (r *Raft) checkSnapshot(meta *raft.SnapshotMeta, s snapshot) {
	term := s.term // It is 0 for a configuration.
	if n := len(s.tail); n > 0 {
		term = s.tail[n-1].term
	}
	if meta.Index != s.last() || term != 0 && meta.Term != term {
		r.report("the library stores a snapshot as index %d of term %d, but it ends with index %d of term %d",
			meta.Index, meta.Term, s.last(), term)
	}
}

// A receipt is the FSM's response to a command. It proves that the FSM has applied it.
type receipt struct {
	index uint64
	mark  string // see type starts
}

// checkCommand checks the result of ApplyLog, which real services pass on to their clients. The suites' service waits
// for the apply channel instead.
func (r *Raft) checkCommand(future raft.ApplyFuture, err error, mark []byte) {
	isRefused := errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress)
	switch {
	case isRefused && future.Index() != 0:
		r.report("the library refuses a command with %q, but has appended it at index %d", err, future.Index())
	case err == nil && future.Response() != receipt{future.Index(), string(mark)}:
		r.report("the library reports success for the command at index %d, but not with the FSM's response to it",
			future.Index())
	}
}

const (
	// answerTimeout is longer than any series of delays that the simulation gives a goroutine.
	answerTimeout      = 10 * time.Second
	answerPollInterval = time.Second
)

// checkAnswered checks that the future of the entry at an index ends. Once the FSM is past that index, the entry has
// been applied or its leader has stepped down, so a client would otherwise wait forever. Kill ends every future.
func (r *Raft) checkAnswered(index uint64, ended <-chan error) {
	var overdue time.Duration
	for overdue <= answerTimeout {
		select {
		case <-ended:
			return
		case <-time.After(answerPollInterval):
		}
		if r.fsm.reached.Load() > index {
			overdue += answerPollInterval
		}
	}
	r.report("the library never answers the request at index %d, although it has applied later entries", index)
}

// checkCanOpen checks that a successful snapshot can be read for a backup, unless a later one has replaced it.
func (r *Raft) checkCanOpen(future raft.SnapshotFuture) {
	_, content, err := future.Open()
	switch {
	case err == nil:
		content.Close()
	case !errors.Is(err, errNoSnapshot):
		r.report("the library cannot open the snapshot that it has just taken: %v", err)
	}
}

// checkMetadata is [Raft.checkSnapshot], and also requires a configuration. A replica that restarts from a snapshot
// without one has no peers.
func (r *Raft) checkMetadata(meta *raft.SnapshotMeta, s snapshot) {
	r.checkSnapshot(meta, s)
	if len(meta.Configuration.Servers) == 0 {
		r.report("the library stores the snapshot at index %d without a configuration", meta.Index)
	}
}

// checkSuccessor checks the target that the library has picked for a leadership transfer.
func (r *Raft) checkSuccessor(id raft.ServerID) {
	for _, server := range r.raft.GetConfiguration().Configuration().Servers {
		if server.ID == id && server.Suffrage != raft.Voter {
			r.report("the library picks server %s for a leadership transfer, which is not a voter", id)
		}
	}
}
