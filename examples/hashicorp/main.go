// Hashicorp is a replicated key-value store on github.com/hashicorp/raft, with its usual transport and stores. It is
// an ordinary program, and has no code for tests. One server starts a cluster, and the others join it:
//
//	go run . -address 127.0.0.1:7000 -http 127.0.0.1:8000 -dir /tmp/server0 -bootstrap
//	go run . -address 127.0.0.1:7001 -http 127.0.0.1:8001 -dir /tmp/server1
//	curl -X PUT 127.0.0.1:8000/servers/127.0.0.1:7001
//
// The method DELETE removes a server. Only the leader answers clients:
//
//	curl -X PUT -d blue 127.0.0.1:8000/keys/color
//	curl 127.0.0.1:8000/keys/color
//	curl 127.0.0.1:8000/leader
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

var (
	address     = flag.String("address", "127.0.0.1:7000", "the `address` for other servers")
	httpAddress = flag.String("http", "127.0.0.1:8000", "the `address` for clients")
	dir         = flag.String("dir", ".", "an existing `directory` for the log and the snapshots")
	bootstrap   = flag.Bool("bootstrap", false, "start a cluster of one if the directory is empty")
	maxLog      = flag.Uint64("max-log", 8192, "the number of `entries` after which the server takes a snapshot")
)

const (
	timeout      = time.Second // for the network, and until the library accepts a request
	maxValueSize = 64 << 10
)

func main() {
	flag.Parse()
	data := newStore()
	replica, err := startRaft(data)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(*httpAddress, newAPI(replica, data)))
}

func startRaft(data *store) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(*address), "info"
	config.SnapshotInterval = time.Second
	config.SnapshotThreshold = *maxLog
	config.TrailingLogs = *maxLog
	db, err := raftboltdb.NewBoltStore(filepath.Join(*dir, "raft.db"))
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(*dir, 2, os.Stderr)
	if err != nil {
		return nil, err
	}
	if err := syncDir(*dir); err != nil { // The stores do not make their own names durable.
		return nil, err
	}
	transport, err := raft.NewTCPTransport(*address, nil, 3, timeout, os.Stderr)
	if err != nil {
		return nil, err
	}
	if *bootstrap {
		alone := raft.Configuration{Servers: []raft.Server{{ID: config.LocalID, Address: transport.LocalAddr()}}}
		err := raft.BootstrapCluster(config, db, db, snapshots, transport, alone)
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return nil, err
		}
	}
	return raft.NewRaft(config, data, db, db, snapshots, transport)
}

func syncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func newAPI(replica *raft.Raft, data *store) http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, answer func(*http.Request) (string, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			r.Body = http.MaxBytesReader(w, r.Body, maxValueSize)
			if text, err := answer(r); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				io.WriteString(w, text)
			}
		})
	}
	handle("GET /keys/{key}", func(r *http.Request) (string, error) {
		// After the barrier, this server has applied all writes that ended before the request.
		err := replica.Barrier(timeout).Error()
		return data.get(r.PathValue("key")), err
	})
	handle("PUT /keys/{key}", func(r *http.Request) (string, error) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			return "", err
		}
		command, err := json.Marshal(write{Key: r.PathValue("key"), Value: string(value)})
		if err != nil {
			return "", err
		}
		return "", replica.Apply(command, timeout).Error()
	})
	handle("PUT /servers/{address}", func(r *http.Request) (string, error) {
		joiner := r.PathValue("address")
		return "", replica.AddVoter(raft.ServerID(joiner), raft.ServerAddress(joiner), 0, timeout).Error()
	})
	handle("DELETE /servers/{address}", func(r *http.Request) (string, error) {
		return "", replica.RemoveServer(raft.ServerID(r.PathValue("address")), 0, timeout).Error()
	})
	handle("GET /leader", func(*http.Request) (string, error) {
		return fmt.Sprint(replica.State() == raft.Leader), nil
	})
	return mux
}
