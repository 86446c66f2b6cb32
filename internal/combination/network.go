package combination

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A round partitions the network by holding messages rather than by dropping them, so that it can decide later whether
// and when they arrive. A held message stays held until release selects it, or until the probe.

// These are the delays with which held messages arrive.
const (
	atOnce    = labrpc.Fate(0)
	overtaken = labrpc.Fate(time.Millisecond)
)

// cutOff makes replicas absent. It ignores none.
func (r *round) cutOff(replicas ...int) {
	for _, i := range replicas {
		if i != none && !slices.Contains(r.absent, i) {
			r.absent = append(r.absent, i)
		}
	}
	r.updateNetwork()
}

// reconnect undoes cutOff for a replica, and restarts it if it is down.
func (r *round) reconnect(replica int) {
	if !r.c.IsUp(replica) {
		r.c.Restart(replica)
	}
	r.absent = slices.DeleteFunc(r.absent, func(i int) bool { return i == replica })
	r.updateNetwork()
}

// connectAbsent lets the absent replicas reach each other and all non-voters, until the network is updated again. A
// Raft that counts the wrong replicas can then find a quorum on both sides.
func (r *round) connectAbsent() {
	side := slices.DeleteFunc(r.present(), r.c.Members().Votes)
	r.c.Block(slices.Concat(r.absent, side), sim.BlockAll, sim.Keep)
}

// updateNetwork makes the network follow r.absent and r.candidate.
func (r *round) updateNetwork() { r.holdFrom() }

// holdFrom is like updateNetwork, but also holds the messages from some replicas until the next update. hasHeld
// reports whether that has stopped a message which would have arrived otherwise.
func (r *round) holdFrom(senders ...int) (hasHeld func() bool) {
	// The gate runs on other goroutines, so it uses copies.
	absent := slices.Clone(r.absent)
	candidate := r.candidate
	var held atomic.Bool

	r.c.BlockIf(r.describeBlock(senders), func(from, to int, m *trace.Message) bool {
		if slices.Contains(absent, from) || slices.Contains(absent, to) {
			return true
		}
		if slices.Contains(senders, from) {
			held.Store(true)
			return true
		}
		return candidate != none && from != candidate && !sim.IsReply(m) && (to != candidate || isKnownRequest(m))
	})
	held.Store(false) // A new gate also sees the messages that were held before.
	return held.Load
}

// holdEntriesToVictim keeps the absent replicas cut off, and holds the entries and snapshots for the victim until the
// next update of the network.
func (r *round) holdEntriesToVictim() {
	absent := slices.Clone(r.absent)
	victim := r.victim
	what := append(r.describeBlock(nil), fmt.Sprintf("entries and snapshots to %d", victim))
	r.c.BlockIf(what, func(from, to int, m *trace.Message) bool {
		hasData := isSnapshot(m) || m.Raft != nil && len(m.Raft.Entries) > 0
		return slices.Contains(absent, from) || slices.Contains(absent, to) || to == victim && hasData
	})
}

func isSnapshot(m *trace.Message) bool {
	return m.Raft != nil && m.Raft.Kind == raftiface.MessageInstallSnapshot
}

// isKnownRequest reports whether a message that is not known to be a reply is certainly a request.
func isKnownRequest(m *trace.Message) bool {
	return m.Raft != nil && m.Raft.Kind != raftiface.MessageOther
}

// describeBlock lists the messages that holdFrom holds.
func (r *round) describeBlock(senders []int) (held []string) {
	if len(r.absent) > 0 {
		held = append(held, fmt.Sprintf("messages to and from %v", r.absent))
	}
	if len(senders) > 0 {
		held = append(held, fmt.Sprintf("messages from %v", senders))
	}
	if r.candidate != none {
		held = append(held, fmt.Sprintf("the requests of all replicas except %d", r.candidate))
	}
	return held
}

// release applies a fate to the held messages that a function selects, and returns their number.
func (r *round) release(selects labrpc.Gate, fate labrpc.Fate) (released int) {
	r.c.Step()
	r.c.Network().ReleaseGated(func(from, to int, m *trace.Message) bool {
		isSelected := selects(from, to, m)
		if isSelected {
			released++
		}
		return isSelected
	}, fate)

	switch {
	case released == 0:
	case fate == labrpc.Lose:
		r.c.Note("%d held messages are lost", released)
	default:
		r.c.Note("%d held messages arrive", released)
	}
	return released
}

// isBacklog selects the messages between the victim and its peers, except those to an absent replica.
func (r *round) isBacklog(from, to int, _ *trace.Message) bool {
	return (from == r.victim || to == r.victim) && !slices.Contains(r.absent, to)
}

func (r *round) isSnapshotForVictim(_, to int, m *trace.Message) bool {
	return to == r.victim && isSnapshot(m)
}

// releaseBacklog releases the backlog if its fate is one of the given ones.
func (r *round) releaseBacklog(due ...Backlog) {
	if !slices.Contains(due, r.want.Backlog) {
		return
	}

	fate := atOnce
	switch r.want.Backlog {
	case Lost:
		fate = labrpc.Lose
	case Reordered:
		r.reorderBacklog()
		return
	}

	released := r.release(r.isBacklog, fate)
	if released > 0 {
		r.reached.Backlog = r.want.Backlog
	}
}

type link struct{ from, to int }

// reorderBacklog releases the backlog such that the oldest message of each link arrives last.
func (r *round) reorderBacklog() {
	oldest := map[link]*trace.Message{}
	r.release(func(from, to int, m *trace.Message) bool {
		if oldest[link{from, to}] != nil || !r.isBacklog(from, to, m) {
			return false
		}
		oldest[link{from, to}] = m
		return true
	}, overtaken)

	stop := r.watch(isOvertaken(oldest))
	r.release(r.isBacklog, atOnce)
	r.confirmLater(func() {
		wasOvertaken := stop()
		if wasOvertaken {
			r.reached.Backlog = Reordered
		}
	})
}

// reserveElection lets only one replica win the next election, by holding the others' heartbeats and vote requests.
func (r *round) reserveElection(candidate int) {
	r.candidate = candidate
	r.updateNetwork()
}

// openElection undoes reserveElection.
func (r *round) openElection() {
	if r.candidate != none {
		r.reserveElection(none)
	}
}

// returnBystander reconnects the bystander, if it is absent. The messages that it has missed are lost, so that it has
// to get their entries from the current leader.
func (r *round) returnBystander() {
	if !slices.Contains(r.absent, r.bystander) {
		return
	}
	r.reconnect(r.bystander)
	r.release(func(from, to int, _ *trace.Message) bool { return to == r.bystander }, labrpc.Lose)
}
