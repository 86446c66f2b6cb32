package main

import (
	"errors"
	"net"
	"net/rpc"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/raft"
)

const (
	dialTimeout = 500 * time.Millisecond
	callTimeout = 1500 * time.Millisecond // longer than kv.Server.Do waits for a commit
)

// A peer implements raftiface.Peer with net/rpc. All calls share one connection. After an error, the next call opens
// a new one.
type peer struct {
	address string

	mu      sync.Mutex
	current *connection // nil before the first call, and after an error
}

// A connection dials at most once. Calls that come meanwhile wait for the same result.
type connection struct {
	client func() (*rpc.Client, error)
}

func (p *peer) Call(method string, args, reply any) bool {
	c := p.connect()
	client, err := c.client()
	if err != nil {
		p.forget(c)
		return false
	}
	// TCP needs minutes to notice that the other machine is gone. Closing the connection ends all its calls.
	hangUp := func() {
		p.forget(c)
		client.Close()
	}
	defer time.AfterFunc(callTimeout, hangUp).Stop()
	if err := client.Call(method, args, reply); err != nil {
		hangUp()
		return false
	}
	return true
}

// Send panics, because the reference Raft only uses Call.
func (p *peer) Send(method string, _ any) { panic("the transport has no datagrams: " + method) }

func (p *peer) connect() *connection {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current == nil {
		p.current = &connection{client: sync.OnceValues(p.dial)}
	}
	return p.current
}

func (p *peer) dial() (*rpc.Client, error) {
	conn, err := net.DialTimeout("tcp", p.address, dialTimeout)
	if err != nil {
		return nil, err
	}
	return rpc.NewClient(conn), nil
}

// forget drops a connection, unless another call has already replaced it.
func (p *peer) forget(c *connection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current == c {
		p.current = nil
	}
}

// servePeers answers the calls of all servers until the listener fails.
func servePeers(l net.Listener, replica *raft.Raft, store *kv.Server) error {
	server := rpc.NewServer()
	err := errors.Join(server.RegisterName("Raft", raftRPC{replica}), server.RegisterName("Server", storeRPC{store}))
	if err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go server.ServeConn(conn)
	}
}

// raftRPC and storeRPC give the handlers the result that net/rpc requires.
type (
	raftRPC  struct{ replica *raft.Raft }
	storeRPC struct{ store *kv.Server }
)

func (r raftRPC) RequestVote(args *raft.RequestVoteArgs, reply *raft.RequestVoteReply) error {
	r.replica.RequestVote(args, reply)
	return nil
}

func (r raftRPC) AppendEntries(args *raft.AppendEntriesArgs, reply *raft.AppendEntriesReply) error {
	r.replica.AppendEntries(args, reply)
	return nil
}

func (r raftRPC) InstallSnapshot(args *raft.InstallSnapshotArgs, reply *raft.InstallSnapshotReply) error {
	r.replica.InstallSnapshot(args, reply)
	return nil
}

func (s storeRPC) Do(op *kv.Op, reply *kv.Reply) error {
	s.store.Do(op, reply)
	return nil
}
