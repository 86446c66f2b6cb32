package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A fault is an action of a scenario that a [Change] can skip.
type fault struct {
	kind  string // in lower case, without spaces
	nodes []int  // tell it from other faults of its kind in the same microsecond; may be empty
	text  string // for people
}

// name returns what follows "skip" in a change, such as "crash [1]".
func (f fault) name() string {
	if len(f.nodes) == 0 {
		return f.kind
	}
	return fmt.Sprint(f.kind, " ", f.nodes)
}

// do moves to an instant of its own, records a fault, and calls inject. A change may skip the fault.
func (s *Sim) do(f fault, inject func()) {
	s.step()
	s.doNow(f, inject)
}

// doNow is do for a caller that has an instant of its own already.
func (s *Sim) doNow(f fault, inject func()) {
	if !s.omits(f, false) {
		s.act(f, inject)
	}
}

// doUnless is do for an action that may be a repair. A change can skip a repair, but [Omissions] cannot.
func (s *Sim) doUnless(isRepair bool, f fault, inject func()) {
	if s.step(); isRepair || !s.omits(f, false) {
		s.act(f, inject)
	}
}

// setConditions is do for conditions of the network.
func (s *Sim) setConditions(f fault, c labrpc.Conditions, set func(labrpc.Conditions)) {
	s.step()
	isRepair := c == labrpc.Reliable
	if !isRepair && s.omits(f, c.Duplicate > 0) {
		return
	}
	s.act(f, func() {
		if !isRepair {
			s.countFault()
		}
		if s.config.Without.Duplicates {
			c.Duplicate = 0
		}
		set(c)
	})
}

// act records an action and calls inject, unless a change skips the action.
func (s *Sim) act(f fault, inject func()) {
	if !s.skip(f) {
		s.record(trace.Fault, -1, trace.Event{Text: f.text, Skip: f.name()})
		inject()
	}
}

// fault records an action of the scenario that no change can skip, such as a repair.
func (s *Sim) fault(format string, args ...any) {
	s.record(trace.Fault, -1, trace.Event{Text: fmt.Sprintf(format, args...)})
}

// IsUp reports whether a node is running.
func (s *Sim) IsUp(node int) bool { return s.nodes[node].running() != nil }

// mustBeUp returns the instance of a node. It fails the run if the scenario uses a node that is
// down.
func (s *Sim) mustBeUp(node int, method string) *instance {
	s.stopIfFailed()
	in := s.nodes[node].running()
	if in == nil {
		s.fail(rules.Harness, fmt.Sprintf("the scenario calls %s of replica %d, which is down", method, node))
	}
	return in
}

// isUnpredictable reports whether the scenario cannot know which nodes are up. A change or a supervisor may have ended
// or started them.
func (s *Sim) isUnpredictable() bool { return s.isChanged() || s.isSupervised }

// mustPersist fails the run if a volatile scenario crashes a node. Otherwise a Raft without persistence would
// be blamed.
func (s *Sim) mustPersist(method string) {
	if s.config.Volatile {
		s.fail(rules.Harness, fmt.Sprintf("the scenario calls %s, but declares that no replica crashes", method))
	}
}

// Crash stops nodes. Their disks keep what they saved.
func (s *Sim) Crash(nodes ...int) {
	s.mustPersist("Crash")
	for _, i := range nodes {
		if !s.isUnpredictable() {
			s.mustBeUp(i, "Crash")
		}
	}
	s.pauseBriefly()
	s.doNow(fault{"crash", nodes, fmt.Sprintf("crash %v", nodes)}, func() {
		for _, i := range nodes {
			if in := s.nodes[i].running(); in != nil { // it has not reached a crash point meanwhile
				s.crash(in)
			}
		}
	})
}

// Restart starts crashed nodes with what they saved.
func (s *Sim) Restart(nodes ...int) {
	if !s.isUnpredictable() || slices.ContainsFunc(nodes, func(i int) bool { return !s.IsUp(i) }) {
		s.fault("restart %v", nodes)
	}
	for _, i := range nodes {
		s.pauseBriefly()
		s.nodes[i].storage.removeCrashPoint()
		if s.isUnpredictable() && !s.nodes[i].latest.Load().isDown() {
			continue
		}
		if s.IsUp(i) {
			s.fail(rules.Harness, fmt.Sprintf("the scenario restarts replica %d, which is running", i))
		}
		s.start(s.nodes[i])
	}
}

