// Package cli has what all subcommands of raftcheck share: the parsing of command lines, and the exit codes.
package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

// The exit codes of the subcommands.
const (
	Passed     = 0
	Failed     = 1
	NotChecked = 2 // also for wrong usage
)

// Exit returns the exit code for a verdict.
func Exit(v results.Verdict) int {
	switch v {
	case results.Passed:
		return Passed
	case results.Failed:
		return Failed
	}
	return NotChecked
}

// Finish prints the error of a subcommand, and returns its exit code. A subcommand with an error has not passed.
func Finish(name string, exit int, err error, stderr io.Writer) int {
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return exit
	}
	fmt.Fprintf(stderr, "raftcheck %s: %s\n", name, terminal.Printable(err.Error()))
	if exit == Passed {
		return NotChecked
	}
	return exit
}

// Parse parses arguments. Flags may also follow other arguments, which it returns.
// With -h it prints the usage and the flags to stdout, and returns [flag.ErrHelp].
func Parse(flags *flag.FlagSet, args []string, usage string, stdout io.Writer) (rest []string, err error) {
	flags.SetOutput(io.Discard) // the caller prints the error
	flags.Usage = func() {}
	for {
		if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
			fmt.Fprintf(stdout, "usage: %s\n\n", usage)
			flags.SetOutput(stdout)
			flags.PrintDefaults()
			return nil, err
		} else if err != nil {
			return nil, fmt.Errorf("%w\nusage: %s\n-h lists the flags", err, usage)
		}
		if flags.NArg() == 0 {
			return rest, nil
		}
		// Package flag stops at the first other argument, so continue after it.
		rest = append(rest, flags.Arg(0))
		args = flags.Args()[1:]
	}
}

// ParseCommand parses flags and returns the command that follows them after "--".
func ParseCommand(flags *flag.FlagSet, args []string, usage string, stdout io.Writer) (command []string, err error) {
	if i := slices.Index(args, "--"); i >= 0 {
		args, command = args[:i], args[i+1:]
	}
	rest, err := Parse(flags, args, usage, stdout)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return nil, err
	case len(command) == 0: // without --, flags of the command can be the cause of err
		return nil, fmt.Errorf("want a command after --\nusage: %s", usage)
	case err != nil:
		return nil, err
	case len(rest) > 0:
		return nil, fmt.Errorf("unexpected arguments before --: %s\nusage: %s", strings.Join(rest, " "), usage)
	}
	return command, nil
}
