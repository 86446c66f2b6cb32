package snapshot

import (
	"slices"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// stageEarlierTail leaves a deposed leader with uncommitted entries of an earlier term than the next snapshot's.
func stageEarlierTail(c *cluster.Cluster) (reached bool) {
	stale := c.CheckOneLeader()
	c.Disconnect(stale)
	tail := c.StartMany(stale, 4*interval)
	for range 2*interval - 1 {
		c.Commit(2)
	}
	return checkTailIsDiscarded(c, tail)
}

// stageLaterTail leaves a deposed leader with uncommitted entries of a later term than the next snapshot's. As in
// Figure 8, its predecessor returns and commits its own old entries.
func stageLaterTail(c *cluster.Cluster) (reached bool) {
	first := c.CheckOneLeader()
	c.Disconnect(first)
	c.StartMany(first, 2*interval+c.Rand.IntN(interval)) // The count decides in which term the last snapshot ends.

	others := c.Others(first)
	c.BlockIf([]string{"entries"}, func(_, _ int, m *trace.Message) bool { return hasEntries(m) })
	winner := -1
	elected := c.Until(c.ElectionTimeout(), func() bool {
		winner = slices.IndexFunc(others, c.IsLeader)
		return winner >= 0
	})
	if !elected {
		return false
	}

	stale := others[winner]
	c.Disconnect(stale)
	tail := c.StartMany(stale, 4*interval)
	c.Unblock(sim.Lose)
	c.Connect(first)
	return checkTailIsDiscarded(c, tail)
}

// checkTailIsDiscarded gives a disconnected replica a snapshot that ends among its uncommitted entries, and nothing
// after it. The next AppendEntries would overwrite a tail that was wrongly kept, but a vote request shows it. The
// result is false if the snapshot ended elsewhere, or unless such requests came both before and after a restart.
func checkTailIsDiscarded(c *cluster.Cluster, tail []cluster.Proposal) (reached bool) {
	committed := c.Commit(2)
	if len(tail) == 0 {
		return false
	}
	stale := tail[0].Replica
	common := tail[0].Index - 1
	tailEnd := tail[len(tail)-1].Index

	w := &tailWatcher{replica: stale, common: common}
	c.Observer().Subscribe(w.record)
	holdEntriesAfterSnapshot(c, stale)
	c.Connect(stale)
	c.Until(c.Timeout(), func() bool { return c.Applied(stale) > common })
	c.Disconnect(stale)
	c.Unblock(sim.Deliver)

	checkVoteRequests := func(when string) (endsInTail bool) {
		c.Sleep(c.ElectionTimeout())
		seen := rules.Ask(c.Observer(), func(*rules.Checker) tailWatcher { return w.take() })
		if len(seen.logEnds) == 0 || c.Applied(stale) <= common {
			return false
		}

		// One clean request is enough, because the others may be retries from before the snapshot.
		isTailLongest := tailEnd > max(committed, c.Applied(stale))
		isClean := func(end raftiface.EntryID) bool {
			return end.Term >= seen.snapshot.Term && (end.Index != tailEnd || !isTailLongest)
		}
		last := seen.logEnds[len(seen.logEnds)-1]
		c.Check(slices.ContainsFunc(seen.logEnds, isClean),
			"replica %d installed a snapshot up to entry %d (term %d), but %s it requested votes with a log that "+
				"ends with entry %d (term %d). If the entry at the snapshot's index has a different term, "+
				"InstallSnapshot must discard the whole log, in memory and on disk (Figure 13, step 7). Otherwise "+
				"elections compare the wrong logs",
			stale, seen.snapshot.Index, seen.snapshot.Term, when, last.Index, last.Term)
		return seen.snapshot.Index < tailEnd
	}

	reached = checkVoteRequests("then")
	if reached {
		c.Reboot(stale)
		c.Disconnect(stale)
		rules.Ask(c.Observer(), func(*rules.Checker) tailWatcher { return w.take() })
		reached = checkVoteRequests("after a restart")
	}

	c.Connect(stale)
	c.Commit(c.Size())
	return reached
}

func hasEntries(m *trace.Message) bool {
	return isKind(m, raftiface.MessageAppendEntries) && len(m.Raft.Entries) > 0
}

func holdEntriesAfterSnapshot(c *cluster.Cluster, replica int) {
	gotSnapshot := false
	c.BlockTo(replica, "the entries after a snapshot", func(_ int, m *trace.Message) bool {
		gotSnapshot = gotSnapshot || isKind(m, raftiface.MessageInstallSnapshot)
		return gotSnapshot && hasEntries(m)
	})
}

// A tailWatcher finds where a replica's log ends after its next snapshot. The observer's lock guards it.
type tailWatcher struct {
	replica int
	common  int // snapshots up to this index do not count

	snapshot     raftiface.EntryID   // the last entry of the oldest snapshot that has arrived, or zero
	hasInstalled bool                // the service has received that snapshot or a later one
	logEnds      []raftiface.EntryID // the last entries in the replica's vote and pre-vote requests since then
}

// take returns a copy of the watcher, and forgets the requests so far.
func (w *tailWatcher) take() tailWatcher {
	seen := *w
	w.logEnds = nil
	return seen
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
	w.logEnds = append(w.logEnds, m.Last)
}
