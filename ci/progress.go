package ci

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/raftcheck/raftcheck/internal/terminal"
	"github.com/raftcheck/raftcheck/suites/results"
)

// showProgress shows what the tests have written to the results in dir, until stop is called.
func showProgress(dir string, stderr io.Writer) (stop func(), err error) {
	f, err := os.Open(filepath.Join(dir, results.FileName))
	if err != nil {
		return nil, err
	}
	p := &progress{file: bufio.NewReader(f)}
	stopShowing := terminal.ShowProgress(stderr, p.describe)
	return func() {
		stopShowing()
		f.Close()
	}, nil
}

// A progress counts the lines of a file of results while it grows.
type progress struct {
	file                     *bufio.Reader
	partial                  []byte // a line without its end
	latest                   string // the name of the scenario that started last
	runs, failed, operations int
}

// describe reads the new lines and describes all lines so far.
func (p *progress) describe() string {
	for {
		text, err := p.file.ReadBytes('\n')
		if p.partial = append(p.partial, text...); err != nil {
			break
		}
		var line results.Line
		_ = json.Unmarshal(p.partial, &line) // the summary reports an invalid line
		p.partial = nil
		if line.Started != nil && line.Started.Scenario != "" {
			p.latest = line.Started.Scenario
		}
		if line.Run != nil {
			p.runs++
			p.operations += line.Run.Operations
			if line.Run.Failed() {
				p.failed++
			}
		}
	}
	if p.latest == "" {
		return "building the tests"
	}
	return fmt.Sprintf("%d runs, %d failed, %d operations checked; now %s", p.runs, p.failed, p.operations, p.latest)
}
