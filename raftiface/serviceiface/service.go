package serviceiface

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// ErrRefused means that an operation has not taken effect and never will. After any other error, the outcome is
// unknown, and a write may still take effect later. These are Jepsen's :fail and :info. Test for it with [errors.Is].
var ErrRefused = errors.New("refused")

// A Service describes a replicated key-value service to the suites: its servers, and the clients
// that find the right one. The clients see a linearizable service, whatever happens to servers
// and network (thesis, chapter 6).
type Service struct {
	// Name and Version identify the service in reports.
	Name, Version string
	// Start starts a server and returns immediately. It is called for every start and restart of
	// every server. A restarted server continues from the saved state.
	Start func(ServerEnv) (Server, error)
	// NewClient returns a client, which has no persistent state.
	NewClient func(ClientEnv) Client
	// Sizes are the numbers of servers that the service supports, in each group if it has shards; empty means all.
	// Random runs use only these sizes, and scenarios with another size are skipped.
	Sizes []int
	// Single means that the service has one server, which saves nothing and never crashes.
	Single bool
	// Locks means that each client of a single server is a [Locker]. Then only the locks are tested.
	Locks bool
	// Latency is how long the writes of a lone client may take on average without faults, ignoring the slowest tenth.
	// With 0, slow writes are only a performance warning.
	Latency time.Duration
	// SessionTimeout is how long the servers recognize a retried write, at least one second. A write that takes longer
	// may then take effect again. 0 means that no write takes effect twice, however long its client is cut off.
	SessionTimeout time.Duration
	// State is optional. It returns the index of the last entry in a saved snapshot, and the replicated state as
	// text. The servers of a group must have the same text at the same index, so it must omit local state and sort map
	// keys. State is called on the goroutines that save.
	State func(snapshot []byte) (index int, state string, err error)
	// Shards is set if the service spreads its keys over several groups of servers.
	Shards *Shards
	// Options are the same as for a Raft. The messages between the servers are checked as those of a Raft.
	raftiface.Options
}

// Shards describes a service whose keys belong to shards. Each shard is stored by one group of servers,
// and the groups are numbered from 1. Group 0 stores the configuration, which says where the shards are.
// At first, no group stores a shard. The keys "0" to "9" must be spread over the shards.
type Shards struct {
	// Controllers is the number of servers in group 0. A single one never crashes.
	Controllers int
	// NewController returns a client that changes the configuration.
	NewController func(ClientEnv) Controller
}

// A Controller changes which groups store the shards. Its methods return when the new configuration is
// stored. The groups move the shards within a few seconds. Shards that do not move stay available.
type Controller interface {
	// Join adds groups, which get some of the shards. The first one is group 1, and no other
	// controller of the run adds that group.
	Join(groups ...int)
	// Leave removes groups. The others get their shards. One group always stays.
	Leave(groups ...int)
	// Move gives a shard to a group. The shards are numbered from 0, and there are ten or more.
	Move(shard, group int)
}

// ServerEnv contains everything outside the server that it may use. The fields without a
// comment are those of [raftiface.Env].
type ServerEnv struct {
	// Peers are links to all servers of the group, by their numbers. Peers[Me] is this server.
	Peers []raftiface.Peer
	Me    int
	// Groups are links to the servers of all groups, and Group is the number of this server's group. A
	// service without shards has only group 0.
	Groups    [][]raftiface.Peer
	Group     int
	Persister raftiface.Persister
	// MaxRaftState is the size in bytes of the saved Raft state at which the server must
	// take a snapshot, or -1 for never.
	MaxRaftState int
	Rand         *rand.Rand
	Logf         func(format string, args ...any)
	// Chooser lets the seed choose the server's configuration. See [raftiface.Choose].
	Chooser raftiface.Chooser
}

// A Server is a running server. If it is a [raftiface.Shutdowner], random runs also stop it cleanly.
type Server interface {
	// Receivers returns the values whose methods answer the messages of servers and clients.
	Receivers() []any
	// Kill stops the server after a crash. See [raftiface.Raft].
	Kill()
}

// ClientEnv contains everything outside the client that it may use.
type ClientEnv struct {
	// Servers are links to all servers of group 0, in order. The network may lose messages, but
	// it handles each call at most once.
	Servers []raftiface.Peer
	// Groups are links to the servers of all groups.
	Groups [][]raftiface.Peer
	Rand   *rand.Rand
}

// A Client sends one operation at a time. Its methods return when the operation has taken effect.
// Until then they try each server in turn, for as long as it takes. If the servers cannot
// recognize a retried write, a client returns an error instead of retrying it. The outcome of such an operation is
// unknown, unless the error wraps [ErrRefused].
type Client interface {
	// Get returns the value of a key, or "" if the key does not exist. The suites never write
	// an empty value.
	Get(key string) (value string, err error)
	// Put writes a key.
	Put(key, value string) error
}

// An Appender is a [Client] that can also append to the value of a key.
type Appender interface {
	Append(key, value string) error
}

// A Deleter is a [Client] that can also remove a key. It is not an error if the key does not exist.
type Deleter interface {
	Delete(key string) error
}

// A Swapper is a [Client] that also has compare-and-set.
type Swapper interface {
	// CompareAndSet writes a key if it has the value old, which is never "". Otherwise it returns false and no error.
	CompareAndSet(key, old, value string) (swapped bool, err error)
}

// A Locker is a [Client] with locks. At most one client holds the lock with a given name. Acquire waits until the
// client holds it, and only that client calls Release.
type Locker interface {
	Acquire(name string)
	Release(name string)
}

// Implementation describes the Raft of the service, without a way to start it.
func (s Service) Implementation() raftiface.Implementation {
	return raftiface.Implementation{
		Name:            s.Name,
		Version:         s.Version,
		Sizes:           s.Sizes,
		CallsAtMostOnce: true,
		Options:         s.Options,
	}
}

// Validate returns an error if the description is not complete, or if an option is invalid.
func (s Service) Validate() error {
	if s.Name == "" || s.Start == nil || s.NewClient == nil {
		return errors.New("serviceiface: a Service needs Name, Start and NewClient")
	}
	if s.SessionTimeout != 0 && s.SessionTimeout < time.Second {
		return fmt.Errorf("serviceiface: Service.SessionTimeout is %v, want 0 or at least 1s", s.SessionTimeout)
	}
	for _, n := range s.Sizes {
		if n < 1 {
			return fmt.Errorf("serviceiface: Service.Sizes has %d; a cluster has at least one server", n)
		}
		if s.Single && n != 1 {
			return fmt.Errorf("serviceiface: Service.Sizes has %d, but a Single service has one server", n)
		}
	}
	return s.Options.Validate()
}
