package main

import (
	"encoding/gob"
	"net/rpc"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// decode reads the calls of net/rpc. The end that has dialed sends requests, and the other one sends replies. Each is
// a header and a body in gob.
func decode(w *programiface.Wire) error {
	values := gob.NewDecoder(w.Sent)
	for {
		var header rpc.Response // It also has the fields of a request.
		if err := values.Decode(&header); err != nil {
			return err
		}
		kind, isRaft := kinds[header.ServiceMethod]
		var b body
		into := any(&b)
		if !isRaft {
			into = nil
		}
		if err := values.Decode(into); err != nil {
			return err
		}
		if !w.Dialed {
			kind++ // the reply to this kind
		}
		if isRaft {
			w.Report(b.message(kind), int(header.Seq)+1)
		}
	}
}

var kinds = map[string]raftiface.MessageKind{
	"Raft.RequestVote":     raftiface.MessageRequestVote,
	"Raft.AppendEntries":   raftiface.MessageAppendEntries,
	"Raft.InstallSnapshot": raftiface.MessageInstallSnapshot,
}

// A body has the fields of all requests and replies. Gob leaves those zero that a message lacks.
type body struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit                  int
	LastLogIndex, LastLogTerm, LastIncludedIndex, LastIncludedTerm int
	Entries                                                        []struct{ Term int }
	VoteGranted, Success                                           bool
}

func (b body) message(kind raftiface.MessageKind) raftiface.Message {
	m := raftiface.Message{
		Kind: kind, Term: b.Term, Commit: b.LeaderCommit, Yes: b.VoteGranted || b.Success,
		Prev: raftiface.EntryID{Index: b.PrevLogIndex, Term: b.PrevLogTerm},
		Last: raftiface.EntryID{
			Index: max(b.LastLogIndex, b.LastIncludedIndex), Term: max(b.LastLogTerm, b.LastIncludedTerm),
		},
	}
	for i, e := range b.Entries {
		m.Entries = append(m.Entries, raftiface.EntryID{Index: b.PrevLogIndex + 1 + i, Term: e.Term})
	}
	return m
}
