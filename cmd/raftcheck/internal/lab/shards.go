package lab

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/raftcheck/raftcheck/suites/shards"
)

// The directories of the sharded key-value server and of its controller over the years, the newest first.
var (
	shardDirs      = []string{"shardkv1", "shardkv"}
	controllerDirs = []string{"shardkv1/shardctrler", "shardctrler", "shardmaster"}
)

// findShards returns the sharded key-value server beside the Raft.
func (c *checkout) findShards() *service {
	s := &service{suite: shards.Suite.Name, what: "key-value server with shards"}
	clients, found, err := c.findPackage(shardDirs...)
	if s.pkg = clients.name; !found {
		return nil
	}
	controllers, _, unread := c.findPackage(controllerDirs...)
	servers, newest := clients, strings.HasSuffix(s.pkg, "1")
	start := "StartServer"
	if newest {
		servers, _, _ = c.findPackage("shardkv1/shardgrp")
		start = "StartServerShardGrp"
	}
	single, _, _ := c.findPackage("kvsrv1") // stores the configuration since 2025
	switch f := servers.function(start); {
	case err != nil || unread != nil:
		s.problem = fmt.Sprint(cmp.Or(err, unread))
	case f == nil || clients.function("MakeClerk") == nil:
		s.problem = fmt.Sprintf("it does not declare %s and MakeClerk", start)
	case servers.isUnwritten():
		s.problem = unwritten
	case newest && single.function("MakeKVServer") == nil:
		s.problem = "package kvsrv1, which must store the configuration, does not declare MakeKVServer"
	case newest:
		s.packages = []studentPackage{single, servers, controllers, clients}
		s.test = func(m *module) (string, error) { return m.newShardsTest(s, single), nil }
	default:
		s.packages = []studentPackage{controllers, clients}
		s.test = func(m *module) (string, error) {
			return m.oldShardsTest(s, controllers), m.exportRaft(clients, typesOf(f.Type.Results)[0])
		}
	}
	return s
}

// oldShardsTest describes the servers of the labs until 2024.
func (m *module) oldShardsTest(s *service, controllers studentPackage) string {
	return m.imports("controllers", controllers.name, "labrpc", m.c.rpc, "server", s.pkg, "storage", m.c.storedIn) + fmt.Sprintf(`
func init() {
	services = append(services, glue.ShardedService(glue.ShardedServers[labrpc.ClientEnd, storage.Persister]{
		Name:         %q,
		NewEnd:       labrpc.NewEnd,
		NewPersister: storage.NewPersister,
		Controllers:  3,
		FirstGroup:   100,
		StartController: func(servers []*labrpc.ClientEnd, me int, disk *storage.Persister) interface{} {
			s := controllers.StartServer(servers, me, disk)
			return glue.ServerWithRaft{s, s.Raft()}
		},
		Start: func(servers []*labrpc.ClientEnd, group, me int, disk *storage.Persister, limit int, links glue.Links[labrpc.ClientEnd]) interface{} {
			s := server.StartServer(servers, me, disk, limit, group, links.Controllers, links.End)
			return glue.ServerWithRaft{s, server.RaftcheckRaft(s)}
		},
		NewClerk:      func(links glue.Links[labrpc.ClientEnd]) interface{} { return server.MakeClerk(links.Controllers, links.End) },
		NewController: func(links glue.Links[labrpc.ClientEnd]) glue.ShardController { return controllers.MakeClerk(links.Controllers) },
	}))
}
`, m.c.dir(s))
}

// newShardsTest describes the servers since 2025.
func (m *module) newShardsTest(s *service, single studentPackage) string {
	src := func(pkg string) string { return path.Join(m.c.src, pkg) }
	return m.imports("clients", s.pkg, "configs", src("shardkv1/shardcfg"), "controllers", src("shardkv1/shardctrler"), "labrpc", m.c.rpc,
		"server", src("shardkv1/shardgrp"), "single", single.name, "tester", m.c.storedIn) + fmt.Sprintf(`
import (
	"maps"
	"slices"
)

func init() {
	services = append(services, glue.ShardedService(glue.ShardedServers[labrpc.ClientEnd, tester.Persister]{
		Name:         %q,
		NewEnd:       labrpc.NewEnd,
		NewPersister: tester.NewPersister,
		Controllers:  1,
		FirstGroup:   int(configs.Gid1),
		StartController: func(servers []*labrpc.ClientEnd, me int, disk *tester.Persister) interface{} {
			configured = false
			return []interface{}{single.MakeKVServer()}
		},
		Start: func(servers []*labrpc.ClientEnd, group, me int, disk *tester.Persister, limit int, links glue.Links[labrpc.ClientEnd]) interface{} {
			return server.StartServerShardGrp(servers, tester.Tgid(group), me, disk, limit)
		},
		NewClerk: func(links glue.Links[labrpc.ClientEnd]) interface{} {
			client := tester.NewClientOf(links.Ends())
			return clients.MakeClerk(client, controllers.MakeShardCtrler(client))
		},
		NewController: func(links glue.Links[labrpc.ClientEnd]) glue.ShardController {
			return controller{tester.NewClientOf(links.Ends())}
		},
	}))
}
`, m.c.dir(s)) + controllerCode
}

// controllerCode changes the configuration as the lab's tests do since 2025. Another controller may be faster.
// Then it starts again with a new controller, which first finishes the change of the other.
const controllerCode = `
type controller struct{ client *tester.Clnt }

// configured says whether the first configuration is stored.
var configured bool

func (c controller) change(isDone func(*configs.ShardConfig) bool, change func(*configs.ShardConfig)) {
	for {
		lab := controllers.MakeShardCtrler(c.client)
		lab.InitController()
		now := lab.Query()
		if isDone(now) {
			return
		}
		next := now.Copy()
		change(next)
		lab.ChangeConfigTo(next)
	}
}

func (c controller) Join(servers map[int][]string) {
	for _, number := range slices.Sorted(maps.Keys(servers)) {
		group := tester.Tgid(number)
		joining := map[tester.Tgid][]string{group: servers[number]}
		if !configured {
			configured = true
			first := configs.MakeShardConfig()
			first.JoinBalance(joining)
			controllers.MakeShardCtrler(c.client).InitConfig(first)
			continue
		}
		c.change(func(now *configs.ShardConfig) bool { return now.IsMember(group) }, func(next *configs.ShardConfig) { next.JoinBalance(joining) })
	}
}

func (c controller) Leave(groups []int) {
	for _, number := range groups {
		group := tester.Tgid(number)
		c.change(func(now *configs.ShardConfig) bool { return !now.IsMember(group) }, func(next *configs.ShardConfig) { next.LeaveBalance([]tester.Tgid{group}) })
	}
}

func (c controller) Move(shard, group int) {
	c.change(func(now *configs.ShardConfig) bool { return now.Shards[shard] == tester.Tgid(group) }, func(next *configs.ShardConfig) {
		next.Num++
		next.Shards[shard] = tester.Tgid(group)
	})
}
`
