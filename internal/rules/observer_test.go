package rules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// TestInvalidMessageComesFirst has a second leader in a term, just before another failure.
func TestInvalidMessageComesFirst(t *testing.T) {
	now := time.Duration(0)
	o := Observe(Config{Replicas: 3, Members: raftiface.AllVoters(3)})
	o.Begin(func() time.Duration { return now })
	for from := range 2 {
		now++
		heartbeat := &trace.Message{Raft: &raftiface.Message{Kind: raftiface.MessageAppendEntries, Term: 1}}
		o.Add(trace.Event{At: now, Kind: trace.Sent, From: from, To: 2, Message: heartbeat})
	}
	now++
	o.Fail(Failure{Property: StartIndex, At: now})
	require.Equal(t, ElectionSafety, o.failure.Property)
	require.Equal(t, now-1, o.failure.At)
}

// TestCommandAfterAViolation has a client that starts a command in the instant in which the run fails.
func TestCommandAfterAViolation(t *testing.T) {
	o := Observe(Config{Replicas: 3, Members: raftiface.AllVoters(3)})
	o.Begin(func() time.Duration { return 1 })
	for from := range 2 {
		o.Add(trace.Event{At: 1, Since: 1, Kind: trace.Shown, From: from, To: -1, Term: 1, Leader: true})
	}
	require.True(t, o.IsOver())
	o.Add(trace.Event{At: 1, Kind: trace.Starting, From: 0, To: -1, Text: "a"})
	o.Add(trace.Event{At: 1, Kind: trace.Accepted, From: 0, To: -1, Text: "a", Index: 1, Term: 1})
	require.Equal(t, ElectionSafety, o.End(nil).Failure.Property)
}
