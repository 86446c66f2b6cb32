package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// These kinds of actions let faults follow the steps of the protocol. The time of a schedule stands still during Await
// and Probe, so all later actions are that much later.
const (
	// Await waits for one of the cues in On, at most For a time. That time grows if elections are slow. Meanwhile each
	// new leader gets Count commands, and clients read after its first commit.
	Await Kind = "await"
	// Block makes the Messages of a Replica and those With it wait. It ends the block before, and Earlier says what
	// happens to the messages that waited.
	Block   Kind = "block"
	Unblock Kind = "unblock" // ends the block; Earlier is as for Block
	Freeze  Kind = "freeze"  // like Stall, but for seconds, or until the replica is elected; not for programs
	Thaw    Kind = "thaw"    // lets the frozen goroutines of a Replica go on
	Write   Kind = "write"   // gives Count commands to each replica that believes that it is leader, or to clients
	Read    Kind = "read"    // starts reads at such replicas, or lets clients read
	Probe   Kind = "probe"   // ends all faults, and checks that the cluster commits and keeps the Promises
)

// These targets are known from the cues. If no replica has the role, the action does nothing.
const (
	Actor    Target = -2 - iota // gave the cue of the last Await; after a timeout it is the leader
	Peer                        // is at the other end of the message of that cue, or else the next replica
	Former                      // was leader before the latest one
	Victim                      // was the Replica of the last Block
	Voter                       // is the first voter from Peer on that is not the latest leader
	Outsider                    // is the first replica from Peer on that is not a voter
)

// roleNames has the names of the targets that are not numbers.
var roleNames = map[Target]string{
	Leader: "leader", Actor: "actor", Peer: "peer", Former: "former", Victim: "victim",
	Voter: "voter", Outsider: "outsider",
}

func block(c target, a Action, replica int) {
	with := slices.DeleteFunc(slices.Clone(a.With), func(i int) bool { return i == replica })
	c.Block(append([]int{replica}, with...), a.Messages, a.Earlier)
}

func await(c target, a Action, _ int) {
	c.Await(a.On, c.Scaled(time.Duration(a.For)), func(cue sim.Trigger, actor int) {
		if cue == sim.FirstCommit {
			c.Read()
			return
		}
		c.Write(a.Count)
		c.Thaw(actor)
	})
}

// followsCues reports whether an action of the schedule needs the cues.
func (s Schedule) followsCues() bool {
	hasRole := func(a Action) bool { return a.Replica != nil && *a.Replica < Leader }
	return s.does(Await, Block, Write, WriteLarge, Read, Probe) || s.Machines != Machines{} ||
		slices.ContainsFunc(s.Actions, hasRole)
}

// following returns the target with the leader that the cues show. A frozen replica would not answer GetState.
func (c target) following() target {
	c.TrackTriggers()
	c.leader = func() (int, bool) { return c.Roles().Leader, c.Roles().Leader >= 0 }
	return c
}

// replicaOf returns the replica that a target stands for. ok is false if no replica has the role.
func (c target) replicaOf(t Target) (replica int, ok bool) {
	switch {
	case t >= 0:
		return int(t), true
	case t == Leader:
		replica, ok = c.leader()
		if p, isProgram := c.runner.(scenario.Programs); isProgram && !ok {
			return p.GuessLeader(), true
		}
		return replica, ok
	}
	roles := c.Roles()
	if t == Voter || t == Outsider {
		members := c.runner.Members()
		for n := range c.Size() {
			if i := c.NextAfter(max(0, roles.Peer), n); i != roles.Leader && members.Votes(i) == (t == Voter) {
				return i, true
			}
		}
		return -1, false
	}
	replica = map[Target]int{
		Actor: roles.Actor, Peer: roles.Peer, Former: roles.Former, Victim: roles.Victim,
	}[t]
	return replica, replica >= 0
}

// validateNames returns an error if the action has an unknown cue, form or fate, or a promise that the subject lacks.
func (a Action) validateNames(subject Subject) error {
	for _, promise := range a.Promises {
		if known := promisesOf[subject]; !slices.Contains(known, promise) {
			return fmt.Errorf(`the field "promises" has %q, but the probe of %s checks only %q`,
				promise, subject, known)
		}
	}
	return cmp.Or(
		among("on", sim.Triggers, a.On...),
		among("messages", sim.BlockKinds, unlessEmpty(a.Messages)...),
		among("earlier", sim.Fates, unlessEmpty(a.Earlier)...),
	)
}

func unlessEmpty[T ~string](name T) []T { return []T{name}[:min(1, len(name))] }

func among[T ~string](field string, known []T, names ...T) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("the field %q has %q, want one of %q", field, name, known)
		}
	}
	return nil
}
