package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Form says which messages between the victims of [Sim.Block] and the other replicas must wait.
type Form string

// These are the forms. A message that raftcheck cannot read has no entries, and is not about an election.
const (
	Apart     Form = "all"      // all messages
	Mute      Form = "from"     // messages from the victims
	Deaf      Form = "to"       // messages to the victims
	Entries   Form = "entries"  // entries and snapshots
	Elections Form = "election" // all messages except entries, heartbeats, snapshots and their replies
	Half      Form = "half"     // a random half of the messages
	// Others blocks the messages among the other replicas, and those of the leader if it is not a victim. So a victim
	// is likely to win the next election.
	Others Form = "others"
)

// Forms has all forms.
var Forms = []Form{Apart, Mute, Deaf, Entries, Elections, Half, Others}

// A Fate says what happens to waiting messages when their block ends.
type Fate string

// These are the fates.
const (
	Deliver Fate = "deliver" // They arrive in order.
	Lose    Fate = "lose"    // They are lost.
	Shuffle Fate = "shuffle" // A third is lost, and the rest arrives in random order.
	Keep    Fate = "keep"    // They wait until the next block ends.
)

// Fates has all fates.
var Fates = []Fate{Deliver, Lose, Shuffle, Keep}

// Block makes messages between some victims and the other replicas wait, also those in flight. There is only one block
// at a time, so this ends the one before.
func (s *Sim) Block(victims []int, form Form, earlier Fate) {
	text := fmt.Sprintf("block %v: %s; earlier messages: %s", victims, form.describe(), earlier)
	s.do(fault{"block", victims, text}, func() {
		count, waits := s.countFaultOnce(), form.gate(victims, s.Roles().Leader)
		s.victims = victims
		s.setGate(func(from, to int, m *trace.Message) bool {
			if max(from, to) >= s.Size() || from == to || !waits(from, to, m) {
				return false
			}
			count()
			return true
		}, earlier)
	})
}

// Unblock ends the block.
func (s *Sim) Unblock(earlier Fate) {
	s.step()
	s.fault("unblock; earlier messages: %s", earlier)
	s.setGate(nil, earlier)
}

func (s *Sim) setGate(gate labrpc.Gate, earlier Fate) {
	s.net.SetGate(gate, func() labrpc.Fate {
		switch {
		case earlier == Deliver:
			return 0
		case earlier == Keep:
			return labrpc.Keep
		case earlier == Lose || s.Rand.IntN(3) == 0:
			return labrpc.Lose
		}
		return labrpc.Fate(s.Rand.Int64N(int64(time.Millisecond)))
	})
}

func (f Form) describe() string {
	return map[Form]string{
		Apart: "messages from and to them wait", Mute: "messages from them wait", Deaf: "messages to them wait",
		Entries: "entries from and to them wait", Elections: "messages about elections from and to them wait",
		Half: "half of the messages from and to them wait", Others: "only their messages pass",
	}[f]
}

func (f Form) gate(victims []int, leader int) labrpc.Gate {
	return func(from, to int, m *trace.Message) bool {
		isFrom, isTo := slices.Contains(victims, from), slices.Contains(victims, to)
		switch {
		case f == Others:
			return !isFrom && (!isTo || from == leader)
		case isFrom == isTo:
			return false
		case f == Mute:
			return isFrom
		case f == Deaf:
			return isTo
		case f == Entries:
			return m.Raft != nil && (len(m.Raft.Entries) > 0 || m.Raft.Kind == raftiface.MessageInstallSnapshot)
		case f == Elections:
			return m.Raft != nil && m.Raft.Kind <= raftiface.MessageRequestVoteReply
		case f == Half:
			return m.ID>>20&1 == 0
		}
		return true
	}
}
