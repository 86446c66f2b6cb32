package contract

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
)

// add calls AddVoter or AddNonvoter.
func (s *server) add(added raft.Server) raft.IndexFuture {
	if added.Suffrage == raft.Voter {
		return s.AddVoter(added.ID, added.Address, 0, timeout)
	}
	return s.AddNonvoter(added.ID, added.Address, 0, timeout)
}

func TestMembershipChange(t *testing.T) {
	type change = func(*server) raft.IndexFuture
	add := func(added raft.Server) change {
		return func(s *server) raft.IndexFuture { return s.add(added) }
	}
	demote := func(id raft.ServerID) change {
		return func(s *server) raft.IndexFuture { return s.DemoteVoter(id, 0, timeout) }
	}
	remove := func(id raft.ServerID, prevIndex uint64) change {
		return func(s *server) raft.IndexFuture { return s.RemoveServer(id, prevIndex, timeout) }
	}
	moved := func(server raft.Server) raft.Server {
		server.Address = "elsewhere:1"
		return server
	}
	type servers = []raft.Server
	b, n := voter("b"), nonvoter("n")
	for _, c := range []struct {
		name   string
		change change
		peers  servers // afterwards; nil if the change is invalid
	}{
		{"add a voter", add(voter("d")), servers{b, n, voter("d")}},
		{"add a non-voter", add(nonvoter("d")), servers{b, n, nonvoter("d")}},
		{"promote", add(voter("n")), servers{b, voter("n")}},
		{"move a voter", add(moved(b)), servers{moved(b), n}},
		{"move a non-voter", add(moved(n)), servers{b, moved(n)}},
		{"AddNonvoter does not demote", add(moved(nonvoter("b"))), servers{moved(b), n}},
		{"demote", demote("b"), servers{nonvoter("b"), n}},
		{"demote a stranger", demote("x"), servers{b, n}},
		{"remove", remove("b", 1), servers{n}},
		{"wrong prevIndex", remove("b", 2), nil},
		{"empty ID", add(voter("")), nil},
		{"empty address", add(raft.Server{ID: "d"}), nil},
		{"duplicate address", add(raft.Server{ID: "d", Address: b.Address}), nil},
	} {
		run(t, c.name, func(s *server) {
			s.members = servers{voter("a"), b, n}
			s.lead()
			future := c.change(s)
			if c.peers == nil {
				s.Error(s.promptly(future))
				s.hasMembers(s.members...)
				return
			}
			s.NoError(s.promptly(future))
			s.EqualValues(3, future.Index())
			s.hasMembers(append(c.peers, voter("a"))...)

			pause(moment)
			s.peers.takeCalls()
			pause(timeout)
			want, got := map[raft.ServerAddress]bool{}, map[raft.ServerAddress]bool{}
			for _, peer := range c.peers {
				want[peer.Address] = true
			}
			for _, sent := range s.peers.takeCalls() {
				got[sent.address] = true
			}
			s.Equal(want, got, "the addresses that the leader calls")
		})
	}
}

func TestUncommittedChange(t *testing.T) {
	run(t, "further changes wait", func(s *server) {
		s.lead()
		s.peers.answer(on(appendCall, only(unreachable, "b", "c")))
		s.add(nonvoter("d"))
		s.Error(s.restore(raft.SnapshotMeta{}, ""))
		limited := async(func() error { return s.add(voter("e")).Error() })
		unlimited := async(func() error { return s.RemoveServer("d", 0, 0).Error() })
		s.ErrorIs(receive(s, limited), raft.ErrEnqueueTimeout)
		s.peers.answer(healthy)
		s.NoError(receive(s, unlimited))
	})
	run(t, "the commit of an earlier entry does not commit it", func(s *server) {
		s.lead()
		s.peers.answer(losesEndingAt(4))
		write := s.Apply(nil, timeout)
		pause(latency / 2)
		s.RemoveServer("a", 0, timeout)
		s.NoError(s.promptly(write))
		s.is(raft.Leader, 2)
	})
	run(t, "a snapshot has the previous configuration", func(s *server) {
		s.follow()
		first := s.membersWith(voter("d"))
		s.append(appendRequest(2, 4, 2, 6, configurationEntry(first...), &raft.Log{}, configurationEntry(s.members...)))
		s.NoError(s.await(s.Snapshot()))
		s.hasSnapshot(6, 2, first, 5)
	})
	run(t, "only its own truncation reverts it", func(s *server) {
		s.follow()
		changed := s.membersWith(voter("d"))
		s.append(appendRequest(2, 4, 2, 4, configurationEntry(changed...), &raft.Log{}))
		s.append(appendRequest(3, 5, 2, 4, &raft.Log{}))
		s.hasMembers(changed...)
		s.append(appendRequest(4, 4, 2, 4, &raft.Log{}))
		s.hasMembers(s.members...)
	})
}

func TestRemoval(t *testing.T) {
	for shutsDown, want := range map[bool]raft.RaftState{false: raft.Follower, true: raft.Shutdown} {
		run(t, fmt.Sprint("leader with ShutdownOnRemove ", shutsDown), func(s *server) {
			s.config.ShutdownOnRemove = shutsDown
			s.lead()
			s.RemoveServer("a", 0, timeout)
			s.becomes(want, moment)
		})
	}
	runWithTransports(t, "a follower learns of its removal", func(s *server) {
		s.config.CommitTimeout = forever
		s.lead()
		for range 30 { // The library chooses at random between its signals to send and to stop.
			if s.peers.pipelines { // Only a pipeline goes on after a request that was in flight at the removal.
				s.Apply(nil, timeout)
				pause(latency / 2)
			}
			s.NoError(s.promptly(s.RemoveServer("n", 0, timeout)))
			pause(moment)
			s.Equal(s.LastIndex(), s.peers.logEnd("n"))
			s.NoError(s.promptly(s.add(nonvoter("n"))))
			pause(moment)
			s.commit("x")
			pause(moment)
		}
	})
	run(t, "last voter", func(s *server) {
		s.members = []raft.Server{voter("a"), nonvoter("n")}
		s.lead()
		s.Error(s.promptly(s.RemoveServer("a", 0, timeout)))
		s.commit("x")
	})
}

func TestLiveBootstrap(t *testing.T) {
	run(t, "empty server", func(s *server) {
		s.members = nil
		s.start()
		pause(3 * timeout)
		s.ErrorIs(s.promptly(s.BootstrapCluster(configuration(nonvoter("a"), voter("b")))), raft.ErrNotVoter)
		s.Error(s.promptly(s.BootstrapCluster(configuration(voter("a"), raft.Server{ID: "a", Address: "twin:1"}))))
		s.NoError(s.promptly(s.BootstrapCluster(configuration(voter("a"), voter("b")))))
		s.is(raft.Follower, 1)
		s.EqualValues(1, s.LastIndex())
		s.becomes(raft.Leader, 3*timeout)
	})
	for role, start := range roles {
		run(t, role, func(s *server) {
			start(s)
			s.ErrorIs(s.promptly(s.BootstrapCluster(configuration(voter("a")))), raft.ErrCantBootstrap)
		})
	}
}
