package snapshot

import (
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// checkTailIsDiscarded gives an old leader a snapshot that ends among its uncommitted entries, and nothing after it.
// The next AppendEntries would overwrite a tail that was wrongly kept, but a vote request shows it. The result is false
// if the snapshot ended elsewhere, or there was no such request.
func checkTailIsDiscarded(c *cluster.Cluster) (reached bool) {
	common := c.Commit(c.Size())
	stale := c.CheckOneLeader()
	c.Disconnect(stale)
	tail := c.StartMany(stale, 4*interval)
	if len(tail) == 0 {
		return false
	}
	last := tail[len(tail)-1]
	for range 2 * interval {
		c.Commit(2)
	}

	w := &tailWatcher{replica: stale, common: common}
	c.Observer().Subscribe(w.record)
	holdEntriesAfterSnapshot(c, stale)
	c.Connect(stale)
	c.Until(c.Timeout(), func() bool { return c.Applied(stale) > common })
	c.Disconnect(stale)
	c.Unblock(sim.Deliver)
	c.Sleep(c.ElectionTimeout())

	seen := rules.Ask(c.Observer(), func(*rules.Checker) tailWatcher { return *w })
	c.Check(!seen.hasCampaigned || seen.last.Term >= seen.snapshot.Term,
		"replica %d installed a snapshot up to entry %d (term %d), but then requested votes with a log that ends with "+
			"entry %d (term %d). If the entry at the snapshot's index has another term, InstallSnapshot must discard "+
			"the whole log (Figure 13, step 7). Otherwise the replica votes for candidates that lack committed entries",
		stale, seen.snapshot.Index, seen.snapshot.Term, seen.last.Index, seen.last.Term)

	c.Connect(stale)
	c.Commit(c.Size())
	endsInTail := seen.snapshot.Index < last.Index && seen.snapshot.Term > last.Term
	return endsInTail && seen.hasCampaigned
}

func holdEntriesAfterSnapshot(c *cluster.Cluster, replica int) {
	gotSnapshot := false
	c.BlockTo(replica, "the entries after a snapshot", func(_ int, m *trace.Message) bool {
		if m.Raft == nil {
			return false
		}
		gotSnapshot = gotSnapshot || m.Raft.Kind == raftiface.MessageInstallSnapshot
		return gotSnapshot && m.Raft.Kind == raftiface.MessageAppendEntries && len(m.Raft.Entries) > 0
	})
}

// A tailWatcher finds where a replica's log ends after its next snapshot. The observer's lock guards it.
type tailWatcher struct {
	replica int
	common  int // snapshots up to this index do not count

	snapshot      raftiface.EntryID // the last entry of the oldest snapshot that has arrived, or zero
	hasInstalled  bool              // the service has received that snapshot or a later one
	hasCampaigned bool              // the replica has requested a vote or a pre-vote since
	// last is the most up-to-date log in those requests, some of which may be retries from before the snapshot.
	last raftiface.EntryID
}

func (w *tailWatcher) record(e trace.Event) {
	switch {
	case e.Kind == trace.Delivered && e.To == w.replica:
		w.recordDelivered(e.Message.Raft)
	case e.Kind == trace.Installed && e.From == w.replica && e.Index > w.common:
		w.hasInstalled = w.snapshot.Index > 0
	case e.Kind == trace.Sent && e.From == w.replica && w.hasInstalled:
		w.recordSent(e.Message.Raft)
	}
}

func (w *tailWatcher) recordDelivered(m *raftiface.Message) {
	if m == nil || m.Kind != raftiface.MessageInstallSnapshot || m.Last.Index <= w.common {
		return
	}
	if w.snapshot.Index == 0 || m.Last.Index < w.snapshot.Index {
		w.snapshot = m.Last
	}
}

func (w *tailWatcher) recordSent(m *raftiface.Message) {
	if m == nil || m.Kind != raftiface.MessageRequestVote && m.Kind != raftiface.MessagePreVote {
		return
	}
	w.hasCampaigned = true
	if isUpToDate(m.Last, w.last) {
		w.last = m.Last
	}
}
