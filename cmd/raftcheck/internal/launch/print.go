package launch

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/report"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

// These limits keep a summary on one screen.
const (
	// fullCauses is how many causes have facts and commands. Each of the others has briefLines of facts.
	fullCauses = 4
	briefLines = 2
	// mostNotes is how many notes follow the causes.
	mostNotes = 5
	// factLines is how many lines of facts these causes share.
	factLines = 16
	// beforeCauses is how many lines of an observation come before its likely causes.
	beforeCauses = 2
)

// summarize writes the table and the page to files in dir. It prints the causes of failures, or else the evidence.
func summarize(dir string, r *results.Results, isLab bool, stdout io.Writer) error {
	var table, text strings.Builder
	r.WriteTable(&table)
	if err := os.WriteFile(filepath.Join(dir, results.TableName), []byte(table.String()), 0o666); err != nil {
		return err
	}
	page := filepath.Join(dir, results.PageName)
	if err := report.Write(page, r); err != nil {
		return err
	}
	fmt.Fprintln(&text)
	writeCauses(&text, r.Groups(), isLab)
	fmt.Fprintf(&text, "Page with timelines: %s (all scenarios are also in %s)\n", page, results.TableName)
	if r.Verdict() == results.Failed {
		r.WriteNotes(&text, mostNotes)
		fmt.Fprintln(&text, failedLine(r))
	} else {
		r.WriteSummary(&text)
	}
	_, err := io.WriteString(stdout, terminal.Printable(text.String()))
	return err
}

// failedLine returns the verdict of results with failures.
func failedLine(r *results.Results) string {
	e := r.Evidence()
	return fmt.Sprintf("FAILED: %s in %s. %d passed.", count(len(r.Groups()), "cause"),
		count(e.Scenarios[results.ScenarioFailed], "scenario"), e.Scenarios[results.ScenarioPassed])
}

// writeCauses writes a few lines for each group of failures.
func writeCauses(w io.Writer, groups []results.Group, isLab bool) {
	for i, g := range groups {
		run := g.Runs[0]
		title := fmt.Sprintf("%d. %s, in %s", i+1, g.Signature, count(len(g.Runs), "scenario"))
		if i >= fullCauses {
			fmt.Fprintf(w, "%s, such as %s with seed %d\n", title, run.Name(), run.Seed)
			facts := linesOf(slices.Concat(run.Failure.Causes, run.Failure.What))
			for _, line := range facts[:min(len(facts), briefLines)] {
				fmt.Fprintf(w, "     %s\n", line)
			}
			continue
		}
		fmt.Fprintf(w, "%s: %s\n", title, g.Claim)
		for _, line := range factsOf(run, factLines/min(len(groups), fullCauses)) {
			fmt.Fprintf(w, "     %s\n", line)
		}
		// Other runs of a group may need only the faults that the lab makes.
		if risk := riskOf(run, isLab && len(g.Runs) == 1); risk != "" {
			fmt.Fprintf(w, "   risk:   %s\n", risk)
		}
		if run.Report != "" {
			fmt.Fprintf(w, "   report: %s%s\n", run.Report, smallerOf(run.Report))
		}
		fmt.Fprintf(w, "   replay: %s\n\n", run.Replay)
	}
}

// factsOf returns at most a number of lines about a failed run. The likely causes have the lines of code, so a long
// observation leaves them room.
func factsOf(run results.Run, most int) []string {
	f := run.Failure
	faults, reasons := f.Needs.DescribeFaults(), f.Reasons()
	causes := linesOf(reasons[:len(reasons)-len(faults)])
	context := linesOf(f.Context[:min(len(f.Context), 1)])
	if rules.IsRule(f.Property) { // the code that sent the message, and whether raftcheck has guessed its fields
		context = linesOf(f.Context[:min(len(f.Context), 2)])
	}
	what := linesOf(f.What)
	room := min(most, max(len(f.What), most-len(causes)))
	if len(causes) > 0 {
		room = min(room, beforeCauses)
		if f.Property == rules.Linearizability { // the lines after the first one only make sense together
			room = 1
		}
	}
	what = what[:min(len(what), room)]
	rest := slices.Concat(causes, context, faults)
	return slices.Concat(what, rest[:min(len(rest), most-len(what))])
}

func linesOf(facts []string) []string {
	if len(facts) == 0 {
		return nil
	}
	return strings.Split(strings.Join(facts, "\n"), "\n")
}

// smallerOf names the report of a smaller schedule that fails, if there is one beside a report.
func smallerOf(report string) string {
	smaller := filepath.Join(runfile.SmallerDir, filepath.Base(report))
	if _, err := os.Stat(filepath.Join(filepath.Dir(report), smaller)); err != nil {
		return ""
	}
	return fmt.Sprintf(" (%s beside it has fewer faults)", smaller)
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
