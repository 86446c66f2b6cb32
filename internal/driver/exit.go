package driver

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sanitizer"
	"github.com/raftcheck/raftcheck/internal/sim"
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
	in, place := "", bubble.Place(stack)
	if place.Text != "" {
		in = "\n  in " + place.Text
	}
	output, last := process.LastLines(e.output), "it printed nothing"
	if output != "" {
		last = "its last output:\n  " + strings.ReplaceAll(output, "\n", "\n  ")
	}
	f := &rules.Failure{Property: rules.NoExit}
	var ended *exec.ExitError
	outcome, gaveUp := bubble.OutcomeOfPanic(crash)
	report := sanitizer.Find(e.output)
	switch {
	case errors.Is(e.err, errSilent):
		f.Property = rules.ContractStuck
		f.What, f.Context = []string{e.err.Error() + "; raftcheck killed it"}, []string{last}
	case errors.As(e.err, &ended) && process.WasKilled(ended.ProcessState):
		f.External, f.What, f.Context = true, []string{process.ErrKilled.Error()}, []string{last}
	case outOfMemory.MatchString(crash):
		f.External, f.What, f.Places = true, []string{"the machine ran out of memory: " + crash + in}, place.Places
	case strings.Contains(crash, "unexpected call to os.Exit(0) during test"): // the words of package os
		f.What, f.Places = []string{"the implementation ended the process with os.Exit(0)" + in}, place.Places
	case gaveUp:
		f = sim.FailureOf(outcome)
	case report != "":
		f = sanitizer.Failure(report)
	case crash != "":
		f.Property, f.Quote, f.Places = rules.NoPanic, crash, bubble.Culprit(stack)
		f.What = []string{"the process crashed with a " + crash + in}
	default:
		what := fmt.Sprintf("the implementation ended the process (%v), for example with os.Exit or log.Fatal", e.err)
		if f.Quote = output[strings.LastIndex(output, "\n")+1:]; f.Quote != "" {
			what += fmt.Sprintf(", after it printed %q", f.Quote)
		}
		f.What, f.Context = []string{what}, []string{last}
	}
	f.Detail = e.output
	return f
}
