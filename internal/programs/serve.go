package programs

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/raftiface"
)

// The clients run in a process on a machine of their own. This process is the test once more, built like a server. So
// a client's library uses ordinary sockets, and keeps nothing from earlier runs. The test sends each request as a
// line of JSON, and gets a reply in the same way.

// These functions of a [raftiface.Connection] are not operations of the history.
const (
	isLeader = "IsLeader"
	join     = "Join"
	getLocal = "GetLocal"
	setUp    = "SetUp"
)

// A request asks a client to call a function of its connection once.
type request struct {
	ID             int
	Client, Server int // Each pair has its own connection.
	Function       string
	Input          checker.Input `json:",omitzero"`  // of an operation
	Joiner         int           `json:",omitempty"` // of Join
	Servers        int
	Timeout        time.Duration
}

// A reply is the result of a request.
type reply struct {
	ID       int
	Output   checker.Output `json:",omitzero"`
	IsLeader bool           `json:",omitempty"`
	Failed   bool           `json:",omitempty"`
	Error    string         `json:",omitempty"`
	Lacking  bool           `json:",omitempty"` // The connection lacks the function.
	NotSent  bool           `json:",omitempty"` // Connect failed.
	Ended    bool           `json:",omitempty"` // The function has ended its goroutine.
	// Kinds are the operations of the connection. It is nil if the request has failed, or has not used a connection.
	Kinds []checker.Kind `json:",omitempty"`
}

// nodeOf describes a server of a cluster.
func nodeOf(number, servers int) raftiface.Node {
	n := raftiface.Node{Number: number, Host: machine.Host(number)}
	for i := range servers {
		n.Hosts = append(n.Hosts, machine.Host(i))
	}
	return n
}

// ServeClients executes the requests of the test. It runs in the process of the clients, and does not return.
func ServeClients(p raftiface.Program) {
	control := os.NewFile(protocol.Control, "control")
	all := &connections{connect: p.Connect, idle: map[[2]int]*raftiface.Connection{}}
	for lines := bufio.NewReader(control); ; {
		var r request
		line, err := lines.ReadBytes('\n')
		if err = errors.Join(err, json.Unmarshal(line, &r)); err != nil {
			panic(fmt.Sprint("raftcheck: read a request of the test: ", err))
		}
		go func() {
			hasReturned := false
			defer func() {
				if !hasReturned { // After a panic, the process ends before the time has passed.
					time.AfterFunc(1, func() { json.NewEncoder(control).Encode(reply{ID: r.ID, Ended: true}) })
				}
			}()
			json.NewEncoder(control).Encode(all.execute(r))
			hasReturned = true
		}()
	}
}

// connections are those of all clients.
type connections struct {
	connect func(context.Context, raftiface.Node) (raftiface.Connection, error)
	mu      sync.Mutex
	idle    map[[2]int]*raftiface.Connection // by client and server

	lacksIsLeader atomic.Bool // A connection has lacked this function.
}

// swap replaces the idle connection of a request, and returns the previous one or nil.
func (c *connections) swap(r request, with *raftiface.Connection) *raftiface.Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := [2]int{r.Client, r.Server}
	previous := c.idle[key]
	c.idle[key] = with
	return previous
}

func (c *connections) execute(r request) reply {
	if r.Function == isLeader && c.lacksIsLeader.Load() { // Some servers wait for the first request of each connection.
		return reply{ID: r.ID, Lacking: true}
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	conn := c.swap(r, nil)
	if conn == nil {
		made, err := c.connect(ctx, nodeOf(r.Server, r.Servers))
		if err != nil {
			return reply{ID: r.ID, Failed: true, NotSent: true, Error: "Connect: " + err.Error()}
		}
		conn = &made
		c.lacksIsLeader.Store(made.IsLeader == nil)
	}
	result, err := perform(ctx, conn, r)
	if err != nil {
		result = reply{ID: r.ID, Failed: true, Error: shorten(err.Error())}
	}
	if err == nil || conn.Close == nil {
		conn = c.swap(r, conn) // The test has made another one if this call came back late.
	}
	if conn != nil && conn.Close != nil {
		go conn.Close()
	}
	return result
}

func perform(ctx context.Context, conn *raftiface.Connection, r request) (result reply, err error) {
	calls := clients.CallsOfConnection(*conn)
	result.ID, result.Kinds = r.ID, slices.Sorted(maps.Keys(calls))
	switch call := calls[r.Input.Kind]; {
	case call != nil:
		r.Input.Value, r.Input.Expect = expand(r.Input.Value), expand(r.Input.Expect)
		result.Output, err = call(ctx, r.Input)
	case r.Function == isLeader && conn.IsLeader != nil:
		result.IsLeader, err = conn.IsLeader(ctx)
	case r.Function == getLocal && conn.GetLocal != nil:
		result.Output.Value, err = conn.GetLocal(ctx, r.Input.Key)
	case r.Function == join && conn.Join != nil:
		err = conn.Join(ctx, nodeOf(r.Joiner, r.Servers))
	case r.Function == setUp && conn.SetUp != nil:
		err = conn.SetUp(ctx)
	default:
		result.Lacking = true
	}
	result.Output.Value = abridge(result.Output.Value)
	return result, err
}
