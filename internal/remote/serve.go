package remote

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/fields"
	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/internal/payload"
	"github.com/raftcheck/raftcheck/internal/services"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// Code is the code under test in a binary.
type Code struct {
	Raft     raftiface.Implementation
	Services []serviceiface.Service
	// Describe returns the result of the function [Describe].
	Describe func() []byte
}

// Serve runs a replica, a server or a client for a proxy, and does not return. The binary must be built for simulated
// machines, and beforeLock is the variable MachineBeforeLock of their runtime.
func Serve(code Code, beforeLock *func(uintptr)) {
	g := &guest{control: os.NewFile(protocol.Control, "control"), waiting: map[int]chan frame{}}
	*beforeLock = g.beforeLock()
	r := &role{guest: g, code: code, started: make(chan struct{}), idle: make(chan frame)}
	for in := bufio.NewReaderSize(g.control, 64<<10); ; {
		length, err := in.Peek(lengthSize)
		must(err)
		data := make([]byte, lengthSize+binary.LittleEndian.Uint32(length))
		_, err = io.ReadFull(in, data)
		f, _, invalid := cutFrame(data, new(mostElements))
		must(errors.Join(err, invalid))
		switch f.Op {
		case opAnswer:
			g.answer(f)
		case opSetStalls:
			g.oneIn = f.Index
		default:
			r.begin(f)
		}
	}
}

// A role is the code under test that a process runs.
type role struct {
	*guest
	code    Code
	idle    chan frame    // to goroutines that wait for a request
	started chan struct{} // closed when the fields below are set

	raft       raftiface.Raft
	handlers   labrpc.Handlers
	client     serviceiface.Client
	controller serviceiface.Controller
}

// begin lets another goroutine serve a request. The goroutine then waits for more, because its stack has grown.
func (r *role) begin(request frame) {
	select {
	case r.idle <- request:
	default:
		go func() {
			for ; ; request = <-r.idle {
				r.serve(request)
			}
		}()
	}
}

// serve performs a request, and answers it if it has an ID.
func (r *role) serve(request frame) {
	var answer frame
	switch request.Op {
	case opDescribe:
		answer.Data = r.code.Describe()
	case opRaft, opServer, opClient, opController:
		answer = r.start(request)
		close(r.started)
	default:
		<-r.started
		r.step = hooks.Called
		answer = r.perform(request)
	}
	if r.step = hooks.Woke; request.ID != 0 {
		answer.Op, answer.ID = opAnswer, request.ID
		r.tell(answer)
	}
}

