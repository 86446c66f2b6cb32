package sim

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// Large messages and saves take time. That is not a fault, so it stays when the faults stop, and timeouts grow with it.
//
// Real snapshots of several megabytes would have to be copied at each save. Instead, snapshots stay small, and the
// simulator charges for extra bytes that do not exist, called ballast. Ballast slows down the link and the disk of a
// replica that receives a snapshot. It does not slow down a replica that takes one, because real systems write their
// own snapshots in the background (thesis, section 5.1.1).
//
// Ballast misleads a Raft whose timeouts or chunks follow the size of the snapshot. So a livelock under ballast needs
// to be confirmed by a second run with [Config.PadsSnapshots], in which the service adds these bytes for real.

// sizes has the state of [Sim.SetBandwidths] and [Sim.Grow].
type sizes struct {
	isLimited atomic.Bool  // SetBandwidths is in effect
	disk      atomic.Int64 // bytes per second; 0 means that saves take no time
	ballast   atomic.Int64 // the simulated extra size of each snapshot, in bytes
	whole     atomic.Int64 // the real size of the largest snapshot; a smaller message is a part of one
	largest   atomic.Int64 // the most real bytes that a node has saved
	drained   atomic.Int64 // see relieveCongestion
	slowSave  atomic.Int64 // when a node last began to save a snapshot that keeps its disk busy for long

	mu      sync.Mutex
	slow    series // messages that occupy their link for long; guarded by mu
	refused series // messages above MaxMessage; guarded by mu
}

// A series counts messages of a sort since a fault was last injected or healed.
type series struct {
	last  trace.Event
	count int
}

// largeSnapshots counts, among the guarantees of a run, how often a replica has saved a snapshot with ballast.
const largeSnapshots Guarantee = "large-snapshots"

// slowTransfer is the minimum transfer time at which a message can interfere with an election timer.
const slowTransfer = 20 * time.Millisecond

// SetBandwidths sets the bandwidth of all links and disks, in bytes per second. 0 selects the default, which is a
// gigabit per second for links and unlimited for disks.
func (s *Sim) SetBandwidths(link, disk int) {
	s.Require(s.config.Demands(LimitedBandwidth), "the run needs slow links or disks, which this test disables")
	s.Step()
	s.sizes.isLimited.Store(true)
	if link > 0 {
		s.Note("each link carries %s per second", megabytes(link))
		s.net.SetBandwidth(link)
	}
	if disk > 0 {
		s.Note("each disk writes %s per second", megabytes(disk))
		s.sizes.disk.Store(int64(disk))
	}

	for _, n := range s.nodes {
		if disk > 0 {
			s.net.DeferSends(n.number) // the node may send in the instant in which it saves
		}
		n.storage.setOnWrite(func(w write) { s.delayWrite(n, w) })
	}
}

// MaxMessage returns [raftiface.Options.MaxMessage].
func (s *Sim) MaxMessage() int { return s.config.Implementation.MaxMessage }

// messageLimit returns the size above which the network refuses a message, or 0. The contract guarantees snapshots that
// fit into a message, so a run that pads them has no limit.
func (s *Sim) messageLimit() int {
	if s.config.PadsSnapshots {
		return 0
	}
	return s.MaxMessage()
}

// Grow adds some bytes of ballast to each later snapshot that raftcheck can read.
func (s *Sim) Grow(bytes int) {
	s.Inject("grow", nil, fmt.Sprintf("the state grows: each snapshot counts as %s more", megabytes(bytes)), func() {
		for i := range s.nodes {
			storeMax(&s.sizes.whole, int64(s.SnapshotSize(i)))
		}
		s.sizes.ballast.Store(int64(bytes))
	})
}

// SnapshotPadding returns how many bytes the service must add to a snapshot that it takes now.
func (s *Sim) SnapshotPadding() int {
	if !s.config.PadsSnapshots {
		return 0
	}
	return int(s.sizes.ballast.Load())
}

func megabytes(bytes int) string { return fmt.Sprintf("%.3g MB", float64(bytes)/1e6) }

// addBallast adds the ballast to the size of a snapshot message. A chunk gets a share in proportion to its size.
func (s *Sim) addBallast(m *trace.Message) {
	if ballast := s.sizes.ballast.Load(); ballast > 0 && msg.Snapshots.Contains(m) && !s.config.PadsSnapshots {
		whole := max(1, s.sizes.whole.Load())
		m.Size += int(ballast * min(int64(m.Size), whole) / whole)
	}
}

// isWhole reports whether a message carries most of a snapshot with ballast, and not just a chunk.
func (z *sizes) isWhole(m *trace.Message) bool {
	ballast := z.ballast.Load()
	return ballast > 0 && int64(m.Size) >= ballast*3/4
}

