package etcdraft

import (
	"sync"

	"go.etcd.io/raft/v3"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A queue holds messages for the apply channel, so that no lock is held during a send. It
// has no limit, because Start must not wait for a slow service.
type queue struct {
	out  chan<- raftiface.ApplyMsg
	more chan struct{} // has an element while messages wait

	mu      sync.Mutex
	waiting []raftiface.ApplyMsg
}

func newQueue(out chan<- raftiface.ApplyMsg) *queue {
	return &queue{out: out, more: make(chan struct{}, 1)}
}

func (q *queue) add(msgs ...raftiface.ApplyMsg) {
	if len(msgs) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, msgs...)
	select {
	case q.more <- struct{}{}:
	default:
	}
}

func (q *queue) take() []raftiface.ApplyMsg {
	q.mu.Lock()
	defer q.mu.Unlock()
	msgs := q.waiting
	q.waiting = nil
	return msgs
}

// deliver sends the queue's messages, in order, until stop is closed.
func (q *queue) deliver(stop <-chan struct{}) {
	for {
		select {
		case <-q.more:
		case <-stop:
			return
		}
		for _, msg := range q.take() {
			select {
			case q.out <- msg:
			case <-stop:
				return
			}
		}
	}
}

// apply applies the configurations of a Ready. It queues the messages for the service: a
// snapshot, or committed entries. It skips entries without data, such as the empty entry with
// which a leader begins its term. The caller holds r.mu.
func (r *Raft) apply(ready raft.Ready) {
	var msgs []raftiface.ApplyMsg
	if s := ready.Snapshot; !raft.IsEmptySnap(s) {
		r.applied = s.GetMetadata().GetIndex()
		msgs = append(msgs, raftiface.ApplyMsg{
			SnapshotValid: true,
			Snapshot:      s.GetData(),
			SnapshotTerm:  int(s.GetMetadata().GetTerm()),
			SnapshotIndex: int(s.GetMetadata().GetIndex()),
			Membership:    membershipOf(s.GetMetadata().GetConfState()),
		})
	}
	for _, e := range ready.CommittedEntries {
		// A snapshot can overtake the apply thread. The library already uses the snapshot's configuration then, and
		// an older change must not be applied on top of it.
		if r.config.AsyncStorageWrites && e.GetIndex() <= r.restored {
			continue
		}

		r.applied = e.GetIndex()
		switch {
		case isChange(e):
			msgs = append(msgs, r.reconfigure(e))
		case len(e.GetData()) > 0:
			msgs = append(msgs, raftiface.ApplyMsg{
				CommandValid: true,
				Command:      raftiface.DecodeCommand(e.GetData()),
				CommandIndex: int(e.GetIndex()),
			})
		}
	}
	r.queue.add(msgs...)
}
