package programs

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
)

// freshPrefix begins each key that is written only once. So no later write hides the loss of its value.
const freshPrefix = "once-"

func isFresh(key string) bool { return strings.HasPrefix(key, freshPrefix) }

// putFreshKey writes a key that no other write has.
func (cl *port) putFreshKey(server int) (key string, ok bool) {
	cl.freshKeys++
	key = fmt.Sprintf("%s%d-%d", freshPrefix, cl.ID, cl.freshKeys)
	_, ok = cl.DoAt(server, cl.Make(checker.Put, key))
	return key, ok
}

// Write lets idle clients write at up to n servers, the leader first. It does not wait for them. At each server, one
// client writes a busy key. Another one writes a fresh key, and waits long for a server that cannot reach a majority.
func (c *Programs) Write(n int) {
	for i := range min(n, c.Size()) {
		server := c.NextAfter(max(0, c.Roles().Leader), i)
		c.pool.OnSpare(clients.MaxSpares, func(cl *clients.Client) {
			cl.DoAt(server, cl.Generate(clients.Writes, c.keys))
		})
		c.Step()
		patient := c.patientClient(server)
		if !patient.isTaken.Swap(true) {
			c.Go(func() {
				defer patient.isTaken.Store(false)
				patient.putFreshKey(server)
			})
		}
	}
}

// patientClient returns the client that waits long for one server.
func (c *Programs) patientClient(server int) *port {
	s := c.servers[server]
	if s.patient == nil {
		s.patient = c.newClient(3 * c.timing.Election)
	}
	return s.patient
}

// Read lets idle clients read at each server. It does not wait for them.
func (c *Programs) Read() {
	for server := range c.Size() {
		c.pool.OnSpare(clients.MaxSpares, func(cl *clients.Client) { cl.DoAt(server, cl.Generate(clients.Reads, c.keys)) })
	}
}

// loaders is the number of clients of [Programs.Load].
const loaders = 8

// Load writes fresh keys until n of them are acknowledged, or until a time has passed.
func (c *Programs) Load(n int, within time.Duration) {
	c.Step()
	for len(c.loaders) < loaders {
		c.loaders = append(c.loaders, c.newClient(c.timing.Election/5))
	}
	var mu sync.Mutex
	var written []string
	var functions []func()
	deadline := c.Now() + within
	for _, cl := range c.loaders {
		functions = append(functions, func() {
			for count := 0; count < n && c.Now() < deadline; {
				key, ok := cl.putFreshKey(clients.AnyServer)
				mu.Lock()
				if ok {
					written = append(written, key)
				}
				count = len(written)
				if mu.Unlock(); !ok {
					cl.Sleep(errorPause)
				}
			}
		})
	}
	c.InBackground(functions...)()
	c.Step()
	c.Note("%d new keys are written", len(written))
	const fewest = 100 // A slow program need not write thousands.
	if c.loaded = written; len(written) < min(n, fewest) {
		c.NoteNotReached(fmt.Sprintf("the program has accepted only %d of %d new keys in %v", len(written), n, within))
	}
}

// checkLoadedKeys reads some keys of the last load from each server, and in its own copy.
func (c *Programs) checkLoadedKeys(client *port) {
	const samples = 4
	var keys []string
	for i := 0; i < samples && len(c.loaded) > 0; i++ {
		keys = append(keys, c.loaded[i*(len(c.loaded)-1)/(samples-1)])
	}
	c.loaded = nil
	c.readBack(client, func(int) []string { return keys })
}

// PauseClients pauses the busy clients until the next probe. So an outage of a minute costs few operations.
func (c *Programs) PauseClients() {
	c.Step()
	c.Note("the busy clients rest")
	c.pool.SetResting(true)
}

// keysAt returns the keys of the history that a client reads at a server in the end. Fresh keys may be thousands, so
// each server gets a share of them.
func (c *Programs) keysAt(server int) []string {
	fresh, members := 0, c.members()
	return slices.DeleteFunc(c.pool.Keys(), func(key string) bool {
		if !isFresh(key) || server == clients.AnyServer {
			return false
		}
		fresh++
		return members[fresh%len(members)] != server
	})
}

// readBack reads keys from each server, and compares the own copies. No fault may be in effect, and no other client may
// write these keys.
func (c *Programs) readBack(client *port, keysAt func(server int) []string) {
	if !client.Has(checker.Get) {
		return
	}
	servers := c.members()
	if !c.isAnsweredByAll {
		servers = []int{clients.AnyServer}
	}
	for _, server := range servers {
		if key, ok := client.ReadEach(keysAt(server), server, c.patience()); !ok {
			who := fmt.Sprintf("server %d has not", server)
			if server == clients.AnyServer {
				who = "no server has"
			}
			c.failLiveness(fmt.Sprintf("%s answered a read of key %s within %v after the faults stopped",
				who, key, c.patience()))
		}
	}
	c.compareCopies(client, keysAt)
}
