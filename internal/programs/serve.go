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
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// The clients run in a process on a machine of their own. This process is the test once more, built like a server. So
// a client's library uses ordinary sockets, and keeps nothing from earlier runs. The test sends each request as a
// line of JSON, and gets a reply in the same way.

// These functions of a [programiface.Connection] are not operations of the history.
const (
	isLeader = "IsLeader"
	join     = "Join"
	getLocal = "GetLocal"
	setUp    = "SetUp"
	leave    = "Leave"
	admin    = "Admin"
)

// A request asks a client to call a function of its connection once.
type request struct {
	ID             int
	Client, Server int // Each pair has its own connection.
	Function       string
	Input          checker.Input `json:",omitzero"`  // of an operation
	Encoded        []byte        `json:",omitempty"` // the input of Do
	Other          int           `json:",omitempty"` // the server of Join and Leave
	Name           string        `json:",omitempty"` // of an operation of the administrator
	Position       int64         `json:",omitempty"` // of that operation, or of a watch
	Members        []int
	Timeout        time.Duration
}

// A reply is the result of a request.
type reply struct {
	ID       int
	Output   checker.Output           `json:",omitzero"`
	Encoded  []byte                   `json:",omitempty"` // the output of Do
	Mistake  string                   `json:",omitempty"` // in that output
	Change   *programiface.WatchEvent `json:",omitempty"` // of a watch, which goes on
	IsLeader bool                     `json:",omitempty"`
	Failed   bool                     `json:",omitempty"`
	Error    string                   `json:",omitempty"`
	Lacking  bool                     `json:",omitempty"` // The connection lacks the function.
	NotSent  bool                     `json:",omitempty"` // Connect failed.
	Refused  bool                     `json:",omitempty"` // The error is [programiface.ErrRefused].
	Silent   bool                     `json:",omitempty"` // The error is [ErrSilentClient].
	Ended    bool                     `json:",omitempty"` // The function has ended its goroutine.
	// Kinds are the operations of the connection. It is nil if the request has failed, or has not used a connection.
	Kinds []checker.Kind `json:",omitempty"`
}

// nodeOf describes a server, and the members of its cluster.
func nodeOf(number int, members []int) programiface.Node {
	n := programiface.Node{Number: number, Host: machine.Host(number)}
	for _, i := range (raftiface.Membership{Voters: members}).WithVoter(number).Voters {
		n.Hosts = append(n.Hosts, machine.Host(i))
	}
	return n
}

// ServeClients executes the requests of the test. It runs in the process of the clients, and does not return. fd is the
// socket to the test.
func ServeClients(p programiface.Program, fd uintptr) {
	control := os.NewFile(fd, "control")
	send := func(r reply) { json.NewEncoder(control).Encode(r) }
	all := &connections{program: p, send: send, idle: map[[2]int]*programiface.Connection{}}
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
					time.AfterFunc(1, func() { send(reply{ID: r.ID, Ended: true}) })
				}
			}()
			send(all.execute(r))
			hasReturned = true
		}()
	}
}

// connections are those of all clients.
type connections struct {
	program programiface.Program
	send    func(reply)
	mu      sync.Mutex
	idle    map[[2]int]*programiface.Connection // by client and server

	lacksIsLeader atomic.Bool // A connection has lacked this function.
}

// swap replaces the idle connection of a request, and returns the previous one or nil.
func (c *connections) swap(r request, with *programiface.Connection) *programiface.Connection {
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
	server := nodeOf(r.Server, r.Members)
	if r.Function == admin {
		if err := c.program.Admin[r.Name](ctx, server, r.Position); err != nil {
			return reply{ID: r.ID, Failed: true, Error: shorten(err.Error())}
		}
		return reply{ID: r.ID}
	}
	conn := c.swap(r, nil)
	if conn == nil {
		made, err := c.program.Connect(ctx, server)
		if err == nil && made.Do != nil && c.program.Generate == nil {
			err = errors.New("the Connection has Do, but Program.Generate and Program.Model are not set")
		}
		if err != nil {
			isSilent := errors.Is(err, ErrSilentClient)
			return reply{ID: r.ID, Failed: true, NotSent: true, Silent: isSilent, Error: "Connect: " + err.Error()}
		}
		conn = &made
		c.lacksIsLeader.Store(made.IsLeader == nil)
	}
	result, err := c.perform(ctx, conn, r)
	if err != nil {
		result = reply{ID: r.ID, Failed: true, Error: shorten(err.Error())}
		result.Refused = errors.Is(err, programiface.ErrRefused)
		result.Silent = errors.Is(err, ErrSilentClient)
	}
	if err == nil || conn.Close == nil {
		conn = c.swap(r, conn) // The test has made another one if this call came back late.
	}
	if conn != nil && conn.Close != nil {
		go conn.Close()
	}
	return result
}

func (c *connections) perform(ctx context.Context, conn *programiface.Connection, r request) (result reply, err error) {
	calls := clients.CallsOfConnection(*conn)
	result.ID, result.Kinds = r.ID, slices.Sorted(maps.Keys(calls))
	if conn.Watch != nil {
		result.Kinds = append(result.Kinds, checker.Watch)
	}
	switch call := calls[r.Input.Kind]; {
	case call != nil:
		r.Input.Value, r.Input.Expect = clients.ExpandValue(r.Input.Value), clients.ExpandValue(r.Input.Expect)
		result.Output, err = call(ctx, r.Input)
	case r.Function == isLeader && conn.IsLeader != nil:
		result.IsLeader, err = conn.IsLeader(ctx)
	case r.Function == getLocal && conn.GetLocal != nil:
		result.Output.Value, err = conn.GetLocal(ctx, r.Input.Key)
	case r.Function == join && conn.Join != nil:
		err = conn.Join(ctx, nodeOf(r.Other, r.Members))
	case r.Function == leave && conn.Leave != nil:
		err = conn.Leave(ctx, nodeOf(r.Other, r.Members))
	case r.Input.Kind == checker.Do && conn.Do != nil:
		result.Encoded, result.Mistake, err = do(ctx, conn, r.Encoded)
	case r.Input.Kind == checker.Watch && conn.Watch != nil:
		err = conn.Watch(ctx, r.Position, func(change programiface.WatchEvent) {
			change.Value = clients.AbridgeValue(change.Value)
			c.send(reply{ID: r.ID, Change: &change})
		})
		if ctx.Err() != nil { // Each watch ends in this way.
			err = nil
		}
	case r.Function == setUp && conn.SetUp != nil:
		err = conn.SetUp(ctx)
	default:
		result.Lacking = true
	}
	result.Output.Value = clients.AbridgeValue(result.Output.Value)
	return result, err
}
