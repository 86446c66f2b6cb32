package etcdraft

import (
	"encoding/binary"
	"time"

	"go.etcd.io/raft/v3"
)

// readTimeout is how long a read waits for a quorum to confirm the leader. It is long enough
// for several lost heartbeats.
const readTimeout = time.Second

// reads has the calls of ReadIndex that wait for an answer. The library never answers them if the leader steps down, or
// if a message between follower and leader is lost.
type reads struct {
	waiting   map[uint64]chan<- int // by request context; each channel has a buffer
	confirmed []raft.ReadState      // whose index the replica has not applied yet
}

// ReadIndex implements [raftiface.ReadIndexer]. The library's default, ReadOnlySafe, needs a round
// of heartbeats for each answer and no clock. A follower asks its leader.
func (r *Raft) ReadIndex() (index int, ok bool) {
	answer := make(chan int, 1)
	var context uint64
	hasLeader := false
	r.do(func() {
		context = r.random.Uint64() // With a counter, an answer from before a restart could match a new read.
		r.reads.waiting[context] = answer
		r.node.ReadIndex(binary.BigEndian.AppendUint64(nil, context))
		hasLeader = r.node.BasicStatus().Lead != raft.None
	})
	defer r.forgetRead(context)
	if !hasLeader && len(answer) == 0 { // The library has dropped the request without an error.
		return 0, false
	}

	timer := time.NewTimer(readTimeout)
	defer timer.Stop()
	select {
	case index = <-answer:
		return index, true
	case <-timer.C:
	case <-r.killed:
	}
	return 0, false
}

func (r *Raft) forgetRead(context uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.reads.waiting, context)
}

// answerReads answers the confirmed reads whose index is applied. Before that, a follower cannot tell whether the entry
// at the index is a no-op. The caller holds r.mu.
func (r *Raft) answerReads() {
	var unapplied []raft.ReadState
	for _, s := range r.reads.confirmed {
		context := binary.BigEndian.Uint64(s.RequestCtx)
		switch answer := r.reads.waiting[context]; {
		case answer == nil: // The read has timed out, or the answer is a duplicate.
		case s.Index > r.applied:
			unapplied = append(unapplied, s)
		default:
			answer <- r.disk.serviceIndex(s.Index)
			delete(r.reads.waiting, context)
		}
	}
	r.reads.confirmed = unapplied
}
