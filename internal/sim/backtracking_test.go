package sim

import (
	"cmp"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// observeHeartbeat shows the observer a heartbeat from node 0, and the reply of node 1.
func observeHeartbeat(s *Sim, term, prev int, isAccepted bool) {
	request := &trace.Message{Raft: &raftiface.Message{
		Kind: raftiface.MessageAppendEntries, Term: term, Prev: rules.Entry{Index: prev, Term: 1},
	}}
	reply := &trace.Message{Request: request, Raft: &raftiface.Message{
		Kind: raftiface.MessageAppendEntriesReply, Term: term, Yes: isAccepted,
	}}

	rules.Ask(s.observer, func(c *rules.Checker) bool {
		c.Check(trace.Event{At: s.Now(), Kind: trace.Sent, From: 0, To: 1, Message: request})
		c.Check(trace.Event{At: s.Now(), Kind: trace.Delivered, From: 0, To: 1, Message: request})
		c.Check(trace.Event{At: s.Now(), Kind: trace.Sent, From: 1, To: 0, Message: reply})
		return true
	})
}

func TestDeadlineAllowsForBacktracking(t *testing.T) {
	const (
		timeout     = 10 * time.Second
		heartbeat   = 100 * time.Millisecond
		logLength   = 1000
		commitIndex = 1
	)
	for name, test := range map[string]struct {
		steps        int // how often the leader goes back
		restartAfter int // the number of heartbeats after which a new term restarts the search; 0 means never
		isReliable   bool
		hasBadLink   bool
		isRole       bool
		want         time.Duration
		wantWarning  bool
	}{
		"a search that goes on": {steps: logLength, want: 3 * timeout, wantWarning: true},
		"short terms":           {steps: logLength, restartAfter: 5, want: 3 * timeout, wantWarning: true},
		"a search that stalls":  {steps: 30, want: timeout + 30*heartbeat},
		"a short search":        {steps: 15, want: timeout},
		"the same request":      {want: timeout},
		"a reliable network":    {steps: logLength, isReliable: true, want: 2 * timeout},
		"a link with a fault":   {steps: logLength, hasBadLink: true, want: 2 * timeout},
		"an election":           {steps: logLength, isRole: true, want: timeout},
	} {
		var total time.Duration
		var warnings []*rules.Failure
		runIdle(t, func(s *Sim) {
			if !test.isReliable {
				s.SetNetwork(labrpc.Unreliable)
			}
			if test.hasBadLink {
				s.SetLink(0, 2, labrpc.Conditions{Loss: 1})
			}
			deadline := s.NewDeadline(timeout)
			if test.isRole {
				deadline = s.NewRoleDeadline(timeout)
			}

			period := cmp.Or(test.restartAfter, math.MaxInt)
			for n := 0; !deadline.Missed(); n++ {
				term := 1 + n/period
				observeHeartbeat(s, term, logLength-min(n%period, test.steps), false)
				observeHeartbeat(s, term, commitIndex, true)
				s.Sleep(heartbeat)
			}
			total = deadline.Total()
			warnings = s.observer.Warnings()
		})
		require.Equal(t, test.want, total.Round(time.Second), name)
		require.Equal(t, test.wantWarning, len(warnings) > 0, name)
	}
}

func TestLeaderThatKeepsRestartingItsSearchMakesNoProgress(t *testing.T) {
	const logLength = 1000
	var lastStep time.Duration
	runIdle(t, func(s *Sim) {
		s.Sleep(time.Second)
		for depth := range 40 { // Each attempt gets one step further than the last.
			for n := range depth {
				observeHeartbeat(s, 1, logLength-n, false)
			}
		}
		lastStep = rules.Ask(s.observer, (*rules.Checker).LastBacktrack)
	})
	require.Zero(t, lastStep)
}
