package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A BlockKind selects the messages that [Sim.Block] holds back.
type BlockKind string

// These are the kinds of blocks. A message that raftcheck cannot read counts as having no entries.
const (
	BlockAll      BlockKind = "all"     // all messages
	BlockOutbound BlockKind = "from"    // messages from the victims
	BlockInbound  BlockKind = "to"      // messages to the victims
	BlockEntries  BlockKind = "entries" // entries and snapshots
	// BlockOthers blocks the messages among the other replicas, and those of the leader if it is not a victim. So a
	// victim is likely to win the next election.
	BlockOthers BlockKind = "others"
	// BlockRequests blocks all messages except replies to the victims. So they get old answers, and learn nothing new.
	// If the first victim was also that of the last block, the same replicas stay with it.
	BlockRequests BlockKind = "requests"
	// BlockFirst blocks the first message of each kind on each link. The protocol goes on, and these messages get old.
	BlockFirst BlockKind = "first"
	// BlockVoters is BlockAll, but the other side keeps a quorum of the voters, and only voters.
	BlockVoters BlockKind = "voters"
)

// BlockKinds lists all kinds of blocks.
var BlockKinds = []BlockKind{
	BlockAll, BlockOutbound, BlockInbound, BlockEntries, BlockOthers, BlockRequests, BlockFirst, BlockVoters,
}

// A Fate says what happens to waiting messages when their block ends.
type Fate string

// These are the fates.
const (
	Deliver Fate = "deliver" // They arrive in order.
	Trickle Fate = "trickle" // They arrive in order, a millisecond apart. So their receiver acts between them.
	Lose    Fate = "lose"    // They are lost.
	Shuffle Fate = "shuffle" // A third is lost, and the rest arrives in random order.
	Keep    Fate = "keep"    // They wait until the next block ends.
)

// Fates lists all fates.
var Fates = []Fate{Deliver, Trickle, Lose, Shuffle, Keep}

// Block holds back messages between the victims and the other replicas, including messages in flight. Only one block
// is active at a time, so Block ends the previous one, and earlier decides what happens to the messages that it held.
// The first victim becomes [Roles.Victim].
func (s *Sim) Block(victims []int, kind BlockKind, earlier Fate) {
	s.Step()
	switch {
	case kind == BlockVoters:
		victims = s.minoritySide(victims)
	case kind == BlockRequests && len(s.victims) > 0 && s.victims[0] == victims[0]:
		victims = s.victims
	}

	text := fmt.Sprintf("block %v: the network holds back "+blockTexts[kind]+". %[2]s", victims, earlier.describe())
	s.injectNow(fault{kind: "block", nodes: victims, text: text}, func() {
		s.SetVictim(victims[0])
		countFault := s.countFaultOnce()
		holds := kind.gate(victims, s.Roles().Leader)
		s.victims = victims
		s.setGate(func(from, to int, m *trace.Message) bool {
			involvesClient := max(from, to) >= s.Size()
			if involvesClient || from == to {
				return false
			}
			isHeld := holds(from, to, m)
			if isHeld {
				countFault()
			}
			return isHeld
		}, earlier)
	})
}

// IsVictim reports whether a node is a victim of the latest [Sim.Block], and no probe has followed.
func (s *Sim) IsVictim(node int) bool { return slices.Contains(s.victims, node) }

// minoritySide returns the victims' side of a [BlockVoters] block: the first victim, as many of the other victims as a
// quorum can do without, and all non-voters.
func (s *Sim) minoritySide(victims []int) []int {
	members := s.Members()
	side := []int{victims[0]}
	for _, i := range slices.Concat(victims, s.Others()) {
		if slices.Contains(side, i) {
			continue
		}
		wouldRemain := func(j int) bool { return j != i && !slices.Contains(side, j) }
		isDispensableVictim := slices.Contains(victims, i) && members.Quorum(wouldRemain)
		if !members.Votes(i) || isDispensableVictim {
			side = append(side, i)
		}
	}
	return side
}

// BlockTo is like [Sim.Block], but holds back the messages to a node for which selects returns true. what describes
// them for the trace. The network calls selects under its lock, in the order of arrival. Messages that an earlier block
// holds arrive unless they are selected.
func (s *Sim) BlockTo(node int, what string, selects func(from int, m *trace.Message) bool) {
	text := fmt.Sprintf("block [%d]: the network holds back %s", node, what)
	s.Inject("block", []int{node}, text, func() {
		countFault := s.countFaultOnce()
		s.setGate(func(from, to int, m *trace.Message) bool {
			if to != node {
				return false
			}
			isHeld := selects(from, m)
			if isHeld {
				countFault()
			}
			return isHeld
		}, Deliver)
	})
}

