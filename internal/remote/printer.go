package remote

import (
	"bytes"
	"strings"
)

// A printer splits the output of a process into lines. It limits their length.
type printer struct {
	line []byte // the beginning of the output after the last newline
}

// add calls record for each line that the output completes.
func (p *printer) add(output []byte, record func(line string)) {
	for part := range bytes.Lines(output) {
		p.line = append(p.line, part[:min(len(part), maxTextBytes+1-len(p.line))]...)
		if part[len(part)-1] != '\n' {
			continue
		}
		if line := strings.TrimSpace(clip(string(p.line))); line != "" {
			record(line)
		}
		p.line = p.line[:0]
	}
}
