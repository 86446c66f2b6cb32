package sim

import (
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/msg"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Figure 13 lets a leader send a snapshot in chunks, and prescribes neither their size nor their rate. So a correct
// transfer can outlast any fixed timeout, and waits have to follow its progress.

// minTransferRate is the slowest snapshot transfer that raftcheck waits for, in bytes per second. It corresponds to 32
// bytes with each heartbeat of the labs.
const minTransferRate = 320

// MaxTransferTime returns how long a follower may take to receive a snapshot of the given bytes in chunks. It allows
// for two transfers, because the leader may compact its log during the first.
func MaxTransferTime(bytes int) time.Duration {
	const limit = 25 * time.Minute // well below the time limit of a run
	return min(limit, 2*time.Duration(bytes)*time.Second/minTransferRate)
}

// An arrival describes a request that may have advanced a snapshot transfer.
type arrival struct {
	at        time.Duration
	from      int  // a node in the receiver's cluster
	size      int  // in bytes, including ballast
	isDecoded bool // The request is known to be an InstallSnapshot.
}

// transferProgress returns when a node last received a new chunk, or 0 if none has. Whole snapshots do not count. The
// result is at most [MaxTransferTime] after begin, so that a transfer that keeps starting over misses its deadline.
// That time starts again once congestion is relieved.
func (s *Sim) transferProgress(begin time.Duration) (at time.Duration) {
	begin = max(begin, time.Duration(s.sizes.drained.Load()))
	for _, n := range s.nodes {
		last := n.lastArrival.Load()
		if last == nil {
			continue
		}

		bytes := max(0, s.SnapshotSize(last.from)-s.SnapshotPadding())
		isChunk := last.size < (bytes+int(s.sizes.ballast.Load()))/2
		if !last.isDecoded { // It may be a heartbeat, so the receiver must at least have another snapshot.
			isChunk = last.size < bytes/2 && s.SnapshotSize(n.number) != s.SnapshotSize(last.from)
		}
		if isChunk {
			at = max(at, min(last.at, begin+MaxTransferTime(bytes)))
		}
	}
	return at
}

// arePeers reports whether two nodes are replicas of the same cluster.
func (s *Sim) arePeers(a, b int) bool {
	groups := s.system.Rules.Groups
	if groups == nil {
		return max(a, b) < s.Size()
	}
	return slices.ContainsFunc(groups, func(g []int) bool { return slices.Contains(g, a) && slices.Contains(g, b) })
}

// mayBeChunk reports whether a request has a part of a snapshot, or has a content that raftcheck does not know.
func mayBeChunk(m *trace.Message) bool {
	return m.Request == nil && (m.Raft == nil || m.Raft.Kind == raftiface.MessageOther || msg.Snapshots.Contains(m))
}

// countChunk adds a request to the [Sim.SnapshotTraffic] of a node.
func (s *Sim) countChunk(e trace.Event) {
	const smallChunk = 16 << 10
	n := s.nodes[e.To]
	m := e.Message
	n.arrivals.Add(1)
	previous := n.lastChunk.Swap(m.ContentID)
	if previous == m.ContentID && m.Size <= smallChunk {
		return
	}
	n.chunks.Add(1)
	n.chunkBytes.Add(int64(m.Size))

	// Forwarded proposals and reads are decoded as MessageOther, and must not extend deadlines.
	if (m.Raft == nil || msg.Snapshots.Contains(m)) && s.arePeers(e.From, e.To) {
		n.lastArrival.Store(&arrival{at: e.At, from: e.From, size: m.Size, isDecoded: msg.Snapshots.Contains(m)})
	}
}

// SnapshotTraffic counts the requests that a node has received with a snapshot or a part of one. Requests with an
// unknown content count, too, even if they are heartbeats. A small chunk that arrives several times in a row counts
// once, because that neither advances a transfer nor starts it over.
func (s *Sim) SnapshotTraffic(node int) (messages, bytes int) {
	return int(s.nodes[node].chunks.Load()), int(s.nodes[node].chunkBytes.Load())
}

// SnapshotArrivals counts the same requests as [Sim.SnapshotTraffic], including all repetitions.
func (s *Sim) SnapshotArrivals(node int) int { return int(s.nodes[node].arrivals.Load()) }
