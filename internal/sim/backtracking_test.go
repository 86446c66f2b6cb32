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

func TestDeadlineStartsOverOnceForBacktrackingOnALossyNetwork(t *testing.T) {
	const (
		timeout     = 10 * time.Second
		heartbeat   = 100 * time.Millisecond
		logLength   = 1000
		commitIndex = 1
	)
	for name, test := range map[string]struct {
		network    labrpc.Conditions
		steps      int // how often the leader goes back
		termLength int // in heartbeats; 0 means forever
		hasBadLink bool
		isRole     bool
		want       time.Duration
	}{
		"a search that goes on": {network: labrpc.Unreliable, steps: logLength, want: 2 * timeout},
		"short terms":           {network: labrpc.Unreliable, steps: logLength, termLength: 5, want: 2 * timeout},
		"a search that stalls":  {network: labrpc.Unreliable, steps: 30, want: timeout},
		"the same request":      {network: labrpc.Unreliable, want: timeout},
		"a reliable network":    {network: labrpc.Reliable, steps: logLength, want: timeout},
		"a link with a fault":   {network: labrpc.Unreliable, steps: logLength, hasBadLink: true, want: timeout},
		"an election":           {network: labrpc.Unreliable, steps: logLength, isRole: true, want: timeout},
	} {
		var total time.Duration
		var warnings []*rules.Failure
		runIdle(t, func(s *Sim) {
			s.SetNetwork(test.network)
			if test.hasBadLink {
				s.SetLink(0, 2, labrpc.Conditions{Loss: 1})
			}
			deadline := s.NewDeadline(timeout)
			if test.isRole {
				deadline = s.NewRoleDeadline(timeout)
			}

			termLength := cmp.Or(test.termLength, math.MaxInt)
			for n := 0; !deadline.Missed(); n++ {
				term := 1 + n/termLength
				observeHeartbeat(s, term, logLength-min(n%termLength, test.steps), false)
				observeHeartbeat(s, term, commitIndex, true)
				s.Sleep(heartbeat)
			}
			total = deadline.Total()
			warnings = s.observer.Warnings()
		})
		require.Equal(t, test.want, total.Round(time.Second), name)
		require.Equal(t, test.want > timeout, len(warnings) > 0, name)
	}
}
