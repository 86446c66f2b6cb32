package programiface

import (
	"context"

	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// A Connection is a client of one server. Each function tries its operation once, and returns when the context ends.
// After an error other than [ErrRefused], a write may still take effect. Only one function runs at a time.
//
// A connection needs Put and Get, or Put and Watch, or Do. All connections must have the same functions.
type Connection struct {
	// Get returns the value of a key, or "" if the key does not exist. Keys and values contain only letters,
	// digits and hyphens. Keys are short; for values, see [Program.MaxValueSize].
	Get func(ctx context.Context, key string) (value string, err error)
	// Put writes a key.
	Put func(ctx context.Context, key, value string) error
	// Delete removes a key. It is not an error if the key does not exist.
	Delete func(ctx context.Context, key string) error
	// CompareAndSet writes a key if it has the value old, which is never "". Otherwise it returns false and no error.
	CompareAndSet func(ctx context.Context, key, old, value string) (swapped bool, err error)
	// GetLocal returns the value in the server's local copy, which may be stale, or "" if it lacks the key. After the
	// faults, each copy must converge to the value that Get returns. Without it, a wrong copy stays hidden behind a
	// server that forwards its reads. It is not used in a cluster with more servers than [Program.ReplicationFactor].
	GetLocal func(ctx context.Context, key string) (value string, err error)
	// Watch delivers the changes to all keys in order, starting at the given position, until the context ends. It
	// returns an error if it cannot continue, for example because an administrator has discarded these changes. The
	// program must not discard any on its own.
	Watch func(ctx context.Context, from int64, deliver func(WatchEvent)) error
	// Do tries an operation of [Program.Generate], and returns a non-nil output. Inputs and outputs are
	// encoded with encoding/gob, so call gob.Register for your own types. Reports show them as %+v does.
	Do func(ctx context.Context, input any) (output any, err error)
	// SetUp prepares the cluster before the first operation, for example by creating a table. It is called on each
	// server in turn until it succeeds, so it must be idempotent. Its context ends after twice
	// Timing.Election.
	SetUp func(ctx context.Context) error
	// Close is called after an error. The next operation then gets a new connection. Without Close, the connection
	// is reused, and must recover on its own.
	Close func()
	// IsLeader reports whether the server believes that it is the leader. Without it, faults that target the leader
	// hit the server that answered the latest write.
	IsLeader func(ctx context.Context) (bool, error)
	// Join adds a server to the cluster, if servers do not join by themselves. It needs [Program.Joins] or
	// [Program.Leaves]. It is called after the first start of the server until it succeeds: on server 0
	// while the cluster forms, and later on each member in turn. It must also succeed if the server is already a
	// member.
	Join func(ctx context.Context, server Node) error
	// Leave removes a server, which may be down forever. It is called like Join, and must succeed if the server has
	// already left. It needs [Program.Leaves].
	Leave func(ctx context.Context, server Node) error
}

// ErrRefused means that an operation of a [Connection] has not taken effect and never will. After any other error, the
// outcome is unknown. Wrap it if the server has rejected the request, for example because it is not the leader, which
// makes the history easier to check. Services follow the same rule, with the same error value.
var ErrRefused = serviceiface.ErrRefused

// A WatchEvent is a write with its place in the log of a service: a revision, a sequence number or an offset. Positions
// begin at 1 or later. They may have gaps, and several changes may have the same one.
type WatchEvent struct {
	Position int64
	// Key is "" for a progress mark, which says that the watch has delivered all changes up to Position. Value is ""
	// for a delete.
	Key, Value string
}
