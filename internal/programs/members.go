package programs

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An operator makes one change of members after the other, while faults go on. It repeats each call until it succeeds,
// so it knows the members after each change. It leaves out a change that can break a correct program. The cluster
// stays within one server of its first size.

type operator struct {
	size    int   // of the cluster at the start
	client  *port // nil before the first change
	removed []int // since the last probe

	mu         sync.Mutex
	members    []int // in order; with a server that is joining or leaving
	queue      []func()
	doing      string // the call that the operator repeats
	isChanging bool   // A change has begun since the last probe, so a server may have an old configuration.
	hasLeftOut bool   // The operator has left out a change.
	events     []memberEvent
	votesAt    time.Duration // the latest server that has joined votes from this time on
}

// A memberEvent is a step of a server on its way into the cluster, or out of it.
type memberEvent struct {
	at     time.Duration
	server int
	verb   string
}

// record keeps an event for the report.
func (c *Programs) record(server int, verb string) {
	c.operator.update(func() { c.operator.events = append(c.operator.events, memberEvent{c.Now(), server, verb}) })
}

// describeChanges lists the changes of members until a time. It returns nil if the members have not changed.
func (c *Programs) describeChanges(until time.Duration) []string {
	text := ""
	for _, e := range c.operator.events {
		if e.at <= until {
			text += fmt.Sprintf("\n%12.6fs  server %d %s", e.at.Seconds(), e.server, e.verb)
		}
	}
	if text == "" {
		return nil
	}
	first := raftiface.AllVoters(c.operator.size).Voters
	return []string{fmt.Sprintf("the first members were %v, and then:%s", first, text)}
}

func (o *operator) update(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (c *Programs) members() (all []int) {
	c.operator.update(func() { all = slices.Clone(c.operator.members) })
	return all
}

// Members returns the members as voters. Only a decoder would show what they believe.
func (c *Programs) Members() raftiface.Membership { return raftiface.Membership{Voters: c.members()} }

// Remove lets the operator remove a member. The server keeps running until the next probe.
func (c *Programs) Remove(server int) {
	c.order(server, "remove", "remove server %d from the members", func() {
		if c.mayRemove(server, true) {
			c.remove(server)
		}
	})
}

// Destroy ends a member for ever, and lets the operator remove it.
func (c *Programs) Destroy(server int) {
	c.order(server, "destroy", "destroy server %d, and remove it from the members", func() {
		if c.mayRemove(server, c.tolerance() > 0 && c.isStable()) {
			c.SetRetired(server, true)
			c.Note("server %d is gone for ever", server)
			c.record(server, "was destroyed")
			c.servers[server].instance.Load().Crash()
			c.remove(server)
		}
	})
}

// Join lets the operator start a server with an empty disk, and add it to the members. A former member must wait for a
// probe: its empty log could elect a server that still counts it.
func (c *Programs) Join(server int) {
	c.order(server, "join", "add server %d to the members", func() {
		members := c.members()
		mustWait := slices.Contains(c.operator.removed, server)
		if slices.Contains(members, server) || len(members) > c.operator.size || mustWait {
			c.leaveOut("add", server)
			return
		}
		members = c.Members().WithVoter(server).Voters
		c.operator.update(func() { c.operator.members, c.operator.isChanging = members, true })
		for c.wipe(server); !c.initialize(server); {
			c.wipe(server)
		}
		c.SetRetired(server, false)
		c.Note("server %d starts with an empty disk", server)
		c.record(server, "started with an empty disk")
		if c.Boot(server); c.operator.client.Rand.IntN(2) == 0 { // It must not begin a cluster of its own meanwhile.
			c.operator.client.Sleep(c.timing.Election)
		}
		c.repeat(join, server)
		c.awaitStart(server)
		c.evidence.add(rules.ProgramEvidence{Joined: 1})
	})
}

// order gives a change to the operator. The format has a verb for the server.
func (c *Programs) order(server int, kind, format string, do func()) {
	c.Require(c.program.Leaves, "the schedule changes the members, but Program.Leaves is not set")
	o := &c.operator
	if o.client == nil {
		o.client = c.newClient(usualTimeout)
	}
	c.Inject(kind, []int{server}, fmt.Sprintf(format, server), func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.queue = append(o.queue, do); len(o.queue) == 1 {
			c.pool.Go(c.operate)
		}
	})
}

// operate makes the changes in the queue. A change stays there until it is done.
func (c *Programs) operate() {
	for o, isDone := &c.operator, false; !isDone; {
		o.client.Sleep(0)
		var next func()
		o.update(func() { next = o.queue[0] })
		next()
		o.update(func() { o.queue = o.queue[1:]; isDone = len(o.queue) == 0 })
	}
}

func (c *Programs) mayRemove(server int, isSafe bool) bool {
	members := c.members()
	if !isSafe || !slices.Contains(members, server) || len(members) < max(3, c.operator.size) {
		c.leaveOut("remove", server)
		return false
	}
	return true
}

