package etcdraft

import (
	"fmt"
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A disk has the storage that the library reads, in memory, and saves it to the persister. The
// saved Raft state is a raftpb.Message of type MsgStorageAppend, with which the library itself
// describes writes. It has the hard state, the entries and the metadata of the snapshot. The
// persister stores the snapshot's data separately.
type disk struct {
	persister raftiface.Persister
	log       *raft.MemoryStorage
	records   records                  // the encoded entries of the log
	base      *raftpb.SnapshotMetadata // of the latest snapshot; index 0 means none
	snapshot  []byte                   // data of the latest snapshot
	history   []configuration          // applied configurations since the first base
	savedTerm int                      // the term that a restart would find
	isDirty   bool                     // the next sync must write the persister

	compactsLater bool // log may still have entries before base; see [backgroundStorage]
}

// openDisk returns the saved disk of a replica, or that of a new cluster with the given
// members.
func openDisk(persister raftiface.Persister, members raftiface.Membership, replicas int) (*disk, error) {
	d := &disk{persister: persister, log: raft.NewMemoryStorage(), snapshot: persister.ReadSnapshot()}
	image, err := decodeImage(persister.ReadRaftState(), members, replicas)
	if err != nil {
		return nil, fmt.Errorf("etcdraft: saved state: %w", err)
	}
	d.base = image.GetSnapshot().GetMetadata()
	d.remember(d.base.GetIndex(), d.base.GetConfState())
	must(d.log.ApplySnapshot(&raftpb.Snapshot{Metadata: d.base, Data: d.snapshot}))
	d.append(image.GetEntries())
	must(d.log.SetHardState(&raftpb.HardState{Term: image.Term, Vote: image.Vote, Commit: image.Commit}))
	d.savedTerm = int(image.GetTerm())
	return d, nil
}

// save stores the state, entries and snapshot of a Ready. It does not write the persister for
// a new commit index alone, because a replica need not persist that.
func (d *disk) save(ready raft.Ready) {
	d.stage(ready)
	d.sync()
}

// saveInSteps saves the entries before the hard state, like a store without atomic writes. A snapshot is saved with
// its hard state, because the library cannot restart from either one alone.
func (d *disk) saveInSteps(ready raft.Ready) {
	if len(ready.Entries) > 0 && raft.IsEmptySnap(ready.Snapshot) && int(ready.GetTerm()) > d.savedTerm {
		d.save(raft.Ready{Entries: ready.Entries, MustSync: ready.MustSync})
	}
	d.save(ready)
}

// stage is the part of save that changes the storage in memory.
func (d *disk) stage(ready raft.Ready) {
	installs := !raft.IsEmptySnap(ready.Snapshot)
	if installs {
		must(d.log.ApplySnapshot(ready.Snapshot))
		d.base = ready.Snapshot.GetMetadata()
		d.snapshot = ready.Snapshot.GetData()
		d.records = records{}
		d.remember(d.base.GetIndex(), d.base.GetConfState())
	}
	d.append(ready.Entries)
	if !raft.IsEmptyHardState(ready.HardState) {
		must(d.log.SetHardState(ready.HardState))
	}
	if installs || ready.MustSync {
		d.isDirty = true
	}
}

// compact replaces the log up to index by the service's snapshot, unless the latest snapshot
// has the same or a higher index. The next sync saves the result.
func (d *disk) compact(index uint64, data []byte) {
	if index <= d.base.GetIndex() {
		return
	}
	snapshot, err := d.log.CreateSnapshot(index, d.stateAt(index), data)
	must(err)
	if !d.compactsLater {
		must(d.log.Compact(index))
	}
	d.records.drop(int(index - d.base.GetIndex()))
	d.base, d.snapshot = snapshot.GetMetadata(), data
	d.isDirty = true
}

// append appends entries. They replace entries from the same index on.
func (d *disk) append(entries []*raftpb.Entry) {
	if len(entries) == 0 {
		return
	}
	must(d.log.Append(entries))
	d.records.append(int(entries[0].GetIndex()-d.base.GetIndex()-1), entries)
}

// sync saves log and snapshot in one step, if they have a change that must be durable.
func (d *disk) sync() {
	if !d.isDirty {
		return
	}

	state, _, err := d.log.InitialState()
	must(err)
	d.persister.Save(d.records.with(&raftpb.Message{
		Type:     raftpb.MsgStorageAppend.Enum(),
		Term:     state.Term,
		Vote:     state.Vote,
		Commit:   state.Commit,
		Snapshot: &raftpb.Snapshot{Metadata: d.base},
	}), d.snapshot)
	d.savedTerm = int(state.GetTerm())
	d.isDirty = false
}

func (d *disk) lastIndex() int {
	last, err := d.log.LastIndex()
	must(err)
	return int(last)
}

// term returns the term of an entry in the log, or of the last entry of the snapshot.
func (d *disk) term(index uint64) uint64 {
	term, err := d.log.Term(index)
	must(err)
	return term
}

// entry returns the entry at an index, which must be in the log and after the snapshot.
func (d *disk) entry(index uint64) *raftpb.Entry {
	entries, err := d.log.Entries(index, index+1, math.MaxUint64)
	must(err)
	return entries[0]
}

// serviceIndex translates an index of the library into one that the service reaches. The service never sees no-op
// entries, so this is the last other entry up to the index, or else the snapshot.
func (d *disk) serviceIndex(index uint64) int {
	for ; index > d.base.GetIndex(); index-- {
		if e := d.entry(index); isChange(e) || len(e.GetData()) > 0 {
			return int(index)
		}
	}
	return int(d.base.GetIndex())
}

// decodeImage returns the state that disk.sync saved. If nothing is saved, it returns the
// state of a new cluster with the given members. For an inconsistent state it returns an
// error, where the library would panic.
func decodeImage(saved []byte, members raftiface.Membership, replicas int) (*raftpb.Message, error) {
	if len(saved) == 0 {
		return newImage(members), nil
	}
	image := new(raftpb.Message)
	if err := proto.Unmarshal(saved, image); err != nil {
		return nil, err
	}
	if image.GetType() != raftpb.MsgStorageAppend {
		return nil, fmt.Errorf("the saved message is a %v", image.GetType())
	}
	base := image.GetSnapshot().GetMetadata()
	if err := validate(base.GetConfState(), replicas); err != nil {
		return nil, fmt.Errorf("saved configuration: %w", err)
	}
	if initial := membershipOf(base.GetConfState()); base.GetIndex() == 0 && !initial.Equal(members) {
		return nil, fmt.Errorf("the state belongs to another cluster, which started with %v, not with %v",
			initial, members)
	}
	index, term := base.GetIndex(), base.GetTerm()
	for _, e := range image.GetEntries() {
		if e.GetIndex() != index+1 || e.GetTerm() < max(term, 1) {
			return nil, fmt.Errorf("entry %d of term %d follows entry %d of term %d",
				e.GetIndex(), e.GetTerm(), index, term)
		}
		index, term = e.GetIndex(), e.GetTerm()
	}
	if image.GetCommit() < base.GetIndex() || image.GetCommit() > index {
		return nil, fmt.Errorf("the commit index is %d, but the log has indexes %d to %d",
			image.GetCommit(), base.GetIndex(), index)
	}
	return image, nil
}

// newImage returns the state of a new replica. It has a snapshot at index 0 with the initial
// configuration. RawNode.Bootstrap would instead append an entry for each member.
func newImage(members raftiface.Membership) *raftpb.Message {
	return &raftpb.Message{
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{ConfState: confState(members)}},
	}
}

