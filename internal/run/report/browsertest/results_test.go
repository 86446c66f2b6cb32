package browsertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/run/runfile"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A shrunk run can show another anomaly than the whole one, which the card describes.
func TestCardOpensTheRunThatItDescribes(t *testing.T) {
	dir := t.TempDir()
	f := cachedRead(t)
	for subdir, anomaly := range map[string]string{"": "stale read", runfile.ShrunkDir: "lost write"} {
		f.Failure.Anomaly = anomaly
		f.Claim = "There is no " + anomaly
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "run", subdir), 0o777))
		writeRun(t, filepath.Join(dir, "run", subdir), f)
	}
	failure := &outcome.Failure{Property: outcome.Linearizability, Anomaly: "stale read",
		What: []string{"one", "two", "three"}, Context: []string{"the last fact"}}
	run := results.Run{Suite: "demo", Scenario: "CachedRead", Signature: "Linearizability", Failure: failure,
		Operations: 12, Histories: 1, Report: filepath.Join(dir, "run", runfile.ReportName)}
	b := openLines(t, dir, []results.Line{{Run: &run}})

	require.Contains(t, b.text(".card h2"), "stale read")
	require.Contains(t, b.text(".card"), "There is no stale read")
	require.Contains(t, b.text("main"), "12 client operations checked", "a failed test has its evidence, too")
	b.clickFirst(".card summary", "")
	require.Contains(t, b.text(".card"), "the last fact")
	require.Contains(t, get[string](b, `document.title`), "1 of 1 scenario failed")

	b.clickFirst(".card a", "Timeline")
	b.awaitTimeline()
	require.Equal(t, "Linearizability: stale read", b.text(".cause h1"))
	require.Contains(t, get[string](b, `document.title`), "demo/CachedRead")
	b.clickFirst(".back a", "A shorter run")
	b.awaitTimeline()
	require.Equal(t, "Linearizability: lost write", b.text(".cause h1"))
}

// The check of a history ends at the first key that fails, so the two counts differ.
func TestCountsOfOperationsAreNamed(t *testing.T) {
	f := cachedRead(t)
	f.Numbers.Operations = 3
	b := open(t, f)
	require.Contains(t, b.text("thead"), "Operations checked")
	b.openRun(0)
	want := fmt.Sprintf("%d client operations, of which 3 were checked", len(f.Operations))
	require.Contains(t, b.text(".details"), want)
}

// Only the first failure with each cause is replayed with the contents of messages.
func TestMissingContentsAreExplained(t *testing.T) {
	f := cachedRead(t)
	b := open(t, f)
	b.openRun(0)
	require.Empty(t, b.text(".incomplete"))

	for i := range f.Events {
		f.Events[i].Content = ""
	}
	f.Failure.Path = nil
	f.IsService = true
	b = open(t, f)
	b.openRun(0)
	require.Regexp(t, `(?s)not replayed.*contents of messages.*log.*report -serve.*go test`, b.text(".incomplete"))
	b.requireOnScreen(".incomplete")
}

// Without a decoder, packets say little. The timeline begins with faults, operations and what the servers printed.
func TestProgramShowsItsLog(t *testing.T) {
	f := cachedRead(t)
	f.IsProgram = true
	f.Messages = nil
	f.Events = slices.DeleteFunc(f.Events, func(e runfile.Event) bool { return e.Kind == trace.Printed })
	for i, e := range f.Events {
		if e.Datagram != "" {
			f.Events[i] = runfile.Event{At: e.At, Kind: e.Kind, From: e.From, To: e.To, Datagram: e.Datagram,
				Text: "UDP 7000", Content: "append 1 2"}
		}
	}
	line := runfile.Event{At: f.Moment.At - time.Microsecond, Kind: trace.Printed, From: 1, To: -1, Text: "lost <b>"}
	next := slices.IndexFunc(f.Events, func(e runfile.Event) bool { return e.At > line.At })
	f.Events = slices.Insert(f.Events, next, line)
	b := open(t, f)
	b.openRun(0)
	require.Len(t, b.find(`^lost <b>$`), 1)
	require.Contains(t, b.text(".events"), "prints: lost <b>")
	require.NotContains(t, b.text(".events"), "UDP")
	require.NotContains(t, get[string](b, `document.querySelector(".legend").textContent`), "replica")
	b.clickItem("raftcheck.current", `item.mark?.kind === "log"`)
	require.Equal(t, "server 1 prints: lost <b>", b.text(".chosen b"))

	b.click("Requests")
	require.Contains(t, b.text(".events"), "UDP 7000 append 1 2")
}
