package programs

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// longestLog is how many bytes are kept of the end of a log.
const longestLog = 4 << 20

// A line is a line that a process has printed.
type line struct {
	at   time.Duration
	text string
}

func (l line) size() int { return 32 + len(l.text) }

// A log keeps the end of an output. It also keeps the first lines, which show mistakes in the arguments.
type log struct {
	first, last []line
	size        int // of last
	dropped     int // the number of lines between first and last
}

func (l *log) add(at time.Duration, text string) {
	added := line{at, text}
	if len(l.first) < quotedLines {
		l.first = append(l.first, added)
		return
	}
	for l.last, l.size = append(l.last, added), l.size+added.size(); l.size > longestLog; l.dropped++ {
		l.size -= l.last[0].size()
		l.last = l.last[1:]
	}
}

// lines returns the lines that are kept, and one about the others.
func (l *log) lines() []line {
	var gap []line
	if l.dropped > 0 {
		gap = []line{{l.last[0].at, fmt.Sprintf("(raftcheck has dropped %d lines)", l.dropped)}}
	}
	return slices.Concat(l.first, gap, l.last)
}

// texts returns the lines with their times.
func (l *log) texts() (texts []string) {
	for _, line := range l.lines() {
		texts = append(texts, fmt.Sprintf("%12.6fs  %s", line.at.Seconds(), line.text))
	}
	return texts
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
