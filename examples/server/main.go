// Server is a replicated key-value store: the reference Raft and examples/kv, with sockets and a file. It is an
// ordinary program, and has no code for tests.
//
// Start three servers, each in its own terminal:
//
//	peers=127.0.0.1:7000,127.0.0.1:7001,127.0.0.1:7002
//	go run ./examples/server -peers $peers -me 0 -http 127.0.0.1:8000 -file /tmp/state0
//	go run ./examples/server -peers $peers -me 1 -http 127.0.0.1:8001 -file /tmp/state1
//	go run ./examples/server -peers $peers -me 2 -http 127.0.0.1:8002 -file /tmp/state2
//
// Each server answers clients:
//
//	curl -X PUT -d blue 127.0.0.1:8000/keys/color
//	curl 127.0.0.1:8001/keys/color
//	curl 127.0.0.1:8002/leader
//
// The server does not authenticate peers or clients. It exits after an error of its disk.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

var (
	peerList    = flag.String("peers", "127.0.0.1:7000", "the `addresses` of all servers, separated by commas")
	me          = flag.Int("me", 0, "the `position` of this server in -peers, from 0")
	httpAddress = flag.String("http", "127.0.0.1:8000", "the `address` for clients")
	stateFile   = flag.String("file", "state", "the `file` with the log and the snapshot")
	maxLog      = flag.Int("max-log", 64<<10, "the size of the log in `bytes` at which the server takes a snapshot")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

// run serves peers and clients until the context ends.
func run(ctx context.Context) error {
	addresses := strings.Split(*peerList, ",")
	if *me < 0 || *me >= len(addresses) {
		return fmt.Errorf("-me is %d, want 0 to %d", *me, len(addresses)-1)
	}
	var peers []raftiface.Peer
	for _, address := range addresses {
		peers = append(peers, &peer{address: address})
	}
	// The server listens first. So a second process with the same flags ends before it touches the file.
	forPeers, err := net.Listen("tcp", addresses[*me])
	if err != nil {
		return err
	}
	forClients, err := net.Listen("tcp", *httpAddress)
	if err != nil {
		return err
	}
	disk, err := openDisk(*stateFile)
	if err != nil {
		return err
	}
	store, err := kv.Service().Start(serviceiface.ServerEnv{
		Peers: peers, Me: *me, Persister: disk, MaxRaftState: *maxLog,
		Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), Logf: log.Printf,
	})
	if err != nil {
		return err
	}
	replica := store.Receivers()[0].(*raft.Raft)

	web := &http.Server{Handler: newAPI(peers, replica, store.(*kv.Server)), ReadTimeout: requestTimeout}
	failed := make(chan error, 2)
	go func() { failed <- servePeers(forPeers, replica, store.(*kv.Server)) }()
	go func() { failed <- web.Serve(forClients) }()
	log.Printf("server %d of %d serves clients at %s", *me, len(peers), forClients.Addr())

	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	// Raft has saved everything that it has promised, so only the pending requests need time.
	log.Print("shutting down")
	grace, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if err := web.Shutdown(grace); err != nil {
		log.Printf("some requests get no answer: %v", err)
	}
	return nil
}
