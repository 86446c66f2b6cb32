package driver

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/worker"
)

// A workerProcess says what a process runs.
type workerProcess struct {
	ids          []string // of tasks
	job          worker.Job
	oneProcessor bool // otherwise it has as many as [Workers.Command] gives it
}

// start runs a worker process and calls got for each answer. It kills the process if ctx ends, if got returns an
// error, or if the process is silent for too long.
func (s *task) start(ctx context.Context, p workerProcess, got func(worker.Answer) error) (exit, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	output := &process.Tail{Size: 4 << 20}
	command, err := s.commandFor(ctx, p, output)
	if err != nil {
		return exit{}, err
	}
	if s.workers.Scratch != "" {
		if command.Dir, err = os.MkdirTemp(s.workers.Scratch, "run-"); err != nil {
			return exit{}, err
		}
		defer os.RemoveAll(command.Dir)
	}
	from, to, err := os.Pipe()
	if err != nil {
		return exit{}, err
	}
	defer from.Close()
	worker.Assign(command, p.job, to)
	process.OnPermanentThread(func() { err = command.Start() })
	to.Close()
	if err != nil {
		return exit{}, err
	}
	ended := make(chan struct{})
	go func() {
		err = command.Wait()
		close(ended)
	}()
	silence := 15 * s.WallTimeout() // the worker's own watchdog is faster if it still works
	if err := readAnswers(from, ended, silence, s.observing(got), cancel); err != nil {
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

// observing returns a function that passes activities to [Workers.Observe], and all other answers to got.
func (s *task) observing(got func(worker.Answer) error) func(worker.Answer) error {
	return func(a worker.Answer) error {
		if a.Activity == nil {
			return got(a)
		}
		if s.workers.Observe != nil {
			s.workers.Observe(*a.Activity)
		}
		return nil
	}
}

// commandFor returns the command of a worker process, without its job.
func (s *task) commandFor(ctx context.Context, p workerProcess, output io.Writer) (*exec.Cmd, error) {
	command, err := s.workers.Command(ctx, p.ids)
	if err != nil {
		return nil, err
	}
	// With halt_on_error, a data race fails the seed that shows it.
	command.Env = append(command.Environ(), "GORACE=halt_on_error=1 "+os.Getenv("GORACE"))
	if p.oneProcessor {
		command.Env = append(command.Env, "GOMAXPROCS=1")
	}
	if s.workers.Output != nil && !p.job.Repeat && !p.job.Watch {
		output = io.MultiWriter(output, s.workers.Output)
	}
	command.Stdout, command.Stderr = output, output
	kill := command.Cancel
	command.Cancel = func() error {
		if errors.Is(context.Cause(ctx), errSilent) {
			return command.Process.Signal(syscall.SIGQUIT) // prints the goroutines
		}
		return kill()
	}
	command.WaitDelay = time.Second
	process.KillOnParentDeath(command)
	return command, nil
}

// readAnswers reads the lines of a worker process until it has ended, and calls got for each answer.
// It returns the first error of got. If the process is silent for too long, it calls kill.
func readAnswers(
	from io.ReadCloser, ended <-chan struct{}, timeout time.Duration, got func(worker.Answer) error, kill func(error),
) error {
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
				var a worker.Answer
				if err = json.Unmarshal(line, &a); err == nil {
					err = got(a)
				}
				if err != nil {
					kill(err)
				}
			}
			silence.Restart(time.Now()) // after got, which may take long while more lines wait in the pipe
		case <-ended:
			// Normally the pipe ends here, too. But a process that the worker started may hold it.
			ended, timeout, kill = nil, time.Second, func(error) { from.Close() }
			silence.Restart(time.Now())
		case now := <-look.C:
			if silence.Tick(now) > timeout {
				kill(fmt.Errorf("%w for %v", errSilent, timeout))
			}
		}
	}
}
