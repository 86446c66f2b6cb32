// Command raftcheck tests implementations of Raft: the checkout of a lab, or a Raft in
// any language. Without arguments it prints its subcommands. Implementations in Go are
// tested with go test; see package suites.
//
// The exit code is 0 if all scenarios passed, 1 if one failed, and 2 if some could not be
// checked or the usage was wrong.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"

	"github.com/raftcheck/raftcheck/ci"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/exact"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/lab"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/program"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/replay"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/run"
	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/project"
)

// A subcommand has an example of its arguments, and a function that returns the exit code.
type subcommand struct {
	name, does, example string
	main                func(ctx context.Context, args []string, stdout, stderr io.Writer) (exit int)
}

var subcommands = []subcommand{
	{"lab", "test the Raft and the servers of a 6.824 or 6.5840 lab", "~/6.5840/src", lab.Main},
	{"program", "test a whole, unmodified program in any language", "raftcheck.yaml", program.Main},
	{"run", "test a Raft in any language", "-- python3 node.py", run.Main},
	{"ci", "run the tests of an implementation in Go with as many seeds as fit into a time",
		"-for 10m ./...", ci.Main},
	{"replay", "run a saved failure again, and confirm a fix", "results/chaos-Swarm-seed7", replay.Main},
	{"report", "make one table and one page of the results of several machines", "results/*", ci.Report},
	{"check", "say whether a client history of Jepsen or raftcheck is linearizable", "history.edn", check},
	{"exact", "let go test repeat each run exactly, and let time pass while code waits for a sync.Mutex",
		"-- go test .", exact.Main},
}

func main() {
	os.Exit(dispatch(process.InterruptContext(os.Stderr), os.Args[1:], os.Stdout, os.Stderr))
}

func dispatch(ctx context.Context, args []string, stdout, stderr io.Writer) (exit int) {
	if len(args) == 0 {
		help(stderr)
		return cli.NotChecked
	}
	for _, s := range subcommands {
		if s.name == args[0] {
			return s.main(ctx, args[1:], stdout, stderr)
		}
	}
	switch args[0] {
	case "version":
		fmt.Fprintln(stdout, "raftcheck", project.Version(), runtime.Version())
		return cli.Passed
	case "help", "-h", "-help", "--help":
		if len(args) > 1 && slices.ContainsFunc(subcommands, func(s subcommand) bool { return s.name == args[1] }) {
			return dispatch(ctx, []string{args[1], "-h"}, stdout, stderr)
		}
		help(stdout)
		return cli.Passed
	}
	fmt.Fprintf(stderr, "raftcheck: there is no subcommand %q\n\n", args[0])
	help(stderr)
	return cli.NotChecked
}

func help(w io.Writer) {
	fmt.Fprintln(w, "raftcheck tests implementations of Raft.")
	for _, s := range subcommands {
		fmt.Fprintf(w, "\n%s: %s\n    raftcheck %s %s\n", s.name, s.does, s.name, s.example)
	}
	fmt.Fprintln(w, "\nThe flag -h after a subcommand lists its flags. \"raftcheck version\" prints the version.")
}
