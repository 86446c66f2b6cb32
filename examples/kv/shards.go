package kv

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

// WithShards describes the same service on several groups of servers. Group 0 stores the changes of the
// configuration under one key. Each group reads them there, and sends the shards that it loses to their
// new groups.
func WithShards() serviceiface.Service {
	s := Service()
	s.Name = "kv with shards on " + raft.Implementation().Name
	s.NewClient = func(env serviceiface.ClientEnv) serviceiface.Client {
		return &shardsClient{groups: env.Groups, reads: readChanges(env.Rand), id: env.Rand.Int64()}
	}
	s.Shards = &serviceiface.Shards{Controllers: 3}
	s.Shards.NewController = func(env serviceiface.ClientEnv) serviceiface.Controller {
		return controller{&Client{servers: env.Servers, id: env.Rand.Int64()}}
	}
	return s
}

const shardCount = 10

func shardOf(key string) int {
	h := fnv.New32a()
	h.Write([]byte(key))
	return int(h.Sum32() % shardCount)
}

// changesKey is the key in group 0 with all changes of the configuration, one in each line.
const changesKey = "changes"

// A controller appends a change. So the changes of several controllers have an order.
type controller struct{ client *Client }

// Join implements [serviceiface.Controller].
func (c controller) Join(groups ...int) { c.change("join", groups) }

// Leave implements [serviceiface.Controller].
func (c controller) Leave(groups ...int) { c.change("leave", groups) }

func (c controller) change(kind string, groups []int) {
	var lines strings.Builder
	for _, g := range groups {
		fmt.Fprintln(&lines, kind, g)
	}
	c.client.do("append", changesKey, lines.String())
}

// Move implements [serviceiface.Controller].
func (c controller) Move(shard, group int) {
	c.client.do("append", changesKey, fmt.Sprintln("move", shard, group))
}

// A config says which group stores each shard; 0 means none. Its number is that of the last change.
type config struct {
	Number int
	Groups []int
	Owners [shardCount]int
}

// configAfter returns the configuration after the first changes, at most as many as given.
func configAfter(changes string, most int) (c config) {
	for line := range strings.Lines(changes) {
		if c.Number == most {
			break
		}
		c.Number++
		kind, n, group := parseChange(line)
		switch kind {
		case "join":
			c.Groups = append(c.Groups, n)
		case "leave":
			c.Groups = slices.DeleteFunc(c.Groups, func(g int) bool { return g == n })
		case "move":
			c.Owners[n] = group
			continue
		}
		c.balance()
	}
	return c
}

// parseChange parses a line that a controller has written. Only a move has a second number.
func parseChange(line string) (kind string, first, second int) {
	words := strings.Fields(line)
	first, _ = strconv.Atoi(words[1])
	if len(words) > 2 {
		second, _ = strconv.Atoi(words[2])
	}
	return words[0], first, second
}

// readChanges returns the operation that reads the changes, of a new client. Its user counts its Number up.
func readChanges(random *rand.Rand) Op {
	return Op{Client: random.Int64(), Kind: "get", Key: changesKey}
}

// readConfig returns the configuration after the first changes, at most as many as given.
func (op *Op) readConfig(servers []raftiface.Peer, most int) (c config, ok bool) {
	op.Number++
	changes, ok := ask(servers, *op)
	return configAfter(changes, most), ok
}

// ask sends an operation to one server after the other, until one answers.
func ask(servers []raftiface.Peer, op Op) (value string, ok bool) {
	for _, server := range servers {
		var reply Reply
		if server.Call("Server.Do", &op, &reply) && reply.OK {
			return reply.Value, true
		}
	}
	return "", false
}

// balance gives each group nearly the same number of shards, and moves as few as possible.
func (c *config) balance() {
	if len(c.Groups) == 0 {
		c.Owners = [shardCount]int{}
		return
	}
	slices.Sort(c.Groups)
	for {
		count := map[int]int{}
		for _, g := range c.Owners {
			count[g]++
		}
		size := func(a, b int) int { return count[a] - count[b] }
		fewest, most := slices.MinFunc(c.Groups, size), slices.MaxFunc(c.Groups, size)
		from := slices.IndexFunc(c.Owners[:], func(g int) bool { return !slices.Contains(c.Groups, g) })
		if from < 0 && count[most] > count[fewest]+1 {
			from = slices.Index(c.Owners[:], most)
		}
		if from < 0 {
			return
		}
		c.Owners[from] = fewest
	}
}

// shards is the part of a group's state that says which shards it has. The group executes a change of the
// configuration only when all shards of the one before have moved.
type shards struct {
	Config config
	// Moving has the shards that move because of this configuration: to the group, or away from it.
	Moving map[int]bool
}

// A transfer is a shard on its way to another group.
type transfer struct {
	Shard, Number int // the number of the configuration
	Data          map[string]string
	Answers       map[int64]answer
}

// The operations of groups. They are executed again without harm.
const (
	configure = "configure" // Value is a config
	install   = "install"   // Value is a transfer
	remove    = "remove"    // Value is a transfer without content
)

