package programs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// streak is how many writes in a row show that a program accepts writes.
const streak = 5

// Probe ends all faults, and waits until all servers are back and the program accepts writes. So the next fault hits a
// cluster that works, also if the program is slow to start or to elect.
func (c *Programs) Probe(promises []sim.Guarantee) {
	away := slices.DeleteFunc(c.members(), c.Connected)
	c.RunProbe(promises, c.canSpare, func(absent []int) {
		client := c.pool.Prober().Port.(*port)
		client.isProber = true
		isCounted := absent != nil // by the simulator
		if !isCounted && slices.Contains(promises, sim.Spare) && c.canSpare(away) {
			absent = away
		}
		if c.repairMachines(absent); absent != nil && c.serveWithout(client, absent) && !isCounted {
			c.CountGuarantee(sim.Spare)
		}
		c.RestartAll()
		c.awaitOperator()
		// A request that a fault has lost ends only with the timeout of the client.
		c.TimeRecovery("each server was back", nil, c.ElectionTimeout()+2*c.formation, func() { c.awaitAll(client) })
		c.endChanges()
		c.checkLoadedKeys(client)
		c.pool.SetResting(false)
		if slices.Contains(promises, scenario.Minorities) && c.tolerance() > 0 {
			c.probeMinorities(client)
		} else if slices.Contains(promises, scenario.Minorities) && len(c.members()) < c.operator.size {
			c.NoteNotReached(fmt.Sprintf("only the members %v were left, which cannot spare a server", c.members()))
		}
	})
}

// tolerance returns how many servers may be away while the program must work.
func (c *Programs) tolerance() int {
	return (min(len(c.members()), cmp.Or(c.program.ReplicationFactor, c.Size())) - 1) / 2
}

func (c *Programs) canSpare(absent []int) bool {
	return 0 < len(absent) && len(absent) <= c.tolerance() && c.isIdle()
}

// probeMinorities cuts off each server at least once. The seed decides which ones are away together.
func (c *Programs) probeMinorities(client *port) {
	c.awaitVotes()
	members := c.members()
	order, isComplete := c.Rand.Perm(len(members)), true
	for first := 0; first < len(members); first += c.tolerance() {
		var absent []int
		for i := range c.tolerance() {
			absent = append(absent, members[order[(first+i)%len(members)]])
		}
		slices.Sort(absent)
		isComplete = c.serveWithout(client, absent, c.writeAtEach(client, absent)...) && isComplete
	}
	if isComplete {
		c.CountGuarantee(scenario.Minorities)
	}
	c.awaitAll(client)
}

// writeAtEach writes a fresh key at each of some servers, with the largest value of the run. It returns the keys whose
// writes were acknowledged. No client has read them, so only replication can have brought them to other servers.
func (c *Programs) writeAtEach(client *port, servers []int) (keys []string) {
	if c.largestValue > 0 {
		defer func(usual func() string) { client.Suffix = usual }(client.Suffix)
		client.Suffix = func() string { return fmt.Sprintf("-%dB", c.largestValue) }
	}
	for _, server := range servers {
		client.Retry(c.timing.Election/5, func() bool { // A follower may always refuse.
			key, ok := client.putFreshKey(server)
			if ok {
				keys = append(keys, key)
			}
			return ok
		})
	}
	return keys
}

// serveWithout cuts off some servers until the others have accepted writes. Clients cannot reach them either, because
// a client may follow a redirection. Then both sides get reads, however long the election has taken. The others must
// answer for the given keys, and for some old ones.
func (c *Programs) serveWithout(client *port, absent []int, keys ...string) (wereAway bool) {
	if c.Separate(absent); slices.ContainsFunc(absent, c.Connected) { // A change has left out this partition.
		return false
	}
	for _, server := range absent {
		c.Network().Link(c.Size(), server).Cut()
	}
	present := slices.DeleteFunc(c.members(), func(i int) bool { return slices.Contains(absent, i) })
	last, lack := c.awaitWrites(client, present)
	if lack == "" && client.Has(checker.Get) {
		lack = c.awaitReads(client, present, last.Server, keys)
	}
	if lack != "" {
		c.failLiveness(fmt.Sprintf("none of the servers %v has %s within %v while the servers %v were away. "+
			"They are a majority, and there was no other fault", present, lack, c.patience(), absent))
	}
	c.evidence.add(rules.ProgramEvidence{Outages: len(absent)})
	for _, server := range absent {
		c.Network().Link(c.Size(), server).Heal()
	}
	for _, server := range absent {
		if c.IsUp(server) {
			c.hastyClient().GetFrom(server, last.Key)
		}
	}
	c.Separate(nil)
	return true
}

// awaitReads reads keys, and some from anywhere in the history, because a wrong copy may show only while its server
// leads. It begins at one server, and asks the next after an error. If that takes too long, it returns what no server
// has done.
func (c *Programs) awaitReads(client *port, among []int, first int, keys []string) (lack string) {
	const oldKeys = 10
	all, at := c.pool.Keys(), slices.Index(among, first)
	for range oldKeys {
		keys = append(keys, all[client.Rand.IntN(len(all))])
	}
	for _, key := range keys {
		isRead := client.Retry(c.patience(), func() bool {
			_, ok := client.GetFrom(among[at%len(among)], key)
			if !ok {
				at++
			}
			return ok
		})
		if !isRead {
			return "answered a read of key " + key
		}
	}
	return ""
}

// hastyClient returns the client that asks servers that are cut off. A correct one does not answer.
func (c *Programs) hastyClient() *port {
	if c.hasty == nil {
		c.hasty = c.newClient(c.timing.Election / 20)
	}
	return c.hasty
}

// awaitAll restarts the servers that are down, and waits until they are back and the program accepts writes.
func (c *Programs) awaitAll(client *port) {
	c.RestartAll()
	c.evidence.noteRepair(c.FaultsInEffect())
	if _, lack := c.awaitWrites(client, c.members()); lack != "" {
		c.failLiveness(fmt.Sprintf("no server has %s within %v after the faults stopped", lack, c.patience()))
	}
	for _, i := range c.members() {
		if !c.isAnsweredByAll { // Nothing shows when a follower is back, so it gets as long as at the first start.
			s := c.servers[i]
			var startedAt time.Duration
			s.update(func() { startedAt = s.startedAt })
			c.Sleep(startedAt + c.formation - c.Now())
		} else if !client.Retry(c.patience(), func() bool { _, ok := client.GetFrom(i, firstKey); return ok }) {
			c.failLiveness(fmt.Sprintf("server %d has not answered %s within %v after the faults stopped",
				i, client.describeRead(firstKey), c.patience()))
		}
	}
}

// awaitWrites asks some servers in turn until one has accepted a streak of writes, and returns the last one. If that
// takes too long, it returns what no server has done.
func (c *Programs) awaitWrites(client *port, among []int) (last clients.Operation, lack string) {
	lack, tries := "answered "+client.describeRead(""), 0
	accepts := func() bool {
		server := among[tries%len(among)]
		tries++
		if _, ok := client.GetFrom(server, firstKey); !ok { // A write that fails makes the history harder to check.
			return false
		}
		lack = fmt.Sprintf("accepted %d writes in a row", streak)
		for range streak {
			last = clients.Operation{Server: server, Input: client.Generate(clients.Mix{checker.Put}, c.keys)}
			if _, ok := client.DoAt(server, last.Input); !ok {
				return false
			}
		}
		return true
	}
	if client.Retry(c.patience(), accepts) {
		return last, ""
	}
	return last, lack
}
