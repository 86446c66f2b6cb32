// Package kvsrv is a single key-value server.
package kvsrv

import (
	"sync"

	kvraft "6.5840/kvraft1"
	"6.5840/kvsrv1/rpc"
	kvtest "6.5840/kvtest1"
	tester "6.5840/tester1"
)

// KVServer is the server.
type KVServer struct {
	mu    sync.Mutex
	store kvraft.Store
}

// MakeKVServer returns a server.
func MakeKVServer() *KVServer { return &KVServer{store: kvraft.Store{Data: map[string]kvraft.Value{}}} }

// Do is the handler of all operations.
func (kv *KVServer) Do(args *rpc.Args, reply *rpc.Reply) {
	kv.mu.Lock()
	defer kv.mu.Unlock()
	*reply = kv.store.Execute(*args).(rpc.Reply)
}

// Kill stops the server.
func (kv *KVServer) Kill() {}

// MakeClerk returns a client.
func MakeClerk(clnt *tester.Clnt, server string) kvtest.IKVClerk {
	return kvraft.MakeClerk(clnt, []string{server})
}
