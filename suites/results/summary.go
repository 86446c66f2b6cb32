package results

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/raftcheck/raftcheck/suites/rules"
)

// A Group has the failures with the same signature. They probably have the same cause.
type Group struct {
	Signature string `json:"signature"`
	// Claim is what the runs violate. Facts are the main observations of the first run.
	Claim string   `json:"claim"`
	Facts []string `json:"facts"`
	// Runs has one run of each scenario. The run with the fewest faults and replicas comes first.
	Runs []Run `json:"runs"`
	// Seeds has the failing seeds of each scenario.
	Seeds map[string][]uint64 `json:"seeds"`
}

// Groups returns the failures that count, grouped by their signature. Rules that failed so often
// that they are now off come first. Causes come before likely consequences, and then groups with
// more scenarios come first.
func (r *Results) Groups() (all []Group) {
	ignored := map[string]int{} // runs by rule
	for _, run := range r.Runs {
		for _, rule := range run.Ignored {
			ignored[rule]++
		}
	}
	rule := func(g Group) int { return ignored[string(g.Runs[0].Failure.Property)] }
	failed := slices.DeleteFunc(slices.Clone(r.Runs), func(run Run) bool { return !run.Failed() })
	slices.SortStableFunc(failed, CompareSimplicity)
	for _, run := range failed {
		i := slices.IndexFunc(all, func(g Group) bool { return g.Signature == run.Signature })
		if i < 0 {
			i, all = len(all), append(all, Group{Signature: run.Signature, Seeds: map[string][]uint64{}})
		}
		seeds := all[i].Seeds
		if seeds[run.Name()] == nil {
			all[i].Runs = append(all[i].Runs, run)
		}
		seeds[run.Name()] = append(seeds[run.Name()], run.Seed)
	}
	for i, g := range all {
		failure := g.Runs[0].Failure
		all[i].Claim = failure.Property.Claim()
		for _, fact := range failure.Facts[:min(len(failure.Facts), 3)] {
			all[i].Facts = append(all[i].Facts, firstLines(fact, 6))
		}
	}
	slices.SortStableFunc(all, func(a, b Group) int {
		return cmp.Or(-cmp.Compare(rule(a), rule(b)), cmp.Compare(a.Runs[0].consequence(), b.Runs[0].consequence()), -cmp.Compare(len(a.Runs), len(b.Runs)))
	})
	return all
}

// CompareSimplicity orders failed runs by how much happens in them, the simplest first.
func CompareSimplicity(a, b Run) int {
	return cmp.Or(cmp.Compare(a.complexity(), b.complexity()), cmp.Compare(a.Events, b.Events))
}

// complexity is higher if more happens in a run. It is the highest for runs without a trace, which ended their process.
func (r Run) complexity() int {
	if r.Events == 0 {
		return math.MaxInt
	}
	return r.Faults + r.Replicas
}

// consequence returns 1 for a failure that is often the consequence of another one. For example,
// a Raft that has panicked makes no progress.
func (r Run) consequence() int {
	switch r.Failure.Property.Class() {
	case rules.Safety, rules.Contract:
		if r.Failure.Property != rules.ContractLeak {
			return 0
		}
	}
	return 1
}

// WriteGroups writes each group with its claim, the facts of one run, and the paths to more
// information.
func (r *Results) WriteGroups(w io.Writer) {
	for i, g := range r.Groups() {
		run := g.Runs[0]
		fmt.Fprintf(w, "%d. %s, in %s\n", i+1, g.Signature, count(len(g.Runs), "scenario"))
		fmt.Fprintf(w, "   %s\n", g.Claim)
		for _, fact := range g.Facts {
			fmt.Fprintf(w, "     %s\n", strings.ReplaceAll(fact, "\n", "\n     "))
		}
		fmt.Fprintf(w, "   scenarios: %s\n", names(g.Runs))
		if run.Report != "" {
			fmt.Fprintf(w, "   report:    %s\n", run.Report)
		}
		fmt.Fprintf(w, "   replay:    %s\n\n", run.Replay)
	}
}

func firstLines(text string, n int) string {
	lines := strings.Split(text, "\n")
	if len(lines) > n {
		lines = append(lines[:n], "…")
	}
	return strings.Join(lines, "\n")
}

