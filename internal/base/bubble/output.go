package bubble

import (
	"io"
	"log"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

var receiver atomic.Pointer[func(line string)]

// CaptureOutput calls f for each line that the implementation prints from now on, until stop is called. f is called by
// the goroutine that prints. Without the runtime of raftcheck exact, it only gets the lines of package log.
func CaptureOutput(f func(line string)) (stop func()) {
	if !isExact {
		captureLog()
	}
	receiver.Store(&f)
	return func() { receiver.CompareAndSwap(&f, nil) }
}

// Every write to a file reads the hook without a lock, so it must be set before other goroutines start.
func init() {
	if isExact {
		hooks.Printed = pass
	}
}

var captureLog = sync.OnceFunc(func() { log.SetOutput(writer{log.Writer()}) })

type writer struct{ to io.Writer }

// Write implements [io.Writer].
func (w writer) Write(p []byte) (int, error) {
	pass(p)
	return w.to.Write(p)
}

// date is what package log writes before a line. The simulation has its own time.
var date = regexp.MustCompile(`^(\d{4}/\d\d/\d\d )?(\d\d:\d\d:\d\d(\.\d+)? )?`)

// pass passes printed lines to the receiver.
func pass(text []byte) {
	f := receiver.Load()
	if f == nil {
		return
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(date.ReplaceAllString(line, ""))
		if line != "" {
			(*f)(line)
		}
	}
}
