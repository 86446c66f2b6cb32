package terminal

import (
	"fmt"
	"io"
	"os"
	"time"
)

// clearLine deletes the line of a terminal.
const clearLine = "\r\x1b[K"

// These are the times between two lines of progress.
const (
	onTerminal = time.Second
	inLog      = 10 * time.Second
)

// ShowProgress shows what describe returns until stop is called. On the terminal of this process, each line replaces
// the one before. Standard output would not do, because go test holds it back. Without a terminal, ShowProgress writes
// a line to log now and then.
func ShowProgress(log io.Writer, describe func() string) (stop func()) {
	w, every, before, after := log, inLog, "", "\n"
	tty, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err == nil {
		// The cursor goes back to the start, so other output overwrites the line.
		w, every, before, after = tty, onTerminal, clearLine, "\r"
	}
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		began, ticker := time.Now(), time.NewTicker(every)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				fmt.Fprintf(w, "%s%v: %s%s", before, time.Since(began).Round(time.Second), Printable(describe()), after)
			case <-stopping:
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
		if err == nil {
			fmt.Fprint(tty, clearLine)
			tty.Close()
		}
	}
}
