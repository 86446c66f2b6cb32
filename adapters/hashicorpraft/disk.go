package hashicorpraft

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// disk is the stable storage of a replica, with the contents of the library's three stores. Each
// change of a store is one Save.
//
// A Save may take time, and two goroutines of the library may save at once: the main one and the
// one that handles a heartbeat. So writers wait for each other, and readers see a change only
// after it is saved.
type disk struct {
	persister raftiface.Persister
	// writing has an element during a change. It is a lock made from a channel, because virtual
	// time is paused while a goroutine waits for a mutex.
	writing chan struct{}
	buffer  []byte // for encoding, guarded by writing

	mu    sync.Mutex // guards state; not held during a Save
	state state
}

// state is the content of a disk. Its fields refer to data that is never modified, only
// replaced.
type state struct {
	values   map[string][]byte // of the StableStore
	log      records
	meta     *raft.SnapshotMeta // nil without a snapshot
	snapshot snapshot
}

// openDisk returns the disk with the saved state.
func openDisk(persister raftiface.Persister) (*disk, error) {
	s, err := decodeState(persister.ReadRaftState(), persister.ReadSnapshot())
	if err != nil {
		return nil, fmt.Errorf("hashicorpraft: read the saved state: %w", err)
	}
	return &disk{persister: persister, writing: make(chan struct{}, 1), state: s}, nil
}

// read returns the saved state.
func (d *disk) read() state {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state
}

// These name the first argument of [disk.change].
const (
	mayFail    = true
	neverFails = false
)

// change calls modify with a copy of the state and saves the result. It saves nothing if modify
// returns false. After an error, the state is unchanged.
func (d *disk) change(isFallible bool, modify func(*state) bool) error {
	d.writing <- struct{}{}
	defer func() { <-d.writing }()
	s := d.read()
	if !modify(&s) {
		return nil
	}
	d.buffer = s.append(d.buffer[:0])
	if p, ok := d.persister.(raftiface.FalliblePersister); ok && isFallible {
		if err := p.TrySave(d.buffer, s.snapshot.content); err != nil {
			return err
		}
	} else {
		d.persister.Save(d.buffer, s.snapshot.content)
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = s
	return nil
}

// append encodes the state without the snapshot's content.
func (s state) append(b []byte) []byte {
	b = appendNumber(b, uint64(len(s.values)))
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		b = appendString(b, []byte(key))
		b = appendString(b, s.values[key])
	}
	if s.meta == nil {
		b = appendNumber(b, 0)
	} else {
		b = appendNumber(b, 1)
		b = appendMeta(b, s.meta)
		b = appendString(b, s.snapshot.head())
	}
	return append(b, s.log.bytes...)
}

// decodeState decodes a saved state. It keeps the slices, which are the persister's copies.
func decodeState(raftState, content []byte) (state, error) {
	s := state{values: map[string][]byte{}}
	if len(raftState) == 0 {
		return s, nil
	}
	d := decoder{rest: raftState}
	for range d.count() {
		key := d.string()
		s.values[string(key)] = d.string()
	}
	var err error
	switch d.number() {
	case 0:
	case 1:
		s.meta = d.meta()
		s.snapshot, err = joinSnapshot(d.string(), content)
		if err != nil {
			return state{}, err
		}
	default:
		d.fail()
	}
	if d.err != nil {
		return state{}, d.err
	}
	s.log, err = decodeRecords(d.rest)
	return s, err
}
