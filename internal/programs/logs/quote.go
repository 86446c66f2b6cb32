package logs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// QuotedLines is the number of lines that a report quotes from a log.
	QuotedLines = 4
	// maxQuotedBytes is the length at which a quoted line is truncated.
	maxQuotedBytes = 300
)

// Truncate shortens a text that is too long for one line of a report.
func Truncate(text string) string {
	if len(text) > maxQuotedBytes {
		return strings.ToValidUTF8(text[:maxQuotedBytes], "") + "…"
	}
	return text
}

func quoteLine(l line) string {
	return fmt.Sprintf("%12.6fs  %s", l.at.Seconds(), Truncate(l.text))
}

// Quote returns a paragraph of a report with the last lines of the named process.
func Quote(process string, lines []string) string {
	if len(lines) == 0 {
		return process + " printed nothing"
	}
	return "last output from " + process + ":\n" + strings.Join(lines, "\n")
}

// First quotes the first lines of the log, except for those that are also among the last [QuotedLines].
func (l *Log) First() []string {
	l.mu.Lock()
	defer l.mu.Unlock()

	var quoted []string
	for _, line := range l.head[:min(QuotedLines, len(l.tail))] {
		quoted = append(quoted, quoteLine(line))
	}
	return quoted
}

// Last quotes the last lines that were printed until the given time. It skips stack traces and usage texts, which
// would displace the error message.
func (l *Log) Last(until time.Duration) []string { return quoteEnd(l.lines(), until) }

// stackTraceLine matches the lines that the runtimes of Java, JavaScript and Rust print after the message of a crash.
var stackTraceLine = regexp.MustCompile(`^\s+(at |\.\.\. \d+ more)|^note: run with .RUST_BACKTRACE`)

func quoteEnd(log []line, until time.Duration) []string {
	log = slices.DeleteFunc(slices.Clone(log), func(l line) bool { return l.at > until })

	var quoted []string
	inNodeTrailer := false // After a stack trace, Node.js prints the fields of the error and then its own version.
	for _, l := range slices.Backward(withoutUsage(log)) {
		if len(quoted) == QuotedLines {
			break
		}

		mayBeField := l.text == "" || l.text == "}" || strings.HasPrefix(l.text, "  ")
		if strings.HasPrefix(l.text, "Node.js v") {
			inNodeTrailer = true
		} else if !mayBeField {
			inNodeTrailer = false
		}
		if !inNodeTrailer && !stackTraceLine.MatchString(l.text) {
			quoted = append(quoted, quoteLine(l))
		}
	}
	slices.Reverse(quoted)
	return quoted
}

// helpLine matches the lines of a usage text: blank lines, headings, indented lines and the pointer to more help.
var helpLine = regexp.MustCompile(`^$|:$|^\s|^Use "`)

// withoutUsage removes a usage text from the end of a log. Programs built with cobra print one after every error, and
// it would take the place of that error in the report.
func withoutUsage(log []line) []line {
	for i := len(log) - 1; i > 0 && helpLine.MatchString(log[i].text); i-- {
		if log[i].text == "Usage:" {
			return log[:i]
		}
	}
	return log
}