// Reboot crashes nodes and restarts them at once. A node may be down already, for example after its crash point.
func (s *Sim) Reboot(nodes ...int) {
	if up := slices.DeleteFunc(slices.Clone(nodes), func(i int) bool { return !s.IsUp(i) }); len(up) > 0 {
		s.Crash(up...)
	}
	s.Restart(nodes...)
}

// Wipe erases the disks of nodes that are down. A voter that comes back without its disk has forgotten its votes
// and the entries that it acknowledged, so Raft can lose committed entries then. Remove the node from the members
// first. Its next instance starts as one that has not joined yet.
func (s *Sim) Wipe(nodes ...int) {
	s.step()
	s.fault("wipe the disks of %v", nodes)
	for _, i := range nodes {
		if s.IsUp(i) {
			s.fail(rules.Harness, fmt.Sprintf("the scenario wipes the disk of replica %d, which is running", i))
		}
		s.countFault()
		s.nodes[i].wiped = true
		s.nodes[i].storage.wipe()
		s.record(trace.Wiped, i, trace.Event{})
	}
}

// CrashAll stops every node that is running.
func (s *Sim) CrashAll() {
	for i := range s.nodes {
		if s.IsUp(i) {
			s.Crash(i)
		}
	}
}

// RestartAll starts every node that is down.
func (s *Sim) RestartAll() {
	for i := range s.nodes {
		if !s.IsUp(i) {
			s.Restart(i)
		}
	}
}

// CrashBeforeSave sets a crash point: the node crashes at its k-th save from now, k from 1, and
// that save is lost. A restart removes the crash point.
func (s *Sim) CrashBeforeSave(node, k int) { s.setCrashPoint("CrashBeforeSave", node, k, true) }

// CrashAfterSave sets a crash point after the node's k-th save from now. The save is kept.
func (s *Sim) CrashAfterSave(node, k int) { s.setCrashPoint("CrashAfterSave", node, k, false) }

func (s *Sim) setCrashPoint(method string, node, k int, before bool) {
	s.mustPersist(method)
	when := "after"
	if before {
		when = "before"
	}
	if !s.isSupervised {
		s.mustBeUp(node, method)
	}
	s.step()
	in := s.nodes[node].running()
	if in == nil { // it has reached an earlier crash point meanwhile, or has ended by itself
		return
	}
	text := fmt.Sprintf("replica %d will crash just %s its save number %d from now", node, when, k)
	s.doNow(fault{"crash-point", []int{node}, text}, func() {
		s.nodes[node].storage.setCrashPoint(k, before, func() {
			if s.crash(in) {
				s.fault("crash [%d] at its crash point, just %s a save", node, when)
			}
		})
	})
}

// SlowStorage makes every save of a node take up to d, drawn uniformly. 0 undoes it. If the
// implementation declares UnlockedSaves, Save waits. Otherwise the node is cut off from the
// network for this time.
func (s *Sim) SlowStorage(node int, d time.Duration) {
	text := fmt.Sprintf("saves of replica %d take up to %v", node, d)
	s.doUnless(d == 0, fault{"slow-storage", []int{node}, text}, func() { s.delaySaves(node, d) })
}

func (s *Sim) delaySaves(node int, d time.Duration) {
	s.net.DeferSends(node) // it may send in the instant in which it saves
	if d == 0 {
		s.nodes[node].storage.afterSaves(nil)
		return
	}
	count := s.countFaultOnce()
	s.nodes[node].storage.afterSaves(func(saves int) {
		count()
		took := s.drawn(d, node, saves)
		if s.config.Implementation.UnlockedSaves {
			s.net.Sleep(took)
		} else {
			s.net.Stall(node, took)
		}
	})
}

// Pause cuts a node off from the network for d, like a process that is not scheduled. The node
// does not notice it. The process of a whole program really stands still.
func (s *Sim) Pause(node int, d time.Duration) {
	s.do(fault{"pause", []int{node}, fmt.Sprintf("pause %d for %v", node, d)}, func() {
		if d > 0 && s.IsUp(node) {
			s.countFault()
		}
		s.AllowOutage(d)
		s.net.Stall(node, d)
		if machine := s.nodes[node].machine; machine != nil {
			machine.Pause(d)
		}
	})
}

