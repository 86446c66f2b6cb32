package storage

import (
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A journal has what happened in a run.
type journal struct {
	began  time.Time
	latest time.Duration // the time of the latest event
	trace  trace.Log

	summary     []string // calls and faults, without system calls
	lastPrinted string   // by the current process
	isQuiet     bool     // Only a process that has ended runs.
	isClosed    bool     // The run has its result.
}

// add gives each event an instant of its own, because the trace sorts the events of an instant.
func (j *journal) add(kind trace.Kind, text string) {
	if j.isQuiet || j.isClosed {
		return
	}

	j.latest = max(time.Since(j.began), j.latest+1)
	j.trace.Add(trace.Event{At: j.latest, Kind: kind, From: 0, To: -1, Text: text})
}

func (j *journal) addToSummary(kind trace.Kind, text string) {
	if !j.isClosed {
		j.add(kind, text)
		j.summary = append(j.summary, text)
	}
}

func (j *journal) start() {
	j.lastPrinted = ""
	j.addToSummary(trace.Booted, "open")
}

func (j *journal) call(text string)  { j.addToSummary(trace.Called, text) }
func (j *journal) fault(text string) { j.addToSummary(trace.Fault, text) }
func (j *journal) loss(l disk.Loss)  { j.add(trace.Called, "    lost: "+l.String()) }

func (j *journal) systemCall(op disk.Op, line string, err syscall.Errno) {
	if op.Kind == disk.Read && err == 0 {
		return
	}

	text := "    " + op.String() + " (by " + line + ")"
	if err != 0 {
		text += ": " + err.Error()
	}

	j.add(trace.Called, text)
}

// print records what the store prints. The trace has it at the time of the latest event, so that it moves no other.
func (j *journal) print(text []byte) {
	if j.isQuiet || j.isClosed {
		return
	}

	for line := range strings.Lines(withoutMounts(string(text))) {
		line = strings.TrimSpace(line)
		if line != "" {
			j.lastPrinted = line
			j.trace.Add(trace.Event{At: j.latest, Kind: trace.Printed, From: 0, To: -1, Text: line})
		}
	}
}

var mounts = regexp.MustCompile(`/[^ "]*/raftcheck-disk-[0-9-]+/[0-9]+/?`)

// withoutMounts makes the paths in a text relative to the disk, so that runs repeat.
func withoutMounts(text string) string { return mounts.ReplaceAllString(text, "") }
