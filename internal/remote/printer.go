package remote

import (
	"bytes"
	"fmt"
)

// mostLines is how many lines of one process are recorded.
const mostLines = 100_000

// A printer splits the output of a process into lines. It limits their length and their number.
type printer struct {
	line  []byte // the beginning of the output after the last newline
	lines int
}

// add calls record for each line that the output completes.
func (p *printer) add(output []byte, record func(line string)) {
	for part := range bytes.Lines(output) {
		if p.lines > mostLines {
			return
		}
		p.line = append(p.line, part[:min(len(part), longestText+1-len(p.line))]...)
		if part[len(part)-1] != '\n' {
			continue
		}
		line := bytes.TrimSpace([]byte(clip(string(p.line))))
		if p.line = p.line[:0]; len(line) == 0 {
			continue
		}
		if p.lines++; p.lines > mostLines {
			line = fmt.Appendf(nil, "(raftcheck records only %d lines of a process)", mostLines)
		}
		record(string(line))
	}
}
