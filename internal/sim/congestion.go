package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/fields"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// Raft guarantees progress only while messages arrive well within its timeouts (§5.6), so a correct cluster may stall
// as long as large messages cross a slow link or reach a slow disk. When a [Deadline] expires in that state, the
// simulator records a warning and makes the links and disks fast. A cluster that stays stalled after that violates
// liveness.
//
// A snapshot livelock gets no such help. If a snapshot reaches a follower again and again, from a leader that the
// follower still accepts, then the network does its job, and the replicas fail to use what it delivers. Ballast
// inflates chunks that the leader has paced for their real size, though. So if a link loses most of those, it does
// become fast, and the rerun with padding decides whether the warning stands.

// livelockCopies is how many times over a snapshot must have arrived before the transfer can count as a livelock. It
// leaves room for a slow transfer that sends each chunk twice.
const livelockCopies = 6

// unusedCopies replaces livelockCopies for snapshots that arrive in one message, where one copy should be enough.
const unusedCopies = 3

// fastLink is the bandwidth of a link after congestion is relieved, in bytes per second (1 Gbit/s).
const fastLink = 125_000_000

// A transfer describes the deliveries of one snapshot by one leader since a fault was last injected or healed.
type transfer struct {
	leader   int
	term     int
	index    int           // the last index that the snapshot covers
	first    time.Duration // the time of the first delivery
	last     time.Duration // the time of the latest delivery
	messages int
	bytes    int // including ballast
	lost     int // the chunks that did not arrive in the meantime
}

// An inbound records the large snapshots that a node has received. It is guarded by sizes.mu.
type inbound struct {
	term     int // the highest term in any message that the node has sent
	transfer transfer
	// unused has the arrival times of whole snapshots from any current leader, since the node last installed one and
	// since a fault was last injected or healed.
	unused []time.Duration
}

// recordTerm records the term of a message that a node sends, so that recordTransfer can recognize snapshots from
// deposed leaders, which the node is right to ignore.
func (s *Sim) recordTerm(e trace.Event) {
	m := e.Message.Raft
	if m == nil || !fields.IsInPaper(m.Kind) || e.From >= s.Size() {
		return
	}
	s.sizes.mu.Lock()
	defer s.sizes.mu.Unlock()
	in := &s.nodes[e.From].inbound
	in.term = max(in.term, m.Term)
}

// recordInstall records that a node has saved a snapshot that it received.
func (s *Sim) recordInstall(n *node) {
	s.sizes.mu.Lock()
	defer s.sizes.mu.Unlock()
	n.inbound.unused = nil
}

// recordTransfer records that a snapshot, or a chunk of one, was delivered.
func (s *Sim) recordTransfer(e trace.Event) {
	s.sizes.mu.Lock()
	defer s.sizes.mu.Unlock()

	m := e.Message.Raft
	in := &s.nodes[e.To].inbound
	outageEnd := time.Duration(s.outageEnd.Load())
	in.unused = slices.DeleteFunc(in.unused, func(at time.Duration) bool { return at <= outageEnd })
	if m.Term >= in.term && s.sizes.isWhole(e.Message) {
		in.unused = append(in.unused, e.At)
	}

	t := &in.transfer
	isSame := t.leader == e.From && t.term == m.Term && t.index == m.Last.Index
	if !isSame || t.first <= outageEnd {
		*t = transfer{leader: e.From, term: m.Term, index: m.Last.Index, first: e.At}
	}

	t.last = e.At
	t.messages++
	t.bytes += e.Message.Size
}

// recordLostChunk records that a chunk of a snapshot was lost.
func (s *Sim) recordLostChunk(e trace.Event) {
	s.sizes.mu.Lock()
	defer s.sizes.mu.Unlock()

	if t := &s.nodes[e.To].inbound.transfer; t.leader == e.From {
		t.lost++
	}
}

