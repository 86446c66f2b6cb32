package contract

import (
	"reflect"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/hashicorp/raft"
)

// refusesRequests checks the result of each request that would change the log or the leader.
func (s *server) refusesRequests(want error) {
	s.ErrorIs(s.promptly(s.Apply(nil, timeout)), want)
	s.ErrorIs(s.promptly(s.Barrier(timeout)), want)
	s.ErrorIs(s.promptly(s.RemoveServer("c", 0, timeout)), want)
	s.ErrorIs(s.promptly(s.LeadershipTransfer()), want)
	s.ErrorIs(s.restore(raft.SnapshotMeta{}, ""), want)
}

func TestOnlyLeadersAcceptRequests(t *testing.T) {
	for _, role := range []string{"follower", "candidate"} {
		run(t, role, func(s *server) {
			roles[role](s)
			s.refusesRequests(raft.ErrNotLeader)
			s.ErrorIs(s.promptly(s.VerifyLeader()), raft.ErrNotLeader)
		})
	}
}

func TestLeadership(t *testing.T) {
	for _, c := range []struct {
		name      string
		depose    func(*server)
		successor raft.ServerID
	}{
		{"lease expires", func(s *server) { s.becomes(raft.Follower, s.config.LeaderLeaseTimeout+moment) }, ""},
		{"successor", func(s *server) { s.append(heartbeat(3)) }, "b"},
		{"shutdown", func(s *server) { s.NoError(s.await(s.Shutdown())) }, ""},
	} {
		run(t, c.name, func(s *server) {
			notifications := make(chan bool, 1)
			s.config.NotifyCh = notifications
			s.lead()
			s.True(receive(s, notifications))
			s.True(receive(s, s.LeaderCh()))
			s.knowsLeader("a")

			s.peers.answer(unreachable)
			write := s.Apply(nil, timeout)
			read := s.VerifyLeader()
			pause(moment)
			c.depose(s)
			s.ErrorIs(s.promptly(write), raft.ErrLeadershipLost)
			s.ErrorIs(s.promptly(read), raft.ErrLeadershipLost)
			s.False(receive(s, notifications))
			s.False(receive(s, s.LeaderCh()))
			s.knowsLeader(c.successor)
			s.WithinDuration(time.Now(), s.LastContact(), moment)
		})
	}
	run(t, "non-voters do not extend the lease", func(s *server) {
		s.lead()
		s.peers.answer(only(unreachable, "b", "c"))
		s.becomes(raft.Follower, s.config.LeaderLeaseTimeout+moment)
	})
	run(t, "StoreLogs fails", func(s *server) {
		s.lead()
		s.fail("StoreLogs")
		s.ErrorIs(s.promptly(s.Apply(nil, timeout)), errInjected)
		s.is(raft.Follower, 2)
	})
}

func TestLeaderReleasesFutures(t *testing.T) {
	for name, request := range map[string]func(*server) raft.Future{
		"Apply":        func(s *server) raft.Future { return s.Apply(nil, timeout) },
		"VerifyLeader": (*server).VerifyLeader,
	} {
		run(t, name, func(s *server) {
			s.lead()
			s.peers.answer(only(unreachable, "c"))
			var futures []weak.Pointer[byte]
			for range 3 { // A variable may still refer to the latest one.
				future := request(s)
				s.NoError(s.promptly(future))
				futures = append(futures, weak.Make((*byte)(reflect.ValueOf(future).UnsafePointer())))
			}
			runtime.GC()
			s.Nil(futures[0].Value(), "a completed future is still reachable, which is a memory leak")
		})
	}
}

