package replog

import (
	"log"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

type memoryFile struct{ data []byte }

func (f *memoryFile) ReadAll() ([]byte, error) { return f.data, nil }

func (f *memoryFile) Append(data []byte) error {
	f.data = append(f.data, data...)
	return nil
}

type lossyTransport struct{}

func (lossyTransport) Send(string, []byte) {}

func TestLoadsLargeRecord(t *testing.T) {
	file := new(memoryFile)
	entry := &raftpb.Entry{Index: new(uint64(1)), Term: new(uint64(1)), Data: make([]byte, 5<<20)}
	must(save(file, raft.Ready{Entries: []*raftpb.Entry{entry}}))

	memory, err := load(file, 1)
	if err != nil {
		t.Fatal(err)
	}
	if last, _ := memory.LastIndex(); last != 1 {
		t.Errorf("the last index is %d; want 1", last)
	}
}

func TestReceivesOnlyFromPeers(t *testing.T) {
	const term = 7
	for from, want := range map[uint64]uint64{0: 0, 1: 0, 2: term, 3: 0} {
		n, err := Open(Config{
			ID: "a", Members: []string{"a", "b"},
			Transport: lossyTransport{}, Storage: new(memoryFile), Logger: log.Default(),
		})
		must(err)
		heartbeat := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(from), Term: new(uint64(term))}
		message, err := proto.Marshal(heartbeat)
		must(err)

		n.Receive(message)
		if got := n.Status().Term; got != want {
			t.Errorf("the term is %d after a heartbeat from %d; want %d", got, from, want)
		}
		n.Close()
	}
}
