package results

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// Evidence is the sum of what the runs have checked. The figures are those of [Run].
type Evidence struct {
	// Scenarios counts the scenarios that ran, by their status. Skipped counts the others, and Lacking has the
	// features that these need.
	Scenarios map[Status]int
	Ran       int
	Skipped   int
	Lacking   []string
	// Runs used Seeds different seeds, from FirstSeed to LastSeed.
	Runs, Seeds         int
	FirstSeed, LastSeed uint64

	Faults                     int
	MessagesSeen, MessagesRead int
	// Missed has the message rules that were off in any run, for any reason, and how many messages each has missed.
	Missed                             map[rules.Property]int
	Operations, Histories, ByPorcupine int
	Kinds                              []string
	Promises                           map[string]int
	// Program is nil unless a run has tested a whole program.
	Program *rules.ProgramEvidence
}

// Evidence returns the sum of what the runs have checked.
func (r *Results) Evidence() Evidence {
	e := Evidence{Scenarios: map[Status]int{}, Promises: map[string]int{}, Runs: len(r.Runs), Skipped: len(r.Skipped)}
	e.Missed = map[rules.Property]int{}
	for _, row := range r.Rows() {
		e.Ran++
		e.Scenarios[row.Status]++
	}
	for _, s := range r.Skipped {
		e.Lacking = append(e.Lacking, s.Lacking...)
	}
	e.Lacking = distinct(e.Lacking)
	var seeds []uint64
	for _, run := range r.Runs {
		seeds = append(seeds, run.Seed)
		e.Faults += run.Faults
		for promise, n := range run.Promises {
			e.Promises[promise] += n
		}
		if run.Program != nil {
			e.Program = new(run.Program.Plus(*cmp.Or(e.Program, &rules.ProgramEvidence{})))
		}
		e.MessagesSeen += run.MessagesSeen
		e.MessagesRead += run.MessagesRead
		for _, rule := range distinct(slices.Concat(run.RulesOff, run.Ignored)) {
			e.Missed[rule] += run.MessagesSeen - run.RulesSaw[rule]
		}
		e.Operations += run.Operations
		e.Histories += run.Histories
		e.ByPorcupine += run.ByPorcupine
		e.Kinds = distinct(slices.Concat(e.Kinds, run.Kinds))
	}
	if seeds = distinct(seeds); len(seeds) > 0 {
		e.Seeds, e.FirstSeed, e.LastSeed = len(seeds), seeds[0], seeds[len(seeds)-1]
	}
	return e
}

// distinct sorts values and removes the repeated ones.
func distinct[T ~string | ~uint64](values []T) []T {
	slices.Sort(values)
	return slices.Compact(values)
}

// Summary returns the evidence in a few lines, and then a line with the verdict.
func (r *Results) Summary() (lines []string) {
	e := r.Evidence()
	lines, hasOthers := r.storeSummary()
	if len(e.Promises) > 0 {
		lines = append(lines, e.promises())
	}
	if e.Program != nil {
		lines = append(lines, describeProgram(*e.Program)...)
	}
	if hasOthers {
		lines = append(lines,
			fmt.Sprintf("%s with %s; %s took effect; %s",
				count(e.Runs, "run"), e.seeds(), count(e.Faults, "fault"), e.messages()),
			e.histories())
	}
	return append(lines, fmt.Sprintf("%s: %s%s", r.Verdict(), e.scenarios(), r.reservations()))
}

// reservations returns the end of the last line, which counts the runs that neither failed nor passed cleanly. It is ""
// if there are none.
func (r *Results) reservations() (text string) {
	if n := countRuns(r.Runs, Run.IsExcused); n > 0 {
		text += fmt.Sprintf("; %d of %s excused by known issues", n, count(len(r.Runs), "run"))
	}
	if n := countRuns(r.Runs, Run.HasWarning); n > 0 {
		text += fmt.Sprintf("; %s with a performance warning", count(n, "run"))
	}
	if n := countRuns(r.Runs, Run.IsInconclusive); n > 0 {
		text += fmt.Sprintf("; %s without a verdict", count(n, "run"))
	}
	return text
}

