package contract

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// runWithTransports runs a subtest with and without pipelines.
func runWithTransports(t *testing.T, name string, test func(*server)) {
	run(t, name, test)
	run(t, name+" with pipelines", func(s *server) {
		s.peers.pipelines = true
		test(s)
	})
}

func TestReplication(t *testing.T) {
	runWithTransports(t, "each entry is sent once, and then its commit", func(s *server) {
		s.lead()
		s.commit("xyz")
		pause(3 * s.config.CommitTimeout)
		var request raft.AppendEntriesRequest
		entries := 0
		for _, c := range s.peers.takeCalls().of(appendCall, "n") {
			request = c.request.(raft.AppendEntriesRequest)
			entries += len(request.Entries)
			s.Equal(s.peers.pipelines, c.isPipelined)
		}
		s.Equal(3, entries)
		s.Equal(raft.AppendEntriesRequest{
			RPCHeader: header("a"), Leader: header("a").Addr, Term: 2, PrevLogEntry: 5, PrevLogTerm: 2,
			Entries: []*raft.Log{}, LeaderCommitIndex: 5,
		}, request)
	})
	runWithTransports(t, "new server catches up in batches", func(s *server) {
		s.lead()
		s.commit("abcdefg")
		s.NoError(s.promptly(s.AddNonvoter("d", address("d"), 0, timeout)))
		pause(moment / 2)
		s.Equal(s.LastIndex(), s.peers.logEnd("d"))
		for _, c := range s.peers.takeCalls().of(appendCall, "d") {
			s.LessOrEqual(int(c.last-c.prev), s.config.MaxAppendEntries)
		}
	})
	runWithTransports(t, "only voters commit", func(s *server) {
		s.lead()
		s.peers.answer(on(appendCall, only(rejects, "b", "c")))
		s.Apply(nil, timeout)
		pause(timeout)
		s.EqualValues(2, s.CommitIndex())
		s.is(raft.Leader, 2)
	})
	runWithTransports(t, "replies to entries confirm the leadership", func(s *server) {
		s.lead()
		s.peers.answer(on(heartbeatCall, unreachable), only(unreachable, "c"))
		pause(timeout)
		s.NoError(s.await(s.VerifyLeader()))
		s.is(raft.Leader, 2)
	})
	runWithTransports(t, "later term", func(s *server) {
		s.lead()
		s.peers.answer(on(appendCall, hasLaterTerm))
		s.ErrorIs(s.promptly(s.Apply(nil, timeout)), raft.ErrLeadershipLost)
	})
	for _, operation := range []string{"GetLog 2", "GetLog 3"} {
		runWithTransports(t, operation+" fails", func(s *server) {
			s.config.CommitTimeout = forever
			s.lead()
			s.fail(operation)
			s.Apply(nil, timeout)
			pause(moment)
			s.Empty(s.peers.takeCalls().of(appendCall, "b"))
			s.heal()
			s.commit("x")
		})
	}
}

// compactWithout starts a leader that has compacted entries which a peer lacks.
func (s *server) compactWithout(peer raft.ServerID) {
	s.lead()
	s.peers.answer(only(unreachable, peer))
	s.commit("xy")
	s.NoError(s.await(s.Snapshot()))
}

// recovers makes all peers healthy, and waits until one of them has answered a kind of call.
func (s *server) recovers(kind callKind, peer raft.ServerID) {
	s.peers.answer(healthy)
	s.peers.takeCalls()
	for start := time.Now(); len(s.peers.takeCalls().of(kind, peer)) == 0; pause(moment) {
		s.Less(time.Since(start), forever, "the time without %s", kind)
	}
}

func TestBackoff(t *testing.T) {
	// Without a backoff, there would be at least 45 attempts.
	const outage, maxAttempts = 10 * timeout, 30
	for name, fault := range map[string]script{"is lost": unreachable, "is rejected": rejects} {
		for _, kind := range []callKind{appendCall, snapshotCall} {
			runWithTransports(t, string(kind)+" "+name, func(s *server) {
				s.members = []raft.Server{voter("a"), nonvoter("n")}
				if kind == snapshotCall {
					s.compactWithout("n")
				} else {
					s.lead()
				}
				s.peers.answer(on(kind, fault))
				pause(outage)
				attempts := s.peers.takeCalls().of(kind, "n")
				s.Greater(len(attempts), 1)
				s.Less(len(attempts), maxAttempts)

				s.recovers(kind, "n")
				s.commit("z")
				pause(moment / 2)
				s.Equal(s.LastIndex(), s.peers.logEnd("n"), "the first success ends the backoff")
			})
		}
	}
	run(t, "NoRetryBackoff ends it", func(s *server) {
		s.peers.answer(only(unreachable, "c"))
		s.lead()
		pause(timeout)
		s.recovers(appendCall, "c")
		pause(moment)
		s.Equal(s.LastIndex(), s.peers.logEnd("c"))
	})
	run(t, "heartbeats", func(s *server) {
		s.lead()
		resumed := make(chan raft.Observation, 2)
		s.RegisterObserver(raft.NewObserver(resumed, false, func(o *raft.Observation) bool {
			_, ok := o.Data.(raft.ResumedHeartbeatObservation)
			return ok
		}))
		s.peers.answer(only(unreachable, "c"))
		pause(outage)
		s.Less(len(s.peers.takeCalls().of(heartbeatCall, "c")), maxAttempts)
		s.peers.answer(healthy)
		pause(2 * timeout)
		s.Len(resumed, 1)
	})
}

