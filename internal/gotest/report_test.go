package gotest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raft"
)

// TestReport compares the whole report of a failure and reads its files.
func TestReport(t *testing.T) {
	dir := t.TempDir()
	out, passed := runTests(t, "Fails", "-raft.seed=3", "-raft.artifacts="+dir)
	require.False(t, passed)

	dir = filepath.Join(dir, "child-Fails-seed3")
	want := `    child/Fails, seed 3: Claim violated at T: the cluster does what the scenario requires
            two is 3
          last faults:
               T  crash [2]
          messages:  16 of 16 could be read, all valid
          class:     safety
          scenario:  Two is two. (§0)
          replay:    go test github.com/raftcheck/raftcheck/internal/gotest -run '^TestChild$/^Fails$' -count=1 -v -raft.seed=3
          replayed:  same trace (53 events)
          report:    ` + dir + `/report.md
`
	got := regexp.MustCompile(` +\d+\.\d{6}s`).ReplaceAllString(out, " T")
	blanks := regexp.MustCompile(`[ \t]+`)
	require.Contains(t, blanks.ReplaceAllString(got, " "), blanks.ReplaceAllString(want, " "))

	report := read(t, dir, runfile.ReportName)
	require.Contains(t, report, "# child/Fails, seed 3: Claim violated")
	require.Contains(t, report, "two is 3")
	require.Contains(t, report, "go test github.com/")
	events := read(t, dir, runfile.TraceName)
	require.Contains(t, events, "crash [2]")
	require.Contains(t, events, `put(k1, "v1") at index 1`)
	history, err := checker.ReadHistory(strings.NewReader(read(t, dir, "history.jsonl")))
	require.NoError(t, err)
	require.Equal(t, checker.Done, history[0].Outcome)
	require.Regexp(t, `(?m)^ +0\.\d{6}s  0  term 1 begins$`, read(t, dir, "replicas.log"))

	f, err := runfile.Read(filepath.Join(dir, runfile.Name))
	require.NoError(t, err)
	require.Equal(t, "child", f.Suite)
	require.Equal(t, uint64(3), f.Seed)
	require.Equal(t, 3, f.Replicas)
	require.Equal(t, runfile.Subject{Name: raft.Implementation().Name, Version: raft.Implementation().Version}, f.Implementation)
	require.Contains(t, f.Replay, "-raft.seed=3")
	require.Equal(t, "Claim", f.Failure.Property)
	require.Equal(t, []string{"two is 3"}, f.Failure.What)
	require.Equal(t, f.Failure.At, f.Moment.At)
	require.Equal(t, "crash [2]", f.Faults()[0].Text)
	require.Len(t, f.Events, f.Numbers.Events)
	require.Len(t, f.Operations, 1)
	require.Equal(t, `returned`, f.Operations[0].Answer)
	require.Equal(t, f.Messages.Sent, f.Messages.Read)
	require.Positive(t, f.Messages.Sent)
	kinds := map[trace.Kind]runfile.Event{}
	for _, e := range f.Events {
		kinds[e.Kind] = e
	}
	require.Equal(t, 1, kinds[trace.Accepted].Index)
	require.Positive(t, kinds[trace.Accepted].Term)
	require.Equal(t, 1, kinds[trace.Applied].Index)
	require.NotEmpty(t, kinds[trace.Delivered].Short)
	require.NotEmpty(t, kinds[trace.Delivered].Content)
	require.Contains(t, kinds, trace.Halted)
	require.Positive(t, kinds[trace.Shown].Term)
}

func TestDescribeMessages(t *testing.T) {
	other := &rules.Failure{Property: rules.OneVote, What: []string{"replica 2 votes twice"}}
	require.Empty(t, describeMessages(rules.Checker{}, other))
	require.Equal(t, "  messages:  9 of 9 could be read, all valid\n",
		describeMessages(rules.Checker{Read: 9, Sent: 9}, other))
	require.Equal(t, "  messages:  a message broke the ignored rule One Vote\n",
		describeMessages(rules.Checker{Read: 9, Sent: 9, Tolerated: &rules.InvalidMessage{Rule: rules.OneVote}}, other))
	partly := describeMessages(rules.Checker{Read: 90, Sent: 100, Unread: []string{"Raft.Vote{Epoch int}"}}, other)
	require.Contains(t, partly, `  messages:  90 of 100 could be read
    cannot read Raft.Vote{Epoch int}
    not checked, or only in part: Acknowledged Entries, Election Timeout, `)
	require.Contains(t, partly, "set Options.Translate\n")
	step := &rules.InvalidMessage{Rule: rules.OneVote, Facts: []string{"replica 1 votes twice"}, Event: trace.Event{Kind: trace.Sent, From: 1, To: 2, Message: &trace.Message{Method: "Vote", Content: "{Granted:true}"}}}
	require.Equal(t, `  first invalid message: One Vote: a replica votes for at most one candidate in a term, including itself (§5.2)
    replica 1 votes twice
        0.000000s  send     1→2  Vote (0 bytes, 0000000000000000)  {Granted:true}
`, describeMessages(rules.Checker{Read: 1, Sent: 100, First: step}, other))
	require.Equal(t, `  first invalid message:
        0.000000s  send     1→2  Vote (0 bytes, 0000000000000000)  {Granted:true}
`, describeMessages(rules.Checker{Read: 1, Sent: 100, First: step}, &rules.Failure{Property: rules.OneVote, What: step.Facts}), "the failure has the facts")
}

func TestWithoutMiddle(t *testing.T) {
	lines := []string{"1", "2", "3", "4", "5", "6", "7", "8", "9", "10"}
	require.Equal(t, lines, withoutMiddle(lines, 10))
	require.Equal(t, []string{"1", "2", "(3 lines omitted)", "6", "7", "8", "9", "10"}, withoutMiddle(lines, 8))
	require.Equal(t, []string{"(10 lines omitted)"}, withoutMiddle(lines, 1))
}
