package seaweedfs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/seaweedfs/raft"

	"github.com/raftcheck/raftcheck/raftiface/libraryiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

func TestBasic(t *testing.T) {
	programtest.RunLibrary(t, libraryiface.Library{Name: "seaweedfs/raft", Start: start, Options: options})
}

// Each node is a process, and so has its own transport.
var transport = raft.NewHTTPTransporter("/raft", time.Second)

func start(n libraryiface.Node) (libraryiface.Replica, error) {
	return serve(n, newServer(n, transport))
}

func newServer(n libraryiface.Node, t raft.Transporter) raft.Server {
	s, _ := raft.NewServer(fmt.Sprint(n.ID), n.Dir, t, machine{n.Machine}, nil, "http://"+n.Address) // It has a name.
	return s
}

func serve(n libraryiface.Node, s raft.Server) (libraryiface.Replica, error) {
	raft.RegisterCommand(&command{})
	transport.Install(s, http.DefaultServeMux)
	listener, err := net.Listen("tcp", n.Address)
	// Init applies the log, so the snapshot must be loaded first. LoadSnapshot needs its directory.
	if err := errors.Join(err, os.MkdirAll(n.Dir+"/snapshot", 0o700), s.LoadSnapshot(), s.Init()); err != nil {
		return libraryiface.Replica{}, err
	}
	for _, p := range n.Founders { // The library saves its peers, but does not read them back.
		err = errors.Join(err, s.AddPeer(fmt.Sprint(p.ID), "http://"+p.Address))
	}
	err = errors.Join(err, s.Start())
	go http.Serve(listener, nil)
	if n.Peer == n.Founders[0] && s.IsLogEmpty() { // A node with an empty log never starts an election.
		go s.Do(&raft.DefaultJoinCommand{Name: s.Name(), ConnectionString: "http://" + n.Address})
	}
	return libraryiface.Replica{
		Propose: func(_ context.Context, data []byte) ([]byte, error) {
			value, err := s.Do(&command{data})
			result, _ := value.([]byte)
			return result, err
		},
		Status: func() (uint64, bool) { return s.Term(), s.State() == raft.Leader },
	}, err
}

type command struct{ Data []byte }

func (*command) CommandName() string { return "command" }

func (c *command) Apply(ctx raft.Context) (any, error) {
	return ctx.Server().StateMachine().(machine).Apply(c.Data), nil
}

type machine struct{ libraryiface.StateMachine }

func (m machine) Save() ([]byte, error)       { return m.Snapshot(), nil }
func (m machine) Recovery(state []byte) error { return m.Restore(bytes.NewReader(state)) }
