package contract

import (
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

var machines = map[string]func(*server) raft.FSM{
	"FSM":                func(s *server) raft.FSM { return s.fsm },
	"ConfigurationStore": func(s *server) raft.FSM { return configurationStore{s.fsm} },
	"BatchingFSM":        func(s *server) raft.FSM { return batchingFSM{s.fsm, s.config.MaxAppendEntries} },
}

func TestApply(t *testing.T) {
	const letters = "abcdefgh"
	for name, machine := range machines {
		run(t, name+" on a leader", func(s *server) {
			s.machine = machine(s)
			s.config.BatchApplyCh = true
			s.lead()
			s.Equal(name != "FSM", s.fsm.membersIndex.Load() == 1, "whether the FSM got the configuration")
			s.slow("StoreLogs", latency)
			s.slow("Apply", moment)
			s.Barrier(timeout)
			var futures []raft.ApplyFuture
			for _, entry := range commands(letters) {
				futures = append(futures, s.Apply(entry.Data, timeout))
			}

			s.NoError(s.await(s.Barrier(timeout)))
			s.Equal(letters, s.fsm.String(), "the state after Barrier")
			for i, future := range futures {
				s.NoError(s.promptly(future))
				s.EqualValues(4+i, future.Index())
				s.Equal(letters[:i+1], future.Response())
			}
			s.Less(int(s.store.writes.Load()), len(letters), "queued commands share a write")

			s.NoError(s.await(s.Barrier(timeout)))
			var last raft.Log
			s.NoError(s.store.GetLog(s.LastIndex(), &last))
			s.WithinDuration(time.Now(), last.AppendedAt, moment)
			s.NoError(s.await(s.Snapshot()))
			s.hasSnapshot(last.Index, 2, s.members, 1)
		})
		run(t, name+" on a follower", func(s *server) {
			s.machine = machine(s)
			s.start()
			s.append(appendRequest(2, 1, 1, 9, commands(letters)...))
			s.Equal(letters, s.fsm.String())
		})
	}
}

func TestRestoreCommittedLogs(t *testing.T) {
	option, ok := reflect.TypeFor[raft.Config]().FieldByName("RestoreCommittedLogs")
	if !ok {
		t.Skip("this version of the library lacks the option")
	}
	enable := func(s *server) { reflect.ValueOf(s.config).Elem().FieldByIndex(option.Index).SetBool(true) }

	run(t, "follower", func(s *server) {
		enable(s)
		s.follow()
		s.start()
		s.Equal("x", s.fsm.String())
	})
	run(t, "leader", func(s *server) {
		enable(s)
		s.lead()
		s.commit("xy")
		s.start()
		s.Equal("x", s.fsm.String(), "the commit of x was stored with y")
	})
	run(t, "disabled", func(s *server) {
		s.follow()
		s.Zero(s.store.staged.Load())
	})
}
