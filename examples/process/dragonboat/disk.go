package main

import (
	"slices"

	"github.com/lni/dragonboat/v3/internal/raft"
	pb "github.com/lni/dragonboat/v3/raftpb"
)

// A disk is the saved state of a replica. The library reads it as a [raft.ILogDB].
type disk struct {
	raft.ILogDB `json:"-"` // nil: a Peer does not call the methods that write

	State pb.State
	Base  pb.Snapshot // the latest snapshot, without its data; it also has the members
	Log   []pb.Entry  // the entries after Base
}

func (d *disk) NodeState() (pb.State, pb.Membership) { return d.State, d.Base.Membership }
func (d *disk) Snapshot() pb.Snapshot                { return d.Base }
func (d *disk) GetRange() (first, last uint64)       { return d.Base.Index + 1, d.lastIndex() }
func (d *disk) lastIndex() uint64                    { return d.Base.Index + uint64(len(d.Log)) }

func (d *disk) Term(index uint64) (uint64, error) {
	if index == d.Base.Index {
		return d.Base.Term, nil
	}
	entries, err := d.Entries(index, index+1, 0)
	if err != nil {
		return 0, err
	}
	return entries[0].Term, nil
}

// Entries ignores the limit for the size, because the library applies it again.
func (d *disk) Entries(low, high, _ uint64) ([]pb.Entry, error) {
	first, last := d.GetRange()
	switch {
	case low < first:
		return nil, raft.ErrCompacted
	case high > last+1:
		return nil, raft.ErrUnavailable
	}
	return slices.Clone(d.Log[low-first : high-first]), nil
}

// write stores an update, and reports whether it changed the disk.
func (d *disk) write(u pb.Update) bool {
	if !pb.IsEmptyState(u.State) {
		d.State = u.State
	}
	if !pb.IsEmptySnapshot(u.Snapshot) {
		d.Base, d.Log = u.Snapshot, nil
	}
	if len(u.EntriesToSave) > 0 {
		d.Log = slices.Concat(d.Log[:u.EntriesToSave[0].Index-d.Base.Index-1], u.EntriesToSave)
	}
	return !pb.IsEmptyState(u.State) || !pb.IsEmptySnapshot(u.Snapshot) || len(u.EntriesToSave) > 0
}

// compact removes the entries up to an index.
func (d *disk) compact(index uint64) {
	removed := index - d.Base.Index
	d.Base.Index = index
	d.Base.Term = d.Log[removed-1].Term
	d.Log = d.Log[removed:]
}

// lastCommand returns the index of the last command or snapshot up to an index.
func (d *disk) lastCommand(index uint64) uint64 {
	for index > d.Base.Index && len(d.Log[index-d.Base.Index-1].Cmd) == 0 {
		index--
	}
	return max(index, d.Base.Index)
}
