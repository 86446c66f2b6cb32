package hashicorpraft

import (
	"bytes"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A Node connects the library to the simulated network and disk of a server. Its fields are
// arguments of [raft.NewRaft]. Its methods answer the messages of other nodes. Package kv shows a
// service that uses it.
type Node struct {
	Transport raft.Transport
	Logs      raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	// Logger writes to the log of the run.
	Logger hclog.Logger

	transport *transport
	disk      *disk
	stop      chan struct{} // closed by Close
}

// NewNode returns the node of a server, with the saved state.
func NewNode(env raftiface.ServerEnv) (*Node, error) {
	disk, err := openDisk(env.Persister)
	if err != nil {
		return nil, err
	}
	n := &Node{
		disk:      disk,
		Logs:      logStore{disk: disk},
		Stable:    stableStore{disk},
		Snapshots: snapshotStore{disk: disk, plain: true},
		stop:      make(chan struct{}),
	}
	n.transport = &transport{peers: env.Peers, me: env.Me, consumer: make(chan raft.RPC), stop: n.stop}
	n.Transport = n.transport
	n.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: logWriter(env.Logf), DisableTime: true})
	return n, nil
}

// Close stops the network of the node, as a crash does. The library must be shut down separately.
func (n *Node) Close() { close(n.stop) }

// Servers returns the configuration of a new cluster with n servers. Their addresses are their
// numbers.
func Servers(n int) raft.Configuration { return configurationOf(raftiface.AllVoters(n)) }

// logWriter writes each line to a replica's log.
type logWriter func(format string, args ...any)

// Write implements [io.Writer].
func (logf logWriter) Write(p []byte) (int, error) {
	logf("%s", bytes.TrimSuffix(p, []byte("\n")))
	return len(p), nil
}
