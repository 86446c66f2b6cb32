package program

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// A client has a request of HTTP for each operation, or a command with the names of its operations.
type client struct {
	HTTP       map[string]request `yaml:"http"`
	Command    string
	Operations []string
}

// names returns those of the operations.
func (c client) names() []string {
	if c.HTTP != nil {
		return slices.Sorted(maps.Keys(c.HTTP))
	}
	return c.Operations
}

// An answer is the result of an operation.
type answer struct {
	Value string `json:"value"`
	// No means that a key is missing, that it was not swapped, or that the server is not the leader.
	No bool `json:"no"`
}

// A try tries an operation once. deliver is only for a watch.
type try func(ctx context.Context, operation string, v values, deliver func(programiface.WatchEvent)) (answer, error)

// ofConnection are the names of the operations in a [programiface.Connection]. The others are those of an
// administrator, and begin with adminPrefix.
var ofConnection = []string{
	"get", "put", "delete", "compare-and-set", "get-local", "watch", "set-up", "is-leader", "join", "leave",
}

const adminPrefix = "admin "

// describeClient sets the fields Connect and Admin.
func (f *file) describeClient(p *programiface.Program) error {
	c := f.Client
	names, open := c.names(), (&command{file: f}).open
	if c.HTTP != nil {
		open = c.openHTTP
	}
	switch has := func(name string) bool { return slices.Contains(names, name) }; {
	case (c.Command != "") == (c.HTTP != nil):
		return errors.New("want a client with either the field http or the field command")
	case c.HTTP != nil && c.Operations != nil:
		return errors.New("the field operations is only for a client with a command; http lists its own operations")
	case !has("put") || !has("get") && !has("watch"):
		return fmt.Errorf("want the operations put and get, or put and watch; got %q", names)
	case has("compare-and-set") && c.HTTP != nil && c.HTTP["compare-and-set"].No == nil:
		return errors.New("compare-and-set needs the field no, which matches the reply if the value was another one")
	case has("watch") && c.HTTP != nil:
		return errors.New("a watch needs a client with a command")
	}
	// alone tries an operation on a connection of its own.
	alone := func(ctx context.Context, name string, n programiface.Node, at int64, deliver func(programiface.WatchEvent)) error {
		v := f.valuesOf(n)
		try, end, err := open(ctx, v)
		if v.Position = at; err == nil {
			defer end()
			err = needYes(try(ctx, name, v, deliver))
		}
		return err
	}
	p.Admin = map[string]func(context.Context, programiface.Node, int64) error{}
	for _, name := range names {
		if short, isAdmin := strings.CutPrefix(name, adminPrefix); isAdmin {
			p.Admin[short] = func(ctx context.Context, n programiface.Node, position int64) error {
				return alone(ctx, name, n, position, nil)
			}
		} else if !slices.Contains(ofConnection, name) {
			return fmt.Errorf("want one of the operations %q, or %q and a name; got %q",
				ofConnection, adminPrefix, name)
		}
	}
	p.Connect = func(ctx context.Context, n programiface.Node) (programiface.Connection, error) {
		try, end, err := open(ctx, f.valuesOf(n))
		conn := programiface.Connection{Close: end}
		for _, name := range names {
			addOperation(&conn, name, f.valuesOf(n), try)
		}
		if slices.Contains(names, "watch") { // A watch usually ends with its timeout, while changes are in flight.
			conn.Watch = func(ctx context.Context, from int64, deliver func(programiface.WatchEvent)) error {
				return alone(ctx, "watch", n, from, deliver)
			}
		}
		return conn, err
	}
	return nil
}

// needYes returns the error of an operation that must not have the answer "no".
func needYes(got answer, err error) error {
	if err == nil && got.No {
		return errors.New(`the answer is "no"`)
	}
	return err
}

// addOperation sets the function of a connection that has a name, except for Watch.
func addOperation(conn *programiface.Connection, name string, v values, try try) {
	call := func(ctx context.Context, a arguments, other programiface.Node) (answer, error) {
		v := v
		v.arguments, v.Other = a, serverOf(other)
		return try(ctx, name, v, nil)
	}
	do := func(ctx context.Context, a arguments) error {
		got, err := call(ctx, a, v.Node)
		got.No = got.No && name != "delete"
		return needYes(got, err)
	}
	get := func(ctx context.Context, key string) (string, error) {
		got, err := call(ctx, arguments{Key: key}, v.Node)
		return got.Value, err
	}
	change := func(ctx context.Context, other programiface.Node) error {
		return needYes(call(ctx, arguments{}, other))
	}
	switch name {
	case "get":
		conn.Get = get
	case "get-local":
		conn.GetLocal = get
	case "put":
		conn.Put = func(ctx context.Context, key, value string) error {
			return do(ctx, arguments{Key: key, Value: value})
		}
	case "delete":
		conn.Delete = func(ctx context.Context, key string) error { return do(ctx, arguments{Key: key}) }
	case "compare-and-set":
		conn.CompareAndSet = func(ctx context.Context, key, old, value string) (bool, error) {
			got, err := call(ctx, arguments{Key: key, Expected: old, Value: value}, v.Node)
			return !got.No, err
		}
	case "set-up":
		conn.SetUp = func(ctx context.Context) error { return do(ctx, arguments{}) }
	case "is-leader":
		conn.IsLeader = func(ctx context.Context) (bool, error) {
			got, err := call(ctx, arguments{}, v.Node)
			return err == nil && !got.No, err
		}
	case "join":
		conn.Join = change
	case "leave":
		conn.Leave = change
	}
}
