package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	requestTimeout = 3 * time.Second
	retryPause     = 50 * time.Millisecond // after all servers have refused an operation
	maxValueSize   = 64 << 10
)

// An api passes the requests of clients to the leader, which may be this server.
type api struct {
	servers []raftiface.Peer
	leader  atomic.Int64 // the server to try next

	mu   sync.Mutex
	idle []*session
}

// A session numbers operations, so that the store executes a repeated one only once (thesis, section 6.3). It has one
// operation at a time. The store remembers each session, so requests reuse them.
type session struct {
	id     int64
	number int
}

// newAPI returns the handler of these requests:
//
//	GET    /keys/{key}        returns the value, which is empty if the key does not exist
//	PUT    /keys/{key}        stores the body
//	PUT    /keys/{key}?old=x  stores the body if the value is x, and returns the value that it found
//	DELETE /keys/{key}        removes the key
//	GET    /local/{key}       returns the value in this server's own copy, which may be old
//	GET    /leader            returns true if this server believes that it is the leader, and otherwise false
//
// After status 503, a write may or may not take effect.
func newAPI(servers []raftiface.Peer, replica raftiface.Raft, store *kv.Server) http.Handler {
	a, mux := &api{servers: servers}, http.NewServeMux()
	mux.HandleFunc("GET /keys/{key}", func(w http.ResponseWriter, r *http.Request) {
		a.answer(w, r, kv.Op{Kind: "get", Key: r.PathValue("key")})
	})
	mux.HandleFunc("PUT /keys/{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueSize))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		op := kv.Op{Kind: "put", Key: r.PathValue("key"), Value: string(value)}
		if query := r.URL.Query(); query.Has("old") {
			op.Kind, op.Old = "cas", query.Get("old")
		}
		a.answer(w, r, op)
	})
	mux.HandleFunc("DELETE /keys/{key}", func(w http.ResponseWriter, r *http.Request) {
		a.answer(w, r, kv.Op{Kind: "delete", Key: r.PathValue("key")})
	})
	mux.HandleFunc("GET /local/{key}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		io.WriteString(w, store.Local(r.PathValue("key")))
	})
	mux.HandleFunc("GET /leader", func(w http.ResponseWriter, _ *http.Request) {
		_, isLeader := replica.GetState()
		fmt.Fprint(w, isLeader)
	})
	return mux
}

func (a *api) answer(w http.ResponseWriter, r *http.Request, op kv.Op) {
	if !utf8.ValidString(op.Key) || !utf8.ValidString(op.Value) || !utf8.ValidString(op.Old) { // Snapshots are JSON.
		http.Error(w, "keys and values must be UTF-8", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	value, err := a.execute(ctx, op)
	if err != nil {
		http.Error(w, "no leader has answered: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	io.WriteString(w, value)
}

// execute sends an operation to one server after the other, until it is committed or the context ends.
func (a *api) execute(ctx context.Context, op kv.Op) (value string, err error) {
	s := a.takeSession()
	defer a.returnSession(s)
	s.number++
	op.Client, op.Number = s.id, s.number
	for tries := 1; ctx.Err() == nil; tries++ {
		var reply kv.Reply
		server := a.leader.Load()
		if a.servers[server].Call("Server.Do", &op, &reply) && reply.OK {
			return reply.Value, nil
		}
		a.leader.CompareAndSwap(server, (server+1)%int64(len(a.servers)))
		if tries%len(a.servers) == 0 {
			time.Sleep(retryPause)
		}
	}
	return "", ctx.Err()
}

func (a *api) takeSession() *session {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.idle) == 0 {
		return &session{id: rand.Int64()}
	}
	s := a.idle[len(a.idle)-1]
	a.idle = a.idle[:len(a.idle)-1]
	return s
}

func (a *api) returnSession(s *session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.idle = append(a.idle, s)
}
