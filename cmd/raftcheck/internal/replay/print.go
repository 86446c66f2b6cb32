package replay

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/saved"
)

// describe says what the replay and its variations have shown, and where their files are.
func (r *replay) describe(o *saved.Outcome) string {
	var b strings.Builder
	field := func(label, value string) { fmt.Fprintf(&b, "  %-10s %s\n", label, value) }

	if o.Variation == nil {
		b.WriteString(o.Text)
	}
	if o.Divergence == "" {
		field("replayed:", "same run as the saved one")
	} else {
		field("diverged:", o.Divergence)
	}
	for _, change := range o.ChangedInputs {
		field("warning:", change)
	}
	field("report:", o.Run.Report)
	field("output:", r.outputPath())

	if v := o.Variation; v != nil {
		fmt.Fprintf(&b, "\nThe replay passes, but variation %d, which only has other timing, does not:\n", v.Variation)
		b.WriteString(o.Text)
		field("replay:", v.Replay)
		field("report:", v.Report)
	}
	return b.String()
}

// verdict returns the exit code and the last lines of the output.
func (r *replay) verdict(o *saved.Outcome) (exit int, text string) {
	property := r.failure.Property
	passes := saved.Passes(o.Run, property)
	isChanged := r.failure.Options.Change != ""
	before := fmt.Sprintf("failed in %d of %d variations before", o.Before.Failed, o.Before.Checked())
	counts := fmt.Sprintf("%s, %d of %d now", before, o.Now.Failed, o.Now.Checked())
	if o.Now.Unchecked > 0 {
		counts += fmt.Sprintf(" (%d more missed their target state or had no verdict)", o.Now.Unchecked)
	}

	switch failed := o.Violation(); {
	case failed != nil && failed.Failure.Property != property:
		return cli.Failed, fmt.Sprintf("FAILS DIFFERENTLY: %s is violated instead of %s. "+
			"This may be the same bug or another one.", failed.Failure.Property, property)
	case o.Variation != nil:
		return cli.Failed, fmt.Sprintf("STILL FAILS: %s.\nContinue with the replay command above.", counts)
	case failed != nil && isChanged:
		return cli.Failed, "STILL FAILS with these changes."
	case failed != nil:
		return cli.Failed, "STILL FAILS, " + describeRate(o.Before)

	case !passes && o.Run.Excuse != "":
		return cli.NotChecked, fmt.Sprintf("INCONCLUSIVE: the run ends with %s, which is excused (%s).",
			o.Run.Failure.Property, o.Run.Excuse)
	case !passes:
		return cli.NotChecked, fmt.Sprintf("INCONCLUSIVE: the run ends with %s, so it has no verdict.",
			o.Run.Failure.Property)
	case isChanged:
		return cli.Passed, "PASSED with these changes. That says nothing about a fix."
	case len(o.Doubts) > 0:
		return cli.NotChecked, "INCONCLUSIVE: the replay passes, but this may only hide the bug:\n  " +
			strings.Join(o.Doubts, "\n  ") + "\nUndo that and replay again, or run the whole test."
	case o.IsFixed() && len(o.ChangedTest) > 0:
		return cli.NotChecked, fmt.Sprintf("PASSES WITH A CHANGED TEST: %s, but you have changed:\n  %s\n"+
			"If the bug was there, such as a wrong setting or a mistake in an adapter, you have fixed it.\n"+
			"Otherwise the change may only hide the bug, so undo it and replay again.",
			counts, strings.Join(o.ChangedTest, "\n  "))
	case o.IsFixed():
		return cli.Passed, fmt.Sprintf("FIXED: %s.\nTo keep it as a regression test, copy %s into %s.",
			counts, r.request.Dir, filepath.Join(r.base, saved.RegressionsDir))
	}
	return cli.NotChecked, fmt.Sprintf("INCONCLUSIVE: the replay passes; %s.\n%s", counts, advise(o))
}

// describeRate continues the verdict on a replay that still fails.
func describeRate(before saved.Counts) string {
	// With fewer failures, confirming a fix takes several times as long as measuring more of them.
	const minFailures = 5
	text := fmt.Sprintf("and so did %d of %d variations.", before.Failed, before.Checked())
	if before.Total() == 0 {
		text = "and no variations have run yet."
	}
	if before.Failed < minFailures {
		text += "\nTo be able to confirm a fix, replay once with -for 2m before you edit the code."
	}
	return text
}

// advise says why passing runs do not confirm a fix, and what would.
func advise(o *saved.Outcome) string {
	const measure = "undo your edit, replay with -for 5m to measure the bug, and then try the edit again."
	if o.Now.Failed > 0 {
		return "That failure was excused or had no verdict, so the bug may only be hidden."
	}
	if passes, ok := o.Before.PassesToConfirm(); ok {
		return fmt.Sprintf("To rule out luck, %d must pass. Allow more time with -for, or %s", passes, measure)
	}
	return "That could be luck, because any edit changes the timing. To find out, " + measure
}
