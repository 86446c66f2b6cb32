package gotest

import (
	"fmt"
	"strings"
	"sync"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

// unsummarized has the results of this process since the last summary, and the number of open calls of Summarize.
var unsummarized struct {
	sync.Mutex
	lines []results.Line
	open  int
}

// remember keeps a line for the next summary.
func remember(line results.Line) {
	unsummarized.Lock()
	defer unsummarized.Unlock()
	if unsummarized.open > 0 {
		unsummarized.lines = append(unsummarized.lines, line)
	}
}

// Summarize returns a function that prints what the runs from now on have checked. If calls overlap, the last one to
// end prints one summary for all. Subcommands print their own summary.
func Summarize() (end func()) {
	if isCommand() || isChild() {
		return func() {}
	}
	unsummarized.Lock()
	defer unsummarized.Unlock()
	unsummarized.open++
	return func() {
		unsummarized.Lock()
		defer unsummarized.Unlock()
		if unsummarized.open--; unsummarized.open > 0 {
			return
		}
		r := results.Of(unsummarized.lines...)
		unsummarized.lines = nil
		var text strings.Builder
		r.WriteSummary(&text)
		// go test shows standard output also without -v, if it tests the current directory.
		fmt.Print(terminal.Printable(text.String()))
	}
}