func names(runs []Run) string {
	const most = 5
	var all []string
	for _, run := range runs[:min(len(runs), most)] {
		all = append(all, run.Name())
	}
	text := strings.Join(all, ", ")
	if more := len(runs) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// A Row summarizes the runs of one scenario. The figures are those of [Run].
type Row struct {
	Implementation string        `json:"implementation"`
	Suite          string        `json:"suite"`
	Scenario       string        `json:"scenario"`
	Replicas       int           `json:"replicas"`
	Seeds          int           `json:"seeds"`
	Failed         int           `json:"failed"` // runs whose failure counts
	Known          int           `json:"known"`  // runs whose failure does not count
	First          *Run          `json:"first"`  // the first failure that counts, or else the first known failure, or else the first run
	Virtual        time.Duration `json:"virtual_ns"`
	Wall           time.Duration `json:"wall_ns"`
	Messages       int           `json:"messages"`
	Bytes          int           `json:"bytes"`
	Commits        int           `json:"commits"`
	Operations     int           `json:"operations"`
}

// Rows returns a row for each scenario that ran.
func (r *Results) Rows() (rows []*Row) {
	for _, run := range r.Runs {
		last := len(rows) - 1
		if last < 0 || rows[last].Implementation != run.Implementation || rows[last].Suite != run.Suite || rows[last].Scenario != run.Scenario {
			rows = append(rows, &Row{Implementation: run.Implementation, Suite: run.Suite, Scenario: run.Scenario})
			last++
		}
		rows[last].add(run)
	}
	return rows
}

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
		if w.Failed++; w.Failed == 1 {
			w.First = &r
		}
	case r.Failure != nil:
		if w.Known++; w.Known == 1 && w.Failed == 0 {
			w.First = &r
		}
	case w.First == nil:
		w.First = &r
	}
}

// Result returns a short summary of the runs.
func (w *Row) Result() string {
	switch {
	case w.Failed > 0:
		return fmt.Sprintf("FAILED %d of %d: %s, seed %d", w.Failed, w.Seeds, w.First.Failure.Property, w.First.Seed)
	case w.Known > 0:
		return fmt.Sprintf("passed; %d of %d failed as expected: %s", w.Known, w.Seeds, w.First.Failure.Property)
	}
	return "passed"
}

// WriteTable writes a line for each scenario.
func (r *Results) WriteTable(w io.Writer) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "suite\tscenario\treplicas\tseeds\tvirtual s\twall s\tmessages\tbytes\tcommits\toperations\t  result")
	for _, row := range r.Rows() {
		fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%.1f\t%.2f\t%d\t%d\t%d\t%d\t  %s\n", row.Suite, row.Scenario, row.Replicas, row.Seeds,
			row.Virtual.Seconds(), row.Wall.Seconds(), row.Messages, row.Bytes, row.Commits, row.Operations, row.Result())
	}
	table.Flush()
}

// Counts returns how many scenarios passed with all their seeds, and how many failed.
func (r *Results) Counts() (passed, failed int) {
	for _, row := range r.Rows() {
		if row.Failed > 0 {
			failed++
		} else {
			passed++
		}
	}
	return passed, failed
}

// WriteScore writes problems, notes and missing runs. The last line is the summary.
func (r *Results) WriteScore(w io.Writer) {
	for _, p := range r.Problems {
		fmt.Fprintf(w, "%s: %s\n", p.Where, p.Text)
	}
	for _, note := range r.AllNotes() {
		fmt.Fprintf(w, "Note: %s\n", note)
	}
	for _, b := range r.Missing {
		fmt.Fprintf(w, "not finished: %v\n", b)
	}
	fmt.Fprintln(w, r.Score()+r.lacking())
}

// Score returns the summary in one line.
func (r *Results) Score() string {
	passed, failed := r.Counts()
	text := fmt.Sprintf("%s: %d of %s passed", r.Verdict(), passed, count(passed+failed, "scenario"))
	if len(r.Skipped) > 0 {
		text += fmt.Sprintf(", %d skipped", len(r.Skipped))
	}
	return text
}

// AllNotes returns the notes, and what is to say about runs beside the failures that count.
func (r *Results) AllNotes() []string {
	runs := map[string]int{} // by note
	for _, run := range r.Runs {
		if run.Failure != nil && run.Known != "" {
			runs[fmt.Sprintf("%s failed, but does not count: %s", run.Failure.Property, run.Known)]++
		}
		for _, hint := range run.Hints {
			runs[hint]++
		}
		for _, message := range run.Unread {
			runs[fmt.Sprintf("raftcheck cannot read %s. So it cannot tell whether these messages are valid, and misses bugs. Name the fields as in Figure 2 of the paper", message)]++
		}
		for _, rule := range run.Ignored {
			runs["messages were not checked for "+rule+", to find other bugs"]++
		}
	}
	all := slices.Clone(r.Notes)
	for _, note := range slices.Sorted(maps.Keys(runs)) {
		all = append(all, fmt.Sprintf("%s (%s)", note, count(runs[note], "run")))
	}
	return all
}

// lacking returns the missing features because of which scenarios were skipped.
func (r *Results) lacking() string {
	features := map[string]bool{}
	for _, s := range r.Skipped {
		for _, name := range s.Lacking {
			features[name] = true
		}
	}
	if len(features) == 0 {
		return ""
	}
	return fmt.Sprintf(" (no %s)", strings.Join(slices.Sorted(maps.Keys(features)), ", "))
}
