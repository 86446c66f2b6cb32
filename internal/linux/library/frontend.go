package library

import (
	"context"
	"encoding/gob"
	"fmt"
	"net"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/linux/machine"
	"github.com/raftcheck/raftcheck/raftiface/libraryiface"
)

// A client's connection begins with the server's [Offer]. Then requests and responses alternate, encoded with gob.

const (
	raftPort   = "7000"
	clientPort = "1984" // far from the ports that a library may derive from raftPort
)

// Address returns the [libraryiface.Peer.Address] of a server.
func Address(server int) string { return net.JoinHostPort(machine.Host(server), raftPort) }

type function string

const (
	execute   function = "execute"
	readLocal function = "read local"
	status    function = "status"
	add       function = "add"
	remove    function = "remove"
	transfer  function = "transfer"
	snapshot  function = "snapshot"
)

type request struct {
	Function function
	Input    checker.Input
	Server   int // that is added, is removed, or should lead
	Timeout  time.Duration
}

type response struct {
	Output   checker.Output
	IsLeader bool
	Error    string
}

func (s *server) serveClients() error {
	listener, err := net.Listen("tcp", ":"+clientPort)
	if err != nil {
		return err
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go s.serveClient(conn)
	}
}

// serveClient returns after an error of the connection, which the client sees too.
func (s *server) serveClient(conn net.Conn) {
	defer conn.Close()
	requests, responses := gob.NewDecoder(conn), gob.NewEncoder(conn)
	for err := responses.Encode(s.offer()); err == nil; {
		var r request
		if requests.Decode(&r) != nil {
			return
		}
		err = responses.Encode(s.respond(r))
	}
}

func (s *server) respond(r request) (answer response) {
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()

	var err error
	switch r.Function {
	case execute:
		answer.Output, err = s.execute(ctx, r.Input)
	case readLocal:
		answer.Output = s.machine.read(r.Input)
	case status:
		answer.IsLeader = s.status().IsLeader
	case add:
		s.control.report(Report{Reconfigures: true})
		err = s.replica.Add(ctx, s.peer(r.Server))
	case remove:
		s.control.report(Report{Reconfigures: true})
		err = s.replica.Remove(ctx, s.peer(r.Server))
	case transfer:
		err = s.replica.Transfer(ctx, s.peer(r.Server))
	case snapshot:
		err = s.replica.Snapshot(ctx)
	}
	if err != nil {
		answer.Error = fmt.Sprintf("%s: %v", r.Function, err)
	}
	return answer
}

func (s *server) execute(ctx context.Context, input checker.Input) (checker.Output, error) {
	if input.Kind != checker.Get || s.replica.Read == nil {
		return s.propose(ctx, command{fmt.Sprint(s.identity.Incarnation, "-", s.commands.Add(1)), input})
	}
	if err := s.replica.Read(ctx); err != nil {
		return checker.Output{}, err
	}
	return s.machine.read(input), nil
}

func (s *server) peer(server int) libraryiface.Peer {
	return libraryiface.Peer{ID: uint64(s.control.ask(Report{IDOf: &server})), Address: Address(server)}
}
