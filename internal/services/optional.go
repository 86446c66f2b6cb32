package services

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/raftiface"
)

// abilities are the optional operations that a client under test has. Workloads draw no random number for an
// operation that the client lacks.
type abilities struct{ appends, deletes, swaps bool }

func abilitiesOf(client raftiface.Client) (a abilities) {
	_, a.appends = client.(raftiface.Appender)
	_, a.deletes = client.(raftiface.Deleter)
	_, a.swaps = client.(raftiface.Swapper)
	return a
}

// followUps is the state of [Client.FollowUp].
//
// A write to a busy key soon hides that a server has missed its delete. So each client also has keys of its own. It
// writes each one once, deletes it a little later, and then only reads it.
type followUps struct {
	seen    clients.LastSeen
	values  int           // how many it has drawn
	kept    []string      // its own keys that exist, the oldest first
	deleted []string      // in the order of their deletes
	nextKey time.Duration // the earliest time for another own key
	readAt  int64         // the server that answered when the client last read its deleted keys
}

const (
	// keptKeys is how many of its own keys a client keeps.
	keptKeys = 2
	// rereadKeys is how many of its deleted keys a client reads when another server answers.
	rereadKeys = 4
)

// FollowUpOn executes some optional operations after a random one on a key.
func (cl *port) FollowUpOn(key string) {
	cl.changeSharedKey(key)
	if cl.can.deletes {
		cl.replaceOwnKey(key)
		cl.readDeletedKeys()
	}
}

func (cl *port) nextValue() string {
	cl.values++
	return fmt.Sprintf("<%d.f%d>", cl.ID, cl.values)
}

// changeSharedKey sometimes swaps or deletes a key. The swap expects the value that the client has just seen, so it
// competes with the writes of other clients.
func (cl *port) changeSharedKey(key string) {
	switch old := cl.seen[key]; {
	case cl.can.swaps && old != "" && cl.Rand.IntN(4) == 0:
		cl.Do(checker.Input{Kind: checker.CompareAndSet, Key: key, Expect: old, Value: cl.nextValue()})
	case cl.can.deletes && cl.Rand.IntN(20) == 0:
		cl.Do(checker.Input{Kind: checker.Delete, Key: key})
	default:
		return
	}
	cl.Get(key)
}

// replaceOwnKey writes a new key and deletes the oldest one, if it is time for that. The pauses grow, so a long run
// does not have many keys.
func (cl *port) replaceOwnKey(prefix string) {
	if cl.c.Now() < cl.nextKey {
		return
	}
	// Some services choose the shard by the first letter.
	key := fmt.Sprintf("%s-%d-%d", prefix, cl.ID, len(cl.kept)+len(cl.deleted))
	cl.Put(key, cl.nextValue())
	if cl.kept = append(cl.kept, key); len(cl.kept) > keptKeys {
		cl.Do(checker.Input{Kind: checker.Delete, Key: cl.kept[0]})
		cl.kept, cl.deleted = cl.kept[1:], append(cl.deleted, cl.kept[0])
	}
	if len(cl.kept) == keptKeys {
		most := cl.c.Scaled(200*time.Millisecond) * time.Duration(1+len(cl.deleted))
		cl.nextKey = cl.c.Now() + time.Duration(cl.Rand.Int64N(int64(most)))
	}
}

// readDeletedKeys reads the latest deleted keys when another server answers, because it may have installed a snapshot
// or restarted. Otherwise it sometimes reads any deleted key.
func (cl *port) readDeletedKeys() {
	if len(cl.deleted) == 0 {
		return
	}
	if server := cl.answerer.Load(); server != cl.readAt {
		cl.readAt = server
		for _, key := range cl.deleted[max(0, len(cl.deleted)-rereadKeys):] {
			cl.Get(key)
		}
	} else if cl.Rand.IntN(10) == 0 {
		cl.Get(cl.deleted[cl.Rand.IntN(len(cl.deleted))])
	}
}