// describeLivelock describes a follower that has received the same large snapshot for much longer than a transfer
// takes, and still did so after the given time. It returns "" if there is none. It also reports whether the link has
// lost at least half of that snapshot's chunks. The caller holds s.sizes.mu.
func (s *Sim) describeLivelock(recentSince time.Duration) (fact string, losesChunks bool) {
	ballast := int(s.sizes.ballast.Load())
	if ballast == 0 {
		return "", false
	}

	for _, n := range s.nodes {
		t := n.inbound.transfer
		if t.last > recentSince && t.last-t.first > s.dataTime() && t.bytes >= livelockCopies*ballast {
			return fmt.Sprintf("replica %d keeps sending its snapshot up to index %d, although the messages arrive: "+
					"in term %d, replica %d received %d of them within %v, %d times the size of the snapshot",
					t.leader, t.index, t.term, n.number, t.messages, rounded(t.last-t.first), t.bytes/ballast),
				t.lost >= t.messages
		}

		unused := n.inbound.unused
		if len(unused) < unusedCopies {
			continue
		}
		if last := unused[len(unused)-1]; last > recentSince && last-unused[0] > s.dataTime() {
			return fmt.Sprintf("replica %d received a snapshot from its leader %d times within %v, "+
				"and none of them let it make progress", n.number, len(unused), rounded(last-unused[0])), false
		}
	}
	return "", false
}

// relieveCongestion is called when a wait that began at the given time has expired. If slow messages can explain that,
// it warns, and makes links and disks fast for the rest of the run. It returns the time by which the last slow message
// has been delivered and saved, or 0 if the run has not been relieved.
func (s *Sim) relieveCongestion(begin time.Duration) (drained time.Duration) {
	if !s.sizes.isLimited.Load() || s.system.IsSupervised || s.HasEnded() {
		return time.Duration(s.sizes.drained.Load())
	}

	recentSince := (begin + s.Now()) / 2 // Only the second half of the wait counts as recent.
	s.sizes.mu.Lock()
	slow := s.sizes.slow
	livelock, losesChunks := s.describeLivelock(recentSince)
	s.sizes.mu.Unlock()
	mayBeBallast := losesChunks && !s.config.PadsSnapshots
	hasSlowMessages := slow.last.At > recentSince
	slowSave := time.Duration(s.sizes.slowSave.Load())
	if !hasSlowMessages && slowSave <= recentSince || livelock != "" && !mayBeBallast {
		return 0
	}

	warning := s.Failure(outcome.Congestion, fmt.Sprintf(
		"the cluster stalled for %v, and recovered only after raftcheck had made its links and disks fast",
		rounded(s.Now()-begin)))
	warning.IsLivelock = livelock != ""
	if hasSlowMessages {
		warning.What = append(warning.What, s.describeSlow(slow))
	} else {
		warning.What = append(warning.What,
			fmt.Sprintf("large snapshots kept a disk busy, the last one from %.6fs on", slowSave.Seconds()))
	}
	if election := s.triggers.LastElection(); election > recentSince {
		warning.What = append(warning.What, fmt.Sprintf("elections continued until %.6fs", election.Seconds()))
	}

	s.warn(warning)

	drained = max(s.Now()+s.dataTime(), s.net.BusyUntil())
	s.sizes.drained.Store(int64(drained))
	s.AllowOutage(drained - s.Now())
	s.removeLimits()
	return drained
}

// removeLimits undoes [Sim.SetBandwidths] and [Sim.Grow].
func (s *Sim) removeLimits() {
	s.Note("links and disks are fast from now on, because the cluster is congested")
	s.sizes.isLimited.Store(false)
	s.sizes.disk.Store(0)
	s.sizes.ballast.Store(0)
	s.net.SetBandwidth(fastLink)
}

// describeSlow describes a series of slow messages, which must not be empty.
func (s *Sim) describeSlow(slow series) string {
	return fmt.Sprintf("large messages were sent: %s. Its link needs %v to transfer it",
		slow.describe(0), s.net.TransferTime(slow.last.Message.Size).Round(time.Millisecond))
}

