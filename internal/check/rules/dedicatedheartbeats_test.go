package rules

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	. "github.com/raftcheck/raftcheck/internal/check/play"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

func dedicated() *trace.Message { return AppendEntries(1, Entry{}, 0) }

func probe() *trace.Message { return AppendEntries(1, ID(1, 1), 1) }

func TestOnlyDedicatedHeartbeatsExemptRejectionsFromRestartingTheTimer(t *testing.T) {
	firstEntry := AppendEntries(1, Entry{}, 0, 1)
	for name, c := range map[string]struct {
		requests []*trace.Message
		want     outcome.Property
	}{
		"a heartbeat between probes": {[]*trace.Message{probe(), dedicated(), probe()}, ""},
		"heartbeats after a probe":   {[]*trace.Message{probe(), dedicated(), dedicated()}, ""},
		"only the first heartbeat":   {[]*trace.Message{dedicated(), probe()}, outcome.ElectionTimeout},
		"nextIndex goes back to 1": {
			[]*trace.Message{probe(), dedicated(), firstEntry, probe()}, outcome.ElectionTimeout,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.At += time.Second
			s.Request(0, 3, probe(), nil) // So far, the heartbeats look ordinary.
			for _, request := range c.requests {
				s.At += 50 * time.Millisecond
				s.Request(0, 4, request, nil)
			}
			s.Request(0, 2, dedicated(), Yes(1))
			s.rejectHeartbeatsNow(30 * time.Millisecond)
			s.requireInvalid(t, c.want, raftiface.AllVoters(5))
		})
	}
}

func TestDedicatedHeartbeatsAndAcceptedRequestsMustRestartTheTimer(t *testing.T) {
	for name, answer := range map[string]func(s *script){
		"accepted heartbeat": func(s *script) { s.answerAtOnce(dedicated(), Yes(1)) },
		"rejected heartbeat": func(s *script) { s.answerAtOnce(dedicated(), No(1)) },
		"accepted probe":     func(s *script) { s.answerAtOnce(probe(), Yes(1)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.Request(0, 1, dedicated(), nil)
			s.Request(0, 1, probe(), nil)
			s.Request(0, 2, AppendEntries(1, Entry{}, 0, 1), Yes(1))

			answer(s)
			answer(s)
			s.Request(2, 4, RequestVote(2, ID(1, 1)), No(2))
			s.requireInvalid(t, outcome.ElectionTimeout, raftiface.AllVoters(5))
		})
	}
}

func TestRejectionsMustRestartTheTimerOnceDedicatedHeartbeatsAreOverdue(t *testing.T) {
	for name, c := range map[string]struct {
		before func(s *script)
		want   outcome.Property
	}{
		"the leader is new": {func(s *script) {}, ""},
		"none was sent":     {func(s *script) { s.At += time.Second }, outcome.ElectionTimeout},
		"the last one was answered long ago": {func(s *script) {
			s.Request(0, 2, dedicated(), Yes(1))
			s.At += time.Second
		}, outcome.ElectionTimeout},
		"the last one went to a follower that was down": {func(s *script) {
			s.Add(trace.Halted, 2, -1, nil)
			s.Add(trace.Sent, 0, 2, dedicated())
			s.Add(trace.Booted, 2, -1, nil)
			s.At += time.Second
		}, outcome.ElectionTimeout},
		"the follower crashed while the last one was in flight": {func(s *script) {
			heartbeat := dedicated()
			s.Add(trace.Sent, 0, 2, heartbeat)
			s.Add(trace.Halted, 2, -1, nil)
			s.Add(trace.Unreachable, 0, 2, heartbeat)
			s.Add(trace.Booted, 2, -1, nil)
			s.At += time.Second
		}, outcome.ElectionTimeout},
		"the last one was lost long ago": {func(s *script) {
			s.Add(trace.Sent, 0, 2, dedicated())
			s.At += maxReplyWait + time.Second
		}, outcome.ElectionTimeout},
		"the last one was lost": {func(s *script) {
			s.Add(trace.Sent, 0, 2, dedicated())
			s.At += time.Second
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.Request(0, 1, dedicated(), nil)
			s.Request(0, 1, probe(), nil)

			c.before(s)
			s.rejectHeartbeatsNow(30 * time.Millisecond)
			s.requireInvalid(t, c.want, raftiface.AllVoters(5))
		})
	}
}

