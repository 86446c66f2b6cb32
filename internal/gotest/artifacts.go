package gotest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/raftcheck/raftcheck/internal/report/markdown"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/runfile"
)

// files returns the files about a run. The report has more sections, if any are given.
func (e *execution) files(more ...markdown.Section) map[string][]byte {
	data := e.runFile()
	if len(e.Hints) > 0 {
		more = append([]markdown.Section{{Title: "Hints", Text: strings.Join(e.Hints, "\n")}}, more...)
	}
	var run, history bytes.Buffer
	data.Write(&run)
	files := map[string][]byte{runfile.ReportName: []byte(markdown.Report(data, more...)), runfile.Name: run.Bytes()}
	if e.result.Trace != nil {
		var trace bytes.Buffer
		for _, event := range e.result.Trace.Events() {
			fmt.Fprintln(&trace, event)
		}
		files[runfile.TraceName] = trace.Bytes()
	}
	if len(e.result.History) > 0 {
		e.result.History.Write(&history)
		files[runfile.HistoryName] = history.Bytes()
	}
	if e.Failure != nil && e.Failure.Detail != "" {
		files[runfile.GoroutinesName] = []byte(e.Failure.Detail)
	}
	if lines := e.result.Lines(); len(lines) > 0 {
		var log bytes.Buffer
		for _, l := range lines {
			fmt.Fprintf(&log, "%12.6fs  %d  %s\n", l.At.Seconds(), l.From, l.Text)
		}
		files[runfile.LogName] = log.Bytes()
	}
	return files
}

// runFile returns the run as data for programs.
func (e *execution) runFile() *runfile.File {
	f := runfile.Of(e.result)
	f.Implementation = runfile.Subject{Name: e.impl.Name, Version: e.impl.Version}
	f.Suite, f.Scenario, f.Claim, f.Paper = e.Suite, e.Scenario, e.scenario.Claim, e.scenario.Paper
	f.Seed, f.Replicas, f.Replay = e.Seed, e.Replicas, e.Replay
	f.Numbers = runfile.Numbers{Virtual: e.Virtual, Wall: e.Wall, Messages: e.Messages, Bytes: e.Bytes, Commits: e.Commits,
		Judged: e.Operations, Leaked: e.Leaked, Events: e.Events, Trace: e.Trace}
	return f
}

// reportsDir returns the directory for reports, as an absolute path: that of
// -raft.artifacts, or a new temporary directory.
var reportsDir = sync.OnceValue(func() string {
	if *artifactsFlag != "" {
		dir, err := filepath.Abs(*artifactsFlag)
		if err == nil {
			return dir
		}
	}
	dir, err := os.MkdirTemp("", "raftcheck-")
	if err != nil {
		return os.TempDir()
	}
	return dir
})

// artifactsDir returns the directory for the files about a run.
func artifactsDir(r results.Run) string {
	return filepath.Join(reportsDir(), fmt.Sprintf("%s-%s-seed%d", r.Suite, r.Scenario, r.Seed))
}