// explainSizes returns a liveness failure or a slow recovery with added facts about refused messages, slow messages and
// snapshot livelocks. It returns other failures unchanged.
func (s *Sim) explainSizes(f outcome.Failure) outcome.Failure {
	if f.Property.Class() != outcome.Liveness && f.Property != outcome.RecoveryTime {
		return f
	}

	s.sizes.mu.Lock()
	defer s.sizes.mu.Unlock()

	outageEnd := time.Duration(s.outageEnd.Load())
	recentSince := (outageEnd + f.At) / 2
	if fact := s.sizes.refused.describe(recentSince); fact != "" {
		f.Bug = "Message Too Large"
		f.Causes = append(f.Causes, fmt.Sprintf("the network refuses messages above MaxMessage, which is %s: %s",
			megabytes(s.MaxMessage()), fact))
		return f
	}
	if s.sizes.slow.last.At > outageEnd {
		f.What = append(f.What, s.describeSlow(s.sizes.slow))
	}
	if fact, _ := s.describeLivelock(recentSince); fact != "" {
		f.Causes = append(f.Causes, fact)
		f.IsLivelock = f.Property.Class() == outcome.Liveness
		if f.IsLivelock && !s.config.PadsSnapshots {
			f = s.explainBallast(f)
		}
	}
	return f
}

// explainBallast notes that a livelock may be an artifact of ballast. If the system cannot pad its snapshots, no second
// run can confirm the livelock, so the failure gets no verdict.
func (s *Sim) explainBallast(f outcome.Failure) outcome.Failure {
	f.Context = append(f.Context, fmt.Sprintf("the snapshot is actually small, but the network and the disks delay "+
		"it as if it were %s. A link drops a large message that would wait more than %v behind others",
		megabytes(int(s.sizes.ballast.Load())), labrpc.MaxQueueDelay))
	if !s.system.CanPad {
		leaveUnconfirmed(&f, "raftcheck can only pretend that the snapshot of a service is large")
	}
	return f
}

// ConfirmWithPadding chooses the result of a seed from two runs. first failed or warned with ballast, which only
// simulates large snapshots (see sizes.go), and padded is its rerun with [Config.PadsSnapshots]. A cluster that passes
// the rerun was merely misled about the size of its snapshots. isExcused means that the rerun has a failure that does
// not count. The function may modify the failures of both runs.
func ConfirmWithPadding(first, padded *record.Result, isExcused bool) *record.Result {
	const rerun = "a second run, with snapshots that really had this size, "
	f := padded.Failure
	hasRecovered := f == nil || f.Property.Class() == outcome.Performance && !f.EndedRun
	hasTransferred := padded.Guarantees[string(largeSnapshots)] > 0
	isViolation := f != nil && (f.Property.Class() == outcome.Safety ||
		f.Property == outcome.NoPanic || f.Property == outcome.ContractLeak || f.Property == outcome.LibraryGuarantee)

	// A warning stands unless the second run refutes it, finds something worse, or has no verdict.
	if !first.Failure.IsLivelock || first.Failure.Property == outcome.Congestion {
		isRefuted := hasRecovered && hasTransferred && (f == nil || isExcused)
		isLivelock := first.Failure.IsLivelock && f != nil && f.IsLivelock
		if isRefuted || (isViolation || isLivelock) && !isExcused {
			return padded
		}
		if f != nil && f.IsInconclusive() && !isExcused {
			purpose := fmt.Sprintf("to confirm the first run's %s warning", first.Failure.Property)
			f.Context = append(f.Context, "this was "+rerun+purpose)
			return padded
		}
		return first
	}

	switch {
	case hasRecovered && !hasTransferred:
		leaveUnconfirmed(first.Failure, rerun+"transferred none of them")
	case hasRecovered, isViolation:
		return padded
	case f.IsLivelock:
		first.Failure.Context = append(first.Failure.Context, rerun+"showed the livelock, too")
	default:
		leaveUnconfirmed(first.Failure, rerun+"ended with "+string(f.Property))
	}
	return first
}

// leaveUnconfirmed marks a livelock as a possible artifact of ballast, so that the run has no verdict. reason completes
// the phrase "There is no verdict, because".
func leaveUnconfirmed(f *outcome.Failure, reason string) {
	f.External = true
	f.What = append(f.What, "this is a bug unless your snapshot timeout grows with the snapshot's size, "+
		"in which case it should allow ten seconds in this test. There is no verdict, because "+reason)
}
