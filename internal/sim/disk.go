package sim

import (
	"bytes"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/raftiface"
)

// storage is what the disk of a node contains.
type storage struct {
	mu        sync.Mutex
	raftState []byte // the next save overwrites it and the snapshot
	snapshot  []byte
	saves     int         // of all instances
	erased    string      // the code that saved an empty snapshot after another one, until the next save
	lost      string      // the same at a crash
	torn      string      // the code that was about to save the snapshot for the saved state at a crash
	point     *crashPoint // or nil
	// onSave is called after each save with the number of saves, without the lock. It is nil
	// if saves take no time.
	onSave func(saves int)
	saved  func() // called when a save has returned; may be nil
	// onWrite is called before onSave. It is nil if the size of a save does not matter.
	onWrite func(write)
}

// A write has the size of a save. As in a real log, only what a save adds to the Raft state counts.
type write struct {
	bytes, total int
	snapshot     int // the size of the snapshot, or 0 if it is the same as before
}

// A crashPoint crashes the node at a save.
type crashPoint struct {
	atSave int  // counted as storage.saves
	before bool // the save is lost
	crash  func()
}

// A disk is an instance's access to its storage. Saves after the crash are ignored.
type disk struct {
	storage *storage
	closed  bool // guarded by storage.mu
	// last has what the storage contained at the crash, until the instance saves again in vain.
	last *[2][]byte
}

var _ raftiface.Persister = (*disk)(nil)

func (s *storage) open() *disk { return &disk{storage: s} }

// setCrashPoint crashes the node at the k-th save from now.
func (s *storage) setCrashPoint(k int, before bool, crash func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.point = &crashPoint{atSave: s.saves + k, before: before, crash: crash}
}

func (s *storage) removeCrashPoint() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.point = nil
}

// wipe erases the disk.
func (s *storage) wipe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.raftState, s.snapshot, s.erased, s.lost, s.torn = nil, nil, "", "", ""
}

// afterSaves sets the function that is called after each save.
func (s *storage) afterSaves(f func(saves int)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onSave = f
}

// afterWrites sets the function that gets the size of each save.
func (s *storage) afterWrites(f func(write)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onWrite = f
}

// afterLocked returns what to do after a save with this content.
func (s *storage) afterLocked(raftState, snapshot []byte) func(saves int) {
	onSave, onWrite := s.onSave, s.onWrite
	if onWrite == nil {
		return onSave
	}
	w := write{bytes: max(0, len(raftState)-len(s.raftState)), total: len(raftState) + len(snapshot)}
	if !bytes.Equal(snapshot, s.snapshot) {
		w.bytes, w.snapshot = w.bytes+len(snapshot), len(snapshot)
	}
	return func(saves int) {
		if onWrite(w); onSave != nil {
			onSave(saves)
		}
	}
}

// isSlow reports whether saves take time.
func (s *storage) isSlow() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.onSave != nil
}

// close makes all later saves fail silently.
func (d *disk) close() {
	d.storage.mu.Lock()
	defer d.storage.mu.Unlock()
	d.closeLocked()
}

func (d *disk) closeLocked() {
	if !d.closed {
		d.last = &[2][]byte{bytes.Clone(d.storage.raftState), bytes.Clone(d.storage.snapshot)}
	}
	d.closed = true
	if d.storage.erased != "" {
		d.storage.lost = d.storage.erased
	}
}

// discardLocked looks at the first save that a crash has prevented. If only its snapshot is new, the instance has saved
// the state for this snapshot in a step of its own.
func (d *disk) discardLocked(raftState, snapshot []byte) {
	if last := d.last; last != nil && len(raftState) > 0 && len(snapshot) > 0 &&
		bytes.Equal(last[0], raftState) && !bytes.Equal(last[1], snapshot) {
		d.storage.torn = bubble.Foreign(string(debug.Stack()))
	}
	d.last = nil
}

// tornSave returns the code whose snapshot a crash has separated from its state, or "".
func (s *storage) tornSave() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.torn
}

// lostSnapshot returns the code that erased a snapshot before a crash, or "".
func (s *storage) lostSnapshot() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lost
}

// Save implements [raftiface.Persister].
func (d *disk) Save(raftState, snapshot []byte) {
	after, saves := d.save(raftState, snapshot)
	if after != nil {
		after(saves)
	}
	if saves > 0 && d.storage.saved != nil {
		d.storage.saved()
	}
}

// beginSave crashes the node if the next save has a crash point before it.
func (d *disk) beginSave() {
	d.storage.mu.Lock()
	point := d.storage.point
	if d.closed || point == nil || !point.before || point.atSave != d.storage.saves+1 {
		point = nil
	}
	d.storage.mu.Unlock()
	if point != nil {
		d.Save(nil, nil)
	}
}

// save saves both, unless the instance has crashed or crashes before this save. It returns what
// to do after the lock is released, and the number of saves, or 0 if the instance has crashed.
func (d *disk) save(raftState, snapshot []byte) (after func(saves int), saves int) {
	s := d.storage
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.closed {
		d.discardLocked(raftState, snapshot)
		return nil, 0
	}
	s.saves++
	after = s.afterLocked(raftState, snapshot)
	point := s.point
	if point != nil && point.atSave != s.saves {
		point = nil
	}
	if point == nil || !point.before {
		if len(snapshot) > 0 {
			s.erased = ""
		} else if len(s.snapshot) > 0 {
			s.erased = bubble.Foreign(string(debug.Stack()))
		}
		s.raftState = append(s.raftState[:0], raftState...)
		s.snapshot = append(s.snapshot[:0], snapshot...)
	}
	if point != nil {
		s.point = nil
		if d.closeLocked(); point.before {
			d.discardLocked(raftState, snapshot)
		}
		return func(int) { point.crash() }, s.saves
	}
	return after, s.saves
}

// ReadRaftState implements [raftiface.Persister].
func (d *disk) ReadRaftState() []byte {
	d.storage.mu.Lock()
	defer d.storage.mu.Unlock()
	return slices.Clone(d.storage.raftState)
}

// ReadSnapshot implements [raftiface.Persister].
func (d *disk) ReadSnapshot() []byte {
	d.storage.mu.Lock()
	defer d.storage.mu.Unlock()
	return slices.Clone(d.storage.snapshot)
}

// RaftStateSize implements [raftiface.Persister].
func (d *disk) RaftStateSize() int {
	d.storage.mu.Lock()
	defer d.storage.mu.Unlock()
	return len(d.storage.raftState)
}

// SnapshotSize implements [raftiface.Persister].
func (d *disk) SnapshotSize() int {
	d.storage.mu.Lock()
	defer d.storage.mu.Unlock()
	return len(d.storage.snapshot)
}

// RaftStateSize returns the size of a node's saved Raft state in bytes.
func (s *Sim) RaftStateSize(node int) int { return s.nodes[node].storage.open().RaftStateSize() }

// SnapshotSize returns the size of a node's saved snapshot in bytes.
func (s *Sim) SnapshotSize(node int) int { return s.nodes[node].storage.open().SnapshotSize() }