// delayWrite delays a save by the time that the disk needs for it. Saves of up to one page are free, and ballast counts
// only when the node installs a snapshot that it has received.
func (s *Sim) delayWrite(n *node, w write) {
	const page = 4 << 10
	if padding := s.SnapshotPadding(); padding > 0 { // Padding is charged as ballast below, not twice.
		w.total = max(0, w.total-padding)
		w.bytes -= min(w.snapshot, padding)
	}

	storeMax(&s.sizes.largest, int64(w.total))
	if whole := int64(w.snapshot); whole > s.sizes.whole.Load() {
		// Publish the size in a later instant, or the ballast of a message sent now would depend on goroutine order.
		s.net.AfterAs(uint64(n.number), 0, func() { storeMax(&s.sizes.whole, whole) })
	}

	isInstall := false
	if w.snapshot > 0 {
		isInstall = n.isInstalling.Swap(false)
	}
	if ballast := s.sizes.ballast.Load(); isInstall && ballast > 0 && w.snapshot >= s.SnapshotPadding() {
		s.CountGuarantee(largeSnapshots)
		s.recordInstall(n)
		w.bytes += int(ballast)
		if s.sizes.saveTime(w.bytes) >= slowTransfer {
			s.sizes.slowSave.Store(int64(s.Now()))
		}
	}
	if took := s.sizes.saveTime(w.bytes); w.bytes > page && took > 0 {
		s.delaySave(n.number, took)
	}
}

func (z *sizes) saveTime(bytes int) time.Duration {
	if disk := z.disk.Load(); disk > 0 {
		return time.Duration(float64(bytes) / float64(disk) * float64(time.Second))
	}
	return 0
}

// dataTime returns how long a replica may need to receive and save all data of the run, allowing for a full queue on
// its link and for restarted transfers. It is 0 without SetBandwidths, and as long as the data is small.
func (s *Sim) dataTime() time.Duration {
	const tries = 3
	if !s.sizes.isLimited.Load() {
		return 0
	}
	bytes := int(s.sizes.ballast.Load() + s.sizes.largest.Load())
	once := s.net.TransferTime(bytes) + s.sizes.saveTime(bytes)
	if once < slowTransfer {
		return 0
	}
	return tries * (labrpc.MaxQueueDelay + once)
}

// observeSizes updates the statistics on snapshots and large messages for a network event.
func (s *Sim) observeSizes(e trace.Event) {
	m := e.Message
	switch e.Kind {
	case trace.Delivered:
		if e.To >= s.Size() { // The receiver is a client.
			return
		}
		if mayBeChunk(m) {
			s.countChunk(e)
		}
		if msg.Snapshots.Contains(m) {
			s.nodes[e.To].receive(m.Raft.Last.Index)
			s.recordTransfer(e)
		}

	case trace.Lost:
		if e.To < s.Size() && msg.Snapshots.Contains(m) && !s.sizes.isWhole(m) {
			s.recordLostChunk(e)
		}

	case trace.Sent:
		if s.sizes.isLimited.Load() {
			s.recordTerm(e)
		}
		if m.IsTooLarge {
			s.addToSeries(&s.sizes.refused, e)
		} else if s.isSlowMessage(m) {
			s.addToSeries(&s.sizes.slow, e)
		}
	}
}

// isSlowMessage reports whether a message may contribute to congestion.
func (s *Sim) isSlowMessage(m *trace.Message) bool {
	if s.sizes.isLimited.Load() && s.net.TransferTime(m.Size) >= slowTransfer {
		return true
	}
	return s.SnapshotPadding() > 0 && msg.Snapshots.Contains(m) // Thousands of small chunks are slow, too.
}

// receive records that a snapshot has arrived. A node ignores one that it has got before.
func (n *node) receive(index int) {
	before := n.received.Swap(int64(index))
	if before != int64(index) || index == 0 {
		n.isInstalling.Store(true)
	}
}

// ReceivedSnapshot returns the index of the snapshot that has last arrived at a node, or 0.
func (s *Sim) ReceivedSnapshot(node int) int { return int(s.nodes[node].received.Load()) }

// addToSeries counts a sent message. The count starts over whenever a fault is injected or healed.
func (s *Sim) addToSeries(to *series, e trace.Event) {
	s.sizes.mu.Lock()
	defer s.sizes.mu.Unlock()

	if to.last.At <= time.Duration(s.outageEnd.Load()) {
		to.count = 0
	}
	to.count++

	// Messages of the same instant get here in any order, so break the tie by their links and sizes.
	last := to.last
	if e.At > last.At || cmp.Or(e.From-last.From, e.To-last.To, e.Message.Size-last.Message.Size) > 0 {
		to.last = e
	}
}

// describe says how many messages there were, and which was the last. It returns "" if none was sent after a time.
func (r series) describe(after time.Duration) string {
	if r.last.At <= after {
		return ""
	}
	m := r.last.Message
	return fmt.Sprintf("%d since the last fault was injected or healed. The last one is %s of %s from %d to %d",
		r.count, m.Method, megabytes(m.Size), r.last.From, r.last.To)
}
