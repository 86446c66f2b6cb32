package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/run/cli"
	"github.com/raftcheck/raftcheck/internal/run/results"
)

var checkHelp = cli.Help{
	Usage: "raftcheck check [flags] HISTORY",
	About: `Checks whether a client history is linearizable. HISTORY is a file from Jepsen,
Maelstrom or raftcheck, or - for standard input.`,
	Example: "raftcheck check -page history.html history.edn",
}

// checkMemory is a soft limit in bytes. Without it, garbage would double the memory for a large history.
const checkMemory = 800 << 20

// check is the command raftcheck check. Its exit code is 2 if the result is unknown.
func check(ctx context.Context, args []string, stdout, stderr io.Writer) (exit int) {
	exit, err := checkHistory(ctx, args, stdout)
	return cli.Finish("check", exit, err, stderr)
}

func checkHistory(ctx context.Context, args []string, stdout io.Writer) (exit int, err error) {
	flags := flag.NewFlagSet("check", flag.ContinueOnError)
	limit := flags.Duration("timeout", checker.DefaultTime, "give up the search after this `TIME`")
	page := flags.String("page", "", "write the HTML report to `FILE`")
	var initial *string
	flags.Func("initial", "each key starts with this `VALUE`, instead of being missing", func(text string) error {
		initial = new(parseInitial(text))
		return nil
	})
	files, err := cli.Parse(flags, args, checkHelp, stdout)
	switch {
	case err != nil:
		return 0, err
	case len(files) != 1:
		return cli.NotChecked, fmt.Errorf("want one history, got %d\nusage: %s", len(files), checkHelp.Usage)
	case *limit <= 0:
		return cli.NotChecked, fmt.Errorf("-timeout: want a positive duration, got %v", *limit)
	case isSameFile(*page, files[0]):
		return cli.NotChecked, fmt.Errorf("-page: the HTML report would overwrite the history %s", files[0])
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(checkMemory))
	}
	h, err := await(ctx, func() (checker.History, error) { return readHistory(files[0]) })
	if err != nil {
		return cli.NotChecked, err
	}
	if initial != nil {
		h = h.WithInitialValue(*initial)
	}
	// The limit of Check covers only Porcupine's long searches. The rest can be slow on a huge history.
	const timePerOperation = 100 * time.Microsecond
	longest := 2*min(*limit, 1000*time.Hour) + checker.DefaultTime + time.Duration(len(h))*timePerOperation
	tooSlow := fmt.Errorf("undecided after %v; try a longer -timeout", longest)
	ctx, cancel := context.WithTimeoutCause(ctx, longest, tooSlow)
	defer cancel()
	r, err := await(ctx, func() (checker.Result, error) { return checker.Check(h, *limit), nil })
	if err != nil {
		return cli.NotChecked, err
	}
	if r.Verdict == checker.Ambiguous {
		return cli.NotChecked, errors.New(r.Explain())
	}
	if r.Verdict == checker.Ok {
		_, err := await(ctx, func() (struct{}, error) { return struct{}{}, checkTies(h, *limit) })
		if err != nil {
			return cli.NotChecked, err
		}
	}
	fmt.Fprintln(stdout, r.Explain())
	if initial == nil {
		hint, _ := await(ctx, func() (string, error) { return initialHint(r, *limit/2), nil }) // The verdict stands.
		fmt.Fprint(stdout, hint)
	}
	if *page != "" {
		if err := draw(*page, r); err != nil {
			return cli.NotChecked, fmt.Errorf("-page: %w", err)
		}
	}
	var broken map[checker.WatchRule]*checker.Contradiction
	if hasKind(h, checker.Watch) && r.Verdict != checker.Malformed {
		if err := validateWatched(h); err != nil {
			return cli.NotChecked, err
		}
		broken = checker.CheckWatches(h)
	}
	for _, rule := range slices.Sorted(maps.Keys(broken)) {
		fmt.Fprintf(stdout, "%s violated: %v\n", rule, broken[rule])
	}
	switch {
	case r.Verdict == checker.Illegal || len(broken) > 0:
		return cli.Failed, nil
	case hasKind(h, checker.Do):
		return cli.NotChecked, errors.New(
			`"do" operations can only be checked with the model in the test that recorded them`)
	case r.Verdict == checker.Ok:
		return cli.Passed, nil
	}
	return cli.NotChecked, nil
}

// parseInitial returns the value of -initial. Double quotes allow escapes, for what a shell cannot pass.
func parseInitial(text string) string {
	if value, err := strconv.Unquote(text); err == nil && strings.HasPrefix(text, `"`) {
		return value
	}
	return text
}

var plainValue = regexp.MustCompile(`^[\w:.-]+$`)

// initialHint returns a line that names the flag -initial if that would explain the failure, or "".
func initialHint(r checker.Result, limit time.Duration) string {
	const maxShown = 120
	value, ok := r.SuggestInitialValue(limit)
	switch {
	case !ok:
		return ""
	case len(value) > maxShown:
		value = "VALUE"
	case !plainValue.MatchString(value):
		value = "'" + strings.ReplaceAll(strconv.Quote(value), "'", `\x27`) + "'"
	}
	return "Keys start out missing. If your test gives them a value first, declare it: " +
		"this key is linearizable with -initial " + value + "\n"
}

func hasKind(h checker.History, kind checker.Kind) bool {
	return slices.ContainsFunc(h, func(op checker.Operation) bool { return op.Input.Kind == kind })
}

// validateWatched returns an error unless a change names its write.
func validateWatched(h checker.History) error {
	isWritten := map[[2]string]bool{}
	for _, op := range h {
		in := op.Input
		write := [2]string{in.Key, in.Value}
		isPut := in.Kind == checker.Put || in.Kind == checker.CompareAndSet
		if in.Kind == checker.Append || isPut && (in.Value == "" || isWritten[write]) {
			return fmt.Errorf("a history with watches must write each value once and contain no appends; got #%d %v",
				op.ID, in)
		}
		isWritten[write] = isWritten[write] || isPut
	}
	return nil
}

// await returns the result of f, or an error when the context ends. Then f runs until the process exits.
func await[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func isSameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

func readHistory(name string) (h checker.History, err error) {
	f := os.Stdin
	if name != "-" {
		f, err = os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
	}
	h, err = checker.ReadHistory(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return h, nil
}

func draw(name string, r checker.Result) error {
	if err := results.CheckPageIsOurs(name); err != nil {
		return err
	}
	var page bytes.Buffer
	if err := r.WriteHTML(&page); err != nil {
		return err
	}
	return os.WriteFile(name, page.Bytes(), 0o666)
}