// SetNetwork sets the conditions of all links.
func (s *Sim) SetNetwork(c labrpc.Conditions) {
	text := fmt.Sprintf("network: delay %v to %v, loss %.0f%%, duplicates %.0f%%, late %.0f%% by up to %v",
		c.Delay, c.Delay+c.Jitter, 100*c.Loss, 100*c.Duplicate, 100*c.Late, c.LateBy)
	s.setConditions(fault{"network", nil, text}, c, s.net.SetConditions)
}

// SetLink sets the conditions of the link from one node to another.
func (s *Sim) SetLink(from, to int, c labrpc.Conditions) {
	text := fmt.Sprintf("link %d→%d: loss %.0f%%, delay %v to %v", from, to, 100*c.Loss, c.Delay, c.Delay+c.Jitter)
	if c.Duplicate > 0 {
		text += fmt.Sprintf(", duplicates %.0f%%", 100*c.Duplicate)
	}
	s.setConditions(fault{"link", []int{from, to}, text}, c, s.net.Link(from, to).SetConditions)
}

// CutLink cuts the link from one node to another, in this direction.
func (s *Sim) CutLink(from, to int) {
	s.blockLinks(func() { s.changeLink("cut", from, to, (*labrpc.Link).Cut) })
}

// MendLink undoes CutLink.
func (s *Sim) MendLink(from, to int) { s.changeLink("mend", from, to, (*labrpc.Link).Mend) }

// HoldLink makes messages wait at the end of the link from one node to another.
func (s *Sim) HoldLink(from, to int) {
	s.blockLinks(func() { s.changeLink("hold", from, to, (*labrpc.Link).Hold) })
}

// ReleaseLink undoes HoldLink. The messages that waited arrive now.
func (s *Sim) ReleaseLink(from, to int) { s.changeLink("release", from, to, (*labrpc.Link).Release) }

func (s *Sim) changeLink(kind string, from, to int, change func(*labrpc.Link)) {
	f := fault{kind, []int{from, to}, fmt.Sprintf("%s %d→%d", kind, from, to)}
	s.doUnless(kind == "mend" || kind == "release", f, func() { change(s.net.Link(from, to)) })
}

// Disconnect cuts all links of nodes. It restores links that Partition, Star and CutLink have cut
// between the others.
func (s *Sim) Disconnect(nodes ...int) {
	s.do(fault{"disconnect", nodes, fmt.Sprintf("disconnect %v", nodes)}, func() { s.setDisconnected(true, nodes) })
}

// Connect undoes Disconnect. It also restores links that Partition, Star and CutLink have cut.
func (s *Sim) Connect(nodes ...int) {
	s.step()
	s.fault("connect %v", nodes)
	s.setDisconnected(false, nodes)
}

func (s *Sim) setDisconnected(disconnected bool, nodes []int) {
	for _, i := range nodes {
		s.nodes[i].disconnected.Store(disconnected)
	}
	s.setLinks(func(i, j int) (cut bool) { return s.nodes[i].disconnected.Load() || s.nodes[j].disconnected.Load() })
}

// setLinks cuts the links for which the function returns true, and restores the others.
func (s *Sim) setLinks(cut func(from, to int) bool) {
	s.blockLinks(func() {
		for i := range s.nodes {
			for j := range s.nodes {
				switch {
				case i == j:
				case cut(i, j):
					s.net.Link(i, j).Cut()
				default:
					s.net.Link(i, j).Mend()
				}
			}
		}
	})
}

// connectAll marks all nodes as connected. It does not change links.
func (s *Sim) connectAll() {
	for _, n := range s.nodes {
		n.disconnected.Store(false)
	}
}

// Connected reports whether a node is running and not disconnected.
func (s *Sim) Connected(node int) bool { return s.IsUp(node) && !s.nodes[node].disconnected.Load() }

// connected returns the nodes that are running and not disconnected.
func (s *Sim) connected() (all []int) {
	for i := range s.nodes {
		if s.Connected(i) {
			all = append(all, i)
		}
	}
	return all
}

