package ci

import (
	"context"
	"flag"
	"fmt"
	"io"

	"github.com/raftcheck/raftcheck/ci/report"
	"github.com/raftcheck/raftcheck/internal/launch"
	"github.com/raftcheck/raftcheck/suites/results"
)

const reportUsage = "raftcheck report [flags] DIR...   (directories of -o or -raft.artifacts)"

// Report is the command raftcheck report. It merges the results of several machines. Its exit
// code is the same as if one machine had run everything.
func Report(_ context.Context, args []string, stdout, stderr io.Writer) int {
	exit, err := merge(args, stdout)
	return launch.Finish("report", exit, err, stderr)
}

func merge(args []string, stdout io.Writer) (exit int, err error) {
	flags := flag.NewFlagSet("report", flag.ContinueOnError)
	page := flags.String("o", report.PageName, "`file` for the page")
	verbose := flags.Bool("v", false, "print a line for each scenario")
	dirs, err := launch.Parse(flags, args, reportUsage, stdout)
	switch {
	case err != nil:
		return 0, err
	case len(dirs) == 0:
		return launch.NotChecked, fmt.Errorf("want a directory with results\nusage: %s", reportUsage)
	}
	r, err := results.Merge(dirs...)
	if err != nil {
		return launch.NotChecked, err
	}
	return summarize(stdout, r, *page, *verbose)
}
