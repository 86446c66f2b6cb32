package results

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/raftcheck/raftcheck/internal/terminal"
)

// A Row summarizes the runs of one scenario. Replicas is their maximum, and the fields from Virtual on are sums of the
// fields of [Run].
type Row struct {
	Implementation string `json:"implementation"`
	Suite          string `json:"suite"`
	Scenario       string `json:"scenario"`
	Replicas       int    `json:"replicas"`
	Status         Status `json:"status"`
	// Invariant: Seeds = Passed + Failed + Excused + NotReached.
	Seeds      int `json:"seeds"`
	Passed     int `json:"passed"`
	Failed     int `json:"failed"`      // runs whose failure counts
	Excused    int `json:"known"`       // runs whose failure does not count, except those in NotReached
	NotReached int `json:"not_reached"` // runs that did not reach the target state, with at most a warning
	// Example is the run that represents the scenario: the first whose failure counts, or else the first with an
	// excused failure, or else the one with the lowest seed. It is never nil.
	Example    *Run          `json:"first"`
	Virtual    time.Duration `json:"virtual_ns"`
	Wall       time.Duration `json:"wall_ns"`
	Messages   int           `json:"messages"`
	Bytes      int           `json:"bytes"`
	Commits    int           `json:"commits"`
	Operations int           `json:"operations"`
}

// A Status is the result of a scenario with all its seeds.
type Status string

// The statuses are in order of precedence: a scenario has the earliest one that applies to any of its runs.
const (
	ScenarioFailed     Status = "failed"
	ScenarioPassed     Status = "passed"
	ScenarioKnown      Status = "known"
	ScenarioNotReached Status = "not reached"
)

// Rows returns a row for each scenario that ran. It relies on r.Runs being sorted.
func (r *Results) Rows() (rows []*Row) {
	var row *Row
	for _, run := range r.Runs {
		if row == nil || row.Implementation != run.Implementation || row.Example.Name() != run.Name() {
			row = &Row{Implementation: run.Implementation, Suite: run.Suite, Scenario: run.Scenario, Example: &run}
			rows = append(rows, row)
		}
		row.add(run)
	}
	return rows
}

// add counts a run, and updates the status.
func (w *Row) add(r Run) {
	w.Seeds++
	w.Replicas = max(w.Replicas, r.Replicas)
	w.Virtual += r.Virtual
	w.Wall += r.Wall
	w.Messages += r.Messages
	w.Bytes += r.Bytes
	w.Commits += r.Commits
	w.Operations += r.Operations

	switch {
	case r.Failed():
		w.Failed++
		if w.Failed == 1 {
			w.Example = &r
		}
	case r.missedTarget():
		w.NotReached++
	case r.Failure != nil:
		w.Excused++
		if w.Excused == 1 && w.Failed == 0 {
			w.Example = &r
		}
	default:
		w.Passed++
	}

	switch {
	case w.Failed > 0:
		w.Status = ScenarioFailed
	case r.IsEvidence() || w.Status == ScenarioPassed: // A performance warning does not prevent a pass.
		w.Status = ScenarioPassed
	case w.Excused > 0:
		w.Status = ScenarioKnown
	default:
		w.Status = ScenarioNotReached
	}
}

// result returns a short summary of the runs.
func (w *Row) result() string {
	first := w.Example
	switch {
	case w.Status == ScenarioFailed:
		return fmt.Sprintf("FAILED %d of %d: %s, seed %d", w.Failed, w.Seeds, first.Failure.Property, first.Seed)
	case w.Status == ScenarioKnown:
		return fmt.Sprintf("failed, but does not count: %s", first.Failure.Property)
	case w.Status == ScenarioNotReached:
		return "not reached: " + first.NotReached
	case w.Excused > 0:
		return fmt.Sprintf("passed; %d of %d failed as expected: %s", w.Excused, w.Seeds, first.Failure.Property)
	case w.NotReached > 0:
		return fmt.Sprintf("passed; %d of %d did not reach the target state", w.NotReached, w.Seeds)
	}
	return "passed"
}

// WriteTable writes a line for each scenario. The skipped ones come last.
func (r *Results) WriteTable(w io.Writer) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table,
		"suite\tscenario\treplicas\tseeds\tvirtual s\twall s\tmessages\tbytes\tcommits\toperations\t  result")
	for _, row := range r.Rows() {
		fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%.1f\t%.2f\t%d\t%d\t%d\t%d\t  %s\n",
			row.Suite, row.Scenario, row.Replicas, row.Seeds, row.Virtual.Seconds(), row.Wall.Seconds(),
			row.Messages, row.Bytes, row.Commits, row.Operations, row.result())
	}
	for _, s := range r.Skipped {
		fmt.Fprintf(table, "%s\t%s\t\t\t\t\t\t\t\t\t  skipped: %s\n", s.Suite, s.Scenario, s.Reason)
	}
	table.Flush()
}

// SaveTable writes the table, followed by all notes and evidence, to the file [TableName] in dir.
func (r *Results) SaveTable(dir string) error {
	var text strings.Builder
	r.WriteTable(&text)
	fmt.Fprintln(&text)
	r.WriteSummary(&text)
	return os.WriteFile(filepath.Join(dir, TableName), []byte(terminal.Printable(text.String())), 0o666)
}
