package programs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// Administer starts an operation of [programiface.Program.Admin] on a server, and does not wait for it. It does nothing
// while the server is down, or has another one.
func (c *Programs) Administer(server int, name string) {
	c.Require(c.program.Admin[name] != nil, "the schedule has the operation %q, but Program.Admin has only %q",
		name, c.adminNames())
	cl := c.adminClient(server)
	if c.Step(); !c.IsUp(server) || cl.isTaken.Load() {
		return
	}
	c.on(server, "admin", fmt.Sprintf("%s on server %d", name, server), func(*sim.Instance) {
		cl.isTaken.Store(true)
		c.pool.Go(func() {
			defer cl.isTaken.Store(false)
			cl.Sleep(0)
			cl.administer(server, name)
		})
	})
}

// AimAtAdmin says that the run reaches its target state only if a crash interrupts an operation of the administrator.
func (c *Programs) AimAtAdmin() { c.evidence.aimsAtAdmin = true }

// noteInterruption counts the end of a server's process if the administrator is waiting for that server.
func (c *Programs) noteInterruption(s *server) {
	isHit := false
	s.update(func() {
		isHit = s.isAdministered
		s.isAdministered = false
	})
	if isHit && !c.HasEnded() {
		c.evidence.add(rules.ProgramEvidence{Interrupted: 1})
	}
}

func (c *Programs) adminNames() []string { return slices.Sorted(maps.Keys(c.program.Admin)) }

func (c *Programs) adminClient(server int) *port {
	s := c.servers[server]
	if s.admin == nil {
		s.admin = c.newClient(c.timing.Election)
	}
	return s.admin
}

// administer calls an operation with the latest position, a recent one, or an old one.
func (cl *port) administer(server int, name string) (ok bool) {
	w := &cl.c.watches
	w.mu.Lock()
	position := max(w.trimmed, []int64{w.latest, w.latest - int64(cl.Between(1, 100)), w.latest / 2}[cl.Rand.IntN(3)])
	w.trimmed = position
	w.mu.Unlock()

	s := cl.c.servers[server]
	s.update(func() { s.isAdministered = true })
	got := cl.ask(request{Server: server, Function: admin, Name: name, Position: position})
	s.update(func() { s.isAdministered = false })

	hasEffect := position > 0 || !cl.Has(checker.Watch) // There is nothing to discard before position 0.
	if cl.Sleep(0); !got.Failed && hasEffect {
		cl.c.evidence.add(rules.ProgramEvidence{Admin: map[string]int{name: 1}})
	}
	return !got.Failed && hasEffect
}

// proveAdmin repeats each operation that has not succeeded in this run. One that always fails has tested nothing.
// It reports whether it has called an operation.
func (c *Programs) proveAdmin() (hasCalled bool) {
	for _, name := range c.adminNames() {
		c.evidence.add(rules.ProgramEvidence{Admin: map[string]int{name: 0}})
		began, members, tries := c.Now(), c.members(), 0
		isProven := c.evidence.sum.Admin[name] > 0 || c.adminClient(0).Retry(2*c.ElectionTimeout(), func() bool {
			tries++
			return c.adminClient(0).administer(members[tries%len(members)], name)
		})
		if hasCalled = hasCalled || tries > 0; !isProven {
			c.NoteNotReached(fmt.Sprintf("%s has never succeeded", name))
			c.notes = append(c.notes, fmt.Sprintf("in a run, %s has not even succeeded without faults. %s",
				name, c.describeLastError(began)))
		}
	}
	return hasCalled
}
