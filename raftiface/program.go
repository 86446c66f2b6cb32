package raftiface

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// A Program describes a replicated service whose servers are processes of an unmodified program. Each
// server runs on a simulated machine with its own clock, address and disk. See docs/programs.md.
//
// Name, Main or Command, Args and Connect are required.
type Program struct {
	// Name and Version identify the program in reports.
	Name, Version string
	// Main is the main package of a server. It is a directory such as "../cmd/server", which may be in another
	// module. Or it is an import path that the test's module provides, or one with a version such as
	// "example.com/server@v1.2.3".
	Main string
	// Command is an executable or a script in any language, in place of Main. It is a path, or a name in PATH. It needs
	// Linux on amd64, and must stay in the foreground. See docs/languages.md.
	Command string
	// UpgradeFrom is another version of the program, in the form of Main or Command.
	// One scenario starts the servers with it, and
	// then changes one after the other to Main. With a newer version, this is a downgrade.
	UpgradeFrom string

	// Args returns the arguments of a server. It runs in its own directory, and may change only the files there.
	Args func(Node) []string
	// Init returns the arguments of a command that prepares a server's directory, such as "init". It may be nil. The
	// program runs with them once before its first start, and must exit with status 0.
	Init func(Node) []string
	// Env returns further variables of a server's environment, such as "DEBUG=1".
	Env func(Node) []string
	// Files returns the files that are in a server's directory before its first start, by their relative paths.
	Files func(Node) map[string]string

	// Connect returns a client of one server. It runs on a simulated machine, too, so it uses ordinary sockets and
	// the program's own library. Its process is the test once more: the test must reach the same call of
	// suites.RunProgram there. The context ends with the first operation.
	Connect func(ctx context.Context, server Node) (Connection, error)

	// Admin has the operations of an administrator by their names, such as "compact". Each runs on the machine of the
	// clients, at random times, and may fail. It must not change the keys. It may discard the changes before the
	// position, which is at most the highest that a watch has delivered. Its context ends after
	// Timing.Election.
	Admin map[string]func(ctx context.Context, server Node, position int64) error

	// Model specifies the operations of [Connection.Do]. If a client has got no result, the output is nil. Step then
	// returns the state for the case that the operation has taken effect; raftcheck also tries the other case.
	Model porcupine.Model
	// Generate returns the input of a client's next operation. last is the previous one of this client; before the
	// first, it has only its ClientId. Model and Generate run in the process of the test.
	Generate func(r *rand.Rand, last porcupine.Operation) (input any)

	// Decode reads the Raft messages in a TCP connection between two servers, and may be nil. With it, the suite checks
	// the rules for messages, and knows the leader. The adapters for hashicorp/raft and etcd each have one. It returns
	// nil if the connection has no more such messages. An error or a panic turns off rules, and the result says so.
	Decode func(*Wire) error

	// Sizes are the numbers of servers that the program supports. The default is 1, 3 and 5.
	Sizes []int
	// ReplicationFactor is the number of servers that have each key and vote on it, if that is not all of them. The
	// program must accept writes while fewer than half of these are away. With 1 or 2, it promises nothing while a
	// server is away.
	ReplicationFactor int
	// MaxValueSize is the most bytes of a value, from 16 to 1,000,000. The default is the highest of these. Only some
	// seeds have values of more than 16 bytes.
	MaxValueSize int
	// Joins means that server 0 starts a cluster of one, and the others join it. Each starts when the cluster
	// answers. Otherwise all servers start at once.
	Joins bool
	// Leaves means that servers can leave a running cluster, and that servers with an empty disk can join it. It needs
	// [Connection.Leave]. See also [Node.Joining] and [Connection.Join].
	Leaves bool
	// RestartOnExit means that a server may exit with an error, and starts again as with systemd or Kubernetes.
	// Otherwise only an error of its disk allows that. A panic without such an error always fails the run.
	RestartOnExit bool
	// AnyClocks means that the program is correct even if clocks jump or run at different speeds. A program that
	// reads with leases is not.
	AnyClocks bool

	// Options are what a program has in common with a Raft. Timing.Election also sets how long faults last. The
	// default of WallTimeout is a minute: a server may use half of it in CPU time without a pause, and a whole run ten
	// times as much. Translate, UnlockedSaves, MaxMessage and MayLeak must be unset.
	Options
}

// A Node is a member of the simulated network, on which a server runs.
type Node struct {
	// Number counts the servers from 0.
	Number int
	// Host is the IPv4 address of the machine, such as "127.0.1.1". Its name is "server" and the number.
	Host string
	// Hosts has the addresses of the members and of this server, in the order of their numbers. Only with
	// [Program.Leaves] can a number be missing.
	Hosts []string
	// Restarted is false at the first start of the server. It is always false in Connect.
	Restarted bool
	// Joining means that the server has come to a running cluster with an empty disk, so it must not begin a new
	// cluster. It stays true after a restart. It is always false in Connect.
	Joining bool
	// Old means that the server has the version [Program.UpgradeFrom]. It is always false in Connect.
	Old bool
}

// List returns a text for each of the hosts, separated by commas. The format has the verb %s for the host, or
// %[1]s several times. List panics if it has other verbs, or none.
func (n Node) List(format string) string {
	if strings.Contains(fmt.Sprintf(format, n.Host), "%!") {
		panic(fmt.Errorf("raftiface: Node.List: want %%s once, or %%[1]s several times; got %q", format))
	}

	var all []string
	for _, host := range n.Hosts {
		all = append(all, fmt.Sprintf(format, host))
	}
	return strings.Join(all, ",")
}