// start starts the code under test. It panics if that fails.
func (r *role) start(f frame) (answer frame) {
	service := serviceiface.Service{Options: r.code.Raft.Options}
	if f.Op != opRaft {
		hasName := func(other serviceiface.Service) bool { return other.Name == f.Text }
		service = r.code.Services[slices.IndexFunc(r.code.Services, hasName)]
	}
	r.read = fields.Reader(service.Translate)
	peers, random := r.peers(f.Groups), rand.New(rand.NewPCG(rand.Uint64(), 0))
	saved := &disk{guest: r.guest, state: f.Data, snapshot: f.Snapshot}
	r.step = hooks.Called
	switch f.Op {
	case opClient:
		r.client = service.NewClient(serviceiface.ClientEnv{Servers: peers[0], Groups: peers, Rand: random})
		return answer
	case opController:
		r.controller = service.Shards.NewController(serviceiface.ClientEnv{Servers: peers[0], Groups: peers, Rand: random})
		return answer
	case opServer:
		server, err := service.Start(serviceiface.ServerEnv{
			Peers: peers[f.Group], Me: f.Index, Groups: peers, Group: f.Group, Persister: saved,
			MaxRaftState: f.MaxState, Rand: random, Logf: logf,
		})
		must(err)
		return r.listen(server.Receivers())
	}
	env := raftiface.Env{
		Peers: peers[0], Me: f.Index, Members: raftiface.AllVoters(len(peers[0])), Persister: saved,
		ApplyCh: make(chan raftiface.ApplyMsg), Rand: random, Logf: logf,
	}
	var err error
	if r.raft, err = r.code.Raft.Make(env); err == nil && r.raft == nil {
		err = errors.New("the function Make returned nil")
	}
	must(err)
	go r.forward(env.ApplyCh)
	if wrapper, ok := r.raft.(raftiface.Wrapper); ok {
		return r.listen(wrapper.Receivers())
	}
	return r.listen([]any{r.raft})
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// listen sets the handlers, and returns the answer with their names.
func (r *role) listen(receivers []any) (answer frame) {
	var err error
	r.handlers, err = labrpc.HandlersOf(receivers...)
	must(err)
	for name, handler := range r.handlers {
		if reflect.TypeOf(handler).NumIn() == 2 {
			answer.Calls = append(answer.Calls, name)
		} else {
			answer.Datagrams = append(answer.Datagrams, name)
		}
	}
	return answer
}

// forward passes on what the Raft delivers.
func (r *role) forward(applyCh chan raftiface.ApplyMsg) {
	<-r.started
	for m := range applyCh {
		request := frame{Op: opApply, Applied: m}
		if command, ok := m.Command.(cluster.Command); ok {
			request.Data, _ = command.MarshalBinary() // never fails
		} else {
			request.Text = fmt.Sprint(m.Command)
		}
		r.ask(request)
		if waiter, ok := r.raft.(cluster.ApplyWaiter); ok {
			waiter.ApplyMsgDone()
		}
	}
}

// perform calls the code under test.
func (r *role) perform(f frame) (answer frame) {
	var err error
	switch f.Op {
	case opHandle:
		answer.Message, err = r.handle(f.Method, f.Message)
	case opStart:
		var command cluster.Command
		must(command.UnmarshalBinary(f.Data))
		answer.Index, answer.Term, answer.OK = r.raft.Start(command)
		return answer
	case opGetState:
		answer.Term, answer.OK = r.raft.GetState()
		return answer
	case opSnapshot:
		r.raft.(raftiface.Snapshotter).Snapshot(f.Index, f.Snapshot)
	case opGet:
		answer.Value, err = r.client.Get(f.Key)
	case opPut:
		err = r.client.Put(f.Key, f.Value)
	case opAppend:
		err = r.client.(serviceiface.Appender).Append(f.Key, f.Value)
	case opAcquire:
		r.client.(serviceiface.Locker).Acquire(f.Key)
	case opRelease:
		r.client.(serviceiface.Locker).Release(f.Key)
	case opJoin:
		r.controller.Join(f.Groups...)
	case opLeave:
		r.controller.Leave(f.Groups...)
	case opMove:
		r.controller.Move(f.Index, f.Group)
	}
	if answer.OK = err == nil; err != nil {
		answer.Refused, answer.Text = errors.Is(err, serviceiface.ErrRefused), err.Error()
		_, answer.Wrong = errors.AsType[services.WrongResult](err)
	}
	return answer
}

// handle calls the handler of a message. See [labrpc.Node.Serve] for its forms.
func (r *role) handle(method string, request payload.Encoded) (reply payload.Encoded, err error) {
	handler := reflect.ValueOf(r.handlers[method])
	t := handler.Type()
	first := reflect.New(t.In(0))
	decode(method, request, first.Interface())
	args := []reflect.Value{first.Elem()}
	if t.NumIn() == 2 {
		args = append(args, reflect.New(t.In(1).Elem()))
	}
	r.step = hooks.Called
	if results := handler.Call(args); len(results) == 1 && !results[0].IsNil() {
		return reply, results[0].Interface().(error)
	}
	if len(args) == 2 {
		reply = r.encode(method, args[1].Interface(), &request)
	}
	return reply, nil
}
