package kv_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/bugtest"
)

// TestBugs adds bugs that are typical for services on this library.
func TestBugs(t *testing.T) {
	bugtest.Catch(t, "A leader answers reads from its own data.", "kv/ReadsAfterRestart, Linearizability",
		`s.raft.Barrier(timeout).Error() != nil`, `s.raft.State() != raft.Leader`)
	bugtest.Catch(t, "A new leader answers reads before it has executed its log.",
		"kv/ReadsAfterRestart, Linearizability",
		`s.raft.Barrier(timeout)`, `s.raft.VerifyLeader()`)
	bugtest.Catch(t, "A write counts as executed when the leader has accepted it.", "kv/Minority, Linearizability",
		`reply.OK = s.raft.Apply(command, timeout).Error() == nil`, `s.raft.Apply(command, timeout)
				reply.OK = s.raft.State() == raft.Leader`)
	bugtest.Catch(t, "A repeated write is executed again.", "kv/ConcurrentAppends, Linearizability",
		`if w.Number <= s.state.Done[w.Client] {`, `if false {`)
	bugtest.Catch(t, "The numbers of executed writes are not in the snapshot.",
		"kv/RepeatedAfterSnapshot, Linearizability",
		`s.state = restored`, `s.state.Data = restored.Data`)
	bugtest.Catch(t, "The data is on disk, and the library's replay of the log changes it again.",
		"kv/ReadsAfterRestart, Linearizability",
		`raft *raft.Raft`, `raft *raft.Raft
				stable raft.StableStore`,
		`exists, err := `, `s.stable = stable
				data, _ := stable.Get([]byte("data"))
				json.Unmarshal(data, &s.state.Data)
				exists, err := `,
		`s.state.Data[w.Key] = w.Value`, `s.state.Data[w.Key] = w.Value
				data, _ := json.Marshal(s.state.Data)
				s.stable.Set([]byte("data"), data)`)
}
