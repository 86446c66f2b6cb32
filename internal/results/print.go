package results

import (
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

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

// Print writes the last lines of every command: the causes of failures, the notes, and the verdict. Without a failure,
// it writes the evidence. page, if not "", is a line that leads to the page.
func (r *Results) Print(w io.Writer, page string) error {
	var text strings.Builder
	groups := r.Groups()
	writeCauses(&text, groups)
	if page != "" {
		fmt.Fprintln(&text, page)
	}
	if r.Verdict() == Failed {
		r.writeNotes(&text, mostNotes)
		fmt.Fprintln(&text, r.failedLine(len(groups)))
	} else {
		r.WriteSummary(&text)
	}
	_, err := io.WriteString(w, terminal.Printable(text.String()))
	return err
}

// WriteSummary writes all notes, the gaps and the evidence.
func (r *Results) WriteSummary(w io.Writer) {
	r.writeNotes(w, math.MaxInt)
	fmt.Fprintln(w, strings.Join(r.Summary(), "\n"))
}

// writeNotes writes at most a number of lines for the notes, and then all gaps.
func (r *Results) writeNotes(w io.Writer, most int) {
	notes := r.AllNotes()
	if len(notes) > most {
		notes = append(notes[:most-1], fmt.Sprintf("the page has %d more notes", len(notes)-most+1))
	}
	for _, note := range notes {
		fmt.Fprintf(w, "Note: %s\n", note)
	}
	for _, p := range r.Gaps() {
		fmt.Fprintf(w, "%s: %s\n", p.Where, p.Text)
	}
}

// failedLine returns the verdict of results with failures.
func (r *Results) failedLine(causes int) string {
	e := r.Evidence()
	return fmt.Sprintf("FAILED: %s in %s. %d passed%s.", count(causes, "cause"),
		count(e.Scenarios[ScenarioFailed], "scenario"), e.Scenarios[ScenarioPassed], r.reservations())
}

// writeCauses writes a few lines for each group of failures.
func writeCauses(w io.Writer, groups []Group) {
	for i, g := range groups {
		run := g.Runs[0]
		title := fmt.Sprintf("%d. %s, in %s", i+1, g.Signature, count(len(g.Runs), "scenario"))
		if i >= fullCauses {
			fmt.Fprintf(w, "%s, such as %s with seed %d\n", title, run.Name(), run.Seed)
			facts := linesOf(slices.Concat(run.Failure.Causes, run.Failure.What))
			for _, line := range facts[:min(len(facts), briefLines)] {
				fmt.Fprintf(w, "     %s\n", line)
			}
			if run.Declaration != "" {
				fmt.Fprintf(w, "   excuse: %s\n", run.Declaration)
			}
			continue
		}
		fmt.Fprintf(w, "%s: %s\n", title, g.Claim)
		for _, line := range factsOf(run, factLines/min(len(groups), fullCauses)) {
			fmt.Fprintf(w, "     %s\n", line)
		}
		report := run.Report
		if report != "" {
			report += smallerOf(report)
		}
		for _, line := range [][2]string{
			{"size:", g.Size}, {"risk:", riskOf(run)}, {"report:", report}, {"replay:", run.Replay},
			{"again:", run.Unrepeated}, {"excuse:", run.Declaration},
		} {
			if line[1] != "" {
				fmt.Fprintf(w, "   %-7s %s\n", line[0], strings.ReplaceAll(line[1], "\n", "\n       "))
			}
		}
		fmt.Fprintln(w)
	}
}

// factsOf returns at most a number of lines about a failed run. The likely causes have the lines of code, so a long
// observation leaves them room.
func factsOf(run Run, most int) []string {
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
	if f.Quote != "" && len(f.What) == 2 && room >= 2 { // The second fact is a log.
		what = keepEnd(what, 2, max(room, min(most, 3)))
	} else {
		what = what[:min(len(what), room)]
		if last := len(what) - 1; last > 0 && strings.HasPrefix(f.What[len(f.What)-1], what[last]+"\n") {
			what = what[:last] // It is a heading without its lines.
		}
	}
	if left := most - len(what) - len(causes); 1 < left && left < len(context) && !rules.IsRule(f.Property) {
		context = keepEnd(context, 1, left)
	}
	rest := slices.Concat(causes, context, faults)
	return slices.Concat(what, rest[:min(len(rest), most-len(what))])
}

// keepEnd shortens the lines of a log, whose end says most. It keeps some headings.
func keepEnd(lines []string, headings, most int) []string {
	if len(lines) <= most {
		return lines
	}
	return slices.Delete(lines, headings, headings+len(lines)-most)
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
