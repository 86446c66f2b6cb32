package kv

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/adapters/hashicorpraft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Service describes the store to raftcheck. It keeps its state in memory.
func Service() raftiface.Service {
	return service(func(node *hashicorpraft.Node, env raftiface.ServerEnv) (hashicorpraft.Stores, error) {
		return hashicorpraft.Stores{Log: node.Logs, Stable: node.Stable, Snapshots: node.Snapshots}, nil
	})
}

// OnFiles describes the store with stores in files, which the function open opens in a directory.
func OnFiles(open func(dir string) (hashicorpraft.Stores, error)) raftiface.Service {
	s := service(func(_ *hashicorpraft.Node, env raftiface.ServerEnv) (hashicorpraft.Stores, error) {
		stores, err := open(env.Dir)
		stores.Log = strictLog{stores.Log, env.Fail}
		return stores, err
	})
	s.Files = true
	return s
}

// A strictLog fails the run if the log store returns an error. The library only writes it to the log.
type strictLog struct {
	raft.LogStore
	fail func(error)
}

// StoreLogs implements [raft.LogStore].
func (l strictLog) StoreLogs(logs []*raft.Log) error {
	err := l.LogStore.StoreLogs(logs)
	if err != nil {
		l.fail(err)
	}
	return err
}

func service(open func(*hashicorpraft.Node, raftiface.ServerEnv) (hashicorpraft.Stores, error)) raftiface.Service {
	return raftiface.Service{
		Name: "kv on hashicorp/raft", Version: "1",
		Start: func(env raftiface.ServerEnv) (raftiface.Server, error) { return start(env, open) },
		NewClient: func(env raftiface.ClientEnv) raftiface.Client {
			return &client{servers: env.Servers, id: env.Rand.Int64()}
		},
		Options: raftiface.Options{
			Timing:  raftiface.Timing{Election: 10 * time.Second, Heartbeat: 200 * time.Millisecond},
			MayLeak: true, // after a shutdown, the library does not answer all requests
		},
	}
}

// A replica is a server with its simulated network and disk.
type replica struct {
	*Server
	node  *hashicorpraft.Node
	close func() error // of the stores; may be nil
}

func start(
	env raftiface.ServerEnv, open func(*hashicorpraft.Node, raftiface.ServerEnv) (hashicorpraft.Stores, error),
) (raftiface.Server, error) {
	node, err := hashicorpraft.NewNode(env)
	if err != nil {
		return nil, err
	}
	stores, err := open(node, env)
	if err != nil {
		return nil, err
	}
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(node.Transport.LocalAddr())
	config.Logger = node.Logger
	if env.MaxRaftState > 0 {
		// The library counts entries. One has about 100 bytes.
		entries := uint64(max(1, env.MaxRaftState/100))
		config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 100*time.Millisecond, entries, entries
	}
	s, err := NewServer(config, stores.Log, stores.Stable, stores.Snapshots, node.Transport,
		hashicorpraft.Servers(len(env.Peers)))
	return replica{s, node, stores.Close}, err
}

// Receivers implements [raftiface.Server].
func (r replica) Receivers() []any { return []any{r.node, r.Server} }

// Kill implements [raftiface.Server].
func (r replica) Kill() {
	r.node.Close()
	shutdown := r.raft.Shutdown()
	if r.close != nil && shutdown.Error() == nil {
		r.close()
	}
}

// A client sends its requests to one server after the other until one answers.
type client struct {
	servers []raftiface.Peer
	id      int64
	writes  int
	leader  int // the server that answered last
}

// Get implements [raftiface.Client].
func (c *client) Get(key string) (value string, err error) {
	return c.call("Server.Read", &Read{Key: key}), nil
}

// Put implements [raftiface.Client].
func (c *client) Put(key, value string) error { return c.write(Write{Key: key, Value: value}) }

// Append implements [raftiface.Appender].
func (c *client) Append(key, value string) error {
	return c.write(Write{Key: key, Value: value, Append: true})
}

func (c *client) write(w Write) error {
	c.writes++
	w.Client, w.Number = c.id, c.writes
	c.call("Server.Write", &w)
	return nil
}

func (c *client) call(method string, args any) (value string) {
	for {
		var reply Reply
		if c.servers[c.leader].Call(method, args, &reply) && reply.OK {
			return reply.Value
		}
		c.leader = (c.leader + 1) % len(c.servers)
		time.Sleep(10 * time.Millisecond)
	}
}
