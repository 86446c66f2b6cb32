package hashicorpraft

import (
	"bytes"
	"regexp"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A Node connects the library to the simulated network and disk. Its methods answer the messages of other replicas.
type Node struct {
	transport *transport
	disk      *disk
	stop      chan struct{} // closed by Kill
}

// newNode returns the node of a replica, with the saved state.
func newNode(env raftiface.Env) (*Node, error) {
	disk, err := openDisk(env.Persister)
	if err != nil {
		return nil, err
	}
	stop := make(chan struct{})
	t := &transport{
		peers: env.Peers, me: env.Me, consumer: make(chan raft.RPC), stop: stop, installs: map[installation]int{},

		pipelines:      raftiface.Choose(env.Chooser, "Pipelining", true, false),
		fastHeartbeats: raftiface.Choose(env.Chooser, "HeartbeatFastPath", true, true, false),
		truncates:      raftiface.Choose(env.Chooser, "TruncatedSnapshots", false, false, true),
	}
	return &Node{transport: t, disk: disk, stop: stop}, nil
}

// logWriter writes each line to a replica's log.
type logWriter func(format string, args ...any)

// pointer matches the addresses that the library logs at a leadership transfer, which differ between replays.
var pointer = regexp.MustCompile(`=0x[0-9a-f]+`)

// Write implements [io.Writer].
func (logf logWriter) Write(p []byte) (int, error) {
	line := bytes.TrimSuffix(p, []byte("\n"))
	logf("%s", pointer.ReplaceAll(line, []byte("=(pointer)")))
	return len(p), nil
}
