package raft

import (
	"slices"
	"sort"
)

// These are the limits for one AppendEntries. A larger entry is sent alone.
const (
	maxBatchEntries = 64
	maxBatchBytes   = 64 << 10
)

// LogEntry is one entry of the log.
type LogEntry struct {
	Term    int // term in which a leader received the command
	Command any // command for the state machine; its type is registered with gob
}

// isNoOp reports whether the entry has no command, so that nothing is delivered for
// it (§8).
func (e LogEntry) isNoOp() bool { return e.Command == nil }

// raftLog is a server's log. It holds the entries after the snapshot, the index and
// term of the snapshot's last entry, and the encoded entries for stable storage.
// Indexes are the paper's and start at 1. Only this file converts them to positions
// in entries.
//
//	index   1 … base | base+1 … lastIndex()
//	        snapshot | entries
type raftLog struct {
	base     int        // index of the last entry in the snapshot, 0 without a snapshot
	baseTerm int        // term of that entry
	entries  []LogEntry // entries[i] has index base+1+i
	records  records    // record i encodes entries[i]
}

func (l *raftLog) lastIndex() int { return l.base + len(l.entries) }

func (l *raftLog) lastTerm() int { return l.term(l.lastIndex()) }

// term returns the term of the entry at index. Requires base ≤ index ≤ lastIndex().
func (l *raftLog) term(index int) int {
	if index == l.base {
		return l.baseTerm
	}
	return l.entry(index).Term
}

// entry returns the entry at index. Requires base < index ≤ lastIndex().
func (l *raftLog) entry(index int) LogEntry { return l.entries[index-l.base-1] }

// matches reports whether this log agrees with the current leader's log up to
// index, where the leader's entry has the given term (Log Matching, §5.3). The
// entries in the snapshot are committed, so every later leader has them.
func (l *raftLog) matches(index, term int) bool {
	switch {
	case index <= l.base:
		return true
	case index > l.lastIndex():
		return false
	default:
		return l.term(index) == term
	}
}

// append adds entries at the end.
func (l *raftLog) append(entries ...LogEntry) {
	for _, e := range entries {
		l.records.append(e)
		l.entries = append(l.entries, e)
	}
}

// merge adds the leader's entries that follow index prev, and reports whether that
// changed the log. It removes conflicting entries and all that follow them, and
// nothing else (§5.3). A delayed request may contain only entries that the log
// already has. The entries after those may have been acknowledged since, so they
// must stay.
func (l *raftLog) merge(prev int, entries []LogEntry) bool {
	for i, e := range entries {
		index := prev + 1 + i
		if l.matches(index, e.Term) {
			continue
		}
		l.truncate(index)
		l.append(entries[i:]...)
		return true
	}
	return false
}

// truncate removes all entries from index on. Requires base < index.
func (l *raftLog) truncate(index int) {
	keep := index - l.base - 1
	clear(l.entries[keep:])
	l.entries = l.entries[:keep]
	l.records.truncate(keep)
}

// compact replaces all entries up to index, whose entry has the given term, with a
// snapshot. Requires base < index. If the log has that entry, it keeps the entries
// after it. Otherwise it discards all entries (§7).
func (l *raftLog) compact(index, term int) {
	drop := len(l.entries)
	if index <= l.lastIndex() && l.term(index) == term {
		drop = index - l.base
	}
	l.records.compact(drop, l.entries)
	l.entries = slices.Clone(l.entries[drop:])
	l.base, l.baseTerm = index, term
}

// firstOfTerm returns the index of the first entry after the snapshot whose term is
// at least the given one. If there is no such entry, it returns lastIndex()+1.
func (l *raftLog) firstOfTerm(term int) int {
	return l.base + 1 + sort.Search(len(l.entries), func(i int) bool { return l.entries[i].Term >= term })
}

// lastOfTerm returns the index of the last entry with the given term. The
// snapshot's last entry counts. ok is false if there is no such entry.
func (l *raftLog) lastOfTerm(term int) (index int, ok bool) {
	index = l.firstOfTerm(term+1) - 1
	return index, l.term(index) == term
}

// batch returns the index of the last entry to send in an AppendEntries that starts
// at index. It returns index-1 if there are no entries to send. more reports
// whether further entries are left.
func (l *raftLog) batch(index int) (last int, more bool) {
	size := 0
	for last = index - 1; last < l.lastIndex(); last++ {
		size += l.records.size(last - l.base)
		if last-index+1 == maxBatchEntries || size > maxBatchBytes && last >= index {
			return last, true
		}
	}
	return last, false
}

// slice returns a copy of the entries from first to last. It copies because the log
// may change while a message waits to be sent.
func (l *raftLog) slice(first, last int) []LogEntry {
	return slices.Clone(l.entries[first-l.base-1 : last-l.base])
}

// bytes returns the encoded size of the entries from first to last.
func (l *raftLog) bytes(first, last int) (size int) {
	for index := first; index <= last; index++ {
		size += l.records.size(index - l.base - 1)
	}
	return size
}