// BlockIf is like [Sim.BlockTo] for messages between any two replicas, and messages that an earlier block holds stay
// held. what lists the selected messages for the trace. If it is empty, BlockIf only ends the earlier block.
func (s *Sim) BlockIf(what []string, selects labrpc.Gate) {
	if len(what) == 0 {
		s.Unblock(Keep)
		return
	}

	s.Inject("block", nil, "block: the network holds back "+strings.Join(what, ", and "), func() {
		countFault := s.countFaultOnce()
		s.setGate(func(from, to int, m *trace.Message) bool {
			isHeld := from != to && selects(from, to, m)
			if isHeld {
				countFault()
			}
			return isHeld
		}, Keep)
	})
}

// Unblock ends the block.
func (s *Sim) Unblock(earlier Fate) {
	s.Step()
	s.Note("unblock: the network lets new messages pass. %s", earlier.describe())
	s.setGate(nil, earlier)
}

// setGate replaces the network's gate, or removes it if gate is nil, and applies a fate to each message held so far.
func (s *Sim) setGate(gate labrpc.Gate, earlier Fate) {
	var last labrpc.Fate // the delay of the previous message under Trickle
	s.net.SetGate(gate, func() labrpc.Fate {
		switch earlier {
		case Deliver:
			return 0
		case Trickle:
			last += labrpc.Fate(time.Millisecond)
			return last
		case Keep:
			return labrpc.Keep
		case Lose:
			return labrpc.Lose
		}

		// The remaining fate is Shuffle.
		if s.Rand.IntN(3) == 0 {
			return labrpc.Lose
		}
		return labrpc.Fate(s.Rand.Int64N(int64(time.Millisecond)))
	})
}

// blockTexts say which messages wait. Each is a format for the victims.
var blockTexts = map[BlockKind]string{
	BlockAll: "all messages between %[1]v and the others", BlockVoters: "all messages between %[1]v and the others",
	BlockOutbound: "messages from %[1]v to the others", BlockInbound: "messages from the others to %[1]v",
	BlockEntries:  "entries and snapshots between %[1]v and the others",
	BlockOthers:   "messages among the others, and those of the leader unless it is in %[1]v",
	BlockRequests: "messages between %[1]v and the others, except replies to %[1]v",
	BlockFirst:    "the first message of each kind between %[1]v and the others",
}

func (f Fate) describe() string {
	return "Messages held so far " + map[Fate]string{
		Deliver: "arrive", Trickle: "arrive one by one", Lose: "are lost", Keep: "stay held",
		Shuffle: "arrive in random order or are lost",
	}[f]
}

// gate returns a function that reports whether a block of this kind holds back a message.
func (f BlockKind) gate(victims []int, leader int) labrpc.Gate {
	firsts := map[messageKind]*trace.Message{} // The network calls a gate under its lock.
	return func(from, to int, m *trace.Message) bool {
		fromVictim := slices.Contains(victims, from)
		toVictim := slices.Contains(victims, to)
		switch {
		case f == BlockOthers:
			return !fromVictim && (!toVictim || from == leader)
		case fromVictim == toVictim: // Both ends are on the same side.
			return false
		case f == BlockOutbound:
			return fromVictim
		case f == BlockInbound:
			return toVictim
		case f == BlockEntries:
			return m.Raft != nil && (len(m.Raft.Entries) > 0 || m.Raft.Kind == raftiface.MessageInstallSnapshot)
		case f == BlockRequests:
			return fromVictim || !IsReply(m)
		case f == BlockFirst:
			kind := kindOf(from, to, m)
			if firsts[kind] == nil {
				firsts[kind] = m
			}
			return firsts[kind] == m
		}
		return true
	}
}

// A messageKind is a class of messages, of which [BlockFirst] holds back the first.
type messageKind struct {
	from, to   int
	method     string
	raft       raftiface.MessageKind
	isReply    bool
	hasEntries bool // A reply has the entries of its request.
}

func kindOf(from, to int, m *trace.Message) messageKind {
	kind := messageKind{from: from, to: to, method: m.Method, isReply: IsReply(m)}
	if request := cmp.Or(m.Request, m); request.Raft != nil {
		kind.raft = request.Raft.Kind
		kind.hasEntries = len(request.Raft.Entries) > 0
	}
	return kind
}

// IsReply reports whether a message is the reply to a call, or a datagram that was read as a reply.
func IsReply(m *trace.Message) bool {
	replies := []raftiface.MessageKind{
		raftiface.MessageRequestVoteReply, raftiface.MessageAppendEntriesReply, raftiface.MessageInstallSnapshotReply,
		raftiface.MessagePreVoteReply,
	}
	return m.Request != nil || m.Raft != nil && slices.Contains(replies, m.Raft.Kind)
}