// records has the encoded entries of the log. Each change saves the whole log, so an entry is
// encoded only once, when it is appended. This works because encoded parts of a message in
// Protocol Buffers can be concatenated.
type records struct {
	bytes []byte
	ends  []int // ends[i] is where entry i ends in bytes
}

// append replaces all entries after the first n.
func (r *records) append(n int, entries []*raftpb.Entry) {
	r.bytes, r.ends = r.bytes[:r.end(n)], r.ends[:n]
	for _, e := range entries {
		r.bytes = appendPart(r.bytes, &raftpb.Message{Entries: []*raftpb.Entry{e}})
		r.ends = append(r.ends, len(r.bytes))
	}
}

// drop removes the first n entries, or all if there are fewer.
func (r *records) drop(n int) {
	n = min(n, len(r.ends))
	cut := r.end(n)
	r.bytes = append([]byte(nil), r.bytes[cut:]...)
	r.ends = append([]int(nil), r.ends[n:]...)
	for i := range r.ends {
		r.ends[i] -= cut
	}
}

// end returns the length of the first n encoded entries.
func (r *records) end(n int) int {
	if n == 0 {
		return 0
	}
	return r.ends[n-1]
}

// with returns the encoded entries together with the other parts of a message. The result is
// valid until the next change.
func (r *records) with(parts *raftpb.Message) []byte { return appendPart(r.bytes, parts) }

func appendPart(bytes []byte, part *raftpb.Message) []byte {
	bytes, err := proto.MarshalOptions{}.MarshalAppend(bytes, part)
	must(err)
	return bytes
}
