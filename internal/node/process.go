package node

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/process"
)

// A Command says how to run a node, as in package os/exec.
type Command struct {
	Path string
	Args []string // without Path
	Dir  string   // "" is the current directory
	Env  []string // nil is the environment of this process

	// Timeout is how long, on the wall clock, the node may take to read an event and
	// to answer it. 0 means 5 s. It must be shorter than the time after which a run counts
	// as hung. Otherwise the failure does not show the real reason.
	Timeout time.Duration

	// Transcript gets each event of a replica with its answer, unless it is nil.
	Transcript io.Writer
}

const (
	defaultTimeout = 5 * time.Second
	// grace is how long, on the wall clock, a process may run after it has closed its output.
	// Child processes may run as long after the process has ended.
	grace = time.Second
	// maxLine is the longest answer in bytes.
	maxLine = 16 << 20
)

// String returns the command line, without quotes.
func (c Command) String() string { return strings.Join(append([]string{c.Path}, c.Args...), " ") }

// A child is a running node. A goroutine outside of any bubble waits for its end.
type child struct {
	command   Command
	quit      chan struct{} // closed by end
	quitOnce  sync.Once
	closed    chan struct{} // closed when its output has ended
	closeOnce sync.Once
	ended     chan struct{} // closed when the process and its child processes have ended

	run   *process.Child
	lines *bufio.Reader
	// exited is whether the process ended its output before end, and overdue whether it was then killed after the
	// grace. They are valid after ended is closed.
	exited, overdue bool
}

// errKilled means that end was called during [child.ask].
var errKilled = errors.New("the process was killed")

// errOutputEnded usually means that the process exited.
var errOutputEnded = errors.New("expected a line, but its output ended")

// run starts the command. The first call in a test binary must be outside of any bubble.
func (c Command) run() (p *child, err error) {
	process.OnPermanentThread(func() { p, err = c.start() })
	return p, err
}

func (c Command) start() (*child, error) {
	c.Timeout = cmp.Or(c.Timeout, defaultTimeout)
	run := exec.Command(c.Path, c.Args...)
	run.Dir, run.Env, run.WaitDelay = c.Dir, c.Env, grace
	started, err := process.StartChild(run)
	if err != nil {
		return nil, fmt.Errorf("start the node %v: %w", c, err)
	}
	p := &child{
		command: c,
		quit:    make(chan struct{}), closed: make(chan struct{}), ended: make(chan struct{}),
		run: started, lines: bufio.NewReaderSize(started.Out, 64<<10),
	}
	go p.wait()
	return p, nil
}

// ask sends an event to the node and returns its answer. Both are one line. ask waits on the
// real clock, also in a bubble. Only one call may run at a time.
func (p *child) ask(event []byte) ([]byte, error) {
	answer, err := p.exchange(event)
	switch {
	case err == nil:
		return answer, nil
	case p.isQuit():
		return nil, errKilled
	case errors.Is(err, errOutputEnded):
		p.closeOnce.Do(func() { close(p.closed) })
		<-p.ended
	}
	return nil, err
}

func (p *child) isQuit() bool {
	select {
	case <-p.quit:
		return true
	default:
		return false
	}
}

// end kills the process and its child processes. It does not wait until they have ended.
func (p *child) end() {
	p.quitOnce.Do(func() {
		process.KillGroup(p.run.Cmd)
		close(p.quit)
	})
}

// exitReport kills the process if it still runs. It describes how the process ended, with the
// last lines of its standard error.
func (p *child) exitReport() string {
	p.end()
	<-p.ended
	how := "was killed"
	if p.exited {
		how = fmt.Sprintf("ended by itself: %v", p.run.ProcessState)
	}
	if last := p.run.Err.LastLines(); last != "" {
		return fmt.Sprintf("the process %s; its last lines on standard error:\n  %s",
			how, strings.ReplaceAll(last, "\n", "\n  "))
	}
	return fmt.Sprintf("the process %s, and wrote nothing to standard error", how)
}

// lastWords returns the last lines of a process that has ended by itself. It must follow exitReport.
func (p *child) lastWords() []string {
	const most = 4 // a frame of Python has up to three lines
	if !p.exited || p.overdue || p.wasKilledFromOutside() {
		return nil
	}
	lines := slices.DeleteFunc(strings.Split(p.run.Err.LastLines(), "\n"), func(line string) bool {
		return line == "" || strings.HasPrefix(line, "note: ") // Rust ends each panic with the same note
	})
	return lines[max(0, len(lines)-most):]
}

// wasKilledFromOutside reports whether SIGKILL from another process ended the process. It must follow exitReport.
func (p *child) wasKilledFromOutside() bool {
	return p.exited && !p.overdue && process.WasKilled(p.run.ProcessState)
}

