package replog

import (
	"bytes"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protodelim"
)

// save appends a record to the write-ahead log. A record is a Message, because that type has all the fields we need.
func save(storage Storage, ready raft.Ready) error {
	record := &raftpb.Message{
		Term:    new(ready.HardState.GetTerm()),
		Vote:    new(ready.HardState.GetVote()),
		Entries: ready.Entries,
	}

	var data bytes.Buffer
	if _, err := protodelim.MarshalTo(&data, record); err != nil {
		return err
	}
	return storage.Append(data.Bytes())
}

// load replays the write-ahead log of a node whose cluster has the given size.
func load(storage Storage, size int) (*raft.MemoryStorage, error) {
	data, err := storage.ReadAll()
	if err != nil {
		return nil, err
	}

	memory := newMemory(size)
	var term, vote uint64
	for reader := bytes.NewReader(data); reader.Len() > 0; {
		record := new(raftpb.Message)
		if err := anySize.UnmarshalFrom(reader, record); err != nil {
			return nil, err
		}
		term, vote = record.GetTerm(), record.GetVote()
		must(memory.Append(record.Entries))
	}
	return memory, memory.SetHardState(&raftpb.HardState{Term: new(term), Vote: new(vote)})
}

// anySize reads every record that save can write. The default options reject those above 4 MiB.
var anySize = protodelim.UnmarshalOptions{MaxSize: -1}

// newMemory returns an empty log whose voters have the IDs from 1 to size.
func newMemory(size int) *raft.MemoryStorage {
	members := new(raftpb.ConfState)
	for i := range size {
		members.Voters = append(members.Voters, uint64(i+1))
	}

	memory := raft.NewMemoryStorage()
	must(memory.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{ConfState: members}}))
	return memory
}