// A Connection is a client of one server. Each function tries its operation once, and returns when the context ends.
// After an error other than [ErrRefused], a write may still take effect. Only one function runs at a time.
//
// A connection needs Put and Get, or Put and Watch, or Do. All connections must have the same functions.
type Connection struct {
	// Get returns the value of a key, or "" if the key does not exist. Keys and values have only letters,
	// digits and hyphens. Keys are short; for values, see [Program.MaxValueSize].
	Get func(ctx context.Context, key string) (value string, err error)
	// Put writes a key.
	Put func(ctx context.Context, key, value string) error
	// Delete removes a key. It is not an error if the key does not exist.
	Delete func(ctx context.Context, key string) error
	// CompareAndSet writes a key if it has the value old, which is never "". Otherwise it returns false and no error.
	CompareAndSet func(ctx context.Context, key, old, value string) (swapped bool, err error)
	// GetLocal returns the value in the server's own copy, which may be old, or "" if it lacks the key. After the
	// faults, each copy must reach the value that Get returns. Without it, a wrong copy stays hidden behind a server
	// that forwards its reads. It is not used in a cluster with more servers than [Program.ReplicationFactor].
	GetLocal func(ctx context.Context, key string) (value string, err error)
	// Watch delivers the changes of all keys from a position on, in their order, until the context ends. It returns an
	// error if it cannot go on, for example because an administrator has discarded these changes. The program must
	// not discard any by itself.
	Watch func(ctx context.Context, from int64, deliver func(WatchEvent)) error
	// Do tries an operation of [Program.Generate], and returns an output that is not nil. Inputs and outputs travel
	// with encoding/gob, so call gob.Register for your own types. Reports show them as %+v does.
	Do func(ctx context.Context, input any) (output any, err error)
	// SetUp prepares the cluster before the first operation, for example with a table. It is called at one server
	// after the other, until it returns no error. So it must be safe to repeat. Its context ends after twice
	// Timing.Election.
	SetUp func(ctx context.Context) error
	// Close is called after an error. The next operation then has a new connection. Without Close, the connection
	// stays, and must recover by itself.
	Close func()
	// IsLeader reports whether the server believes that it is the leader. Without it, faults that aim at the leader
	// hit the server that has answered the latest write.
	IsLeader func(ctx context.Context) (bool, error)
	// Join adds a server to the cluster, if servers do not join by themselves. It needs [Program.Joins] or
	// [Program.Leaves]. It is called after the first start of the server until it returns no error: at server 0
	// while the cluster forms, and later at one member after the other. So it must succeed for a member, too.
	Join func(ctx context.Context, server Node) error
	// Leave removes a server, which may be down for ever. It is called like Join, and must succeed if the server has
	// left already. It needs [Program.Leaves].
	Leave func(ctx context.Context, server Node) error
}

// ErrRefused says that an operation of a [Connection] has no effect, also not later. Wrap it if the server has said so,
// for example because it is not the leader. The history is then easier to check.
var ErrRefused = errors.New("refused")

// A WatchEvent is a write with its place in the log of a service: a revision, a sequence number or an offset. Positions
// begin at 1 or later. They may have gaps, and several changes may have the same one.
type WatchEvent struct {
	Position int64
	// Key is "" for a mark, which says that the watch has delivered all changes up to Position. Value is "" for a
	// delete.
	Key, Value string
}

// Implementation describes the Raft of the program, without a way to start it.
func (p Program) Implementation() Implementation {
	impl := Implementation{Name: p.Name, Version: p.Version, Sizes: p.Sizes, CallsAtMostOnce: true, Options: p.Options}
	if len(impl.Sizes) == 0 {
		impl.Sizes = []int{1, 3, 5}
	}
	impl.Features.Membership = p.Leaves
	impl.WallTimeout, impl.Translate = cmp.Or(impl.WallTimeout, time.Minute), nil
	return impl
}

// Validate returns an error that lists everything in the description that is missing or contradictory.
func (p Program) Validate() error {
	errs := []error{p.Options.Validate()}
	if p.Name == "" || (p.Main == "") == (p.Command == "") || p.Args == nil || p.Connect == nil {
		errs = append(errs, errors.New("raftiface: a Program needs Name, Args, Connect, and either Main or Command"))
	}
	if hasModel := p.Model.Init != nil && p.Model.Step != nil; hasModel != (p.Generate != nil) {
		errs = append(errs, errors.New("raftiface: a Program needs Generate, Model.Init and Model.Step together"))
	}
	for name, operation := range p.Admin {
		if name == "" || operation == nil {
			errs = append(errs, fmt.Errorf("raftiface: Program.Admin has %q, want a name and a function", name))
		}
	}
	if p.ReplicationFactor < 0 {
		errs = append(errs, fmt.Errorf("raftiface: Program.ReplicationFactor is %d, want at least 0", p.ReplicationFactor))
	}
	if largest := slices.Max(p.Implementation().Sizes); p.ReplicationFactor > largest {
		errs = append(errs, fmt.Errorf("raftiface: Program.ReplicationFactor is %d, want at most %d, the largest of Program.Sizes",
			p.ReplicationFactor, largest))
	}
	if p.Translate != nil || p.UnlockedSaves || p.MaxMessage != 0 || p.MayLeak {
		errs = append(errs, errors.New("raftiface: Options.Translate, UnlockedSaves, MaxMessage and MayLeak "+
			"do not apply to a Program; leave them unset"))
	}
	if n := p.MaxValueSize; n != 0 && (n < 16 || n > 1_000_000) {
		errs = append(errs, fmt.Errorf("raftiface: Program.MaxValueSize is %d, want 16 to 1000000", n))
	}
	for _, n := range p.Sizes {
		if n < 1 || n > 64 {
			errs = append(errs, fmt.Errorf("raftiface: Program.Sizes has %d, want 1 to 64", n))
		}
	}
	return errors.Join(errs...)
}
