package process

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Work has the processor time of a process group. It is only known on Linux.
type Work struct {
	CanRun bool          // whether a process runs or waits for a processor
	Ran    time.Duration // processor time, with that of child processes that have ended
}

// tick is the unit of processor time in /proc.
const tick = 10 * time.Millisecond

// GroupWork returns the work of a command that is [InGroup], with its child processes. The
// command may be a script that waits for another command.
func GroupWork(c *exec.Cmd) (w Work) {
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range stats {
		data, err := os.ReadFile(path)
		if err != nil {
			continue // the process has ended
		}
		// The fields after the name start with the state. The name is in parentheses and may have
		// spaces.
		fields := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
		if len(fields) < 15 || fields[2] != strconv.Itoa(c.Process.Pid) {
			continue
		}
		w.CanRun = w.CanRun || fields[0] == "R" || fields[0] == "D"
		for _, ticks := range fields[11:15] { // its own time, and that of ended child processes
			n, _ := strconv.Atoi(ticks)
			w.Ran += time.Duration(n) * tick
		}
	}
	return w
}
