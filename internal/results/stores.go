package results

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// storeSummary returns the summary lines for the storage suite: the number of power losses, and how well they covered
// the source lines that change files. hasOthers reports whether any run tested something other than a store.
func (r *Results) storeSummary() (lines []string, hasOthers bool) {
	var runs, powerLosses int
	uses := map[string]rules.LineUse{} // by the source line that changed a file
	for _, run := range r.Runs {
		if run.Store == nil {
			continue
		}
		runs++
		powerLosses += run.Store.PowerLosses
		for line, use := range run.Store.Lines {
			uses[line] = uses[line].Plus(use)
		}
	}
	if runs == 0 {
		return nil, len(r.Runs) > 0
	}

	var both int      // the number of lines with a fault before them, and one after them
	var once []string // the lines that ran only once
	for _, line := range slices.Sorted(maps.Keys(uses)) {
		if uses[line].Before > 0 && uses[line].After > 0 {
			both++
		}
		if uses[line].Reached == 1 {
			once = append(once, line)
		}
	}

	losses := fmt.Sprintf("%d power losses", powerLosses)
	if powerLosses == 1 {
		losses = "1 power loss"
	}
	const text = "%s in %s of stores; %s changed files; faults came both before and after %d of them"
	lines = []string{fmt.Sprintf(text, losses, plural(runs, "run"), plural(len(uses), "line"), both)}
	if len(once) > 0 && !slices.ContainsFunc(r.Runs, Run.Failed) { // A failure ends its run before most lines repeat.
		lines = append(lines, "reached only once, so try more seeds: "+strings.Join(once, "; "))
	}
	return lines, runs < len(r.Runs)
}
