package glue

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Servers describes the key-value server of a checkout.
type Servers struct {
	// Name is its name in reports.
	Name string
	// Start is the lab's StartKVServer, MakeClerk its function of that name.
	Start, MakeClerk any
	// NewEnd and NewPersister are those of [Checkout].
	NewEnd, NewPersister any
	// Raft returns the Raft of a server. It is nil if Start returns a list, as since 2025.
	Raft any
	// NewClient makes the arguments of MakeClerk from the links to all servers. It is nil until 2024,
	// when MakeClerk takes the links.
	NewClient any
}

// DescribeService returns the service without the functions that start it.
func DescribeService(name string) raftiface.Service {
	// The labs' own tests do not check for leaks.
	return raftiface.Service{Name: name, Options: raftiface.Options{MayLeak: true}}
}

// Service returns the checkout's key-value server.
func Service(s Servers) raftiface.Service {
	service := DescribeService(s.Name)
	service.Start, service.NewClient = s.start, s.newClient
	return service
}

// A ServerWithRaft is a running server of the labs until 2024. Both values answer messages. Kill of the server also
// kills the Raft.
type ServerWithRaft struct{ Server, Raft any }

// A server is a running server of a lab.
type server struct {
	receivers []any
	killed    []any // the lab's tester calls their method Kill
	life      life
}

// Receivers implements raftiface.Server.
func (s *server) Receivers() []any { return s.receivers }

// Kill implements raftiface.Server. It calls what the lab's tester calls, since some methods panic when they are called
// twice.
func (s *server) Kill() {
	for _, k := range s.killed {
		if k, ok := k.(killer); ok {
			k.Kill()
		}
	}
	s.life.end(0)
}

type killer interface{ Kill() }

// add adds what the lab's function has started. Since 2025 this is a list. In 2025, the lab's tester calls Kill of each
// element. Since 2026, it ends the server's process, so the type of the elements has no Kill.
func (s *server) add(started any) {
	if old, ok := started.(ServerWithRaft); ok {
		s.receivers, s.killed = []any{old.Server, old.Raft}, []any{old.Server}
		return
	}
	list := reflect.ValueOf(started)
	for _, r := range list.Seq2() {
		s.receivers = append(s.receivers, r.Interface())
	}
	if list.Type().Elem().Implements(reflect.TypeFor[killer]()) {
		s.killed = s.receivers
	}
}

// start calls StartKVServer. Its parameters are the links, since 2025 the group, then the number of
// the server, its storage, and the limit for the state.
func (s Servers) start(env raftiface.ServerEnv) (raftiface.Server, error) {
	started := &server{}
	constructor := reflect.ValueOf(s.Start)
	t := constructor.Type()
	numbers := []int{env.Me, env.MaxRaftState}
	if t.NumIn() > 4 {
		numbers = append([]int{0}, numbers...)
	}
	var args []reflect.Value
	for i := range t.NumIn() {
		switch t.In(i).Kind() {
		case reflect.Slice:
			args = append(args, endsOf(s.NewEnd, t.In(i), env.Peers, &started.life))
		case reflect.Pointer:
			args = append(args,
				reflect.ValueOf(s.NewPersister).Call([]reflect.Value{reflect.ValueOf(&env.Persister).Elem()})[0])
		default:
			args = append(args, reflect.ValueOf(numbers[0]).Convert(t.In(i)))
			numbers = numbers[1:]
		}
	}
	made := constructor.Call(args)[0]
	if s.Raft == nil {
		started.add(made.Interface())
		return started, nil
	}
	raft := reflect.ValueOf(s.Raft).Call([]reflect.Value{made})[0]
	started.add(ServerWithRaft{made.Interface(), raft.Interface()})
	return started, nil
}

// endsOf returns the lab's links over raftcheck's.
func endsOf(newEnd any, t reflect.Type, peers []raftiface.Peer, life *life) reflect.Value {
	ends := reflect.MakeSlice(t, 0, len(peers))
	for _, p := range peers {
		var link raftiface.Peer = &peer{p, life}
		ends = reflect.Append(ends, reflect.ValueOf(newEnd).Call([]reflect.Value{reflect.ValueOf(&link).Elem()})[0])
	}
	return ends
}

