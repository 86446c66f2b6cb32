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
		restartAfter int // the number of heartbeats after which a new leader starts over; 0 means never
		isReliable   bool
		hasBadLink   bool
		isRole       bool
		want         time.Duration
	}{
		"endless steps":       {steps: logLength, want: 3 * timeout},
		"short terms":         {steps: logLength, restartAfter: 5, want: 3 * timeout},
		"steps that end late": {steps: 70, want: 2 * timeout},
		"steps that end soon": {steps: 30, want: timeout},
		"the same request":    {want: timeout},
		"a reliable network":  {steps: logLength, isReliable: true, want: 2 * timeout},
		"a link with a fault": {steps: logLength, hasBadLink: true, want: 3 * timeout},
		"an election":         {steps: logLength, isRole: true, want: timeout},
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
		require.Equal(t, test.want > timeout, len(warnings) > 0, "%s: each extension is a warning", name)
	}
}

func TestDeadlineAllowsForBacktrackingThatItCannotSee(t *testing.T) {
	const timeout = 10 * time.Second
	for name, test := range map[string]struct {
		network   labrpc.Conditions
		backlog   int // the number of entries that no replica has applied
		isDecoded bool
		want      time.Duration
	}{
		"a long backlog":     {network: labrpc.Unreliable, backlog: 100, want: 3 * timeout},
		"a short backlog":    {network: labrpc.Unreliable, backlog: 5, want: timeout},
		"a reliable network": {network: labrpc.Reliable, backlog: 100, want: timeout},
		"decoded messages":   {network: labrpc.Unreliable, backlog: 100, isDecoded: true, want: timeout},
	} {
		var total time.Duration
		runIdle(t, func(s *Sim) {
			s.SetNetwork(test.network)
			s.Record(trace.Starting, 0, trace.Event{Text: "x"})
			s.Record(trace.Accepted, 0, trace.Event{Text: "x", Index: test.backlog, Term: 1})
			if test.isDecoded {
				observeHeartbeat(s, 1, test.backlog, false)
			}

			deadline := s.NewDeadline(timeout)
			deadline.Await(func() bool { return false })
			total = deadline.Total()
		})
		require.Equal(t, test.want, total.Round(time.Second), name)
	}
}

func TestWhichBacktrackingIsProgress(t *testing.T) {
	const logLength = 1000
	for name, test := range map[string]struct {
		steps   int
		setback int // how many steps the leader repeats before each new one, at most
		want    bool
	}{
		"many steps":      {steps: 40, want: true},
		"few steps":       {steps: 15},
		"late rejections": {steps: 40, setback: 4, want: true},
		"starting over":   {steps: 40, setback: logLength},
	} {
		var lastStep time.Duration
		runIdle(t, func(s *Sim) {
			s.Sleep(time.Second)
			for depth := range test.steps {
				for n := max(0, depth-test.setback); n <= depth; n++ {
					observeHeartbeat(s, 1, logLength-n, false)
				}
			}
			lastStep = rules.Ask(s.observer, (*rules.Checker).LastBacktrack)
		})
		require.Equal(t, test.want, lastStep > 0, name)
	}
}