func TestVerifyLeader(t *testing.T) {
	run(t, "sole voter", func(s *server) {
		s.members = s.members[:1]
		s.lead()
		s.NoError(s.promptly(s.VerifyLeader()))
	})
	run(t, "bare majority", func(s *server) {
		s.lead()
		s.peers.answer(only(unreachable, "c", "n"))
		for range 3 {
			s.NoError(s.promptly(s.VerifyLeader()))
		}
	})
	run(t, "one peer does not count twice", func(s *server) {
		s.members = s.membersWith(voter("d"))
		s.lead()
		s.peers.answer(only(unreachable, "c", "d", "n"))
		s.Error(s.await(s.VerifyLeader()))
	})
	run(t, "later term", func(s *server) {
		s.lead()
		s.peers.answer(on(heartbeatCall, hasLaterTerm), on(appendCall, unreachable))
		s.ErrorIs(s.promptly(s.VerifyLeader()), raft.ErrNotLeader)
		s.Equal(raft.Follower, s.State())
	})
}

func TestTransfer(t *testing.T) {
	runWithTransports(t, "target catches up first", func(s *server) {
		s.config.CommitTimeout = forever
		s.lead()
		s.peers.answer(only(unreachable, "c"))
		s.commit("x")
		s.peers.answer(healthy)
		transfer := s.LeadershipTransferToServer("c", address("c"))
		pause(timeout / 2)
		sent := s.peers.takeCalls().of(timeoutNowCall, "c")
		s.Len(sent, 1)
		s.Equal(s.LastIndex(), sent[0].logEnd, "the target's last index at TimeoutNow")
		s.refusesRequests(raft.ErrLeadershipTransferInProgress)
		s.ErrorIs(s.promptly(s.Snapshot()), raft.ErrLeadershipTransferInProgress)
		s.append(heartbeat(3))
		s.NoError(s.promptly(transfer))
	})
	runWithTransports(t, "write in flight", func(s *server) {
		s.lead()
		s.Apply(nil, timeout)
		s.LeadershipTransfer()
		pause(moment)
		s.refusesRequests(raft.ErrLeadershipTransferInProgress)
		sent := s.peers.takeCalls()
		s.Len(append(sent.of(timeoutNowCall, "b"), sent.of(timeoutNowCall, "c")...), 1)
	})
	for lagging, best := range map[raft.ServerID]raft.ServerID{"b": "c", "c": "b"} {
		run(t, "most up-to-date voter is "+string(best), func(s *server) {
			s.lead()
			s.peers.answer(only(unreachable, lagging))
			s.commit("x")
			s.LeadershipTransfer()
			pause(moment)
			s.Len(s.peers.takeCalls().of(timeoutNowCall, best), 1)
		})
	}
	for _, c := range []struct {
		name     string
		to       raft.ServerID
		peer     script
		duration time.Duration
	}{
		{"to itself", "a", healthy, 0},
		{"to a stranger", "x", healthy, 0},
		{"TimeoutNow is lost", "c", on(timeoutNowCall, unreachable), 0},
		{"target never campaigns", "c", healthy, timeout},
		{"target never catches up", "c", on(appendCall, unreachable), timeout},
	} {
		run(t, c.name, func(s *server) {
			s.lead()
			s.peers.answer(only(c.peer, c.to))
			s.commit("x")
			end := time.Now().Add(c.duration)
			s.Error(s.await(s.LeadershipTransferToServer(c.to, address(c.to))))
			s.WithinDuration(end, time.Now(), moment)
			s.commit("y")
		})
	}
	run(t, "deposed while the target lags", func(s *server) {
		s.lead()
		s.peers.answer(only(unreachable, "c"))
		s.commit("x")
		transfer := s.LeadershipTransferToServer("c", address("c"))
		pause(moment)
		s.append(heartbeat(3))
		s.NoError(s.promptly(transfer))
	})
	run(t, "pipeline breaks", func(s *server) {
		s.peers.pipelines = true
		s.config.CommitTimeout = forever
		s.lead()
		s.Apply(nil, timeout)
		pause(latency / 2)
		transfer := s.LeadershipTransferToServer("c", address("c"))
		pause(latency)
		s.peers.answer(on(appendCall, only(unreachable, "c")))
		s.Error(s.promptly(transfer))
		s.commit("x")
	})
	run(t, "no other voter", func(s *server) {
		s.members = []raft.Server{voter("a"), nonvoter("n")}
		s.lead()
		s.Error(s.promptly(s.LeadershipTransfer()))
		s.commit("x")
	})
}
