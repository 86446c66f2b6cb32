package launch

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/raftcheck/raftcheck/internal/driver"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/project"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

// A reporter is the [driver.Reporter] of all scenarios of a subcommand. It writes runs.jsonl.
type reporter struct {
	target   Target
	dir      string // for results
	progress results.Progress

	mu     sync.Mutex
	stdout io.Writer
	err    error // the first one of runs.jsonl
}

func newReporter(target Target, stdout io.Writer) *reporter {
	r := &reporter{target: target, stdout: stdout}
	r.progress.Announcements = r
	return r
}

// Report ignores the text, because the summary has the main facts.
func (r *reporter) Report(line results.Line, _ string) {
	if run := line.Run; run != nil && run.Excuse != "" && run.Failure.Property.Class() == rules.Performance {
		withoutOption := *run // the subcommands do not have the option that the driver names
		withoutOption.Excuse = "a correct Raft may have high costs"
		line.Run = &withoutOption
	}
	r.progress.Add(line)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = cmp.Or(r.err, results.Append(r.dir, line))
}

func (r *reporter) reportProblem(p results.Problem) { r.Report(results.Line{Problem: &p}, "") }

// Write prints the output of a worker process.
func (r *reporter) Write(text []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err := io.WriteString(r.stdout, terminal.Printable(string(text)))
	return len(text), err
}

// Command returns a command that works in any directory.
func (r *reporter) Command(replay driver.Replay) string {
	flags := []string{"-run=" + strings.Join(replay.IDs, "|"), fmt.Sprint("-seed=", replay.First)}
	before := ""
	if replay.Seeds > 1 {
		flags, before = append(flags, fmt.Sprint("-seeds=", replay.Seeds)), "GOMAXPROCS=1 " // so one process runs all
	}
	start := r.target.Self
	if start == nil {
		start = self()
	}
	words := slices.Concat(start, r.target.Subcommand, flags, replay.Args(""), r.target.Last)
	return before + process.ShellQuote(words...)
}

// self returns the words that start this version of raftcheck.
func self() []string {
	if _, version, released := strings.Cut(filepath.Base(Source()), "@"); released {
		return []string{"go", "run", project.Command + "@" + version}
	}
	if !filepath.IsAbs(Source()) {
		return []string{"raftcheck"}
	}
	return []string{"go", "-C", Source(), "run", "./cmd/raftcheck"}
}
