package simtest

import (
	"bytes"
	"fmt"
	"log"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"example.com/replog"
)

// Raft adapts a node to raftcheck.
type Raft struct{ node *replog.Node }

func (r *Raft) Start(command any) (int, int, bool) {
	index, term, err := r.node.Propose(raftiface.EncodeCommand(command))
	return int(index), int(term), err == nil
}

func (r *Raft) GetState() (int, bool) {
	status := r.node.Status()
	return int(status.Term), status.IsLeader
}

func (r *Raft) Kill() { r.node.Close() }

// A Packet carries one of the library's messages.
type Packet struct{ Data []byte }

// transport maps the ID of each member to its network link.
type transport map[string]raftiface.Peer

func (t transport) Send(to string, message []byte) {
	t[to].Send("Raft.Receive", &Packet{message})
}

func (r *Raft) Receive(p *Packet) { r.node.Receive(p.Data) }

type storage struct{ disk raftiface.Persister }

func (s storage) Append(data []byte) error {
	s.disk.Save(append(s.disk.ReadRaftState(), data...), nil)
	return nil
}

func (s storage) ReadAll() ([]byte, error) { return s.disk.ReadRaftState(), nil }

type stateMachine struct{ applyCh chan<- raftiface.ApplyMsg }

func (s stateMachine) Apply(index uint64, data []byte) {
	command := raftiface.DecodeCommand(data)
	s.applyCh <- raftiface.ApplyMsg{CommandValid: true, Command: command, CommandIndex: int(index)}
}

func Make(env raftiface.Env) (raftiface.Raft, error) {
	var members []string
	links := transport{}
	for i, peer := range env.Peers {
		id := fmt.Sprint("node", i)
		members = append(members, id)
		links[id] = peer
	}

	node, err := replog.Open(replog.Config{
		ID:           members[env.Me],
		Members:      members,
		Transport:    links,
		Storage:      storage{env.Persister},
		StateMachine: stateMachine{env.ApplyCh},
		Logger:       log.New(logWriter(env.Logf), "", 0),
	})
	if err != nil {
		return nil, err
	}
	return &Raft{node}, nil
}

type logWriter func(format string, args ...any)

func (logf logWriter) Write(line []byte) (int, error) {
	logf("%s", bytes.TrimSpace(line))
	return len(line), nil
}

var kinds = map[raftpb.MessageType]raftiface.MessageKind{
	raftpb.MsgPreVote:     raftiface.MessagePreVote,
	raftpb.MsgPreVoteResp: raftiface.MessagePreVoteReply,
	raftpb.MsgVote:        raftiface.MessageRequestVote,
	raftpb.MsgVoteResp:    raftiface.MessageRequestVoteReply,
	raftpb.MsgHeartbeat:   raftiface.MessageAppendEntries,
	raftpb.MsgApp:         raftiface.MessageAppendEntries,
	raftpb.MsgAppResp:     raftiface.MessageAppendEntriesReply,
}

func translate(method string, content any, isReply bool) (raftiface.Message, bool) {
	m := new(raftpb.Message)
	if err := proto.Unmarshal(content.(*Packet).Data, m); err != nil {
		return raftiface.Message{}, false
	}

	out := raftiface.Message{Kind: kinds[m.GetType()], Term: int(m.GetTerm()), Yes: !m.GetReject()}
	position := raftiface.EntryID{Index: int(m.GetIndex()), Term: int(m.GetLogTerm())}
	switch m.GetType() {
	case raftpb.MsgPreVote, raftpb.MsgVote:
		out.Last = position
	case raftpb.MsgHeartbeat, raftpb.MsgApp:
		out.Prev = position
		out.Commit = int(m.GetCommit())
		for _, e := range m.Entries {
			out.Entries = append(out.Entries, raftiface.EntryID{Index: int(e.GetIndex()), Term: int(e.GetTerm())})
		}
	case raftpb.MsgAppResp:
		if out.Yes {
			out.Match = position.Index
		}
	}
	return out, true
}

func TestRaft(t *testing.T) {
	suites.Run(t, raftiface.Implementation{
		Name:     "replog",
		Make:     Make,
		Features: raftiface.Features{PreVote: true, CheckQuorum: true},
		Options:  raftiface.Options{Translate: translate},
	})
}
