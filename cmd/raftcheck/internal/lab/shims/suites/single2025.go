//go:build ignore

package raftcheck

import (
	"github.com/raftcheck/raftcheck/adapters/lab/glue"

	labrpc "checkout/labrpc"
	server "checkout/server"
	storage "checkout/storage"
)

// init adds the single key-value server of the labs since 2025.
func init() {
	s := glue.Service(glue.Servers{
		Name: "checkout/directory",
		Start: func(servers []*labrpc.ClientEnd, me int, disk *storage.Persister, limit int) []any {
			return []any{server.MakeKVServer()}
		},
		NewEnd:       labrpc.NewEnd,
		NewPersister: storage.NewPersister,
		MakeClerk:    func(client *storage.Clnt, names []string) any { return server.MakeClerk(client, names[0]) },
		NewClient:    storage.NewClient,
	})
	s.Single = true
	services = append(services, s)
}
