package gotest

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// An exit is how a process ended.
type exit struct {
	err    error
	output string
}

var errSilent = errors.New("the process of the run sent no sign of activity")

// crashLine matches the start of the message with which the Go runtime ends a process.
var crashLine = regexp.MustCompile(`(?m)^(panic: |fatal error: )`)

// outOfMemory matches the message of the Go runtime if the system refuses to give it memory.
var outOfMemory = regexp.MustCompile(`^fatal error: (runtime: )?(out of memory|cannot allocate memory)`)

// failure returns what the implementation did to its process.
func (e exit) failure() *rules.Failure {
	crash, stack := "", ""
	if all := crashLine.FindAllStringIndex(e.output, -1); len(all) > 0 {
		crash, stack, _ = strings.Cut(e.output[all[len(all)-1][0]:], "\n\n")
	}
	in := ""
	if place := bubble.Place(stack); place != "" {
		in = "\n  in " + place
	}
	last, before := "it printed nothing", ""
	if output := process.LastLines(e.output); output != "" {
		last = "its last output:\n  " + strings.ReplaceAll(output, "\n", "\n  ")
		before = fmt.Sprintf("%s%q", results.AfterPrinting, output[strings.LastIndex(output, "\n")+1:])
	}
	f := &rules.Failure{Property: rules.NoExit}
	var ended *exec.ExitError
	outcome, gaveUp := bubble.OutcomeOfPanic(crash)
	switch {
	case errors.Is(e.err, errSilent):
		f.Property = rules.ContractStuck
		f.Facts = []string{e.err.Error() + "; raftcheck killed it", last}
	case errors.As(e.err, &ended) && process.WasKilled(ended.ProcessState):
		f.External, f.Facts = true, []string{process.ErrKilled.Error(), last}
	case outOfMemory.MatchString(crash):
		f.External, f.Facts = true, []string{"the machine ran out of memory: " + crash + in}
	case strings.Contains(crash, "unexpected call to os.Exit(0) during test"):
		f.Facts = []string{"the implementation ended the process with os.Exit(0)" + in}
	case gaveUp:
		f = cluster.FailureOf(outcome)
	case strings.Contains(e.output, raceWarning):
		f.Property = rules.NoRace
		f.Facts = racingAccesses(e.output)
	case crash != "":
		f.Property = rules.NoPanic
		f.Facts = []string{"the process crashed with a " + crash + in}
	default:
		f.Facts = []string{fmt.Sprintf("the implementation ended the process (%v), for example with os.Exit or log.Fatal%s", e.err, before), last}
	}
	f.Detail = e.output
	return f
}

// raceWarning is the first line of a report of the race detector.
const raceWarning = "WARNING: DATA RACE"

// raceAccess matches an access in such a report: its kind, the function, and the line.
var raceAccess = regexp.MustCompile(`(?m)^ *([A-Z].*) at 0x\w+ by .*:\n\s+(\S+)\(\)\n\s+(\S.*) \+0x`)

// racingAccesses returns the two accesses of the first race.
func racingAccesses(output string) (facts []string) {
	_, output, _ = strings.Cut(output, raceWarning)
	for _, m := range raceAccess.FindAllStringSubmatch(output, 2) {
		facts = append(facts, fmt.Sprintf("%s in %s (%s)", m[1], m[2], m[3]))
	}
	return facts
}