func TestANewMemberGetsItsFirstHeartbeatAnIntervalAfterItsFirstRequest(t *testing.T) {
	for name, c := range map[string]struct {
		before func(s *script)
		want   outcome.Property
	}{
		"replication starts at once": {func(s *script) {}, ""},
		"replication starts late":    {func(s *script) { s.At += time.Second }, ""},
		"replication started long ago": {func(s *script) {
			s.Request(0, 2, probe(), nil)
			s.At += time.Second
		}, outcome.ElectionTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.Request(0, 1, dedicated(), nil)
			s.Request(0, 1, probe(), nil)
			s.At += time.Second

			s.change(0, raftiface.AllVoters(5))
			c.before(s)
			s.rejectHeartbeatsNow(30 * time.Millisecond)
			s.requireInvalid(t, c.want, raftiface.AllVoters(5).Without(2))
		})
	}
}

func TestTheFirstLeaderHasTimeToShowDedicatedHeartbeats(t *testing.T) {
	s := elected()
	s.rejectHeartbeatsNow(30 * time.Millisecond)
	s.requireInvalid(t, "", raftiface.AllVoters(5))
}

func TestALongDeclaredIntervalOnlyExemptsFollowersWhoseTimerWasRunning(t *testing.T) {
	for name, c := range map[string]struct {
		before   func(s *script)
		isExempt bool
	}{
		"no heartbeat yet": {func(s *script) {}, true},
		"a prompt reply":   {func(s *script) { s.Request(0, 2, dedicated(), Yes(1)) }, false},
		"a slow reply": {func(s *script) {
			heartbeat := dedicated()
			s.Request(0, 2, heartbeat, nil)
			s.At += time.Second
			s.Reply(0, 2, heartbeat, Yes(1))
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.Request(0, 1, dedicated(), nil)
			s.Request(0, 1, probe(), nil)
			c.before(s)
			s.At += 500 * time.Millisecond
			s.rejectHeartbeatsNow(30 * time.Millisecond)

			require.Equal(t, c.isExempt, s.checkWithHeartbeat(time.Second) == nil)
			invalid := s.checkWithHeartbeat(100 * time.Millisecond)
			require.NotNil(t, invalid)
			require.Contains(t, strings.Join(invalid.Facts, "\n"), "was overdue")
		})
	}
}

func TestOverdueHeartbeatsDoNotExplainAnElectionAfterAcceptedRequests(t *testing.T) {
	s := elected()
	s.Request(0, 1, dedicated(), nil)
	s.Request(0, 1, probe(), nil)
	s.Request(0, 2, AppendEntries(1, Entry{}, 0, 1), Yes(1))
	s.At += time.Second
	s.answerAtOnce(probe(), Yes(1))
	s.answerAtOnce(probe(), Yes(1))
	s.Request(2, 4, RequestVote(2, ID(1, 1)), No(2))

	invalid := s.checkWithHeartbeat(100 * time.Millisecond)
	require.NotNil(t, invalid)
	require.Equal(t, outcome.ElectionTimeout, invalid.Rule)
	require.NotContains(t, strings.Join(invalid.Facts, "\n"), "was overdue")
}

func TestDedicatedHeartbeatsThatAreRecognizedLateStillExemptRejections(t *testing.T) {
	s := elected()
	s.At += time.Second
	s.Request(0, 3, probe(), nil)        // So far, the heartbeats look ordinary.
	s.Add(trace.Sent, 0, 2, dedicated()) // It is lost.
	s.rejectHeartbeatsNow(0)
	s.Request(0, 3, dedicated(), nil)
	s.Request(0, 3, probe(), nil)
	s.Request(2, 4, RequestVote(2, Entry{}), No(2))

	s.requireInvalid(t, "", raftiface.AllVoters(5))
}

func TestHeartbeatsOnlyLookOrdinaryAfterTheDeclaredGap(t *testing.T) {
	const declared = time.Second
	for silence, isExempt := range map[time.Duration]bool{declared * 3 / 2: true, declared * 5 / 2: false} {
		t.Run(silence.String(), func(t *testing.T) {
			s := elected()
			s.Request(0, 3, dedicated(), Yes(1))
			s.Add(trace.Sent, 0, 2, dedicated()) // It is lost.
			s.At += silence
			s.Request(0, 3, probe(), nil)
			s.rejectHeartbeatsNow(30 * time.Millisecond)

			invalid := s.checkWithHeartbeat(declared)
			require.Equal(t, isExempt, invalid == nil)
			if !isExempt {
				require.Equal(t, outcome.ElectionTimeout, invalid.Rule)
			}
		})
	}
}

// checkWithHeartbeat returns the first invalid message of a Raft that declares a heartbeat interval, or nil.
func (s *script) checkWithHeartbeat(declared time.Duration) *InvalidMessage {
	c := newChecker(Config{Replicas: 5, Members: raftiface.AllVoters(5), Heartbeat: declared})
	for _, e := range s.Events {
		c.Check(e)
	}
	return c.First
}
