package results

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// AllNotes returns everything that a reader should know beside the verdict and the failures that count.
func (r *Results) AllNotes() []string {
	return slices.Concat(r.unreadableNote(), r.Notes, r.runNotes(),
		r.ignoredNote(), r.notReachedNote(), r.fewSeedsNote())
}

// runNotes returns the excused failures, performance warnings and hints, each once and with its number of runs.
func (r *Results) runNotes() (notes []string) {
	runsByNote := map[string]int{}
	examples := map[string]string{} // the first instance of each performance warning
	hasFailures := slices.ContainsFunc(r.Runs, Run.Failed)
	for _, run := range r.Runs {
		for _, hint := range run.Hints {
			runsByNote[hint]++
		}
		if run.Failure == nil || run.Excuse == "" {
			continue
		}

		// A performance warning is not presented as a failure. Its note is only the excuse, followed by an example.
		note := fmt.Sprintf("%s failed, but does not count: %s", run.Failure.Property, run.Excuse)
		if run.Failure.Property.Class() == rules.Performance {
			if hasFailures { // Warnings would distract from the bugs, which often cause them.
				continue
			}
			note = run.Excuse
			if examples[note] == "" {
				examples[note] = fmt.Sprintf(". In %s: %s", run.Name(), strings.Join(run.Failure.What, "; "))
			}
		}
		runsByNote[note]++
	}

	for _, note := range slices.Sorted(maps.Keys(runsByNote)) {
		notes = append(notes, fmt.Sprintf("%s (%s)%s", note, plural(runsByNote[note], "run"), examples[note]))
	}
	return notes
}

// ignoredNote lists the protocol invariants that were turned off on purpose ([Run.Ignored]), if there are any. The
// "unfinished part" in its text is a lab that does not persist its state yet.
func (r *Results) ignoredNote() []string {
	runs := r.countIgnored()
	var ignored []string
	for _, rule := range slices.Sorted(maps.Keys(runs)) {
		ignored = append(ignored, fmt.Sprintf("%s (%s)", rule, plural(runs[rule], "run")))
	}
	if ignored == nil {
		return nil
	}
	return []string{fmt.Sprintf("messages were not checked for %s. "+
		"A rule is ignored on request, for an unfinished part, or after three scenarios have broken it",
		strings.Join(ignored, ", "))}
}

// unreadableNote lists the kinds of messages that raftcheck could not decode, if there are any. For each protocol
// invariant that is incomplete as a result, it gives the percentage of messages that were still checked.
func (r *Results) unreadableNote() []string {
	var unread, incomplete []string
	e := r.Evidence()
	for _, run := range r.Runs {
		// A program can have incomplete invariants without unreadable messages. Its hints already explain why.
		if len(run.Unreadable) == 0 {
			continue
		}
		for _, rule := range run.IncompleteRules {
			incomplete = append(incomplete, fmt.Sprintf("%s %d%%", rule, e.percentChecked(rule)))
		}
		incomplete = distinct(incomplete)
		unread = distinct(append(unread, run.Unreadable...))
	}
	if unread == nil {
		return nil
	}
	return []string{fmt.Sprintf("raftcheck cannot read %s. So it misses bugs. These rules saw only a share of the "+
		"messages: %s. To turn them on, %s",
		strings.Join(unread, "; "), strings.Join(incomplete, ", "), rules.Advice)}
}

// notReachedNote names the scenarios that no seed brought into their target state, if there are any.
func (r *Results) notReachedNote() []string {
	var runs []Run
	for _, row := range r.Rows() {
		if row.Status == ScenarioNotReached {
			runs = append(runs, *row.Example)
		}
	}
	if runs == nil {
		return nil
	}
	return []string{"no seed reached the situation that these scenarios test; try more seeds: " + listScenarios(runs)}
}

// fewSeedsNote names the scenarios that passed with fewer seeds than they have by default, if nothing failed.
func (r *Results) fewSeedsNote() []string {
	var few []string
	for _, row := range r.Rows() {
		if usual := row.Example.DefaultSeeds; row.Seeds < usual {
			few = append(few, fmt.Sprintf("%s (%d of %d)", row.Example.Name(), row.Seeds, usual))
		}
	}
	if few == nil || r.Verdict() == Failed {
		return nil
	}
	return []string{"these scenarios ran fewer seeds than by default: " + listFirst(few)}
}
