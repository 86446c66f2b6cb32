package results

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/raftcheck/raftcheck/internal/terminal"
)

// ShowProgress shows what other processes have written to the results in dir, until stop is called. total is
// the number of scenarios, or 0 if it is not known.
func ShowProgress(dir string, total int, stderr io.Writer) (stop func(), err error) {
	f, err := os.Open(filepath.Join(dir, FileName))
	if err != nil {
		return nil, err
	}
	p := &progress{file: bufio.NewReader(f), total: total}
	stopShowing := terminal.ShowProgress(stderr, p.describe)
	return func() {
		stopShowing()
		f.Close()
	}, nil
}

// A progress counts the lines of a file of results while it grows.
type progress struct {
	file                     *bufio.Reader
	partial                  []byte  // a line without its end
	running                  []Batch // of single scenarios, the oldest first
	runs, failed, operations int
	finished, total          int // scenarios
}

// describe reads the new lines and describes all lines so far.
func (p *progress) describe() string {
	for {
		text, err := p.file.ReadBytes('\n')
		if p.partial = append(p.partial, text...); err != nil {
			break
		}
		var line Line
		_ = json.Unmarshal(p.partial, &line) // the summary reports an invalid line
		p.partial = nil
		if line.Started != nil && line.Started.Scenario != "" {
			p.running = append(p.running, *line.Started)
		}
		if line.Skipped != nil || line.Finished != nil && line.Finished.Scenario != "" {
			p.finished++
		}
		if line.Finished != nil {
			p.running = slices.DeleteFunc(p.running, func(b Batch) bool { return b == *line.Finished })
		}
		if line.Run != nil {
			p.runs++
			p.operations += line.Run.Operations
			if line.Run.Failed() {
				p.failed++
			}
		}
	}
	if p.runs == 0 && len(p.running) == 0 {
		return "preparing the first scenario"
	}
	text := fmt.Sprintf("%s, %d failed, %s", count(p.runs, "run"), p.failed, count(p.operations, "operation"))
	if p.total > 0 {
		text = fmt.Sprintf("%d of %s; %s", p.finished, count(p.total, "scenario"), text)
	}
	if len(p.running) > 0 {
		text += "; running " + p.running[0].Scenario
	}
	return text
}
