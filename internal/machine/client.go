package machine

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/node/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The clients run in a process on a machine of their own. This process is the test once more, built like a server. So
// a client's library uses ordinary sockets, and keeps nothing from earlier runs. The test sends each [Request] as a
// line of JSON, and gets a [Reply] in the same way.

// A Verb is a function of a [raftiface.Connection].
type Verb string

// These are the verbs.
const (
	Get      Verb = "Get"
	Put      Verb = "Put"
	IsLeader Verb = "IsLeader"
	Join     Verb = "Join"

	Delete        Verb = "Delete"
	CompareAndSet Verb = "CompareAndSet"
)

// A Request asks a client to try an operation once.
type Request struct {
	ID             int
	Client, Server int // Each pair has its own connection.
	Verb           Verb
	Key, Value     string `json:",omitempty"`
	Old            string `json:",omitempty"`
	Joiner         int    `json:",omitempty"`
	Servers        int
	Timeout        time.Duration
}

// A Reply is the result of a [Request].
type Reply struct {
	ID       int
	Value    string `json:",omitempty"`
	IsLeader bool   `json:",omitempty"`
	Failed   bool   `json:",omitempty"`
	Error    string `json:",omitempty"`
	Lacking  bool   `json:",omitempty"` // The connection has no function for the verb.
	NotSent  bool   `json:",omitempty"` // Connect failed.
	Ended    bool   `json:",omitempty"` // The function has ended its goroutine.

	Swapped bool `json:",omitempty"`
	// Deletes and Swaps say which optional operations the connection has, unless the request has failed.
	Deletes, Swaps bool `json:",omitempty"`
}

// NodeOf describes a server of a cluster.
func NodeOf(number, servers int) raftiface.Node {
	n := raftiface.Node{Number: number, Host: Host(number)}
	for i := range servers {
		n.Hosts = append(n.Hosts, Host(i))
	}
	return n
}

// IsSimulated reports whether this process runs on a simulated machine.
func IsSimulated() bool { return os.Getenv(protocol.Variable) != "" }

// ServeClients executes the requests of the test. It runs in the process of the clients, and does not return.
func ServeClients(p raftiface.Program) {
	control := os.NewFile(protocol.Control, "control")
	clients := &clients{connect: p.Connect, idle: map[[2]int]*raftiface.Connection{}}
	for lines := bufio.NewReader(control); ; {
		var r Request
		line, err := lines.ReadBytes('\n')
		if err = errors.Join(err, json.Unmarshal(line, &r)); err != nil {
			panic(fmt.Sprint("raftcheck: read a request of the test: ", err))
		}
		go func() {
			hasReturned := false
			defer func() {
				if !hasReturned { // After a panic, the process ends before the time has passed.
					time.AfterFunc(1, func() { json.NewEncoder(control).Encode(Reply{ID: r.ID, Ended: true}) })
				}
			}()
			json.NewEncoder(control).Encode(clients.execute(r))
			hasReturned = true
		}()
	}
}

type clients struct {
	connect func(context.Context, raftiface.Node) (raftiface.Connection, error)
	mu      sync.Mutex
	idle    map[[2]int]*raftiface.Connection // by client and server

	lacksIsLeader atomic.Bool // A connection has lacked this function.
}

// swap replaces the idle connection of a request, and returns the previous one or nil.
func (c *clients) swap(r Request, with *raftiface.Connection) *raftiface.Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := [2]int{r.Client, r.Server}
	previous := c.idle[key]
	c.idle[key] = with
	return previous
}

func (c *clients) execute(r Request) Reply {
	if r.Verb == IsLeader && c.lacksIsLeader.Load() { // Some servers wait for the first request of each connection.
		return Reply{ID: r.ID, Lacking: true}
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	conn := c.swap(r, nil)
	if conn == nil {
		made, err := c.connect(ctx, NodeOf(r.Server, r.Servers))
		if err != nil {
			return Reply{ID: r.ID, Failed: true, NotSent: true, Error: "Connect: " + err.Error()}
		}
		conn = &made
		c.lacksIsLeader.Store(made.IsLeader == nil)
	}
	reply, err := perform(ctx, conn, r)
	if err != nil {
		reply = Reply{ID: r.ID, Failed: true, Error: err.Error()}
	}
	if err == nil || conn.Close == nil {
		conn = c.swap(r, conn) // The test has made another one if this call came back late.
	}
	if conn != nil && conn.Close != nil {
		go conn.Close()
	}
	return reply
}

func perform(ctx context.Context, conn *raftiface.Connection, r Request) (reply Reply, err error) {
	reply.Deletes, reply.Swaps = conn.Delete != nil, conn.CompareAndSet != nil
	switch reply.ID = r.ID; {
	case r.Verb == Get && conn.Get != nil:
		reply.Value, err = conn.Get(ctx, r.Key)
	case r.Verb == Put && conn.Put != nil:
		err = conn.Put(ctx, r.Key, r.Value)
	case r.Verb == Delete && conn.Delete != nil:
		err = conn.Delete(ctx, r.Key)
	case r.Verb == CompareAndSet && conn.CompareAndSet != nil:
		reply.Swapped, err = conn.CompareAndSet(ctx, r.Key, r.Old, r.Value)
	case r.Verb == IsLeader && conn.IsLeader != nil:
		reply.IsLeader, err = conn.IsLeader(ctx)
	case r.Verb == Join && conn.Join != nil:
		err = conn.Join(ctx, NodeOf(r.Joiner, r.Servers))
	default:
		reply.Lacking = true
	}
	return reply, err
}
