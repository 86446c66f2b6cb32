//go:build ignore

package raftcheck

import (
	"github.com/raftcheck/raftcheck/adapters/lab/glue"

	labrpc "checkout/labrpc"
	server "checkout/server"
	storage "checkout/storage"
)

// init adds the key-value server of the labs since 2025.
func init() {
	services = append(services, glue.Service(glue.Servers{
		Name:         "checkout/directory",
		Start:        server.StartKVServer,
		MakeClerk:    server.MakeClerk,
		NewEnd:       labrpc.NewEnd,
		NewPersister: storage.NewPersister,
		NewClient:    storage.NewClient,
	}))
}