// leaveOut records that the operator does not add or remove a server.
func (c *Programs) leaveOut(verb string, server int) {
	c.Note("the operator does not %s server %d now", verb, server)
	c.operator.update(func() { c.operator.hasLeftOut = true })
}

// awaitStart waits until a new server has got data from the others, and keeps running. Before that, it may need the
// members with which it has started.
func (c *Programs) awaitStart(server int) {
	s, o := c.servers[server], &c.operator
	o.update(func() { o.doing = fmt.Sprintf("the start of the new server %d", server) })
	for isSteady := false; !isSteady; {
		o.client.Sleep(errorPause)
		s.update(func() { isSteady = s.heardAt > s.startedAt+c.timing.Election/2 })
		isSteady = isSteady && c.IsUp(server)
	}
}

func (c *Programs) remove(server int) {
	s, o := c.servers[server], &c.operator
	s.update(func() { s.mayExit = true })
	c.repeat(leave, server)
	c.SetRetired(server, true)
	o.removed = append(o.removed, server)
	o.update(func() {
		o.members = slices.DeleteFunc(slices.Clone(o.members), func(i int) bool { return i == server })
	})
	c.evidence.add(rules.ProgramEvidence{Left: 1})
}

// wipe prepares a machine that is down for a new server.
func (c *Programs) wipe(server int) {
	s, starts := c.servers[server], 0
	if in := s.instance.Load(); in != nil {
		starts = in.Start
		c.Wipe(server)
	}
	s.machine.Wipe()
	s.update(func() {
		s.oldStarts, s.isJoining, s.mayExit, s.recovery, s.exits = starts, true, true, recovery{}, 0
		s.isOld = false
	})
	c.operator.client.Sleep(errorPause) // The rules must see the wipe before the start.
}

// repeat calls Join or Leave at one member after the other, until it succeeds.
func (c *Programs) repeat(function string, server int) {
	o := &c.operator
	o.update(func() { o.doing, o.isChanging = fmt.Sprintf("%s of server %d", function, server), true })
	at := slices.DeleteFunc(c.members(), func(i int) bool { return i == server && function == join })
	for tries := o.client.Rand.IntN(len(at)); ; tries++ {
		o.client.Step()
		got := o.client.ask(request{Server: at[tries%len(at)], Function: function, Other: server})
		o.client.Sleep(0)
		switch {
		case got.Lacking && function == leave:
			c.Fail(rules.ContractProgram, "Program.Leaves is set, but Connect returned a Connection without Leave")
		case got.Lacking: // Nothing shows when a server has joined by itself.
			return
		case !got.Failed:
			c.Note("%s of server %d has succeeded", function, server)
			c.record(server, map[string]string{join: "joined", leave: "left"}[function])
			return
		}
		o.client.Sleep(errorPause)
	}
}

// awaitOperator waits until all changes are done. No fault may be in effect.
func (c *Programs) awaitOperator() {
	o, left, doing := &c.operator, 0, ""
	for o.update(func() { left = len(o.queue) }); left > 0; {
		before := left
		isAdvanced := c.Until(c.patience(), func() bool {
			o.update(func() { left, doing = len(o.queue), o.doing })
			return left < before
		})
		if !isAdvanced {
			c.failLiveness(fmt.Sprintf("%s has failed for %v after the faults stopped", doing, c.patience()))
		}
	}
}

// endChanges ends the servers that were removed. The members have just accepted writes.
func (c *Programs) endChanges() {
	if !c.isChanging() {
		return
	}
	c.Step()
	for i, s := range c.servers {
		hasJoined := false
		s.update(func() { hasJoined, s.mayExit = s.mayExit && !c.IsRetired(i), c.IsRetired(i) })
		if hasJoined {
			c.operator.update(func() { c.operator.votesAt = c.Now() + votesWithin*c.timing.Election })
		}
		if c.IsRetired(i) && c.IsUp(i) {
			c.Note("the operator ends server %d", i)
			s.update(func() { s.isKilled = true })
			s.instance.Load().End()
		}
	}
	c.operator.update(func() { c.operator.isChanging, c.operator.removed = false, nil })
}

// votesWithin is the number of elections after which a new server must vote. Some programs let it vote only after it
// has been healthy for about ten seconds.
const votesWithin = 3

func (c *Programs) isChanging() (has bool) {
	c.operator.update(func() { has = c.operator.isChanging })
	return has
}

// isStable reports whether all members know each other, and vote.
func (c *Programs) isStable() (is bool) {
	c.operator.update(func() { is = !c.operator.isChanging && c.Now() >= c.operator.votesAt })
	return is
}

// isIdle reports whether the cluster is stable, and stays so.
func (c *Programs) isIdle() (have bool) {
	c.operator.update(func() { have = len(c.operator.queue) == 0 })
	return have && c.isStable()
}

// awaitVotes waits until the latest new server must vote. The busy clients rest meanwhile.
func (c *Programs) awaitVotes() {
	var left time.Duration
	if c.operator.update(func() { left = c.operator.votesAt - c.Now() }); left > 0 {
		c.PauseClients()
		c.Sleep(left)
		c.pool.SetResting(false)
	}
}