func (s Servers) newClient(env raftiface.ClientEnv) raftiface.Client {
	constructor := reflect.ValueOf(s.MakeClerk)
	ends := endsOf(s.NewEnd, reflect.SliceOf(reflect.TypeOf(s.NewEnd).Out(0)), env.Servers, &life{})
	args := []reflect.Value{ends}
	if s.NewClient != nil {
		args = reflect.ValueOf(s.NewClient).Call(args)
	}
	return clientOf(constructor.Call(args)[0].Interface())
}

// clientOf returns a client of any year as one of raftcheck.
func clientOf(clerk any) raftiface.Client {
	if plain, ok := clerk.(Clerk); ok {
		return client{plain}
	}
	v := reflect.ValueOf(clerk)
	return versionedClient{get: v.MethodByName("Get"), put: v.MethodByName("Put")}
}

// A Clerk is a client of the labs until 2024.
type Clerk interface {
	Get(key string) string
	Put(key, value string)
	Append(key, value string)
}

type client struct{ clerk Clerk }

// Get implements raftiface.Client.
func (c client) Get(key string) (string, error) { return c.clerk.Get(key), nil }

// Put implements raftiface.Client.
func (c client) Put(key, value string) error { c.clerk.Put(key, value); return nil }

// Append implements raftiface.Appender.
func (c client) Append(key, value string) error { c.clerk.Append(key, value); return nil }

// A versionedClient is a client of the labs since 2025:
//
//	Get(key string) (value string, version Tversion, err Err)
//	Put(key, value string, version Tversion) Err
//
// Put writes only if the key has that version. An operation of raftiface.Client reads the version
// first, and starts again if another client was faster. So a service that accepts an old version loses
// an append.
type versionedClient struct{ get, put reflect.Value }

// read calls Get. A key that does not exist has the version 0.
func (c versionedClient) read(key string) (value string, version reflect.Value) {
	out := c.get.Call([]reflect.Value{reflect.ValueOf(key)})
	switch err := out[2].String(); err {
	case "OK":
		return out[0].String(), out[1]
	case "ErrNoKey":
		return "", reflect.Zero(out[1].Type())
	default:
		panic(fmt.Sprintf("Get(%q) returned the error %q, but the lab allows only OK and ErrNoKey", key, err))
	}
}

// refusedButWritten explains a failure in the terms of the lab, which has no append.
const refusedButWritten = "Put returned ErrVersion, but the next Get shows that it took effect. If a clerk has sent " +
	"a Put more than once, also after ErrWrongLeader, it must return ErrMaybe in place of ErrVersion. " +
	"Then the client of raftcheck wrote again, which the history shows as an append that took effect twice"

// write replaces the value of a key by text, or appends text to it.
func (c versionedClient) write(key, text string, appends bool) error {
	for refused := ""; ; {
		value, version := c.read(key)
		if refused != "" && strings.HasPrefix(value, refused) { // no other client appends this text
			labrpc.Hint(refusedButWritten)
		}
		written := text
		if appends {
			written, refused = value+text, value+text
		}
		out := c.put.Call([]reflect.Value{reflect.ValueOf(key), reflect.ValueOf(written), version})
		switch err := out[0].String(); err {
		case "OK":
			return nil
		case "ErrVersion":
		case "ErrMaybe":
			return raftiface.ErrMaybe
		case "ErrNoKey": // a lost key, which the next read shows
			return errors.New(err)
		default:
			panic(fmt.Sprintf("Put(%q) with the version that Get returned, %v, returned the error %q, "+
				"but the lab allows only OK, ErrVersion and ErrMaybe", key, version, err))
		}
	}
}

// Get implements raftiface.Client.
func (c versionedClient) Get(key string) (string, error) {
	value, _ := c.read(key)
	return value, nil
}

// Put implements raftiface.Client.
func (c versionedClient) Put(key, value string) error { return c.write(key, value, false) }

// Append implements raftiface.Appender.
func (c versionedClient) Append(key, value string) error { return c.write(key, value, true) }
