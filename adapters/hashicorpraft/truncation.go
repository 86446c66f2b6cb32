package hashicorpraft

import "sync/atomic"

// missedAfterTruncation is the log line that identifies [keepsTruncatedLastIndex]. The library's own line, "log not
// found", follows most rejections.
const missedAfterTruncation = "an entry is missing after a truncation whose replacements could not be stored"

// A truncation follows a log store's latest removal of conflicting entries, which a trace cannot tell from other saves.
// Its methods do nothing on a nil receiver.
type truncation struct {
	logf       func(format string, args ...any)
	from       atomic.Uint64 // the first removed index, until the next StoreLogs; otherwise 0
	unreplaced atomic.Uint64 // the same if that StoreLogs has failed, until the log continues there; otherwise 0
}

// deleted records a successful DeleteRange. A compaction ends within the snapshot.
func (t *truncation) deleted(first, last, snapshotIndex uint64) {
	if t != nil && last > snapshotIndex {
		t.from.Store(first)
	}
}

// stored records the result of a StoreLogs that begins at an index.
func (t *truncation) stored(first, snapshotIndex uint64, err error) {
	if t == nil {
		return
	}
	from := t.from.Swap(0)
	switch {
	case err != nil && first == from:
		t.unreplaced.Store(from)
	case err == nil && first <= max(t.unreplaced.Load(), snapshotIndex+1):
		t.unreplaced.Store(0)
	}
}

// missed records that GetLog has not found an entry.
func (t *truncation) missed() {
	if t != nil && t.unreplaced.Load() != 0 {
		t.logf(missedAfterTruncation)
	}
}
