package monitor

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// A transition is what a node does between two Readys. If it has neither an input nor a tick, it is local work such as
// a completed write.
type transition struct {
	input   *raftpb.Message // from a peer, or with term 0 for a call; may be nil
	isTick  bool
	changes int // the number of membership changes that were applied

	before, after state
	sent          []*raftpb.Message // to peers, including those that wait for a write
}

// A state is what the library shows of a node.
type state struct {
	raft.BasicStatus
	lastIndex uint64
	members   []member
}

// A member is a voter or learner. Unless the node leads, only its id and IsLearner have a meaning.
type member struct {
	id uint64
	tracker.Progress
}

func (n *Node) state() state {
	s := state{BasicStatus: n.BasicStatus(), lastIndex: n.log.lastIndex()}
	s.members = make([]member, 0, len(n.next.before.members))
	n.WithProgress(func(id uint64, kind raft.ProgressType, progress tracker.Progress) {
		progress.IsLearner = kind == raft.ProgressTypeLearner
		s.members = append(s.members, member{id, progress})
	})
	return s
}

func (s *state) leads() bool { return s.RaftState == raft.StateLeader }

// member returns the member with an ID, or nil.
func (s *state) member(id uint64) *member {
	for i := range s.members {
		if s.members[i].id == id {
			return &s.members[i]
		}
	}
	return nil
}

func (s *state) isVoter(id uint64) bool {
	m := s.member(id)
	return m != nil && !m.IsLearner
}

func (s *state) String() string {
	text := fmt.Sprintf("%v term=%d vote=%d lead=%d applied=%d commit=%d last=%d",
		s.RaftState, s.GetTerm(), s.GetVote(), s.Lead, s.Applied, s.GetCommit(), s.lastIndex)
	if s.leads() {
		for _, m := range s.members {
			text += fmt.Sprintf("; %d: %v match=%d next=%d paused=%t", m.id, m.State, m.Match, m.Next, m.isPaused())
		}
	}
	return text
}

// isPaused does not call Progress.IsPaused, which is among the code that is being checked.
func (m *member) isPaused() bool { return m.MsgAppFlowPaused || m.State == tracker.StateSnapshot }

// outgoing returns the messages of a Ready that go to peers.
func (n *Node) outgoing(ready raft.Ready) (all []*raftpb.Message) {
	for _, m := range ready.Messages {
		all = append(all, m)
		all = append(all, m.GetResponses()...)
	}
	return slices.DeleteFunc(all, func(m *raftpb.Message) bool {
		return m.GetTo() == n.config.ID || raft.IsLocalMsgTarget(m.GetTo())
	})
}

// got reports whether the input has one of the types, and is not from an earlier term.
func (t *transition) got(types ...raftpb.MessageType) bool {
	return t.input != nil && slices.Contains(types, t.input.GetType()) && !t.isStale()
}

func (t *transition) isStale() bool {
	return t.input.GetTerm() != 0 && t.input.GetTerm() < t.before.GetTerm()
}

func (t *transition) heardLeader() bool {
	return t.got(raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap)
}

func (t *transition) keepsTerm() bool    { return t.before.GetTerm() == t.after.GetTerm() }
func (t *transition) keepsLeading() bool { return t.before.leads() && t.after.leads() }

// sends reports whether any peer gets a message of one of the types.
func (t *transition) sends(types ...raftpb.MessageType) bool {
	return slices.ContainsFunc(t.sent, func(m *raftpb.Message) bool { return slices.Contains(types, m.GetType()) })
}

// sentTo returns the first message to a peer that has one of the types, or nil.
func (t *transition) sentTo(id uint64, types ...raftpb.MessageType) *raftpb.Message {
	for _, m := range t.sent {
		if m.GetTo() == id && slices.Contains(types, m.GetType()) {
			return m
		}
	}
	return nil
}

// reply is like sentTo for the sender of the input.
func (t *transition) reply(types ...raftpb.MessageType) *raftpb.Message {
	return t.sentTo(t.input.GetFrom(), types...)
}

func (t *transition) String() string {
	input := "local work"
	switch {
	case t.isTick:
		input = "a tick"
	case t.input != nil:
		input = describe(t.input)
	}

	text := fmt.Sprintf("node ID %d before: %v\ninput: %s", t.before.ID, &t.before, input)
	for _, m := range t.sent {
		text += "\nsent: " + describe(m)
	}
	if t.after.ID != raft.None {
		text += "\nafter: " + t.after.String()
	}
	return text
}

func describe(m *raftpb.Message) string {
	return fmt.Sprintf("%v %d->%d term=%d index=%d entries=%d commit=%d reject=%t", m.GetType(),
		m.GetFrom(), m.GetTo(), m.GetTerm(), m.GetIndex(), len(m.GetEntries()), m.GetCommit(), m.GetReject())
}
