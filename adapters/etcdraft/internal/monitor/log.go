package monitor

import (
	"errors"
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A log summarizes the entries that the library has asked to save, whether or not they are in the storage yet.
type log struct {
	base    uint64    // index of the snapshot that the node started with or last received
	entries []summary // entries[i] has the index base+i; never empty
}

// A summary describes a log up to one entry.
type summary struct {
	term       uint64
	size       uint64 // of this entry when it is encoded
	bytes      uint64 // the total payload since the base
	lastChange uint64 // index of the last membership change since the base, or 0
}

func logAfter(snapshot *raftpb.Snapshot) log {
	at := snapshot.GetMetadata()
	return log{base: at.GetIndex(), entries: []summary{{term: at.GetTerm()}}}
}

func readLog(storage raft.Storage) (log, error) {
	first, firstErr := storage.FirstIndex()
	term, termErr := storage.Term(first - 1)
	last, lastErr := storage.LastIndex()
	l := log{base: first - 1, entries: []summary{{term: term}}}
	if err := errors.Join(firstErr, termErr, lastErr); err != nil || last == l.base {
		return l, err
	}

	entries, err := storage.Entries(l.base+1, last+1, math.MaxUint64)
	l.append(entries)
	return l, err
}

func (l *log) lastIndex() uint64 { return l.base + uint64(len(l.entries)) - 1 }

// at returns the summary at an index, or the zero value outside the log.
func (l *log) at(index uint64) summary {
	if index < l.base || index > l.lastIndex() {
		return summary{}
	}
	return l.entries[index-l.base]
}

// append replaces the log from the first of the entries on.
func (l *log) append(entries []*raftpb.Entry) {
	for _, e := range entries {
		s := l.at(e.GetIndex() - 1)
		s.term = e.GetTerm()
		s.size = uint64(proto.Size(e))
		s.bytes += uint64(len(e.GetData()))
		if e.GetType() != raftpb.EntryNormal {
			s.lastChange = e.GetIndex()
		}
		l.entries = append(l.entries[:e.GetIndex()-l.base], s)
	}
}

// lastPossibleMatch returns the last index at which this log can agree with one that has the given entry.
func (l *log) lastPossibleMatch(index, term uint64) uint64 {
	index = min(index, l.lastIndex())
	for l.at(index).term > term {
		index--
	}
	return index
}

// isCompacted reports whether only a snapshot has the entry at an index.
func (n *Node) isCompacted(index uint64) bool {
	first, err := n.config.Storage.FirstIndex()
	if err != nil {
		panic(err)
	}
	return index < first
}

func encodedSize(entries []*raftpb.Entry) (size uint64) {
	for _, e := range entries {
		size += uint64(proto.Size(e))
	}
	return size
}

func payloadSize(entries []*raftpb.Entry) (size uint64) {
	for _, e := range entries {
		size += uint64(len(e.GetData()))
	}
	return size
}
