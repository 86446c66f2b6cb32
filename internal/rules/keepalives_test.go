package rules

import (
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

func keepAlive() *trace.Message { return appendEntries(1, Entry{}, 0) }

func probe() *trace.Message { return appendEntries(1, entry(1, 1), 1) }

func TestOnlyKeepAlivesExemptRejectionsFromRestartingTheTimer(t *testing.T) {
	firstEntry := appendEntries(1, Entry{}, 0, 1)
	for name, c := range map[string]struct {
		requests []*trace.Message
		want     Property
	}{
		"a keep-alive between probes": {[]*trace.Message{probe(), keepAlive(), probe()}, ""},
		"keep-alives after a probe":   {[]*trace.Message{probe(), keepAlive(), keepAlive()}, ""},
		"only the first heartbeat":    {[]*trace.Message{keepAlive(), probe()}, ElectionTimeout},
		"nextIndex goes back to 1":    {[]*trace.Message{probe(), keepAlive(), firstEntry, probe()}, ElectionTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			for _, request := range c.requests {
				s.at += 50 * time.Millisecond
				s.request(0, 4, request, nil)
			}
			s.request(0, 2, keepAlive(), yes(1))
			s.rejectHeartbeats(30 * time.Millisecond)
			s.requireInvalid(t, c.want, raftiface.AllVoters(5))
		})
	}
}

func TestKeepAlivesAndAcceptedRequestsMustRestartTheTimer(t *testing.T) {
	for name, answer := range map[string]func(s *script){
		"accepted keep-alive": func(s *script) { s.answerAtOnce(keepAlive(), yes(1)) },
		"rejected keep-alive": func(s *script) { s.answerAtOnce(keepAlive(), no(1)) },
		"accepted probe":      func(s *script) { s.answerAtOnce(probe(), yes(1)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.request(0, 1, keepAlive(), nil)
			s.request(0, 1, probe(), nil)
			s.request(0, 2, appendEntries(1, Entry{}, 0, 1), yes(1))

			answer(s)
			answer(s)
			s.request(2, 4, requestVote(2, entry(1, 1)), no(2))
			s.requireInvalid(t, ElectionTimeout, raftiface.AllVoters(5))
		})
	}
}

func TestRejectionsMustRestartTheTimerOnceKeepAlivesAreOverdue(t *testing.T) {
	for name, c := range map[string]struct {
		before func(s *script)
		want   Property
	}{
		"the leader is new": {func(s *script) {}, ""},
		"none was sent":     {func(s *script) { s.at += time.Second }, ElectionTimeout},
		"the last one was answered long ago": {func(s *script) {
			s.request(0, 2, keepAlive(), yes(1))
			s.at += time.Second
		}, ElectionTimeout},
		"the last one was lost": {func(s *script) {
			s.add(trace.Sent, 0, 2, keepAlive())
			s.at += time.Second
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := elected()
			s.request(0, 1, keepAlive(), nil)
			s.request(0, 1, probe(), nil)

			c.before(s)
			s.rejectHeartbeats(30 * time.Millisecond)
			s.requireInvalid(t, c.want, raftiface.AllVoters(5))
		})
	}
}
