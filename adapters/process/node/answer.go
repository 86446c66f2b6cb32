package node

import (
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// An Answer is a node's answer to an event.
type Answer struct {
	Term    int
	Leader  bool
	Index   int  // of the command; 0 unless the event is Start and the node accepts it
	OK      bool // whether the node accepts a Transfer or a Change
	actions []action
}

// An action performs an action of the protocol. The caller holds r.mu. If the replica crashes at a save, the later actions
// have no effect, because the network and the disk of a crashed replica ignore them.
type action func(r *Raft)

// Decode parses the answer to an event. The cluster has the given number of replicas.
// Decode returns a [Mistake] if the answer does not follow the protocol.
func Decode(line []byte, to Event, replicas int) (a Answer, err error) {
	defer catch(&err)
	o := parse(line).object("term", "leader", "index", "ok", "actions")
	a.Term = o.get("term").integer(0)
	a.Leader = o.get("leader").boolean()
	if v, found := o.findIn(to.Event, "index", Start); found {
		a.Index = v.integer(0)
		if a.Index > 0 && !a.Leader {
			v.wrong("0 or no index, because only a leader accepts a command and leader is false")
		}
	}
	if v, found := o.findIn(to.Event, "ok", Transfer, Change); found {
		a.OK = v.boolean()
	}
	for _, v := range o.each("actions") {
		a.actions = append(a.actions, v.action(replicas))
	}
	return a, nil
}

// actions has a function for each action that parses its fields. No action is performed before the whole answer is parsed.
var actions = map[string]func(v value, replicas int) action{
	"save": func(v value, _ int) action {
		o := v.object("state", "snapshot")
		state := o.get("state").raw
		if s, found := o.find("snapshot"); found {
			snapshot := s.bytes()
			return func(r *Raft) { r.env.Persister.Save(state, snapshot) }
		}
		return func(r *Raft) { r.env.Persister.Save(state, r.env.Persister.ReadSnapshot()) }
	},
	"send": func(v value, replicas int) action {
		o := v.object("to", "body")
		to, body := o.get("to").replica(replicas), o.get("body").json()
		return func(r *Raft) { r.env.Peers[to].Send("Raft.Receive", &Message{From: r.env.Me, Body: body}) }
	},
	"timer": func(v value, _ int) action {
		o := v.object("id", "after")
		id, after := o.get("id").name(), time.Duration(o.get("after").integer(1))
		return func(r *Raft) { r.timers.set(id, time.Now().Add(after)) }
	},
	"stop": func(v value, _ int) action {
		id := v.object("id").get("id").name()
		return func(r *Raft) { r.timers.stop(id) }
	},
	"apply": func(v value, _ int) action {
		o := v.object("index", "command")
		return deliver(raftiface.ApplyMsg{CommandValid: true, CommandIndex: o.get("index").integer(1), Command: o.get("command").command()})
	},
	"install": func(v value, replicas int) action {
		o := v.object("index", "snapshot", "members")
		msg := raftiface.ApplyMsg{SnapshotValid: true, SnapshotIndex: o.get("index").integer(1), Snapshot: o.get("snapshot").bytes()}
		if m, found := o.find("members"); found {
			msg.Membership = m.members(replicas)
		}
		return deliver(msg)
	},
	"configuration": func(v value, replicas int) action {
		o := v.object("index", "members")
		return deliver(raftiface.ApplyMsg{MembershipValid: true, MembershipIndex: o.get("index").integer(1), Membership: o.get("members").members(replicas)})
	},
	"read": func(v value, _ int) action {
		o := v.object("id", "index", "ok")
		id, result := o.get("id").integer(1), readResult{ok: o.get("ok").boolean()}
		if result.ok {
			result.index = o.get("index").integer(0)
		}
		return func(r *Raft) { r.reads.answer(id, result) }
	},
	"log": func(v value, _ int) action {
		text := v.text()
		return func(r *Raft) { r.env.Logf("%s", text) }
	},
}

// deliver returns the action that passes a message to the service.
func deliver(msg raftiface.ApplyMsg) action { return func(r *Raft) { r.queue.add(msg) } }

// action parses an object whose only field is the name of an action.
func (v value) action(replicas int) action {
	o := v.anyObject()
	for name, inner := range o.fields {
		if read := actions[name]; read != nil && len(o.fields) == 1 {
			return read(inner, replicas)
		}
	}
	v.wrong("an object with one of the fields save, send, timer, stop, apply, install, configuration, read and log")
	return nil
}