// Partition cuts all links between nodes that are not in the same group. A node may be in two
// groups. Partition undoes Disconnect and earlier partitions.
func (s *Sim) Partition(groups ...[]int) {
	s.do(fault{"partition", nil, fmt.Sprintf("partition %v", groups)}, func() {
		s.connectAll()
		s.setLinks(func(i, j int) (cut bool) {
			hasBoth := func(group []int) bool { return slices.Contains(group, i) && slices.Contains(group, j) }
			return !slices.ContainsFunc(groups, hasBoth)
		})
	})
}

// Star cuts all links except those between the centre and the given nodes. It undoes Disconnect
// and earlier partitions.
func (s *Sim) Star(centre int, nodes ...int) {
	s.do(fault{"star", []int{centre}, fmt.Sprintf("star: %d reaches %v", centre, nodes)}, func() {
		s.connectAll()
		s.setLinks(func(i, j int) (cut bool) {
			return !(i == centre && slices.Contains(nodes, j) || j == centre && slices.Contains(nodes, i))
		})
	})
}

// Heal undoes CutLink, HoldLink, Disconnect and Partition for all nodes.
func (s *Sim) Heal() {
	s.step()
	s.fault("heal")
	s.healLinks()
}

// stopFaults ends all faults except that nodes are down. blocked is the fate of the messages of a block.
func (s *Sim) stopFaults(blocked Fate) {
	s.changes.settling.Store(int64(s.Now()))
	s.StopStalls()
	s.stalls.thaw(s.Others())
	s.setGate(nil, blocked)
	s.healLinks()
	s.net.SetConditions(labrpc.Reliable)
	for _, n := range s.nodes {
		n.storage.removeCrashPoint()
		n.storage.afterSaves(nil)
	}
}

func (s *Sim) healLinks() {
	s.connectAll()
	for i := range s.nodes {
		for j := range s.nodes {
			s.net.Link(i, j).Mend()
			s.net.Link(i, j).Release()
		}
	}
}

// Nemesis chooses a random fault: it disconnects a node, heals all links, restarts a node, or
// cuts off a minority. Each of the further faults is as likely, and gets a random node. All nodes
// must be running, and are running afterwards.
func (s *Sim) Nemesis(further ...func(node int)) {
	switch node, kind := s.Rand.IntN(s.Size()), s.Rand.IntN(4+len(further)); kind {
	case 0:
		s.Disconnect(node)
	case 1:
		s.Heal()
	case 2:
		s.Reboot(node)
	case 3:
		order, minority := s.Rand.Perm(s.Size()), (s.Size()-1)/2
		s.Partition(order[:minority], order[minority:])
	default:
		further[kind-4](node)
	}
}

// A serviceDelay delays the service of a replica for each message from the apply channel.
type serviceDelay struct {
	latest atomic.Pointer[delaySetting]
}

type delaySetting struct {
	takes   time.Duration
	changed chan struct{} // closed when the delay changes
	count   func()        // counts the fault
}

// SlowService makes the service of a replica take d for every message from the apply channel. 0
// undoes it.
func (c *Cluster) SlowService(replica int, d time.Duration) {
	text := fmt.Sprintf("the service of replica %d takes %v a message", replica, d)
	c.doUnless(d == 0, fault{"slow-service", []int{replica}, text}, func() { c.delays[replica].set(c.Sim, d) })
}

func (d *serviceDelay) set(s *Sim, takes time.Duration) {
	if before := d.latest.Swap(&delaySetting{takes, make(chan struct{}), s.countFaultOnce()}); before != nil {
		close(before.changed)
	}
}

// wait delays the service for one message. If the delay changes meanwhile, wait ends a moment later,
// at another instant for each replica.
func (d *serviceDelay) wait(s *Sim, replica int) {
	slow := d.latest.Load()
	if slow == nil || slow.takes == 0 {
		return
	}
	slow.count()
	done, cancel := s.timer(0, slow.takes)
	select {
	case <-done:
	case <-slow.changed:
		cancel()
		s.net.Sleep(time.Duration(replica+1) * 10 * time.Microsecond)
	}
}