func TestSendSnapshot(t *testing.T) {
	for _, operation := range []string{"List", "Open"} {
		run(t, operation+" fails", func(s *server) {
			s.compactWithout("c")
			s.fail(operation)
			pause(timeout)
			s.peers.takeCalls()
			s.peers.answer(healthy)
			s.heal()
			pause(timeout)
			s.Len(s.peers.takeCalls().of(snapshotCall, "c"), 1)
			s.commit("z")
			last := s.peers.takeCalls().of(appendCall, "c")[0].request.(raft.AppendEntriesRequest)
			s.EqualValues(4, last.PrevLogEntry)
			s.EqualValues(2, last.PrevLogTerm)
		})
	}
	run(t, "a lost snapshot does not extend the lease", func(s *server) {
		s.compactWithout("c")
		s.peers.answer(unreachable)
		s.becomes(raft.Follower, s.config.LeaderLeaseTimeout+moment)
	})
	run(t, "its reply confirms the leadership, and entries follow at once", func(s *server) {
		s.config.CommitTimeout = forever
		s.compactWithout("c")
		s.peers.answer(unreachable)
		pause(s.config.LeaderLeaseTimeout / 3)
		s.peers.takeCalls()
		s.peers.answer(on(heartbeatCall, unreachable), on(appendCall, unreachable))
		read := s.VerifyLeader()
		s.Apply(nil, timeout)
		s.NoError(s.await(read))
		pause(s.config.LeaderLeaseTimeout - moment)
		s.is(raft.Leader, 2)
		s.NotEmpty(s.peers.takeCalls().of(appendCall, "c"))
	})
	run(t, "later term", func(s *server) {
		s.compactWithout("c")
		s.peers.answer(on(snapshotCall, hasLaterTerm))
		s.becomes(raft.Follower, timeout)
	})
}

func TestFollower(t *testing.T) {
	for _, c := range []struct {
		name           string
		request        *raft.AppendEntriesRequest
		fault          string
		ok, isMismatch bool
		last, commit   uint64
	}{
		{"older term", appendRequest(1, 4, 2, 4), "", false, false, 4, 2},
		{"gap", appendRequest(3, 5, 2, 4), "", false, true, 4, 2},
		{"other previous term", appendRequest(3, 4, 3, 4), "", false, true, 4, 2},
		{"duplicate", appendRequest(2, 1, 1, 1, commands("x")...), "", true, false, 4, 2},
		{"overlap", appendRequest(2, 3, 2, 9, commands("zw")...), "", true, false, 5, 5},
		{"conflict", appendRequest(3, 2, 2, 3, commands("w")...), "", true, false, 3, 3},
		{"GetLog fails", appendRequest(2, 2, 2, 3, commands("y")...), "GetLog 3", false, false, 4, 2},
		{"DeleteRange fails", appendRequest(3, 2, 2, 3, commands("w")...), "DeleteRange", false, false, 4, 2},
		{"StoreLogs fails", appendRequest(2, 4, 2, 5, commands("w")...), "StoreLogs", false, false, 4, 2},
	} {
		run(t, c.name, func(s *server) {
			s.follow()
			if c.fault != "" {
				s.fail(c.fault)
			}
			reply := s.append(c.request)
			s.Equal(c.ok, reply.Success)
			s.Equal(c.isMismatch, reply.NoRetryBackoff)
			s.Equal(max(2, c.request.Term), reply.Term)
			s.is(raft.Follower, reply.Term)
			s.knowsLeader("b")
			s.hasLog(1, c.last)
			s.Equal(c.last, s.LastIndex())
			s.Equal(c.commit, s.CommitIndex())
			s.Equal(c.commit, s.AppliedIndex())
		})
	}
}
