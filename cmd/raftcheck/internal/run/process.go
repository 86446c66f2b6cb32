// Package run tests a Raft that is a program in any language. The program reads events
// from its standard input and writes its actions to its standard output, one line each, as
// docs/protocol.md describes. The package is the subcommand run of raftcheck.
package run

import (
	"context"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/adapters/process/node"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/launch"
	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/raftiface"
)

const usage = "raftcheck run [flags] -- COMMAND [ARGUMENTS]   (such as python3 node.py)"

// timeout is how long a program may be silent after an event, in real time.
const timeout = 10 * time.Second

// shortScenarios is the pattern for -check.
const shortScenarios = "election/InitialElection|agreement/BasicAgree|persistence/Persist1|snapshot/^Init$|reads/FirstCommit$|transfer/Around|membership/OneByOne"

// Main is the subcommand. It returns the exit code.
func Main(ctx context.Context, args []string, stdout, stderr io.Writer) (exit int) {
	exit, err := test(ctx, args, stdout)
	return cli.Finish("run", exit, err, stderr)
}

func test(ctx context.Context, args []string, stdout io.Writer) (exit int, err error) {
	var f launch.Flags
	flags := flag.NewFlagSet("run", flag.ContinueOnError)
	f.Define(flags)
	check := flags.Bool("check", false, "run only a few short scenarios, which together send each kind of event")
	verbose := flags.Bool("v", false, "print all events and answers")
	known := flags.Bool("known", false, "failures that the program declares as known do not count")
	words, err := cli.ParseCommand(flags, args, usage, stdout)
	if err != nil {
		return 0, err
	}
	command := node.Command{Path: words[0], Args: words[1:], Timeout: timeout}
	if *check {
		f.Run, f.Lenient = shortScenarios, true
	}
	defer f.Close()
	if err := f.Check(func(scenario.Scenario) bool { return true }); err != nil {
		return cli.NotChecked, err
	}
	impl, err := node.Implementation(command)
	if err != nil {
		return cli.NotChecked, err
	}
	subcommand := []string{"run"}
	if *known {
		subcommand = append(subcommand, "-known")
	}
	return f.Execute(ctx, launch.Job{
		Tested:   strings.TrimSpace(impl.Name + " " + impl.Version),
		Variable: programEnv,
		Subject:  program{command, *known, *verbose},
		Replay:   f.Replay(subcommand...) + " -- " + process.Shell(absolute(words)...),
		Verbose:  *verbose,
		Notes: func(*results.Results) []string {
			if len(impl.Known) > 0 && !*known {
				return []string{"The program declares failures as known. They count, unless you add -known."}
			}
			return nil
		},
	}, stdout)
}

// absolute replaces the names of existing files by absolute paths.
func absolute(words []string) []string {
	words = slices.Clone(words)
	for i, word := range words {
		if info, err := os.Stat(word); err != nil || info.IsDir() {
			continue
		}
		if path, err := filepath.Abs(word); err == nil {
			words[i] = path
		}
	}
	return words
}

// programEnv is set in a process that runs the suites. It has the program to test as JSON.
const programEnv = "RAFTCHECK_PROGRAM"

type program struct {
	Command node.Command
	Known   bool // failures that it declares as known do not count
	Verbose bool // print all events and answers
}

// RunSuites runs the suites, and exits, if [Main] started this process for that.
func RunSuites() {
	launch.RunSuites(programEnv, func(p program) (raftiface.Implementation, []raftiface.Service, error) {
		if p.Verbose {
			p.Command.Transcript = os.Stdout
		}
		impl, err := node.Implementation(p.Command)
		if !p.Known {
			impl.Known = nil
		}
		return impl, nil, err
	})
}
