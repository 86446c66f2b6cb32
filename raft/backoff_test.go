package raft

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// timesOfCopies answers server 1's heartbeats for ten seconds, but leaves all other calls pending. It returns when
// those were made.
func timesOfCopies(s *testServer, reply AppendEntriesReply) (times []time.Duration) {
	for begin := time.Now(); time.Since(begin) < 10*time.Second; sleep(heartbeatInterval) {
		requests := s.requests(1)
		require.NotEmpty(s.t, requests, "the heartbeats must go on")
		for ; len(requests) > 0; requests = append(requests[1:], s.requests(1)...) {
			if a, ok := requests[0].args.(*AppendEntriesArgs); ok && len(a.Entries) == 0 {
				requests[0].replyAppend(reply)
			} else {
				times = append(times, time.Since(begin))
			}
		}
	}
	return times
}

var doublingDelays = []time.Duration{0, minBackoff, 3 * minBackoff, 7 * minBackoff, 15 * minBackoff}

func TestPendingSnapshotBacksOff(t *testing.T) {
	withServer(t, 3, savedState{term: 4, base: 6, baseTerm: 3}, func(t *testing.T, s *testServer) {
		term := s.elect()
		require.Equal(t, doublingDelays, timesOfCopies(s, AppendEntriesReply{Term: term, XLen: 4}))
	})
}

func TestPendingLargeBatchBacksOff(t *testing.T) {
	withServer(t, 3, savedState{}, func(t *testing.T, s *testServer) {
		term := s.elect()
		s.Start(strings.Repeat("x", largeBatchBytes))
		require.Equal(t, doublingDelays, timesOfCopies(s, AppendEntriesReply{Term: term, Success: true}))
	})
}
