package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/launch"
)

const checkUsage = "raftcheck check [flags] HISTORY   (of Jepsen or raftcheck, as EDN or JSON; - for standard input)"

// check is the command raftcheck check. Its exit code is 2 if the result is unknown.
func check(_ context.Context, args []string, stdout, stderr io.Writer) (exit int) {
	exit, err := checkHistory(args, stdout)
	return launch.Finish("check", exit, err, stderr)
}

func checkHistory(args []string, stdout io.Writer) (exit int, err error) {
	flags := flag.NewFlagSet("check", flag.ContinueOnError)
	limit := flags.Duration("for", checker.DefaultTime, "give up after this `time`")
	page := flags.String("o", "", "HTML `file` for a drawing of the history")
	files, err := launch.Parse(flags, args, checkUsage, stdout)
	switch {
	case err != nil:
		return 0, err
	case len(files) != 1:
		return launch.NotChecked, fmt.Errorf("want one history, got %d\nusage: %s", len(files), checkUsage)
	}
	h, hasTimes, err := readHistory(files[0])
	if err != nil {
		return launch.NotChecked, err
	}
	r := checker.Check(h, *limit)
	if *page != "" {
		if err := draw(*page, r); err != nil {
			return launch.NotChecked, fmt.Errorf("-o: %w", err)
		}
	}
	text := r.Explain()
	if !hasTimes && r.Verdict == checker.Illegal {
		text = wholeSeconds.ReplaceAllString(text, "line $1")
	}
	fmt.Fprintln(stdout, text)
	switch r.Verdict {
	case checker.Ok:
		return launch.Passed, nil
	case checker.Illegal:
		return launch.Failed, nil
	}
	return launch.NotChecked, nil
}

// wholeSeconds matches the times that [checker.ReadEDN] makes of line numbers.
var wholeSeconds = regexp.MustCompile(`\b(\d+)\.000\d*s\b`)

// readHistory reads a file in either format. Operations of raftcheck have a client, and Jepsen's
// events a process.
func readHistory(name string) (h checker.History, hasTimes bool, err error) {
	var text []byte
	if name == "-" {
		text, err = io.ReadAll(os.Stdin)
	} else {
		text, err = os.ReadFile(name)
	}
	if err != nil {
		return nil, false, err
	}
	read, hasTimes := checker.ReadEDN, bytes.Contains(text, []byte(":time ")) || bytes.Contains(text, []byte(`"time":`))
	if isOurs(text) {
		read, hasTimes = checker.ReadHistory, true
	}
	if h, err = read(bytes.NewReader(text)); err != nil {
		return nil, false, fmt.Errorf("%s: %w", name, err)
	}
	return h, hasTimes, nil
}

// isOurs reports whether the first line that is not a comment has an operation as raftcheck writes it.
func isOurs(text []byte) bool {
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) > 0 && line[0] != '#' {
			return line[0] == '{' && bytes.Contains(line, []byte(`"client"`))
		}
	}
	return false
}

func draw(name string, r checker.Result) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(r.WriteHTML(f, nil), f.Close())
}