// executeInShards executes an operation of groups. It reports whether the group may execute an operation
// of a client.
func (s *state) executeInShards(op Op, group int) bool {
	own := &s.Shards
	var next config
	var t transfer
	switch op.Kind {
	case configure:
		decode(op.Value, &next)
		if next.Number == own.Config.Number+1 && len(own.Moving) == 0 {
			own.Moving = map[int]bool{}
			for shard, after := range next.Owners {
				before := own.Config.Owners[shard]
				if before != after && before > 0 && (before == group || after == group) {
					own.Moving[shard] = true
				}
			}
			own.Config = next
		}
	case install:
		decode(op.Value, &t)
		if t.Number == own.Config.Number && own.Moving[t.Shard] {
			maps.Copy(s.Data, t.Data)
			for client, a := range t.Answers {
				if a.Op.Number > s.Answers[client].Op.Number {
					s.Answers[client] = a
				}
			}
			delete(own.Moving, t.Shard)
		}
	case remove:
		decode(op.Value, &t)
		if t.Number == own.Config.Number && own.Moving[t.Shard] {
			maps.DeleteFunc(s.Data, func(key, _ string) bool { return shardOf(key) == t.Shard })
			delete(own.Moving, t.Shard)
		}
	default:
		shard := shardOf(op.Key)
		return own.Config.Owners[shard] == group && !own.Moving[shard]
	}
	return false
}

func decode(text string, to any) {
	if err := json.Unmarshal([]byte(text), to); err != nil {
		panic(fmt.Sprintf("kv: read %T: %v", to, err))
	}
}

func encode(from any) string {
	text, err := json.Marshal(from)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// moveShards runs on every server. The leader reads the next configuration, and sends away the shards that
// belong to other groups.
func (s *Server) moveShards(reads Op) {
	for last := 0; ; {
		select {
		case <-s.killed:
			return
		case <-time.After(50 * time.Millisecond):
		}
		term, leader := s.raft.GetState()
		if !leader {
			continue
		}
		if term != last {
			s.Do(&Op{}, &Reply{}) // commits the entries of earlier terms (§8), which may end a move
			last = term
		}
		s.mu.Lock()
		config, leaving := s.state.Shards.Config, s.state.leaving(s.env.Group)
		waits := len(s.state.Shards.Moving) > 0
		s.mu.Unlock()
		for _, t := range leaving {
			if s.send(t, config.Owners[t.Shard]) {
				s.Do(&Op{Kind: remove, Value: encode(transfer{Shard: t.Shard, Number: t.Number})}, &Reply{})
			}
		}
		if waits {
			continue
		}
		if next, ok := reads.readConfig(s.env.Groups[0], config.Number+1); ok && next.Number > config.Number {
			s.Do(&Op{Kind: configure, Value: encode(next)}, &Reply{})
		}
	}
}

// leaving returns the shards that must move to other groups.
func (s *state) leaving(group int) (all []transfer) {
	for _, shard := range slices.Sorted(maps.Keys(s.Shards.Moving)) {
		if s.Shards.Config.Owners[shard] == group {
			continue
		}
		t := transfer{shard, s.Shards.Config.Number, map[string]string{}, maps.Clone(s.Answers)}
		for key, value := range s.Data {
			if shardOf(key) == shard {
				t.Data[key] = value
			}
		}
		all = append(all, t)
	}
	return all
}

// send gives a shard to its new group. It reports whether the group has it.
func (s *Server) send(t transfer, group int) bool {
	for _, server := range s.env.Groups[group] {
		var has bool
		if server.Call("Server.Install", &t, &has) && has {
			return true
		}
	}
	return false
}

// Install is the RPC of a group that sends a shard.
func (s *Server) Install(t *transfer, has *bool) {
	s.Do(&Op{Kind: install, Value: encode(t)}, &Reply{})
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.state.Shards
	*has = own.Config.Number > t.Number || own.Config.Number == t.Number && !own.Moving[t.Shard]
}

// A shardsClient asks the group that stores the key.
type shardsClient struct {
	groups [][]raftiface.Peer
	reads  Op // of the configuration
	id     int64
	number int
}

// Get implements [serviceiface.Client].
func (c *shardsClient) Get(key string) (value string, err error) { return c.do("get", key, ""), nil }

// Put implements [serviceiface.Client].
func (c *shardsClient) Put(key, value string) error { c.do("put", key, value); return nil }

// Append implements [serviceiface.Appender].
func (c *shardsClient) Append(key, value string) error { c.do("append", key, value); return nil }

// Delete implements [serviceiface.Deleter].
func (c *shardsClient) Delete(key string) error { c.do("delete", key, ""); return nil }

func (c *shardsClient) do(kind, key, value string) string {
	c.number++
	op := Op{Client: c.id, Number: c.number, Kind: kind, Key: key, Value: value}
	for {
		config, ok := c.reads.readConfig(c.groups[0], -1)
		if group := config.Owners[shardOf(key)]; ok && group > 0 {
			if value, ok := ask(c.groups[group], op); ok {
				return value
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
}
