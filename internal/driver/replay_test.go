package driver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

func TestFirstDifference(t *testing.T) {
	traced := func(hash string, events int, trace string) worker.Answer {
		trace = strings.ReplaceAll(trace, " ", " 0.5s  ")
		r := worker.Answer{Details: &worker.Details{Files: map[string][]byte{runfile.TraceName: []byte(trace)}}}
		r.Trace, r.Events = hash, events
		r.Details.File.Dropped = events - strings.Count(trace, "\n")
		return r
	}
	first := traced("1", 3, " a\n b\n c\n")
	for want, second := range map[string]worker.Answer{
		"event 2\n    first run:   0.5s  b\n    second run:  0.5s  x":                   traced("2", 3, " a\n x\n c\n"),
		"event 3\n    first run:   0.5s  c\n    second run:  ended":                     traced("2", 2, " a\n b\n"),
		"the traces differ, but they are too long to compare":                           traced("2", 4, " b\n c\n"),
		"the second run has the same trace (3 events) but passed, so the cause is not ": first,
	} {
		require.Contains(t, firstDifference(first, second), want)
	}
	violates := first
	violates.Failure = &rules.Failure{Property: rules.Progress}
	require.Contains(t, firstDifference(first, violates), fmt.Sprint("but violated ", rules.Progress))
}

func TestComparisonIgnoresPrintedLines(t *testing.T) {
	halted := trace.Event{Kind: trace.Halted}.String() + "\n"
	printed := trace.Event{Kind: trace.Printed, Text: "two\nlines"}.String() + "\n"
	require.Empty(t, compareTraces("a", []byte(halted), "b", []byte(printed+halted)))
	require.NotEmpty(t, compareTraces("a", []byte(halted), "b", []byte(printed)))
}

func TestShiftedLinesLeaveATraceTheSame(t *testing.T) {
	before := trace.Event{Kind: trace.Stalled, Text: "waited 1ms at raft.go:99"}
	after := trace.Event{Kind: trace.Stalled, Text: "waited 1ms at raft.go:100"}
	require.Empty(t, compareTraces("a", []byte(before.String()), "b", []byte(after.String())))

	var a, b trace.Log
	a.Add(before)
	b.Add(after)
	require.Equal(t, a.Hash(), b.Hash())
}