// wait waits until the process is killed or closes its output, and reaps it.
func (p *child) wait() {
	defer close(p.ended)
	select {
	case <-p.closed:
		p.exited = true
	case <-p.quit:
	}
	p.run.In.Close()
	timer := time.AfterFunc(grace, func() { process.KillGroup(p.run.Cmd) })
	p.run.Wait() // its state has the result
	p.overdue = !timer.Stop()
	p.run.Out.Close()
}

// exchange writes an event and reads the answer.
func (p *child) exchange(event []byte) (answer []byte, err error) {
	if p.lines.Buffered() > 0 {
		return nil, p.tooMuch()
	}
	silence := p.newSilence()
	for rest := event; len(rest) > 0; {
		p.run.In.SetWriteDeadline(time.Now().Add(silence.slice))
		n, err := p.run.In.Write(rest)
		rest = rest[n:]
		switch {
		case err == nil:
		case !errors.Is(err, os.ErrDeadlineExceeded):
			rest = nil // the input is closed; readLine returns the reason
		case silence.isTooLong():
			return nil, fmt.Errorf("the node did not read the event in %v of wall time", p.command.Timeout)
		}
	}
	if answer, err = p.readLine(silence); err != nil {
		return nil, err
	}
	if p.lines.Buffered() > 0 {
		return nil, p.tooMuch()
	}
	return answer, nil
}

func (p *child) tooMuch() error {
	more, _ := p.lines.Peek(p.lines.Buffered())
	return fmt.Errorf("expected one line for each event, got more: %s", excerpt(more))
}

// readLine reads a line and returns it without the newline.
func (p *child) readLine(silence *silence) (line []byte, err error) {
	for {
		p.run.Out.SetReadDeadline(time.Now().Add(silence.slice))
		piece, err := p.lines.ReadSlice('\n')
		line = append(line, piece...)
		switch {
		case len(line) > maxLine:
			return nil, fmt.Errorf("expected a line of %d bytes at most, got a longer one: %s", maxLine, excerpt(line))
		case err == nil:
			return bytes.TrimRight(line, "\r\n"), nil
		case errors.Is(err, bufio.ErrBufferFull):
		case errors.Is(err, os.ErrDeadlineExceeded) && !silence.isTooLong():
		case errors.Is(err, os.ErrDeadlineExceeded) && len(line) > 0:
			return nil, fmt.Errorf("the node wrote only a part of a line in %v of wall time: %s",
				p.command.Timeout, excerpt(line))
		case errors.Is(err, os.ErrDeadlineExceeded):
			return nil, fmt.Errorf("the node wrote nothing for %v of wall time; "+
				"does it flush its output after each answer?", p.command.Timeout)
		case len(line) > 0:
			return nil, fmt.Errorf("%w after half a line: %s", errOutputEnded, excerpt(line))
		default:
			return nil, errOutputEnded
		}
	}
}

// A silence measures how long a node has written nothing. It divides the time into slices. A
// slice does not count if the node was ready to run but got little processor time, as on a
// busy machine.
type silence struct {
	run   *exec.Cmd
	slice time.Duration
	left  int           // slices until the limit
	ran   time.Duration // processor time at the last check; negative before the first
}

// silenceSlices is the number of slices in [Command.Timeout].
const silenceSlices = 5

func (p *child) newSilence() *silence {
	return &silence{run: p.run.Cmd, slice: p.command.Timeout / silenceSlices, left: silenceSlices - 1, ran: -1}
}

// isTooLong reports whether the limit is reached. It must be called after each slice.
func (s *silence) isTooLong() bool {
	before := s.ran
	work := process.GroupUsage(s.run)
	s.ran = work.CPU
	if before < 0 || !work.IsRunnable || work.CPU-before > s.slice/2 {
		s.left--
	}
	return s.left < 0
}

// A launcher runs the processes of a node. If the node supports resets, a process is used again
// after its replica was killed.
type launcher struct {
	command Command
	resets  bool

	mu   sync.Mutex
	idle []*child
}

// record adds an event and its answer to the transcript.
func (p *launcher) record(replica int, event, answer []byte) {
	if p.command.Transcript != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		fmt.Fprintf(p.command.Transcript, "%[1]d ← %[2]s%[1]d → %[3]s\n", replica, event, answer)
	}
}

// maxIdle is the maximum number of idle processes. It is the size of a large cluster.
const maxIdle = 7

// process returns an idle process, or starts one. It takes the process that has been idle for
// longest, so that a restarted replica rarely gets its own old process.
func (p *launcher) process() (*child, error) {
	if idle := p.takeIdle(); idle != nil {
		return idle, nil
	}
	return p.command.run()
}

func (p *launcher) takeIdle() *child {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	idle := p.idle[0]
	p.idle = p.idle[1:]
	return idle
}

// done returns the process of a killed replica.
func (p *launcher) done(process *child) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.resets || len(p.idle) == maxIdle {
		process.end()
		return
	}
	p.idle = append(p.idle, process)
}
