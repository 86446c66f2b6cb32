package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
)

// In this file, a state has all entries since the first one. An entry that only a snapshot from a leader covers
// has no content.

// with returns the state after a change.
func (s State) with(change State) State {
	s.Term, s.Vote, s.Commit = change.Term, change.Vote, change.Commit
	if change.Snapshot.Index > 0 {
		s.Snapshot = change.Snapshot
	}
	s.Entries = slices.Clone(s.Entries)
	for uint64(len(s.Entries)) < s.Snapshot.Index {
		s.Entries = append(s.Entries, Entry{})
	}
	if len(change.Entries) > 0 {
		s.Entries = append(s.Entries[:change.Entries[0].Index-1], change.Entries...)
	}
	return s
}

// next returns a random change of the state, as a Raft makes it.
func (s State) next(r *rand.Rand) (change State) {
	last := uint64(len(s.Entries))
	change = State{Term: max(s.Term, 1, s.Snapshot.Term), Vote: s.Vote, Commit: s.Commit}
	if last > 0 { // A crash can keep an entry, but not its term.
		change.Term = max(change.Term, s.Entries[last-1].Term)
	}
	if change.Term > s.Term {
		change.Vote = 0
	}
	from := last + 1
	switch kind := r.IntN(20); {
	case kind < 2:
		if kind == 0 || change.Vote > 0 {
			change.Term++
		}
		change.Vote = r.Uint64N(3)
		return change
	case kind < 3:
		change.Commit = last + 1 + r.Uint64N(5)
		change.Snapshot = Entry{change.Commit, change.Term, content(r)}
		return change
	case kind < 7 && s.Commit > s.Snapshot.Index:
		e := s.Entries[s.Snapshot.Index+r.Uint64N(s.Commit-s.Snapshot.Index)]
		change.Snapshot = Entry{e.Index, e.Term, content(r)}
		return change
	case kind < 11 && last > s.Commit: // A new leader has other entries.
		from = s.Commit + 1 + r.Uint64N(last-s.Commit)
		change.Term, change.Vote = change.Term+1, 0
	}
	for i := range 1 + r.Uint64N(4) {
		change.Entries = append(change.Entries, Entry{from + i, change.Term, content(r)})
	}
	change.Commit += r.Uint64N(from + uint64(len(change.Entries)) - change.Commit)
	return change
}

// String describes a change.
func (s State) String() string {
	if e := s.Snapshot; e.Index > 0 {
		return fmt.Sprintf("snapshot of entries 1 to %d, %d bytes", e.Index, len(e.Data))
	}
	if len(s.Entries) == 0 {
		return fmt.Sprintf("term %d, vote for %d", s.Term, s.Vote)
	}
	size := 0
	for _, e := range s.Entries {
		size += len(e.Data)
	}
	return fmt.Sprintf("entries %d to %d in term %d, %d bytes", s.Entries[0].Index, s.Entries[len(s.Entries)-1].Index, s.Term, size)
}

// content returns bytes that no other entry has. They have no zeros, which a file system can leave, too.
func content(r *rand.Rand) []byte {
	size := 8 + r.IntN(1+r.IntN(3000))
	if r.IntN(30) == 0 {
		size += r.IntN(30_000)
	}
	data := bytes.Repeat([]byte{byte(1 + r.IntN(255))}, size)
	binary.LittleEndian.PutUint64(data, r.Uint64()|0x0101010101010101)
	return data
}

// A damage is a way in which the state of a store is wrong.
type damage int

const (
	other        damage = iota
	lost                // Save had stored it.
	removedEarly        // No durable snapshot has the entry.
)

// compare compares a store with its possible states before and after a change. It returns the state that the store
// has, or what is wrong.
func compare(found, before, after State) (now State, kind damage, wrong string) {
	now = before
	switch {
	case found.Term == after.Term && (found.Vote == after.Vote || found.Vote == 0 && after.Term > before.Term):
		now.Term, now.Vote, now.Commit = found.Term, found.Vote, after.Commit
	case found.Term != before.Term || found.Vote != before.Vote:
		return now, lost, fmt.Sprintf("the store has term %d and vote %d: term %d with vote %d is lost",
			found.Term, found.Vote, before.Term, before.Vote)
	}
	switch {
	case equal(found.Snapshot, after.Snapshot):
		now.Snapshot, now.Commit = after.Snapshot, after.Commit
	case found.Snapshot.Index < before.Snapshot.Index:
		return now, lost, fmt.Sprintf("the store has a snapshot at entry %d: the one at entry %d is lost",
			found.Snapshot.Index, before.Snapshot.Index)
	case !equal(found.Snapshot, before.Snapshot):
		return now, other, fmt.Sprintf("the snapshot at entry %d has content that was never stored", found.Snapshot.Index)
	}
	missing := func(index uint64) (State, damage, string) {
		if index <= after.Snapshot.Index {
			const text = "the store removed entry %d before it had a durable snapshot with it"
			return now, removedEarly, fmt.Sprintf(text, index)
		}
		return now, lost, fmt.Sprintf("entry %d is lost", index)
	}
	last := found.Snapshot.Index
	for i, e := range found.Entries {
		switch {
		case i > 0 && e.Index <= found.Entries[i-1].Index:
			return now, other, fmt.Sprintf("entry %d follows entry %d", e.Index, found.Entries[i-1].Index)
		case e.Index > last+1:
			return missing(last + 1)
		}
		last = max(last, e.Index)
	}
	same := uint64(0) // the number of entries that the change keeps
	for same < uint64(min(len(before.Entries), len(after.Entries))) && equal(before.Entries[same], after.Entries[same]) {
		same++
	}
	if last < same {
		return missing(last + 1)
	}
	wrong = "the log has entries that were never stored together"
	for _, s := range []State{before, after} {
		i := slices.IndexFunc(found.Entries, func(e Entry) bool {
			return e.Index == 0 || e.Index > uint64(len(s.Entries)) || !equal(e, s.Entries[e.Index-1])
		})
		if i < 0 && last <= uint64(len(s.Entries)) {
			now.Entries, now.Commit = s.Entries[:last], min(now.Commit, last)
			return now, other, ""
		}
		if i >= 0 {
			wrong = fmt.Sprintf("entry %d of term %d was replaced, or never stored", found.Entries[i].Index, found.Entries[i].Term)
		}
	}
	return now, other, wrong
}

func equal(a, b Entry) bool {
	return a.Index == b.Index && a.Term == b.Term && bytes.Equal(a.Data, b.Data)
}
