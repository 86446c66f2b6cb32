package kv_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/bugtest"
)

// TestBugs adds bugs that are typical for services on this library.
func TestBugs(t *testing.T) {
	bugtest.Catch(t, "A leader answers reads from its own data.", "kv/ReadsAfterRestart, Linearizability",
		`!s.wait(r, s.node.ReadIndex)`, `s.node.Status().RaftState != raft.StateLeader`)
	bugtest.Catch(t, "A server answers reads before it has applied the index of ReadIndex.",
		"kv/LaggingServer, Linearizability",
		`if r.Index > s.applied {`, `if false {`)
	bugtest.Catch(t, "A write counts as executed when Propose returns.", "kv/ConcurrentAppends, Linearizability",
		`reply.OK = s.wait(w, s.node.Propose)`, `data, _ := json.Marshal(w)
				reply.OK = s.node.Propose(context.Background(), data) == nil`)
	bugtest.Catch(t, "A repeated write is executed again.", "kv/ConcurrentAppends, Linearizability",
		`if w.Number <= s.state.Done[w.Client] {`, `if false {`)
	bugtest.Catch(t, "The numbers of executed writes are not in the snapshot.",
		"kv/RepeatedAfterSnapshot, Linearizability",
		`s.state = restored`, `s.state.Data = restored.Data`)
	bugtest.Catch(t, "A snapshot from the leader is saved, but not restored.",
		"kv/SnapshotsAndPartitions, Linearizability",
		`s.restore(ready.Snapshot)`, ``)
	bugtest.Catch(t, "A server sends messages before it saves.", "kv/OneClient, Persist Before Reply",
		`s.storage.Save(ready) // before the other servers receive the messages`, ``,
		`s.node.Advance()`, `s.storage.Save(ready)
				s.node.Advance()`)
	bugtest.Catch(t, "The library does not learn that a snapshot was lost.",
		"kv/NeededAfterSnapshot, Service Liveness",
		`r.node.ReportSnapshot(m.GetTo(), status)`, `_ = status`)
}
