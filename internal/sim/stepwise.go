package sim

import (
	"slices"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A MessageClass selects messages by their content.
type MessageClass struct {
	Name     string                    // a plural for the trace, such as "vote requests"
	Contains func(*trace.Message) bool // runs under the network's lock
}

// ClassOf returns the class of the readable messages of a kind.
func ClassOf(name string, kind raftiface.MessageKind) MessageClass {
	contains := func(m *trace.Message) bool { return m.Raft != nil && m.Raft.Kind == kind }
	return MessageClass{Name: name, Contains: contains}
}

// HoldAll holds back all messages between nodes until [Sim.Unblock], so that a scenario can deliver them step by step.
func (s *Sim) HoldAll() {
	s.Inject("block", nil, "block: the network holds back all messages", func() {
		s.CountFault()
		s.setGate(func(from, to int, _ *trace.Message) bool { return from != to && max(from, to) < s.Size() }, Keep)
	})
}

// HoldOnly narrows [Sim.HoldAll] to the messages between one node and its peers. Messages that are held stay held.
func (s *Sim) HoldOnly(node int) {
	s.Step()
	s.Note("the network now holds back only the messages to and from %d", node)
	s.setGate(func(from, to int, _ *trace.Message) bool {
		return (from == node) != (to == node) && max(from, to) < s.Size()
	}, Keep)
}

// DeliverHeld delivers the messages of a class from one node to some others that the network has held so far, and
// reports whether there were any.
func (s *Sim) DeliverHeld(class MessageClass, sender int, receivers ...int) (found bool) {
	s.Step()
	s.Note("the held %s from %d to %v arrive", class.Name, sender, receivers)
	const atOnce labrpc.Fate = 0
	s.net.ReleaseGated(func(from, to int, m *trace.Message) bool {
		isSelected := from == sender && slices.Contains(receivers, to) && class.Contains(m)
		found = found || isSelected
		return isSelected
	}, atOnce)
	return found
}

// DropHeld loses the messages of a class that the network has held so far.
func (s *Sim) DropHeld(class MessageClass) {
	s.Step()
	s.Note("the held %s are lost", class.Name)
	s.net.ReleaseGated(func(_, _ int, m *trace.Message) bool { return class.Contains(m) }, labrpc.Lose)
}