func (e Evidence) promises() string {
	var counts []string
	for _, promise := range slices.Sorted(maps.Keys(e.Promises)) {
		counts = append(counts, fmt.Sprint(promise, " ", e.Promises[promise]))
	}
	return "promises that probes checked: " + strings.Join(counts, ", ")
}

func describeProgram(e rules.ProgramEvidence) []string {
	copies, snapshots := "no server's own copy was compared", "no snapshot was seen"
	if e.Compared > 0 {
		copies = count(e.Compared, "value") + " of the servers' own copies compared"
	}
	if e.Snapshots > 0 {
		snapshots = count(e.Snapshots, "message") + " with a snapshot"
	}
	var further []string
	if e.Watched > 0 {
		further = append(further, "watches delivered "+count(e.Watched, "change"))
	}
	if e.Joined+e.Left > 0 {
		further = append(further, fmt.Sprintf("%s left, and %d joined", count(e.Left, "member"), e.Joined))
	}
	if e.Unrepeated > 0 {
		further = append(further, count(e.Unrepeated, "seed")+" did NOT repeat")
	} else if e.Repeated > 0 {
		further = append(further, fmt.Sprintf("a second run made the same %d system calls", e.Repeated))
	} else if e.IsCommand {
		further = append(further, "the repetition of system calls was NOT checked (it needs a pass of NoFaults)")
	}
	for _, name := range slices.Sorted(maps.Keys(e.Admin)) {
		if n := e.Admin[name]; n == 0 {
			further = append(further, name+" NEVER succeeded")
		} else {
			further = append(further, name+" succeeded "+count(n, "time"))
		}
	}
	if e.Interrupted > 0 {
		further = append(further, "a crash interrupted the administrator "+count(e.Interrupted, "time"))
	}
	lines := []string{
		fmt.Sprintf("%s acknowledged during faults, and %d between them; up to %s, and values of up to %s",
			count(e.WritesInFaults, "write"), e.WritesBetween, count(e.MostKeys, "key"), count(e.LargestValue, "byte")),
		fmt.Sprintf("a server was away %s while the others had to serve; %s; %s",
			count(e.Absences, "time"), snapshots, copies),
	}
	if further != nil {
		lines = append(lines, strings.Join(further, "; "))
	}
	return lines
}

func (e Evidence) seeds() string {
	switch {
	case e.Seeds == 1:
		return fmt.Sprint("seed ", e.FirstSeed)
	case e.LastSeed-e.FirstSeed == uint64(e.Seeds-1):
		return fmt.Sprintf("seeds %d to %d", e.FirstSeed, e.LastSeed)
	}
	return fmt.Sprintf("%d seeds between %d and %d", e.Seeds, e.FirstSeed, e.LastSeed)
}

func (e Evidence) messages() string {
	if e.MessagesSeen == 0 {
		return "no message between replicas was checked"
	}
	text := fmt.Sprintf("%d of %s read; ", e.MessagesRead, count(e.MessagesSeen, "message"))
	if len(e.Missed) == 0 {
		return text + "all message rules were on"
	}
	byShare := map[int]int{}
	for _, rule := range rules.Rules() {
		byShare[e.share(rule)]++
	}
	var parts []string
	for _, share := range slices.Backward(slices.Sorted(maps.Keys(byShare))) {
		parts = append(parts, fmt.Sprintf("%d saw %d%%", byShare[share], share))
	}
	return text + fmt.Sprintf("of %d message rules, %s", len(rules.Rules()), strings.Join(parts, ", "))
}

// share returns the percentage of the messages that a rule has checked, rounded down.
func (e Evidence) share(rule rules.Property) int {
	return 100 * (e.MessagesSeen - e.Missed[rule]) / max(1, e.MessagesSeen)
}

func (e Evidence) histories() string {
	if e.Histories == 0 {
		return "no client operation was checked for linearizability"
	}
	noun := "histories"
	if e.Histories == 1 {
		noun = "history"
	}
	operations := count(e.Operations, "client operation")
	if len(e.Kinds) > 0 {
		operations += " (" + strings.Join(e.Kinds, ", ") + ")"
	}
	return fmt.Sprintf("%s checked for linearizability; Porcupine decided %d of %d %s",
		operations, e.ByPorcupine, e.Histories, noun)
}

