package gotest

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A child says what a child process runs. The process gets the fields in upper case as JSON in childVar.
type child struct {
	pattern      string // of tests, for -test.run
	first, seeds uint64
	processors   int
	// Repeat is the test whose last seed the process repeats, and Trace the trace that this seed had. See [test.repeat].
	Repeat, Trace string
	// Watched says that the process also writes the events of the run.
	Watched bool
}

// runChild runs a child process and calls got for each run. It kills the process if ctx ends,
// if got returns an error, or if the process is silent for too long.
func (s *test) runChild(ctx context.Context, c child, got func(run) error) (exit, error) {
	program := Program
	if program == nil {
		self, err := os.Executable()
		if err != nil {
			return exit{}, err
		}
		program = []string{self}
	}
	from, to, err := os.Pipe()
	if err != nil {
		return exit{}, err
	}
	defer from.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	output := process.Tail{Size: 4 << 20}
	command := exec.CommandContext(ctx, program[0], slices.Concat(program[1:], s.childArgs(c))...)
	text, _ := json.Marshal(c) // it has only strings and a bool
	command.Env = append(os.Environ(), childVar+"="+string(text), fmt.Sprint("GOMAXPROCS=", c.processors),
		"GORACE=halt_on_error=1 "+os.Getenv("GORACE")) // so that a data race fails the seed that shows it
	if Program != nil { // it may create files where it runs, and other runs must not see them
		if command.Dir, err = os.MkdirTemp("", "run-"); err != nil {
			return exit{}, err
		}
		defer os.RemoveAll(command.Dir)
	}
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGQUIT) } // prints the goroutines
	command.WaitDelay = time.Second
	command.Stdout, command.Stderr = &output, &output
	command.ExtraFiles = []*os.File{to} // resultsFD
	process.EndWithThread(command)
	process.Lasting(func() { err = command.Start() })
	to.Close()
	if err != nil {
		return exit{}, err
	}
	ended := make(chan struct{})
	go func() {
		err = command.Wait()
		close(ended)
	}()
	silence := 15 * cmp.Or(s.impl.WallTimeout, timeout) // the child's own watchdog is faster if it still works
	if err := readRuns(from, ended, silence, got, cancel); err != nil {
		cancel(err)
		<-ended
		return exit{}, err
	}
	<-ended
	e := exit{err, output.String()}
	if cause := context.Cause(ctx); cause != nil && e.err != nil {
		e.err = cause
	}
	return e, nil
}

// childArgs returns the arguments of a child process: the flags of this one, except those
// that say which tests and seeds to run, and where.
func (s *test) childArgs(c child) []string {
	args := []string{"-test.run=" + c.pattern, "-test.count=1", "-test.paniconexit0", "-test.timeout=0",
		fmt.Sprint("-raft.seed=", c.first), fmt.Sprint("-raft.seeds=", c.seeds)}
	flag.Visit(func(f *flag.Flag) {
		own := []string{"raft.seed", "raft.seeds", "raft.for", "raft.procs", "raft.isolate", "raft.ignore", "raft.artifacts"}
		if !slices.Contains(own, f.Name) && (f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.")) {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	if c.Repeat != "" {
		args = append(args, "-raft.artifacts="+reportsDir())
	} else if *forFlag > 0 {
		args = append(args, fmt.Sprint("-raft.for=", max(1, *forFlag-time.Since(s.began))))
	}
	if len(s.ignored) > 0 {
		args = append(args, "-raft.ignore="+s.ignoredNames())
	}
	return append(args, flag.Args()...)
}

// readRuns reads the lines of a child process until it has ended, and calls got for each run.
// It returns the first error of got. If the process is silent for too long, it calls kill.
func readRuns(from io.ReadCloser, ended <-chan struct{}, timeout time.Duration, got func(run) error, kill func(error)) error {
	lines := make(chan []byte)
	go func() {
		defer close(lines)
		for reader := bufio.NewReader(from); ; {
			line, err := reader.ReadBytes('\n')
			if err != nil {
				return
			}
			lines <- line
		}
	}()
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	var silence bubble.Stopwatch
	var err error
	for {
		select {
		case line, ok := <-lines:
			if !ok {
				return err
			}
			if len(line) > 1 && err == nil { // an empty line is a sign of activity
				var r run
				if err = json.Unmarshal(line, &r); err == nil {
					err = got(r)
				}
				if err != nil {
					kill(err)
				}
			}
			silence.Restart(time.Now()) // after got, which may take long while more lines wait in the pipe
		case <-ended:
			// Normally the pipe ends here, too. But a process that the child started may hold it.
			ended, timeout, kill = nil, time.Second, func(error) { from.Close() }
			silence.Restart(time.Now())
		case now := <-look.C:
			if silence.Look(now) > timeout {
				kill(fmt.Errorf("%w for %v", errSilent, timeout))
			}
		}
	}
}

const (
	// childVar is set in the environment of a child process. It has the [child].
	childVar = "RAFTCHECK_CHILD"
	// resultsFD is the file descriptor for the runs of a child process. Standard output is
	// for the implementation.
	resultsFD = 3
)

// isChild reports whether another process started this one to run seeds. The parent reports
// the runs.
func isChild() bool { return os.Getenv(childVar) != "" }

// task is what another process started this one for, and toParent is for the runs.
var (
	task     child
	toParent *os.File
)

func init() {
	if isChild() {
		_ = json.Unmarshal([]byte(os.Getenv(childVar)), &task)
		signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // the parent handles them
		syscall.CloseOnExec(resultsFD)
		toParent = os.NewFile(resultsFD, "results")
	}
}

// answer runs the seeds of a child process and writes the runs to the parent. While a run
// takes long, it writes an empty line every second. The process ends if the parent is gone.
func (s *test) answer(first, seeds uint64) {
	alive := time.NewTicker(time.Second)
	defer alive.Stop()
	go func() {
		for range alive.C {
			if _, err := toParent.WriteString("\n"); err != nil {
				os.Exit(1)
			}
		}
	}()
	for r := range s.here(first, first+seeds) {
		if err := json.NewEncoder(toParent).Encode(r); err != nil {
			os.Exit(1)
		}
	}
}

// watch returns the function that writes events for the parent, or nil if it wants none.
func watch() func(trace.Event) {
	if !task.Watched {
		return nil
	}
	to := json.NewEncoder(toParent)
	return func(e trace.Event) { _ = to.Encode(run{Event: &e}) } // the parent reports what it gets
}
