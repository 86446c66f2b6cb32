// Package storage tests the code that stores the state of a Raft: write-ahead logs, log stores and snapshots.
//
// [Test] calls a [Store] at random, on a disk that loses power. The store is ordinary code that uses the files of the
// operating system. The test sees its syscalls. So it knows which changes were synced, and what can be left of the
// others on ext4 and XFS. docs/storage.md lists the rules.
package storage

// A Store keeps the state of a replica in files. Its methods are called one after the other.
type Store interface {
	// Save stores a change, and returns when a power loss can no longer take it away. A crash during Save may
	// leave a part of the change. If Save fails, it is called again with the same change.
	//
	// Term, Vote and Commit are always set. There may also be either entries or a snapshot, whose index is then
	// not 0. The entries replace those with the same and later indexes. After Save has stored a snapshot, it may
	// remove the entries that the snapshot covers. A snapshot from a leader can be later than all entries. The
	// next entry then follows it.
	Save(change State) error
	// Load returns what the store has. It is called after open, and between calls of Save. A store that can be read
	// only once returns [errors.ErrUnsupported] later.
	Load() (State, error)
	// Close frees the memory of the store. It is also called after a crash, on a copy of the files.
	Close() error
}

// A State is the durable state of a replica.
type State struct {
	Term, Vote uint64
	Commit     uint64  // need not be durable
	Snapshot   Entry   // Data is the state of the service after this entry.
	Entries    []Entry // may begin before the end of the snapshot
}

// An Entry is an entry of the log.
type Entry struct {
	Index, Term uint64
	Data        []byte // may be empty
}
