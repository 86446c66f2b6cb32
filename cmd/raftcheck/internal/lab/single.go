package lab

import (
	"fmt"
	"strings"

	"github.com/raftcheck/raftcheck/suites/kv"
)

// singleDirs are the names of the directory of the server of lab 2, the newest first. It is new in 2024.
var singleDirs = []string{"kvsrv1", "kvsrv"}

// findSingle returns the key-value server that is not replicated.
func (c *checkout) findSingle() *service {
	s := &service{suite: kv.Single.Name, what: "single key-value server"}
	p, found, err := c.findPackage(singleDirs...)
	if s.pkg = p.name; !found {
		return nil
	}
	start := "StartKVServer"
	if strings.HasSuffix(s.pkg, "1") {
		start = "MakeKVServer"
	}
	switch {
	case err != nil:
		s.problem = err.Error()
	case p.function(start) == nil || p.function("MakeClerk") == nil:
		s.problem = fmt.Sprintf("it does not declare %s and MakeClerk", start)
	case p.isUnwritten():
		s.problem = unwritten
	}
	s.packages = []studentPackage{p}
	s.test = func(m *module) (string, error) { return m.singleTest(s, start), nil }
	return s
}

// singleTest describes the server. In 2024, Append returns the old value, which is not checked.
func (m *module) singleTest(s *service, start string) string {
	imports := m.imports("labrpc", m.c.rpc, "server", s.pkg, "storage", m.c.storedIn)
	clerk, further := "func(servers []*labrpc.ClientEnd) interface{} { return clerk{server.MakeClerk(servers[0])} }", `
type clerk struct{ *server.Clerk }

func (c clerk) Append(key, value string) { c.Clerk.Append(key, value) }
`
	if start == "MakeKVServer" {
		clerk, further = "func(client *storage.Clnt, names []string) interface{} { return server.MakeClerk(client, names[0]) },\n\t\tNewClient: storage.NewClient", ""
	}
	return imports + fmt.Sprintf(`
func init() {
	s := glue.Service(glue.Servers{
		Name: %q,
		Start: func(servers []*labrpc.ClientEnd, me int, disk *storage.Persister, limit int) []interface{} {
			return []interface{}{server.%s()}
		},
		NewEnd:       labrpc.NewEnd,
		NewPersister: storage.NewPersister,
		MakeClerk:    %s,
	})
	s.Single = true
	services = append(services, s)
}
%s`, m.c.dir(s), start, clerk, further)
}
