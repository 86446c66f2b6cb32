package results

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// These limits apply to the notes of a brief summary.
const (
	maxBriefNotes = 3
	maxNoteWidth  = 120 // in characters, with the label
)

// writePass writes the most important notes and at most three other lines, which leaves two of a pass's five lines to
// the command.
func (r *Results) writePass(w io.Writer, report string) {
	more := r.writeBriefNotes(w)
	switch {
	case report != "" && more != "":
		fmt.Fprintf(w, "Add -v for %s, or open the HTML report: %s\n", more, report)
	case more != "":
		fmt.Fprintf(w, "Add -v for %s.\n", more)
	default:
		writeReportLine(w, report)
	}
	r.writeVerdict(w)
}

// writeVerdict says how much was tested, and with what result.
func (r *Results) writeVerdict(w io.Writer) {
	e := r.Evidence()
	if e.Runs > 0 {
		fmt.Fprintln(w, r.describeWork(e))
	}
	r.writeCourse(w)
	fmt.Fprintln(w, r.verdictLine(e))
}

func (r *Results) writeCourse(w io.Writer) {
	for _, line := range r.describeCourse() {
		fmt.Fprintln(w, line)
	}
}

// writeBriefNotes writes one line for each of the most important notes. It returns a description of what it has left
// out, or "".
func (r *Results) writeBriefNotes(w io.Writer) (more string) {
	notes := r.rankedNotes()
	shown := min(len(notes), maxBriefNotes)
	for _, note := range notes[:shown] {
		line := "Note: " + cmp.Or(note.brief, note.Text)
		if short := shorten(line, maxNoteWidth); short != line && note.Priority != Requested {
			line = short
			more = "the full notes"
		}
		fmt.Fprintln(w, line)
	}
	if shown == len(notes) {
		return more
	}

	var limitations int
	for _, note := range notes[shown:] {
		if note.Priority == Limitation {
			limitations++
		}
	}
	more = plural(len(notes)-shown, "more note")
	if limitations > 0 {
		more += fmt.Sprintf(" (%d on the limits of this test)", limitations)
	}
	return more
}

// sourcePosition matches a position such as (/home/me/raft.go:12), whose directory alone could fill a line.
var sourcePosition = regexp.MustCompile(`\(/[^()]*/([^/()]+:\d+)\)`)

// shorten returns the beginning of a text as one line of at most width characters. An ellipsis marks a cut.
func shorten(text string, width int) string {
	const ellipsis = " ..."
	if utf8.RuneCountInString(text) > width {
		text = sourcePosition.ReplaceAllString(text, "($1)")
	}

	line, _, hasMoreLines := strings.Cut(text, "\n")
	runes := []rune(line)
	if !hasMoreLines && len(runes) <= width {
		return text
	}
	if room := width - len(ellipsis); len(runes) > room {
		line = string(runes[:room])
		if lastSpace := strings.LastIndex(line, " "); lastSpace > room/2 {
			line = line[:lastSpace]
		}
	}
	return line + ellipsis
}

// describeWork says in one sentence how much was tested.
func (r *Results) describeWork(e Evidence) string {
	runs := plural(e.Runs, "run") + " with " + e.describeSeeds()
	if e.Variations > 0 {
		runs += " and " + plural(e.Variations, "regression variation")
	}
	if storeRuns, store := r.storeEvidence(); storeRuns == e.Runs {
		return fmt.Sprintf("%s checked recovery from %s.", runs, describePowerLosses(store.PowerLosses))
	}

	checked := plural(e.Operations, "client operation")
	if e.MessagesSeen > 0 {
		checked = plural(e.MessagesRead, "message") + " and " + checked
	}
	return fmt.Sprintf("%s injected %s, and checked %s.", runs, plural(e.Faults, "fault"), checked)
}
