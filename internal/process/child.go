package process

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// ErrLocked is the error of [Lock].
var ErrLocked = errors.New("the directory is locked")

// An Error is the failure of another process. The stack of the goroutine that reports it says nothing about its cause.
type Error struct {
	// Reason is the most important line: the last one that the process printed, or what was wrong with its answer.
	Reason string
	// Before has the lines that the process printed just before the Reason, such as the end of a traceback.
	Before []string
	// Err has all details.
	Err error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// ErrKilled says that SIGKILL from another process ended a process. Linux sends this signal if memory runs out.
var ErrKilled = errors.New("something else killed the process, perhaps because the machine ran out of memory")

// WasKilled reports whether SIGKILL ended a process.
func WasKilled(state *os.ProcessState) bool {
	status, ok := state.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// A Child is a running command with pipes for its input and output. It is [InGroup], and ends
// when this process ends.
type Child struct {
	*exec.Cmd
	In, Out *os.File // this process's ends of standard input and output
	Err     Tail     // end of its standard error
}

// StartChild starts the command. It must be called inside [Lasting].
func StartChild(c *exec.Cmd) (child *Child, err error) {
	child = &Child{Cmd: c}
	var in, out *os.File // the child's ends
	if in, child.In, err = os.Pipe(); err != nil {
		return nil, err
	}
	defer in.Close()
	if child.Out, out, err = os.Pipe(); err != nil {
		return nil, errors.Join(err, child.In.Close())
	}
	defer out.Close()
	c.Stdin, c.Stdout, c.Stderr = in, out, &child.Err
	InGroup(c)
	EndWithThread(c)
	if err := c.Start(); err != nil {
		child.In.Close()
		child.Out.Close()
		return nil, err
	}
	return child, nil
}

// lasting runs the functions of [Lasting]. Its channels do not belong to a bubble.
var lasting = struct {
	sync.Mutex
	begin func()
	calls chan func()
	done  chan struct{}
}{
	calls: make(chan func()),
	done:  make(chan struct{}),
}

func init() {
	lasting.begin = sync.OnceFunc(func() {
		go func() {
			runtime.LockOSThread()
			for call := range lasting.calls {
				call()
				lasting.done <- struct{}{}
			}
		}()
	})
}

// Lasting runs f on a thread that exists until this process ends. [EndWithThread] needs that. f
// and the goroutines that it starts are outside of any testing/synctest bubble, if the first call
// of Lasting is.
func Lasting(f func()) {
	lasting.begin()
	lasting.Lock()
	defer lasting.Unlock()
	lasting.calls <- f
	<-lasting.done
}

// A Tail keeps the end of the data that is written to it. The zero Tail is empty.
type Tail struct {
	Size int // in bytes; 0 means 4 KiB

	mu   sync.Mutex
	last []byte
}

func (t *Tail) size() int { return cmp.Or(t.Size, 4<<10) }

// Write implements [io.Writer]. It never fails.
func (t *Tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = append(t.last, b...)
	if len(t.last) > 2*t.size() {
		t.last = slices.Clone(t.last[len(t.last)-t.size():])
	}
	return len(b), nil
}

// String returns the end of the data, up to the size.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.last[max(0, len(t.last)-t.size()):])
}

// LastLines returns the last lines of the data.
func (t *Tail) LastLines() string { return LastLines(t.String()) }

// LastLines returns the last twelve lines of a text.
func LastLines(text string) string {
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(text, "?")), "\n")
	return strings.Join(lines[max(0, len(lines)-12):], "\n")
}