func (e Evidence) scenarios() string {
	text := fmt.Sprintf("%d of %s passed", e.Scenarios[ScenarioPassed], count(e.Ran, "scenario"))
	if n := e.Scenarios[ScenarioKnown]; n > 0 {
		text += fmt.Sprintf(", %d with failures that do not count", n)
	}
	if n := e.Scenarios[ScenarioNotReached]; n > 0 {
		text += fmt.Sprintf(", %d not reached", n)
	}
	if e.Skipped > 0 {
		text += fmt.Sprintf(", %d skipped", e.Skipped)
	}
	if len(e.Lacking) > 0 {
		text += fmt.Sprintf(" (no %s)", strings.Join(e.Lacking, ", "))
	}
	return text
}

// AllNotes returns the notes, and what is to say about runs beside the failures that count.
func (r *Results) AllNotes() []string {
	runs, examples := map[string]int{}, map[string]string{} // by note
	for _, run := range r.Runs {
		if run.Failure != nil && run.Known != "" {
			note := fmt.Sprintf("%s failed, but does not count: %s", run.Failure.Property, run.Known)
			isCost := run.Failure.Property.Class() == rules.Cost
			if isCost {
				note = run.Known
			}
			if runs[note]++; runs[note] == 1 && isCost {
				examples[note] = fmt.Sprintf(". In %s: %s", run.Name(), strings.Join(run.Failure.What, "; "))
			}
		}
		for _, hint := range run.Hints {
			runs[hint]++
		}
	}
	all := slices.Clone(r.Notes)
	for _, note := range slices.Sorted(maps.Keys(runs)) {
		all = append(all, fmt.Sprintf("%s (%s)%s", note, count(runs[note], "run"), examples[note]))
	}
	return slices.Concat(r.unreadNote(), all, r.ignoredNote(), r.notReachedNote(), r.fewSeedsNote())
}

// ignoredNote names the rules that runs ignored, if there are any.
func (r *Results) ignoredNote() []string {
	runs := map[rules.Property]int{}
	for _, run := range r.Runs {
		for _, rule := range run.Ignored {
			runs[rule]++
		}
	}
	var ignored []string
	for _, rule := range slices.Sorted(maps.Keys(runs)) {
		ignored = append(ignored, fmt.Sprintf("%s (%s)", rule, count(runs[rule], "run")))
	}
	if ignored == nil {
		return nil
	}
	return []string{fmt.Sprintf("messages were not checked for %s. "+
		"A rule is ignored on request, for an unfinished part, or after three scenarios have broken it",
		strings.Join(ignored, ", "))}
}

// unreadNote names the messages that could not be read, if there are any, and the rules that have missed them.
func (r *Results) unreadNote() []string {
	var unread, off []string
	e := r.Evidence()
	for _, run := range r.Runs {
		if len(run.Unread) == 0 { // A whole program has its reasons in the hints.
			continue
		}
		for _, rule := range run.RulesOff {
			off = append(off, fmt.Sprintf("%s %d%%", rule, e.share(rule)))
		}
		unread, off = distinct(append(unread, run.Unread...)), distinct(off)
	}
	if unread == nil {
		return nil
	}
	return []string{fmt.Sprintf("raftcheck cannot read %s. So it misses bugs. These rules saw only a share of the "+
		"messages: %s. To turn them on, %s", strings.Join(unread, "; "), strings.Join(off, ", "), rules.Advice)}
}

// notReachedNote names the scenarios that no seed brought into their situation, if there are any.
func (r *Results) notReachedNote() []string {
	var runs []Run
	for _, row := range r.Rows() {
		if row.Status == ScenarioNotReached {
			runs = append(runs, *row.First)
		}
	}
	if runs == nil {
		return nil
	}
	return []string{"no seed reached the situation that these scenarios test; try more seeds: " + names(runs)}
}

// fewSeedsNote names the scenarios that passed with fewer seeds than they have by default, if nothing failed.
func (r *Results) fewSeedsNote() []string {
	var few []string
	for _, row := range r.Rows() {
		if usual := row.First.DefaultSeeds; row.Seeds < usual {
			few = append(few, fmt.Sprintf("%s (%d of %d)", row.First.Name(), row.Seeds, usual))
		}
	}
	if few == nil || r.Verdict() == Failed {
		return nil
	}
	return []string{"these scenarios ran fewer seeds than by default: " + some(few)}
}
