package explain

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/paths"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// stalledRun returns a run of three nodes that fails after a minute.
func stalledRun(events ...trace.Event) *record.Result {
	r := &record.Result{Replicas: 3, Trace: new(trace.Log), FaultsInEffect: 1}
	r.Failure = &outcome.Failure{Property: outcome.CommitLiveness, At: time.Minute}
	for node := range r.Replicas {
		r.Trace.Add(trace.Event{At: 1, Kind: trace.Booted, From: node, To: -1})
	}
	for _, e := range events {
		r.Trace.Add(e)
	}
	return r
}

// links returns a change at one second for each pair of nodes.
func links(state string, pairs ...[2]int) (events []trace.Event) {
	for _, pair := range pairs {
		e := trace.Event{At: time.Second, Kind: trace.LinkChanged, From: pair[0], To: pair[1], Text: state}
		events = append(events, e)
	}
	return events
}

func TestSituation(t *testing.T) {
	isolated := links(trace.LinkCut, [2]int{0, 1}, [2]int{1, 0}, [2]int{1, 2}, [2]int{2, 1})
	halt := func(at time.Duration) []trace.Event {
		return []trace.Event{{At: at, Kind: trace.Halted, From: 2, To: -1}}
	}
	for want, events := range map[string][]trace.Event{
		"a partition separates [1] from [0 2] since 1.000000s": isolated,
		"a partial partition cuts 0↔1 since 1.000000s":         isolated[:2],
		"a one-way partition cuts 0→1 since 1.000000s":         isolated[:1],
		"messages are delayed on 2→0 since 1.000000s":          links(trace.LinkHeld, [2]int{2, 0}),
		"server 2 is down since 1.000000s":                     halt(time.Second),
		"no server has been down or cut off since 0.000000s":   halt(time.Minute),
	} {
		r := stalledRun(events...)
		AddSituation(r.Failure, r, "server")
		require.Equal(t, want, r.Failure.Situation)
	}

	healed := trace.Event{At: 3 * time.Second, Kind: trace.LinkChanged, From: 0, To: 1, Text: trace.LinkOpen}
	r := stalledRun(isolated[0], healed)
	r.Failure.Path = paths.Path{{At: 2 * time.Second, Text: "a write"}}
	AddSituation(r.Failure, r, "server")
	require.Equal(t, paths.Step{At: time.Second, Text: "a one-way partition cuts 0→1"}, r.Failure.Path[0])
}

func TestSituationOutlastsTheKeptEvents(t *testing.T) {
	r := stalledRun(links(trace.LinkCut, [2]int{0, 1})...)
	for r.Trace.Len() < 300_000 {
		r.Trace.Add(trace.Event{At: time.Second + time.Duration(r.Trace.Len()), Kind: trace.Shown, To: -1})
	}
	require.Less(t, len(r.Trace.Events()), r.Trace.Len())
	AddSituation(r.Failure, r, "server")
	require.Equal(t, "a one-way partition cuts 0→1 since 1.000000s", r.Failure.Situation)
}

func TestFaultsAmongTheSteps(t *testing.T) {
	steps := func(faults int) (texts []string) {
		r := stalledRun()
		for i := range faults + 2 { // The first and the last one are outside of the path.
			r.Trace.Add(trace.Event{At: time.Duration(2*i + 2), Kind: trace.Fault, From: -1, Text: fmt.Sprint(i)})
		}
		path := paths.Path{{At: 3, Text: "write"}, {At: time.Duration(2*faults + 3), Text: "read"}}
		for _, step := range withFaults(path, r, "server") {
			texts = append(texts, step.Text)
		}
		return texts
	}
	require.Equal(t, []string{"write", "1", "2", "read"}, steps(2))

	many := steps(30)
	require.Equal(t, []string{"write", "1", "2", "3", "4"}, many[:5])
	require.Contains(t, many[5], "22 more")
	require.Equal(t, []string{"27", "28", "29", "30", "read"}, many[6:])
}

func TestStall(t *testing.T) {
	// exchanges has a call of node 0 to node 1 in each second. From the second hangs on, no handler returns.
	exchanges := func(content raftiface.Message, hangs int) (events []trace.Event) {
		for second := 1; second < 60; second++ {
			at := time.Duration(second) * time.Second
			request := &trace.Message{ID: uint64(second), ContentID: 1, Method: "Raft.M", Raft: &content}
			events = append(events,
				trace.Event{At: at, Kind: trace.Sent, From: 0, To: 1, Message: request},
				trace.Event{At: at + 1, Kind: trace.Delivered, From: 0, To: 1, Message: request})
			if second < hangs {
				reply := &trace.Message{Request: request, Raft: &raftiface.Message{Yes: true}}
				events = append(events, trace.Event{At: at + 2, Kind: trace.Sent, From: 1, To: 0, Message: reply})
			}
		}
		return events
	}
	causes := func(events []trace.Event) []string {
		return Stall(stalledRun(events...), "replica", time.Second).Causes
	}
	heartbeat := raftiface.Message{Kind: raftiface.MessageAppendEntries}
	snapshot := raftiface.Message{Kind: raftiface.MessageInstallSnapshot}

	require.Empty(t, causes(exchanges(heartbeat, 60)), "a healthy cluster repeats its heartbeats")
	require.Contains(t, causes(exchanges(snapshot, 60))[0], "the same request 59 times")
	require.Contains(t, causes(exchanges(heartbeat, 30))[0], "replica 1 has not returned from the call of Raft.M")
	require.Contains(t, causes(exchanges(heartbeat, 60)[:3])[0], "no message since 1.000000s")

	storm := stalledRun(exchanges(snapshot, 60)...)
	storm.Failure = &outcome.Failure{Property: outcome.ContractStuck, External: true, At: time.Minute}
	require.Contains(t, Stall(storm, "replica", time.Second).Causes[0], "the same request 59 times")
}
