package clients

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// ownKeys are the keys that only one client uses.
//
// A write to a busy key soon hides that a server has missed its delete. So a client writes each of its own keys once,
// deletes it a little later, and then only reads it.
type ownKeys struct {
	kept    []string      // those that exist, the oldest first
	deleted []string      // in the order of their deletes
	nextAt  time.Duration // the earliest time for another one
	readAt  int           // the server that had answered when the client last read its deleted keys
}

const (
	// keptKeys is how many of its own keys a client keeps.
	keptKeys = 2
	// rereadKeys is how many of its deleted keys a client reads when another server answers.
	rereadKeys = 4
)

// Perform is [Client.DoAt] for an operation of a random schedule. If the state machine is under test, the client reads
// the key after a write, and follows up. Without this read, Porcupine must try too many orders of concurrent writes.
func (cl *Client) Perform(server int, input checker.Input) {
	if cl.DoAt(server, input); cl.pool.habits.TestsState && input.Kind != checker.Get {
		cl.Get(input.Key)
	}
	if server == AnyServer {
		cl.followUp(input.Key)
	}
}

// followUp executes the optional operations that the subject has, after a random one on a key. It ends at an error.
func (cl *Client) followUp(key string) {
	if cl.hasFailed || !cl.pool.habits.TestsState {
		return
	}
	if cl.changeSharedKey(key); cl.hasFailed || !cl.Port.Has(checker.Delete) {
		return
	}
	if cl.replaceOwnKey(key); !cl.hasFailed {
		cl.readDeletedKeys()
	}
}

// changeSharedKey sometimes swaps or deletes a key. The swap expects the value that the client has just seen, so it
// competes with the writes of other clients.
func (cl *Client) changeSharedKey(key string) {
	switch {
	case cl.Port.Has(checker.CompareAndSet) && cl.seen[key] != "" && cl.Rand.IntN(4) == 0:
		cl.Do(cl.Make(checker.CompareAndSet, key))
	case cl.Port.Has(checker.Delete) && cl.Rand.IntN(20) == 0:
		cl.Do(cl.Make(checker.Delete, key))
	default:
		return
	}
	if !cl.hasFailed {
		cl.Get(key)
	}
}

// replaceOwnKey writes a new key and deletes the oldest one, if it is time for that. The pauses grow, so a long run
// does not have many keys.
func (cl *Client) replaceOwnKey(prefix string) {
	s, own := cl.pool.sim, &cl.own
	if s.Now() < own.nextAt {
		return
	}
	// Some services choose the shard by the first letter.
	key := fmt.Sprintf("%s-%d-%d", prefix, cl.ID, len(own.kept)+len(own.deleted))
	cl.Do(cl.Make(checker.Put, key))
	if own.kept = append(own.kept, key); len(own.kept) > keptKeys && !cl.hasFailed {
		cl.Do(cl.Make(checker.Delete, own.kept[0]))
		own.kept, own.deleted = own.kept[1:], append(own.deleted, own.kept[0])
	}
	if len(own.kept) >= keptKeys {
		most := s.Scaled(4*cl.pool.habits.LongestPause) * time.Duration(1+len(own.deleted))
		own.nextAt = s.Now() + time.Duration(cl.Rand.Int64N(int64(most)))
	}
}

// readDeletedKeys reads the latest deleted keys when another server answers, because it may have installed a snapshot
// or restarted. Otherwise it sometimes reads any deleted key.
func (cl *Client) readDeletedKeys() {
	own := &cl.own
	if len(own.deleted) == 0 {
		return
	}
	if cl.answerer != own.readAt {
		own.readAt = cl.answerer
		for _, key := range own.deleted[max(0, len(own.deleted)-rereadKeys):] {
			cl.Get(key)
		}
	} else if cl.Rand.IntN(10) == 0 {
		cl.Get(own.deleted[cl.Rand.IntN(len(own.deleted))])
	}
}
