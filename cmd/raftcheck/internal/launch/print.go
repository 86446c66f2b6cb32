package launch

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/raftcheck/raftcheck/internal/report"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

// longReport is from how many lines on only the path of a report is printed.
const longReport = 120

// summarize writes the table to a file in dir and prints the rest: the report to read
// first, failures, notes and the score.
func summarize(dir string, r *results.Results, stdout io.Writer) error {
	var table, text strings.Builder
	r.WriteTable(&table)
	if err := os.WriteFile(filepath.Join(dir, results.TableName), []byte(table.String()), 0o666); err != nil {
		return err
	}
	fmt.Fprintln(&text)
	groups := r.Groups()
	if len(groups) > 0 {
		writeReport(&text, groups[0].Runs[0].Report)
	}
	r.WriteGroups(&text)
	page := filepath.Join(dir, results.PageName)
	if err := report.Write(page, r); err != nil {
		return err
	}
	fmt.Fprintf(&text, "Page with timelines: %s\n", page)
	fmt.Fprintf(&text, "Table of all scenarios: %s\n", filepath.Join(dir, results.TableName))
	r.WriteSummary(&text)
	_, err := io.WriteString(stdout, terminal.Printable(text.String()))
	return err
}

// writeReport writes a report, or only its path and the command that repeats the run if it is long. If there is a
// smaller schedule that fails, its report is the one to read.
func writeReport(text *strings.Builder, path string) {
	smaller := filepath.Join(filepath.Dir(path), runfile.SmallerDir, filepath.Base(path))
	if _, err := os.Stat(smaller); err == nil {
		path = smaller
	}
	report, err := runfile.ReadFile(path)
	if err != nil {
		return // the process ended before it wrote one
	}
	fmt.Fprintf(text, "Read this report first: %s\n\n", path)
	if bytes.Count(report, []byte("\n")) < longReport {
		fmt.Fprintf(text, "%s\n\n", bytes.TrimSpace(report))
		return
	}
	// The groups of failures have only the commands of whole runs.
	if f, err := runfile.Read(filepath.Join(filepath.Dir(path), runfile.Name)); err == nil && path == smaller {
		fmt.Fprintf(text, "%s\n\n", f.Replay)
	}
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
