package kv

import (
	"context"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftcheck/raftcheck/adapters/etcdraft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Service describes the store to raftcheck.
func Service() raftiface.Service {
	return raftiface.Service{
		Name: "kv on etcd-raft", Version: "1",
		Start: start,
		NewClient: func(env raftiface.ClientEnv) raftiface.Client {
			return &client{servers: env.Servers, id: env.Rand.Int64()}
		},
		Options: raftiface.Options{
			Timing:    raftiface.Timing{Election: 10 * time.Second, Heartbeat: tick},
			Translate: etcdraft.Implementation().Translate,
		},
	}
}

// A replica is a server with its simulated network and disk. Node i of the library is server i-1.
type replica struct {
	*Server
	peers []raftiface.Peer
}

func start(env raftiface.ServerEnv) (raftiface.Server, error) {
	disk, err := etcdraft.OpenDisk(env.Persister, raftiface.AllVoters(len(env.Peers)), len(env.Peers))
	if err != nil {
		return nil, err
	}
	config := &raft.Config{
		ID: uint64(env.Me) + 1, ElectionTick: 10, HeartbeatTick: 1, PreVote: true, CheckQuorum: true,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256, Storage: disk.Log, Logger: etcdraft.Logger{Logf: env.Logf},
	}
	var every uint64
	if env.MaxRaftState > 0 {
		every = uint64(max(1, env.MaxRaftState/100)) // an entry has about 100 bytes
	}
	r := &replica{peers: env.Peers}
	r.Server, err = NewServer(config, disk, r.send, every)
	return r, err
}

// send sends a message. After a snapshot, the library sends nothing else to that server until
// ReportSnapshot.
func (r *replica) send(m *raftpb.Message) {
	peer, message := r.peers[m.GetTo()-1], etcdraft.Encode(m)
	if m.GetType() != raftpb.MsgSnap {
		peer.Send("replica.Step", message)
		return
	}
	go func() {
		status := raft.SnapshotFailure
		if peer.Call("replica.Install", message, &etcdraft.Received{}) {
			status = raft.SnapshotFinish
		}
		r.node.ReportSnapshot(m.GetTo(), status)
	}()
}

// Step receives a message.
func (r *replica) Step(m *etcdraft.Message) error {
	return r.node.Step(context.Background(), m.Decode())
}

// Install receives a snapshot.
func (r *replica) Install(m *etcdraft.Message, _ *etcdraft.Received) error { return r.Step(m) }

// Receivers implements [raftiface.Server].
func (r *replica) Receivers() []any { return []any{r, r.Server} }

// Kill implements [raftiface.Server].
func (r *replica) Kill() { close(r.stop) }

// A client sends its requests to one server after the other until one answers.
type client struct {
	servers  []raftiface.Peer
	id       int64
	requests int
	server   int // that answered last
}

// Get implements [raftiface.Client].
func (c *client) Get(key string) (value string, err error) {
	c.requests++
	return c.call("Server.Read", &Read{c.id, c.requests, key}), nil
}

// Put implements [raftiface.Client].
func (c *client) Put(key, value string) error { return c.write(key, value, false) }

// Append implements [raftiface.Appender].
func (c *client) Append(key, value string) error { return c.write(key, value, true) }

func (c *client) write(key, value string, add bool) error {
	c.requests++
	c.call("Server.Write", &Write{c.id, c.requests, key, value, add})
	return nil
}

func (c *client) call(method string, args any) (value string) {
	for {
		var reply Reply
		if c.servers[c.server].Call(method, args, &reply) && reply.OK {
			return reply.Value
		}
		c.server = (c.server + 1) % len(c.servers)
		time.Sleep(10 * time.Millisecond)
	}
}
